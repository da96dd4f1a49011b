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
export type {
  AppRequest,
  Bindings,
  BodyWriter,
  ConnectionInfo,
  Context,
  CookieOptions,
  ExecutionContext,
  HeaderMode,
  HeaderRecord,
  JsonResponse,
  ParseBodyOptions,
  ParsedBody,
  PlainResponse,
  ResponseHeaders,
  SseEvent,
  SseOptions,
  SseStream,
  StatusOrInit,
  StatusResponse,
  StreamSource,
  UpgradedConnection,
} from "../core/mod.ts";
export type {
  ClientTlsOptions,
  Dialer,
  DialTarget,
  HttpClientLimits,
  Resolver,
} from "../http_client/mod.ts";
export type { CompressEncoding, CompressOptions } from "../middleware/mod.ts";
export type {
  CacheRule,
  CacheRuleFile,
  Listing,
  ListingEntry,
  ServeFileOptions,
  StaticFilesOptions,
} from "../static/mod.ts";
export type {
  BucketRange,
  Collector,
  Counter,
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
} from "../telemetry/mod.ts";
