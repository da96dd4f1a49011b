/**
 * A time-series database with Prometheus' query language, protocols and disk format.
 *
 * @example
 * ```ts
 * import { TimeSeries } from "@groundwork/std/servers/prometheus";
 *
 * await using db = await TimeSeries.open();
 * db.append({ __name__: "temperature", room: "hall" }, Date.now(), 21.5);
 * console.log((await db.query("avg(temperature)")).result);
 * ```
 *
 * @module
 */
export {
  type HistogramBuckets,
  type NativeHistogram,
  TimeSeriesError,
  type TimeSeriesErrorCode,
} from "../series/internal.ts";
export {
  createHandler,
  type TimeSeriesHandler,
  type TimeSeriesHandlerStats,
} from "./http/handler.ts";
export { DEFAULT_TIME_SERIES_HTTP_LIMITS, type TimeSeriesHttpLimits } from "./http/limits.ts";
export type {
  TimeSeriesApiOptions,
  TimeSeriesHandlerOptions,
  TimeSeriesPeer,
} from "./http/options.ts";
export {
  TimeSeriesServer,
  type TimeSeriesServerLimits,
  type TimeSeriesServerOptions,
  type TimeSeriesServerStats,
} from "./http/server.ts";
export { Monitor, type MonitorOptions } from "./monitor.ts";
export type {
  ActiveAlert,
  ActiveTarget,
  AlertingRuleStatus,
  AlertmanagersStatus,
  CommonRuleStatus,
  RecordingRuleStatus,
  RuleFilter,
  RuleGroupStatus,
  TargetFilter,
  TargetMetadata,
  TargetMetadataFilter,
  TargetsStatus,
} from "./monitor_status.ts";
export {
  DEFAULT_TIME_SERIES_LIMITS,
  type DownsamplingOptions,
  type RetentionRule,
  type TimeSeriesLimits,
  type TimeSeriesOptions,
} from "./options.ts";
export type {
  MatrixSeries,
  QueryDetails,
  QueryLimits,
  QueryPlan,
  QueryResult,
  QueryValue,
  VectorSample,
} from "../series/promql/internal.ts";
export {
  type MetricsRecorder,
  recordMetrics,
  type RecordMetricsOptions,
} from "./record_metrics.ts";
export { type RuleTestResult, testRules } from "./rules/test_rules.ts";
export type { Cardinality, Ranked, TimeSeriesStats } from "./stats.ts";
export {
  type CommonQueryOptions,
  type ImportedSample,
  type LabelOptions,
  type QueryOptions,
  type RangeQueryOptions,
  type TimeRange,
  TimeSeries,
} from "./time_series.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { SpanIds } from "../../_internal/trace/trace_context.ts";
export type { ClientTlsOptions } from "../../web/http_client/mod.ts";
export type { TlsOptions } from "../../web/server/mod.ts";
export type {
  Bindings,
  BucketRange,
  Collector,
  ConnectionInfo,
  Counter,
  ExecutionContext,
  Exemplar,
  ExponentialHistogram,
  ExponentialPoint,
  Gauge,
  Histogram,
  HistogramPoint,
  Labels,
  Metric,
  MetricFamily,
  MetricOf,
  MetricOptions,
  Metrics,
  MetricSnapshot,
  NumberPoint,
  UpgradedConnection,
} from "../../web/telemetry/mod.ts";
