/** RabbitMQ's management API: its logins, routes, lists and errors. A broker loads it at its first use. */
import { Buffer } from "node:buffer";
import type { ByteStream } from "../../../_internal/net/byte_stream.ts";
import { BASIC_CHALLENGE, isSameSecret, readAuthorization } from "../../../_internal/net/secret.ts";
import { type Arrival, SiteGuard } from "../../../_internal/net/site_guard.ts";
import { ApiCall, Failure, Quota } from "../../../web/api/internal.ts";
import { serveConnection } from "../../../web/server/mod.ts";
import { DefinitionsError, type Item } from "../amqp/definitions_file.ts";
import { isTable } from "../amqp/fields.ts";
import { AmqpError } from "../amqp/errors.ts";
import { BrokerLogError } from "../log/mod.ts";
import { badRequest, type Call, checked, type Managed, notAuthorized, type Tag } from "./_call.ts";
import { ADMINISTRATION } from "./_administration.ts";
import { MONITORING } from "./_monitoring.ts";
import { RESOURCES } from "./_resources.ts";

/** The connection of a request, as far as it is known. */
type Peer = Arrival & { readonly remoteAddr?: Deno.Addr | undefined };

const MAX_PENDING_BYTES = 2 ** 27;
const MAX_BODY_BYTES = 2 ** 25;
const MAX_PAGE_SIZE = 500;
const NOT_FOUND = new Failure(404, "Object Not Found", "Not Found");

/** Those with a fixed word come before those with a parameter in its place. */
const ROUTES = Object.entries({ ...MONITORING, ...RESOURCES, ...ADMINISTRATION })
  .flatMap(([path, [tag, methods]]) => {
    const paths = path.endsWith("/*") ? [path.slice(0, -2), path.replace("*", ":vhost")] : [path];
    return paths.map((one) => ({ words: one.split("/"), tag, methods }));
  })
  .sort((a, b) => a.words.join().split(":").length - b.words.join().split(":").length);

function toJson(value: unknown): string {
  return JSON.stringify(value, function (key, plain) {
    const own = this[key];
    if (own instanceof Date) return Math.floor(own.getTime() / 1_000);
    if (own instanceof Uint8Array) return Buffer.from(own).toString("base64");
    return typeof own === "bigint" ? Number(own) : plain;
  });
}

function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (error instanceof DefinitionsError) return badRequest(error.message);
  if (error instanceof BrokerLogError) return new Failure(503, "unavailable", error.message);
  if (!(error instanceof AmqpError)) throw error;
  if (error.code === "not_found") return new Failure(404, "not_found", error.message);
  if (error.code === "access_refused") return notAuthorized(error.message);
  const isDown = error.code === "internal_error" || error.code === "connection_forced";
  return isDown ? new Failure(503, "unavailable", error.message) : badRequest(error.message);
}

/** Keeps the columns that are named, such as `name` and `message_stats.publish`. */
function select(item: Item, columns: string[][]): Item {
  const entries = [...Map.groupBy(columns, ([first]) => first!)]
    .filter(([name]) => Object.hasOwn(item, name)).map(([name, paths]) => {
      const value = item[name];
      const isWhole = !isTable(value) || paths.some(({ length }) => length === 1);
      return [name, isWhole ? value : select(value, paths.map((path) => path.slice(1)))];
    });
  return Object.fromEntries(entries);
}

/** Applies the parameters that sort, filter and page a list, and choose its columns. */
function shape(answer: object, query: URLSearchParams): object {
  const columns = query.get("columns")?.split(",").map((column) => column.split("."));
  const narrow = (item: Item) => columns ? select(item, columns) : item;
  if (!Array.isArray(answer)) return narrow(answer as Item);
  const sort = query.get("sort")?.split(".");
  if (sort) {
    const keyOf = (item: Item) => sort.reduce((at, name) => at?.[name] as Item, item) ?? "";
    answer.sort((a, b) => keyOf(a) < keyOf(b) ? -1 : Number(keyOf(a) > keyOf(b)));
  }
  if (query.get("sort_reverse") === "true") answer.reverse();
  if (!query.has("page")) return answer.map(narrow);
  const page = Number(query.get("page"));
  const size = Number(query.get("page_size") ?? 100);
  if (![page, size].every((one) => Number.isInteger(one) && one > 0) || size > MAX_PAGE_SIZE) {
    throw badRequest(`page must be at least 1, and page_size from 1 to ${MAX_PAGE_SIZE}`);
  }
  const text = query.get("name") ?? "";
  const pattern = query.get("use_regex") === "true" && checked(() => new RegExp(text, "i"));
  const found = answer.filter(({ name = "" }) =>
    pattern ? pattern.test(name) : name.toLowerCase().includes(text.toLowerCase())
  );
  const items = found.slice((page - 1) * size, page * size).map(narrow);
  if (page > 1 && items.length === 0) throw badRequest("page_out_of_range");
  return {
    items,
    item_count: items.length,
    filtered_count: found.length,
    total_count: answer.length,
    page,
    page_size: size,
    page_count: Math.ceil(found.length / size),
  };
}

