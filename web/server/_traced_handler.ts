import { readTraceContext } from "../../_internal/trace/trace_context.ts";
import { inServerSpan, type Tracer } from "../../_internal/trace/tracer.ts";
import type { Handler } from "../handler.ts";
import { methodLabel } from "../_request_labels.ts";
import { pathOf } from "../_path.ts";

/** Runs each request in a server span that continues the caller's trace. */
export function traced(tracer: Tracer | undefined, handler: Handler): Handler {
  return (request, info) => {
    const method = methodLabel(request.method);
    const attributes = {
      "http.request.method": method,
      "url.path": pathOf(request.url),
      "url.scheme": info.secure ? "https" : "http",
    };
    return inServerSpan(
      tracer,
      readTraceContext(request.headers),
      method,
      attributes,
      async (span) => {
        const response = await handler(request, info);
        span.setAttributes({ "http.response.status_code": response?.status });
        if (response?.status >= 500) span.fail(`HTTP ${response.status}`);
        return response;
      },
    );
  };
}
