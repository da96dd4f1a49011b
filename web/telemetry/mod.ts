/**
 * Metrics and traces, in the formats of Prometheus and OpenTelemetry.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export { type Metric, type MetricOptions, Metrics } from "./metrics.ts";
export { MetricFamily } from "./metric_family.ts";
export type {
  BucketRange,
  Collector,
  Exemplar,
  ExponentialPoint,
  HistogramPoint,
  Labels,
  MetricOf,
  MetricSnapshot,
  NumberPoint,
  SpanIds,
} from "./metric_types.ts";
export { Counter, Gauge, Histogram } from "./instruments.ts";
export { ExponentialHistogram } from "./exponential_histogram.ts";
export { httpMetrics } from "./http_metrics.ts";
export { processMetrics } from "./process_metrics.ts";
export {
  activeSpan,
  type SpanOptions,
  Tracer,
  type TracerOptions,
} from "../../_internal/trace/tracer.ts";
export { trace } from "./trace.ts";
export { tracedFetch, traceRequest } from "./trace_request.ts";
export {
  type Attributes,
  type FinishedSpan,
  Span,
  type SpanEvent,
  type SpanExporter,
  type SpanKind,
  type SpanStart,
} from "../../_internal/trace/span.ts";
export {
  readTraceContext,
  type TraceContext,
  writeTraceContext,
} from "../../_internal/trace/trace_context.ts";
export { OtlpExporter, type OtlpExporterOptions, type OtlpExporterStats } from "./otlp_exporter.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { AppRequest, ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
export type { BodyWriter, StreamSource } from "../response/body_writer.ts";
export type {
  Context,
  HeaderMode,
  HeaderRecord,
  Middleware,
  MiddlewareResult,
  MiddlewareWith,
  Next,
  PlainResponse,
  ResponseHeaders,
  StatusOrInit,
  StatusResponse,
} from "../context.ts";
export type { JsonResponse } from "../response/types.ts";
export type { CookieOptions } from "../cookies.ts";
export type { Bindings, ConnectionInfo, ExecutionContext, UpgradedConnection } from "../handler.ts";
export type { SseEvent, SseOptions, SseStream } from "../sse.ts";
export type { CacheRule, CacheRuleFile, ServeFileOptions } from "../static/types.ts";
