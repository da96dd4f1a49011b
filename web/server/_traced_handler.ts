import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { inServerSpan, type Tracer } from "../../_internal/trace/tracer.ts";
import type { Handler } from "../handler.ts";
import { failWithStatus, methodAttributes, spanNameOf } from "../telemetry/http_spans.ts";
import { pathOf } from "../routing/path.ts";

/** Runs each request in a server span that continues the caller's trace. */
export function traced(tracer: Tracer | undefined, handler: Handler): Handler {
  return (request, info) => {
    const attributes = {
      ...methodAttributes(request.method),
      "url.path": pathOf(request.url),
      "url.scheme": info.secure ? "https" : "http",
    };
    return inServerSpan(
      tracer,
      readTraceContext(request.headers),
      spanNameOf(request.method),
      attributes,
      async (span) => {
        const response = await handler(request, info);
        span.setAttributes({ "http.response.status_code": response?.status });
        if (response?.status >= 500) failWithStatus(span, response.status);
        return response;
      },
    );
  };
}
