import { concat } from "@std/bytes";
import { consoleLog, type Log, logEntry, safeLog } from "../../../_internal/log.ts";
import { checkLimits, checkOptions, checkValue } from "../../../_internal/options.ts";
import { systemClock } from "../../../_internal/time.ts";
import { Access, parseHttpUrl, Quota } from "../../../web/api/internal.ts";
import type { ConnectionInfo } from "../../../web/server/mod.ts";
import { parseExact, requireRoomForJson, stringifyExact } from "../_exact_json.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { SearchError } from "../errors.ts";
import type { SearchIndex } from "../search_index.ts";
import { ownHandler } from "../../../_internal/net/request_stand_in.ts";
import { Call, type Context, decodeText, Reply, SMALL_JSON_BYTES } from "./_call.ts";
import { Catalog } from "./_catalog.ts";
import { Cluster, placeOf } from "./_cluster.ts";
import { create } from "./_creation.ts";
import { Failure, toFailure } from "./_failure.ts";
import { LazyThreads } from "./threads/lazy_threads.ts";
import { countedStream, ResponseBody } from "./_response_body.ts";
import { route } from "./_routes.ts";
import { Shards } from "./_shards.ts";
import { filterPaths } from "./_source.ts";
import { Tasks } from "./_tasks.ts";
import { DEFAULT_SEARCH_HTTP_LIMITS } from "./limits.ts";
import { HANDLER_POLICY, HANDLER_RULES, type SearchHandlerOptions } from "./options.ts";

/** Counts of a handler's work since it was made. */
export interface SearchHandlerStats {
  /** The requests, refused ones included. */
  readonly requests: number;
  /** The searches and counts, and each page of a scroll. */
  readonly searches: number;
  /** The documents that were indexed, updated or deleted through it. */
  readonly documentsWritten: number;
  /** The number of indexes. */
  readonly indexes: number;
  /** The snapshots and cursors that scrolls and points in time keep here. */
  readonly openContexts: number;
  /** The calls to other servers that got no response. */
  readonly nodeFailures: number;
}

/** Elasticsearch's HTTP API as a fetch handler. */
export interface SearchHandler extends AsyncDisposable {
  /** Responds to a request. It never rejects. */
  (request: Request, info?: ConnectionInfo): Promise<Response>;
  /**
   * Returns an index for direct use, and creates it if necessary. The handler closes it.
   *
   * @throws {SearchError} `invalid_argument` for a bad name, and `unsupported` with several servers.
   */
  index(name: string): Promise<SearchIndex>;
  /** Counts its work so far. */
  stats(): SearchHandlerStats;
  /** Closes the indexes that it has opened. */
  close(): Promise<void>;
}

const OWNER = "createHandler()";
const CHALLENGE = 'Basic realm="groundwork", ApiKey';

/** Applies `pretty` and `filter_path`, at the price of parsing the response. */
function reshaped(reply: Reply, call: Call): Reply["body"] {
  const { json } = call.parameters, { body } = reply;
  const isPretty = json.pretty !== undefined && json.pretty !== "false";
  const filters = `${json.filter_path ?? ""}`.split(",").filter(Boolean);
  if (!reply.isJson || (!isPretty && filters.length === 0)) return body;
  try {
    const bytes = typeof body === "string" ? undefined : concat(body);
    if (bytes) requireRoom(CHARACTER_BYTES * bytes.length);
    const value = parseExact<{ error?: unknown }>(bytes ? decodeText(bytes) : body as string);
    const isError = reply.status >= 400 && value.error !== undefined;
    const shown = filters.length > 0 && !isError ? filterPaths(value, filters) : value;
    const indent = isPretty ? 2 : 0;
    if (bytes || body.length >= SMALL_JSON_BYTES) requireRoomForJson(shown, indent);
    const text = stringifyExact(shown, indent) + (isPretty ? "\n" : "");
    return bytes ? new ResponseBody(call).add([text]).reply().body : text;
  } catch (error) {
    // The client would repeat a request that is refused, so it gets the response as it is.
    const mustRespond = call.hasTakenEffect || reply.status >= 400;
    if (mustRespond && toFailure(error).status === 429) return body;
    throw error;
  }
}

/**
 * @param served The context, if a server asks: it reads or cancels every stream, whereas a program
 *   that calls the handler may do neither.
 */
function toResponse(reply: Reply, call: Call, served: Context | undefined): Response {
  const body = reshaped(reply, call);
  const headers = call.dialect.headers(call.header("accept"));
  if (!reply.isJson) headers["content-type"] = "text/plain; charset=UTF-8";
  const init = { status: reply.status, headers };
  if (call.request.method === "HEAD") return new Response(null, init);
  if (typeof body === "string") return new Response(body, init);
  if (served === undefined) return new Response(concat(body), init);
  headers["content-length"] = `${body.reduce((sum, { length }) => sum + length, 0)}`;
  return new Response(countedStream(body, served), init);
}

