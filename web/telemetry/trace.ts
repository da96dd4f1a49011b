import { checkOptions } from "../../_internal/options.ts";
import type { Span } from "../../_internal/trace/span.ts";
import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { activeSpan, serverParent, type Tracer } from "../../_internal/trace/tracer.ts";
import { failWithStatus, methodAttributes, spanNameOf } from "./http_spans.ts";
import { fullPatternOf, isMounted } from "../routing/mount.ts";
import type { MiddlewareWith } from "../context.ts";

const RULES = { acceptIncoming: "boolean" } as const;

/**
 * Runs each request in a server span, the variable `span`, until its response begins. The span
 * continues the caller's trace; at a public edge, `acceptIncoming: false` keeps clients from choosing
 * what is sampled. Errors thrown below it become responses here.
 *
 * @see {@linkcode Tracer} for an example.
 *
 * @category Metrics, tracing and logs
 */
export function trace(
  tracer: Tracer,
  options: {
    /** Continues the trace that a request's `traceparent` names. @default {true} */
    acceptIncoming?: boolean;
  } = {},
): MiddlewareWith<{ span: Span }> {
  options = checkOptions("trace()", options, RULES);
  return (c, next) => {
    const caller = readTraceContext(c.lazyReq.headers);
    // An outer application may have begun this request's trace already.
    const outer: Span | undefined = c.get("span") ?? (isMounted(c) ? activeSpan() : undefined);
    const parent = outer ??
      (caller && options.acceptIncoming === false ? null : serverParent(caller));
    const name = spanNameOf(c.method, c.pattern);
    const attributes = {
      ...methodAttributes(c.method),
      "url.path": c.path,
      "url.scheme": c.lazyReq.url.startsWith("https:") ? "https" : "http",
    };

    return tracer.run(name, async (span) => {
      c.set("span", span);
      let thrown: unknown;
      const response = await next().catch((error) => c.errorResponse(thrown = error));
      if (response.status >= 500) failWithStatus(span, response.status, thrown);

      // The route in a mounted application is known only now.
      const route = fullPatternOf(c);
      if (route !== c.pattern && span.name === name) span.updateName(spanNameOf(c.method, route));
      span.setAttributes({ "http.route": route, "http.response.status_code": response.status });
      return response;
    }, { kind: "server", parent, attributes });
  };
}
