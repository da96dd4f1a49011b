/** Outgoing requests as part of the active trace. */
import { activeSpan, activeTracer } from "../../_internal/trace/active_trace.ts";
import { isDenoTracing } from "../../_internal/trace/open_telemetry.ts";
import { writeTraceContext } from "../../_internal/trace/trace_context.ts";
import { failWithStatus, methodAttributes, spanNameOf } from "./http_spans.ts";

/**
 * Sends an HTTP request of any client in a child of the active span, whose context it writes into the
 * request's headers first. Without an active span it only calls `send`. The query and credentials of
 * the URL are not recorded.
 *
 * @see {@linkcode tracedFetch} for an example.
 *
 * @category Metrics, tracing and logs
 */
export function traceRequest<Result extends { readonly status: number }>(
  request: { method: string; url: string | URL; headers: Pick<Headers, "set" | "delete"> },
  send: () => Promise<Result>,
): Promise<Result> {
  const tracer = activeTracer();
  if (tracer === undefined) return send();
  return tracer.run(spanNameOf(request.method), async (span) => {
    const { origin, protocol, hostname, port, pathname } = new URL(request.url);
    span.setAttributes({
      ...methodAttributes(request.method),
      "server.address": hostname.replace(/^\[|\]$/g, ""),
      "server.port": Number(port || (protocol === "https:" ? 443 : 80)),
      "url.full": origin + pathname,
    });
    writeTraceContext(request.headers, span);
    const response = await send();
    span.setAttributes({ "http.response.status_code": response.status });
    if (response.status >= 400) failWithStatus(span, response.status);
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
 *
 * @category Metrics, tracing and logs
 */
export async function tracedFetch(
  input: string | URL | Request,
  init?: RequestInit,
): Promise<Response> {
  const request = new Request(input, init);
  return await traceRequest(request, () => fetchInTrace(request));
}

/** Calls `fetch`, which under `OTEL_DENO` adds the trace's headers itself. Two of each would be invalid. */
export function fetchInTrace(request: Request): Promise<Response> {
  if (isDenoTracing() && activeSpan() !== undefined) {
    request.headers.delete("traceparent");
    request.headers.delete("tracestate");
  }
  return fetch(request);
}
