import { checkOptions, truthy } from "../../_internal/options.ts";
import type { Span } from "../../_internal/trace/span.ts";
import { readTraceContext, writeTraceContext } from "../../_internal/trace/trace_context.ts";
import { activeTracer, serverParent, type Tracer } from "../../_internal/trace/tracer.ts";
import { fullPatternOf } from "../_mount.ts";
import { methodLabel } from "../_request_labels.ts";
import type { MiddlewareWith } from "../context.ts";

const RULES = { acceptIncoming: truthy } as const;

/**
 * Runs each request in a server span, the variable `span`, until its response begins. The span
 * continues the caller's trace; at a public edge, `acceptIncoming: false` keeps clients from choosing
 * what is sampled. Errors thrown below it become responses here.
 *
 * @see {@linkcode Tracer} for an example.
 */
export function trace(
  tracer: Tracer,
  options: { acceptIncoming?: boolean } = {},
): MiddlewareWith<{ span: Span }> {
  options = checkOptions("trace()", options, RULES);
  return (c, next) => {
    const method = methodLabel(c.method);
    const caller = readTraceContext(c.lazyReq.headers);
    const parent = caller && options.acceptIncoming === false ? null : serverParent(caller);
    return tracer.run(c.pattern === undefined ? method : `${method} ${c.pattern}`, async (span) => {
      c.set("span", span);
      let thrown: unknown;
      const response = await next().catch((error) => c.errorResponse(thrown = error));
      if (response.status >= 500) span.fail(thrown ?? `HTTP ${response.status}`);
      span.setAttributes({
        "http.request.method": method,
        "http.route": fullPatternOf(c),
        "http.response.status_code": response.status,
        "url.path": c.path,
        "url.scheme": c.lazyReq.url.startsWith("https:") ? "https" : "http",
      });
      return response;
    }, { kind: "server", parent });
  };
}

/**
 * Sends an HTTP request of any client in a child of the active span, whose context it writes into the
 * request's headers first. Without an active span it only calls `send`. The query and credentials of
 * the URL are not recorded.
 *
 * @see {@linkcode tracedFetch} for an example.
 */
export function traceRequest<Result extends { readonly status: number }>(
  request: { method: string; url: string | URL; headers: Pick<Headers, "set" | "delete"> },
  send: () => Promise<Result>,
): Promise<Result> {
  const tracer = activeTracer();
  if (tracer === undefined) return send();
  const method = methodLabel(request.method);
  return tracer.run(method, async (span) => {
    const { origin, hostname, pathname } = new URL(request.url);
    span.setAttributes({
      "http.request.method": method,
      "server.address": hostname,
      "url.full": origin + pathname,
    });
    writeTraceContext(request.headers, span);
    const response = await send();
    span.setAttributes({ "http.response.status_code": response.status });
    if (response.status >= 400) span.fail(`HTTP ${response.status}`);
    return response;
  }, { kind: "client" });
}

/**
 * Calls `fetch` as part of the active trace; see {@linkcode traceRequest}.
 *
 * @example
 * ```ts
 * import { serve, tracedFetch, Tracer, traceRequest } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * await using server = serve(
 *   { port: 0 },
 *   ({ headers }) => new Response(headers.get("traceparent")),
 * );
 * const tracer = new Tracer({ exporter: { export() {} } });
 *
 * await tracer.run("checkout", async ({ traceId }) => {
 *   assertStringIncludes(await (await tracedFetch(server.url)).text(), traceId);
 *
 *   const request = new Request(server.url);
 *   const response = await traceRequest(request, () => fetch(request));
 *   assertStringIncludes(await response.text(), traceId);
 * });
 * ```
 */
export async function tracedFetch(
  input: string | URL | Request,
  init?: RequestInit,
): Promise<Response> {
  const request = new Request(input, init);
  return await traceRequest(request, () => fetch(request));
}
