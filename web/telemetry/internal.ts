/** The parts of `web/telemetry` that other units of the package use. Users cannot import this file. */
export type { MetricSnapshot } from "./metric_types.ts";
export { Metrics } from "./metrics.ts";
export { tracedFetch } from "./trace_request.ts";