/** Without a log of the caller's, failures go to the console. */
export function failureLog(): Log {
  const log = consoleLog();
  return (entry) => void (/warn|error/.test(entry.level) && log(entry));
}

/** The API's own errors are for responses, not for the program that runs the server. */
function asSearchError(error: unknown): never {
  if (!(error instanceof Failure)) throw error;
  throw new SearchError("invalid_argument", `Cannot serve the index: ${error.message}`);
}

async function indexOf(name: string, context: Context): Promise<SearchIndex> {
  checkValue("index()", "name", name, "string");
  if (context.cluster.nodes.length > 1) {
    throw new SearchError("unsupported", `Cannot use "${name}" directly: several servers share it`);
  }
  try {
    if (!context.catalog.has(name)) await create(name, {}, true, context);
    return context.catalog.entry(name).index;
  } catch (error) {
    asSearchError(error);
  }
}

/**
 * Opens the indexes, and makes a fetch handler that Elasticsearch's clients can use.
 *
 * @throws {SearchError} If the folder is in use, or is not one of indexes.
 * @throws {TypeError} If an option is unknown or has the wrong type.
 *
 * @example
 * ```ts
 * import { createHandler } from "@groundwork/std/servers/elasticsearch";
 * import { assertEquals } from "@std/assert";
 *
 * await using handler = await createHandler();
 * const body = JSON.stringify({ title: "Dune" });
 * await handler(new Request("http://localhost/books/_doc/1?refresh", { method: "PUT", body }));
 * const response = await handler(new Request("http://localhost/books/_count?q=dune"));
 * assertEquals((await response.json()).count, 1);
 * ```
 */
export async function createHandler(options: SearchHandlerOptions = {}): Promise<SearchHandler> {
  options = { ...checkOptions(OWNER, options, HANDLER_RULES, HANDLER_POLICY) };
  const limits = checkLimits(OWNER, DEFAULT_SEARCH_HTTP_LIMITS, options.limits);
  const { clock = systemClock, nodes = [] } = options;
  const names = nodes.map((url) => parseHttpUrl("nodes", url).hostname);
  // A `GET` can refresh, flush and open a scroll.
  const access = new Access(options, { names, refusesLinks: true });
  const log = safeLog(options.log ?? failureLog());
  const catalog = await Catalog.open({ ...options, place: placeOf(options), limits, log, clock })
    .catch(asSearchError);
  const tasks = new Tasks(placeOf(options)[0], clock);
  // A thread reads files, and knows only the real time.
  const mayUseThreads = options.dataDir !== undefined && clock === systemClock;
  const threads = new LazyThreads(mayUseThreads ? options.threads : 1);
  const shards = new Shards(catalog, tasks, threads, limits, clock);
  const cluster = new Cluster(shards, options, limits, clock);
  const counts = { requests: 0, searches: 0, documentsWritten: 0 };
  const pendingBytes = new Quota("maxPendingBytes", limits.maxPendingBytes);
  const context: Context = { catalog, cluster, limits, clock, counts, pendingBytes, tasks };
  let closed: Promise<void> | undefined;

  const handle = async (request: Request, info?: ConnectionInfo) => {
    using call = new Call(request, context);
    counts.requests++;
    const answer = async () => {
      access.checkSecret(request);
      if (closed) throw new Failure(503, "node_closed_exception", "the server is closing");
      call.dialect.checkMediaTypes(call.header("accept"), call.header("content-type"));
      const result = await route(call)(call, context);
      const reply = result instanceof Reply ? result : Reply.of(result, 200);
      return toResponse(reply, call, info && context);
    };
    const describe = (error: unknown) => {
      const failure = toFailure(error);
      const { status } = failure;
      if (status === 500 && !request.signal.aborted) {
        log(
          logEntry("error", "cannot handle a request", { path: call.url.pathname, error }, clock),
        );
      }
      const response = toResponse(Reply.of(failure, status), call, info && context);
      if (status === 401) response.headers.set("www-authenticate", CHALLENGE);
      if (status === 405) response.headers.set("allow", `${failure.error.allowed}`);
      return response;
    };
    return await access.respond(request, info, answer, describe);
  };
  const close = () =>
    closed ??= tasks.close().then(() => cluster.close()).finally(() => {
      threads.close();
      return catalog.close();
    });
  return Object.assign(ownHandler(handle), {
    index: (name: string) => indexOf(name, context),
    stats: () => ({
      requests: counts.requests,
      searches: counts.searches,
      documentsWritten: counts.documentsWritten,
      indexes: catalog.names().length,
      openContexts: shards.ping(null),
      nodeFailures: cluster.failures,
    }),
    close,
    [Symbol.asyncDispose]: close,
  });
}
