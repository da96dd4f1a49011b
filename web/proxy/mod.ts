/**
 * A reverse proxy with load balancing and a cache.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export {
  type BalanceStrategy,
  type CircuitBreakerOptions,
  type ForwardOptions,
  type HealthCheckOptions,
  type ProxyBasicAuth,
  type ProxyCacheOptions,
  type ProxyCacheRules,
  type ProxyCacheStats,
  type ProxyRateLimit,
  type ProxyRoute,
  type ProxyRouteStats,
  ReverseProxy,
  type ReverseProxyOptions,
  type ReverseProxyStats,
  type UpstreamOptions,
  type UpstreamStats,
} from "./proxy.ts";
export { proxy, type ProxyOptions } from "./proxy_fetch.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { SpanIds } from "../../_internal/trace/trace_context.ts";
export type { AppRequest, ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
export type { Bindings, ConnectionInfo, ExecutionContext, UpgradedConnection } from "../handler.ts";
export type { BodyWriter, StreamSource } from "../response/body_writer.ts";
export type {
  Context,
  HeaderMode,
  HeaderRecord,
  PlainResponse,
  ResponseHeaders,
  StatusOrInit,
  StatusResponse,
} from "../context.ts";
export type { CookieOptions } from "../cookies.ts";
export type { JsonResponse } from "../response/types.ts";
export type { SseEvent, SseOptions, SseStream } from "../sse.ts";
export type { ClientTlsOptions, Dialer, DialTarget, Resolver } from "../http_client/dial.ts";
export type { HttpClientLimits } from "../http_client/types.ts";
export type { CompressEncoding, CompressOptions } from "../middleware/compress.ts";
export type {
  CacheRule,
  CacheRuleFile,
  Listing,
  ListingEntry,
  ServeFileOptions,
} from "../static/types.ts";
export type { StaticFilesOptions } from "../static/static.ts";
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
} from "../telemetry/metric_types.ts";
export type { Counter, Gauge, Histogram } from "../telemetry/instruments.ts";
export type { ExponentialHistogram } from "../telemetry/exponential_histogram.ts";
export type { Metric, MetricOptions, Metrics } from "../telemetry/metrics.ts";
export type { MetricFamily } from "../telemetry/metric_family.ts";
