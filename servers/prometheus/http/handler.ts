import { setMaxListeners } from "node:events";
import { logEntry, safeLog } from "../../../_internal/log.ts";
import { checkLimits, checkOptions } from "../../../_internal/options.ts";
import { Access, Failure, Quota } from "../../../web/api/internal.ts";
import type { ConnectionInfo } from "../../../web/server/mod.ts";
import { Call, JSON_TYPE } from "../../series/http/internal.ts";
import { internalsOf, MONITORS } from "../_internals.ts";
import type { TimeSeries } from "../time_series.ts";
import { ownHandler } from "../../../_internal/net/request_stand_in.ts";
import type { Context } from "./_context.ts";
import { failureJson, failureOf, toFailure } from "./_failure.ts";
import { Peers } from "./_peers.ts";
import { routeName, ROUTES } from "./_routes.ts";
import { SeriesCache } from "./_series_cache.ts";
import { ServerMetrics } from "./_status.ts";
import { DEFAULT_TIME_SERIES_HTTP_LIMITS } from "./limits.ts";
import { API_RULES, isEnabled, SECRETS, type TimeSeriesHandlerOptions } from "./options.ts";

/** Counts of a handler's work since it was made. */
export interface TimeSeriesHandlerStats {
  /** The requests, refused ones included. */
  readonly requests: number;
  /** The samples that remote write and text import have taken. */
  readonly samplesWritten: number;
  /** The samples that they have refused. */
  readonly samplesRefused: number;
  /** The live queries that are open. */
  readonly liveQueries: number;
  /** The requests to peers that have failed. */
  readonly peerFailures: number;
}

/** Prometheus' HTTP API as a fetch handler. */
export interface TimeSeriesHandler extends AsyncDisposable {
  /** Responds to a request. It never rejects. */
  (request: Request, info?: ConnectionInfo): Promise<Response>;
  /** Counts its work so far. */
  stats(): TimeSeriesHandlerStats;
  /** Ends live queries and the connections to peers. The database and the monitor stay open. */
  close(): Promise<void>;
}

const RULES = { ...API_RULES, monitor: "object", limits: "object", log: "log" } as const;

function dispatch(call: Call, name: string | undefined, access: Access, context: Context) {
  const route = ROUTES.get(name ?? "");
  if (route?.access !== "open") access.checkSecret(call.request);
  if (!route) throw new Failure(404, "not_found", "there is no such path");
  call.allowMethods(route.methods);
  if (route.api !== undefined && !isEnabled(context.options, route.api)) {
    if (route.api.endsWith("-receiver")) {
      throw new Failure(404, "not_found", `this API needs --web.enable-${route.api}`);
    }
    throw new Failure(403, "unavailable", "admin APIs disabled");
  }
  if (context.closing.aborted) throw failureOf("closed", "the server is shutting down");
  return route.endpoint(call, context);
}

/**
 * Makes a fetch handler with Prometheus' HTTP API: queries, remote write and read, federation and more.
 *
 * @throws {TypeError} If an option is unknown or has the wrong type.
 *
 * @example
 * ```ts
 * import { createHandler, TimeSeries } from "@groundwork/std/servers/prometheus";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await TimeSeries.open();
 * await using handler = createHandler(db);
 * const response = await handler(new Request("http://localhost/api/v1/query?query=2*3&time=0"));
 * assertEquals((await response.json()).data.result, [0, "6"]);
 * ```
 */
export function createHandler(
  db: TimeSeries,
  options: TimeSeriesHandlerOptions = {},
): TimeSeriesHandler {
  options = { ...checkOptions("createHandler()", options, RULES, SECRETS) };
  const limits = checkLimits("createHandler()", DEFAULT_TIME_SERIES_HTTP_LIMITS, options.limits);
  const internals = internalsOf(db),
    { clock, store } = internals,
    log = safeLog(options.log) ?? internals.log;
  const access = new Access(options), peers = new Peers(options, limits, clock);
  const path = options.routePrefix ?? URL.parse(options.externalUrl ?? "")?.pathname ?? "";
  const prefix = `/${path}/`.replace(/\/+/g, "/");
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const counts = { requests: 0, samplesWritten: 0, samplesRefused: 0 };
  const liveQueries = new Quota("maxLiveQueries", limits.maxLiveQueries);
  const parts = {
    ...internals,
    db,
    log,
    options,
    limits,
    monitor: options.monitor,
    monitoring: options.monitor && MONITORS.get(options.monitor),
    peers,
    source: peers.beside(store),
    seriesCache: new SeriesCache(limits.seriesCacheBytes),
    liveQueries,
    counts,
    startedAtMs: clock.now(),
    closing: closing.signal,
  };
  const metrics = new ServerMetrics(parts), context: Context = { ...parts, metrics };
  const callLimits = {
    maxBodyBytes: limits.maxBodyBytes,
    pendingBytes: new Quota("maxPendingBytes", limits.maxPendingBytes),
    longResponses: new Quota("maxLongResponses", limits.maxLongResponses),
  };

  const responseTo = (error: unknown, { request, url }: Call) => {
    const failure = request.signal.aborted
      ? failureOf("canceled", "the request was canceled")
      : toFailure(error);
    if (failure.status === 500) {
      log(logEntry("error", "cannot handle a request", { path: url.pathname, error }, clock));
    }
    const headers = { ...failure.headers, "content-type": JSON_TYPE };
    return new Response(failureJson(failure), { status: failure.status, headers });
  };
  const handle = async (request: Request, info?: ConnectionInfo) => {
    using call = new Call(request, callLimits);
    // A proxy may or may not have removed the prefix.
    const { pathname } = call.url, isPrefixed = pathname.startsWith(prefix);
    if (isPrefixed && !routeName(pathname)) call.url.pathname = pathname.slice(prefix.length - 1);
    const name = routeName(call.url.pathname), startedAt = clock.monotonic();
    counts.requests++;
    const response = await access.respond(
      request,
      info,
      () => dispatch(call, name, access, context),
      (error) => responseTo(error, call),
    );
    metrics.record(name ?? "other", response.status, clock.monotonic() - startedAt);
    return response;
  };
  const close = () => {
    closing.abort();
    return peers.close();
  };
  return Object.assign(ownHandler(handle), {
    stats: () => ({ ...counts, liveQueries: liveQueries.used, peerFailures: peers.failures }),
    close,
    [Symbol.asyncDispose]: close,
  });
}
