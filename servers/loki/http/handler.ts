import { setMaxListeners } from "node:events";
import { unescape } from "node:querystring";
import { importOutsideContext } from "../../../_internal/async_context.ts";
import { checkLimits, checkOptions } from "../../../_internal/options.ts";
import { Access, Quota } from "../../../web/api/internal.ts";
import type { ConnectionInfo } from "../../../web/server/mod.ts";
import { Call } from "../../series/http/internal.ts";
import { Alerts } from "../_alerts.ts";
import { storeOf } from "../_internals.ts";
import { LogsError } from "../errors.ts";
import type { LogStore } from "../log_store.ts";
import type { AgentStatus } from "../protocol.ts";
import { ownHandler } from "../../../_internal/net/request_stand_in.ts";
import { Agents, AgentTokens } from "./_agents.ts";
import type { Context } from "./_context.ts";
import { failureResponse, INTERNAL_FAILURE, toFailure } from "./_failures.ts";
import type { monitor } from "./_monitoring.ts";
import { type Route, ROUTES } from "./_routes.ts";
import { API_RULES, DEFAULT_LOG_HTTP_LIMITS, type LogHandlerOptions, SECRETS } from "./options.ts";

/** The HTTP API of a log store as a fetch handler. */
export interface LogHandler extends AsyncDisposable {
  /** Responds to a request. It never rejects. */
  (request: Request, info?: ConnectionInfo): Promise<Response>;
  /** Lists the agents that have sent something. */
  agents(): AgentStatus[];
  /** Ends tails, searches and alerts. The store stays open. */
  close(): Promise<void>;
}

const OWNER = "createHandler()";
const RULES = { ...API_RULES, limits: "object", upgrade: "function" } as const;

/**
 * Makes a fetch handler that takes lines in the protocols of Loki, Elasticsearch and OpenTelemetry,
 * and serves Loki's queries, search, tail and export.
 *
 * @throws {TypeError} If an option is unknown or has the wrong type.
 * @throws {LogsError} With the code `bad_data`, if the query of an alert is malformed.
 *
 * @example
 * ```ts
 * import { createHandler, LogStore } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * await using logs = await LogStore.open();
 * await using handler = createHandler(logs);
 * await logs.write({ source: "web-01" }, ["Started"]);
 * const response = await handler(new Request("http://localhost/logs/v1/search?format=raw"));
 * assertEquals(await response.text(), "Started\n");
 * ```
 */
export function createHandler(logs: LogStore, options: LogHandlerOptions = {}): LogHandler {
  options = { ...checkOptions(OWNER, options, RULES, { guards: SECRETS }) };
  const limits = checkLimits(OWNER, DEFAULT_LOG_HTTP_LIMITS, options.limits), store = storeOf(logs);
  const access = new Access(options),
    tokens = new AgentTokens(OWNER, options),
    closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const longResponses = new Quota("maxLongResponses", limits.maxLongResponses);
  const callLimits = {
    ...limits,
    longResponses,
    pendingBytes: new Quota("maxPendingBytes", limits.maxPendingBytes),
  };
  const agents = new Agents(store.settings.clock);
  const alerts = new Alerts(store, options);
  const context: Context = {
    logs,
    store,
    options,
    limits,
    agents,
    alerts,
    longResponses,
    closing: closing.signal,
    metrics: async (request) => (await monitored()).respond(request),
  };
  // Loaded by the first request, so that it does not delay the start.
  let monitoring: Promise<ReturnType<typeof monitor>> | undefined;
  const monitored = () =>
    monitoring ??= importOutsideContext(() => import("./_monitoring.ts")).then((it) =>
      it.monitor(context)
    );

  const dispatch = (call: Call, route: Route | undefined, info: ConnectionInfo | undefined) => {
    const tokenName = route?.access === "open" ? undefined : tokens.nameOf(call);
    if (route?.access !== "open" && tokenName === undefined) access.checkSecret(call.request);
    if (!route) throw new LogsError("not_found", "there is no such path");
    if (route.access === "read" && tokenName !== undefined) {
      throw new LogsError("forbidden", "an agent's token can only send");
    }
    call.allowMethods(route.methods);
    if (closing.signal.aborted) throw new LogsError("closed", "the server is shutting down");
    const name = route.path.exec(call.url.pathname)![1];
    return route.endpoint({ ...context, call, info, tokenName, name: name && unescape(name) });
  };
  const handle = async (request: Request, info?: ConnectionInfo) => {
    using call = new Call(request, callLimits);
    const { pathname } = call.url, route = ROUTES.find(({ path }) => path.test(pathname));
    const { durations, panics } = await monitored();
    const { clock } = store.settings, startMs = clock.monotonic();
    const describe = (error: unknown) => {
      const failure = toFailure(error);
      if (!failure && !request.signal.aborted) {
        panics.inc();
        store.contents.report("error", "cannot handle a request", { path: pathname, error });
      }
      return failureResponse(failure ?? INTERNAL_FAILURE, route?.dialect ?? "own");
    };
    const response = await access.respond(
      request,
      info,
      () => dispatch(call, route, info),
      describe,
    );
    const method = route?.methods.includes(request.method) ? request.method : "other";
    durations.labels({ method, route: route?.name ?? "other", status_code: response.status })
      .observe((clock.monotonic() - startMs) / 1000);
    if (response.status === 101) return response;
    const { headers } = response;
    headers.set("x-content-type-options", "nosniff");
    // Elasticsearch's clients refuse a server without it.
    if (route?.dialect === "elasticsearch") headers.set("x-elastic-product", "Elasticsearch");
    return response;
  };
  const close = () => {
    closing.abort();
    return alerts.close();
  };
  return Object.assign(ownHandler(handle), {
    agents: () => agents.list(),
    close,
    [Symbol.asyncDispose]: close,
  });
}