export class ManagementApi {
  readonly #broker: Managed;
  readonly #limits = {
    maxBodyBytes: MAX_BODY_BYTES,
    pendingBytes: new Quota("on the bodies of all requests", MAX_PENDING_BYTES),
  };

  constructor(broker: Managed) {
    this.#broker = broker;
  }

  /** Serves HTTP on a stream, until the client leaves or the signal aborts. */
  serve(stream: ByteStream, secure: boolean, signal: AbortSignal): Promise<void> {
    const { localAddr, remoteAddr } = stream;
    const handler = (request: Request) => this.respond(request, { localAddr, remoteAddr, secure });
    return serveConnection(
      stream,
      { signal, shutdownTimeoutMs: 1_000, lazyRequests: true },
      handler,
    );
  }

  /** Without a peer, the request is the program's own, and needs no login. */
  async respond(request: Request, peer: Peer | undefined): Promise<Response> {
    const headers = { "content-type": "application/json", "cache-control": "no-cache" };
    using call = new ApiCall(request, this.#limits);
    try {
      await this.#broker.amqp.core.catalog.refresh();
      const answer = await this.#answer(call, peer && this.#logIn(request, peer));
      if (typeof answer === "number") return new Response(null, { status: answer });
      if (answer instanceof Response) return answer;
      return new Response(toJson(shape(answer, call.url.searchParams)), { headers });
    } catch (error) {
      const { status, type, message, headers: own } = failureOf(error);
      const body = toJson({ error: type, reason: message });
      return new Response(body, { status, headers: { ...headers, ...own } });
    }
  }

  /** Returns the user, or `undefined` for a program that has the local secret. */
  #logIn(request: Request, peer: Peer): string | undefined {
    const { hostname, localSecret, amqp: { core: { topology: { settings } } } } = this.#broker;
    // Any page knows the password of guest.
    const guard = new SiteGuard({ hostname, hasSecret: !settings.get("users", "", "guest") });
    const refusal = guard.check(request, peer);
    if (refusal) throw new Failure(refusal.status, "forbidden", refusal.reason);
    const login = readAuthorization(request.headers.get("authorization"));
    if (login?.scheme === "bearer" && localSecret && isSameSecret(login.secret, localSecret)) {
      return undefined;
    }
    if (
      login?.scheme === "basic" && settings.accepts(login.username, login.secret, peer.remoteAddr)
    ) {
      return login.username;
    }
    throw new Failure(401, "not_authorized", "Login failed", {
      "www-authenticate": BASIC_CHALLENGE,
    });
  }

  async #answer(http: ApiCall, user: string | undefined): Promise<object | number> {
    const { core } = this.#broker.amqp;
    const { settings } = core.topology;
    const [root, ...path] = http.url.pathname.slice(1).replace(/\/$/, "").split("/");
    if (root === "") return { message: "This is RabbitMQ's management API: see /api/overview" };
    const route = ROUTES.find(({ words }) =>
      words.length === path.length && words.every((word, i) => word[0] === ":" || word === path[i])
    );
    if (root !== "api" || route === undefined) throw NOT_FOUND;
    const params = Object.fromEntries(
      route.words.map((word, i) => [word.slice(1), checked(() => decodeURIComponent(path[i]!))])
        .filter((_, i) => route.words[i]![0] === ":"),
    );
    const tags = user === undefined
      ? ["administrator"]
      : settings.get("users", "", user)!.value.tags;
    const has = (tag: Tag) =>
      tags.some((own) =>
        own === tag || own === "administrator" ||
        tag === "management" && (own === "policymaker" || own === "monitoring")
      );
    if (!has(route.tag)) throw notAuthorized(`Not ${route.tag} user`);
    const sees = (vhost: string) =>
      vhost === (params.vhost ?? vhost) &&
      (has("administrator") || settings.get("permissions", vhost, user!) !== undefined);
    if (params.vhost !== undefined) {
      if (!settings.get("vhosts", params.vhost, params.vhost)) throw NOT_FOUND;
      if (!sees(params.vhost)) throw notAuthorized("User not authorised to access virtual host");
    }
    const method = http.request.method === "HEAD" ? "GET" : http.request.method;
    if (!Object.hasOwn(route.methods, method)) http.allowMethods(Object.keys(route.methods));
    const text = new TextDecoder().decode(await http.plainBody());
    const body = text === "" ? {} : checked(() => JSON.parse(text));
    if (!isTable(body)) throw badRequest("the body must be a JSON object");
    const query = http.url.searchParams;
    const { headers } = http.request;
    const call: Call = { ...this.#broker, core, user, params, query, headers, body, has, sees };
    const answer = await route.methods[method]!(call);
    if (answer === undefined) throw NOT_FOUND;
    return answer;
  }
}
