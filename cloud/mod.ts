/**
 * The stack: services composed into one program, and its web console.
 *
 * It is one process on one machine, without containers, scheduler or TLS.
 *
 * @example
 * ```ts
 * import { redisService, Stack, webConsole } from "@groundwork/std/cloud";
 * import { assert } from "@std/assert";
 *
 * const dataDir = await Deno.makeTempDir();
 * const stack = new Stack([redisService({ port: 0 }), webConsole({ port: 0 })], { dataDir });
 * await stack.start();
 * assert(stack.health().ok);
 * await stack.stop();
 * await Deno.remove(dataDir, { recursive: true });
 * ```
 *
 * @module
 */
export { Access, type AccessOptions } from "./stack/access.ts";
export * from "./stack/backup.ts";
export * from "./services/mod.ts";
export * from "./services/default_services.ts";
export { loadServices, type ServiceSettings } from "./services/load_services.ts";
export * from "./stack/log.ts";
export * from "./stack/metrics.ts";
export { type PortChoice, PortMemory, type PortProblem } from "./stack/ports.ts";
export * from "./stack/service.ts";
export * from "./stack/service_app.ts";
export * from "./stack/stack.ts";
export * from "./stack/thread/thread_service.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
export type { FileSystem, StorageFile } from "../_internal/disk/file_system.ts";
export type { StorageLock } from "../_internal/disk/lock_file.ts";
export type { Log as StructuredLog, LogEntry as StructuredLogEntry } from "../_internal/log.ts";
export type { ByteStream } from "../_internal/net/byte_stream.ts";
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../_internal/time.ts";
export type { SpanIds } from "../_internal/trace/trace_context.ts";
export type { BrokerSettings } from "./services/broker/definition.ts";
export type { ElasticsearchSettings } from "./services/elasticsearch/definition.ts";
export type { MailSettings } from "./services/mail/definition.ts";
export type { PostgresSettings } from "./services/postgres/definition.ts";
export type { RedisSettings } from "./services/redis/definition.ts";
export type {
  AllOrNoneQuery,
  AnalysisDefinition,
  AnalysisSettings,
  BestQuery,
  BoolQuery,
  BoostedQuery,
  Bucket,
  BucketFacet,
  CardinalityFacet,
  Combination,
  CompleteOptions,
  Completion,
  CompositeFacet,
  CompositeSource,
  ConstantQuery,
  Correction,
  Dynamic,
  Example,
  ExistsQuery,
  Explanation,
  Facet,
  FacetResult,
  Facets,
  Field,
  FieldFacet,
  Fields,
  FieldType,
  FieldValue,
  FilterFacet,
  FunctionQuery,
  FuzzyOptions,
  FuzzyQuery,
  HighlightOptions,
  HighlightStyle,
  HistogramFacet,
  Hit,
  HitsFacet,
  MatchQuery,
  MoreLikeThisOptions,
  NearQuery,
  NestedQuery,
  PatternQuery,
  PercentilesFacet,
  PhraseSuggestion,
  PhraseSuggestOptions,
  Query,
  QueryValue,
  RangeFacet,
  RangeQuery,
  Schema,
  ScopeFacet,
  ScoreFunction,
  ScoringStatistics,
  SearchDocument,
  SearchError,
  SearchErrorCode,
  SearchIndex,
  SearchIndexOptions,
  SearchIndexStats,
  SearchLimits,
  SearchRequest,
  SearchResult,
  SearchSnapshot,
  SegmentStats,
  Similarity,
  Sort,
  StatsFacet,
  StoredDocument,
  TermQuery,
  TermsFacet,
  TermsQuery,
  TermSuggestion,
  TermSuggestOptions,
  WriteConditions,
  WriteOperation,
  WriteResult,
} from "../servers/elasticsearch/mod.ts";
export type {
  AddPageOptions,
  Page,
  PageIndex,
  PageOutcome,
} from "../servers/elasticsearch/pages/mod.ts";
export type { JsonNumber } from "../parser/json/mod.ts";
export type { EtcdLimits } from "../servers/etcd/mod.ts";
export type { App, ErrorHandler } from "../web/app.ts";
export type {
  ContextHost,
  Flat,
  Joinable,
  JoinedPathParams,
  JoinedPattern,
  JoinedRoutes,
  NamedParam,
  PathParams,
  RouteGroup,
  RouteMethod,
  RouteRecord,
  SegmentParams,
  SegmentsParams,
  TypedHandler,
  WebSocketClosed,
  WebSocketCompression,
  WebSocketConnection,
  WebSocketLimits,
  WebSocketMessage,
  WebSocketServerOptions,
  WithoutConstraints,
  WithRoute,
} from "../web/mod.ts";
export type {
  ClientTlsOptions,
  CrawledPage,
  CrawlEvent,
  CrawlLimits,
  CrawlOptions,
  CrawlProblem,
  CrawlResult,
  Dialer,
  DialOptions,
  DialTarget,
  Resolver,
} from "../web/crawler/mod.ts";
export type { CompressEncoding, CompressOptions, RouteHandler } from "../web/middleware/mod.ts";
export type {
  BalanceStrategy,
  BucketRange,
  CircuitBreakerOptions,
  Collector,
  Counter,
  Exemplar,
  ExponentialHistogram,
  ExponentialPoint,
  ForwardOptions,
  Gauge,
  HealthCheckOptions,
  Histogram,
  HistogramPoint,
  HttpClientLimits,
  Labels,
  Listing,
  ListingEntry,
  Metric,
  MetricFamily,
  MetricOf,
  MetricOptions,
  Metrics,
  MetricSnapshot,
  NumberPoint,
  ProxyBasicAuth,
  ProxyCacheOptions,
  ProxyCacheRules,
  ProxyCacheStats,
  ProxyRateLimit,
  ProxyRoute,
  ProxyRouteStats,
  ReverseProxy,
  ReverseProxyOptions,
  ReverseProxyStats,
  StaticFilesOptions,
  UpstreamOptions,
  UpstreamStats,
} from "../web/proxy/mod.ts";
export type {
  AppRequest,
  Bindings,
  BodyWriter,
  CacheRule,
  CacheRuleFile,
  ConnectionInfo,
  Context,
  CookieOptions,
  ExecutionContext,
  HeaderMode,
  HeaderRecord,
  JsonResponse,
  Middleware,
  MiddlewareResult,
  Next,
  ParseBodyOptions,
  ParsedBody,
  PlainResponse,
  ResponseHeaders,
  ServeFileOptions,
  SseEvent,
  SseOptions,
  SseStream,
  StatusOrInit,
  StatusResponse,
  StreamSource,
  UpgradedConnection,
} from "../web/rate_limit/mod.ts";
