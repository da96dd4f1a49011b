import { systemClock } from "../../_internal/time.ts";
import { whole } from "../_options.ts";
import { checkOptions } from "../../_internal/options.ts";
import { fullPatternOf } from "../routing/mount.ts";
import { methodLabel } from "../request/method_label.ts";
import { finalResponse } from "../request/request_labels.ts";
import type { Middleware } from "../context.ts";
import type { Metrics } from "./metrics.ts";
import type { Span } from "../../_internal/trace/span.ts";

const RULES = { buckets: "array", maxSeries: whole(1) } as const;

/**
 * Measures requests until their response begins: the histogram
 * `http_server_request_duration_seconds` by `method`, `route` (the pattern, never the path) and
 * `status`, and the gauge `http_server_active_requests`. Sampled spans of {@linkcode trace} become
 * exemplars. Errors thrown below it become responses here, so register it early.
 *
 * @example
 * ```ts
 * import { App, httpMetrics, Metrics } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const metrics = new Metrics();
 * const app = new App().use(httpMetrics(metrics)).get("/users/:id", (c) => c.text("Ada"));
 * await app.request("/users/7");
 * assertStringIncludes(await metrics.text(), '_count{method="GET",route="/users/:id",status="200"} 1');
 * ```
 *
 * @category Metrics, tracing and logs
 */
export function httpMetrics(
  metrics: Metrics,
  options: {
    /**
     * The upper bounds of the buckets.
     *
     * @default {[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]}
     */
    buckets?: readonly number[];
    /** The maximum number of label combinations. @default {2000} */
    maxSeries?: number;
  } = {},
): Middleware {
  options = checkOptions("httpMetrics()", options, RULES);
  const active = metrics.gauge("http_server_active_requests", { help: "Requests being handled." });
  const durations = metrics.histogram("http_server_request_duration_seconds", {
    help: "Time until the response began.",
    labels: ["method", "route", "status"],
    ...options,
  });
  return async (c, next) => {
    const startMs = systemClock.monotonic();
    active.inc();
    const response = await finalResponse(c, next).finally(() => active.dec());
    const span: Span | undefined = c.get("span");
    durations
      .labels({
        method: methodLabel(c.method),
        route: fullPatternOf(c) ?? "",
        status: response.status,
      })
      .observe((systemClock.monotonic() - startMs) / 1_000, span?.isSampled ? span : undefined);
    return response;
  };
}
