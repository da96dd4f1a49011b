/**
 * Rate limits, bulkheads and load shedding.
 *
 * `@groundwork/std/web` has the same names; this entry loads less.
 *
 * @module
 */
export {
  FixedWindow,
  Gcra,
  LeakyBucket,
  SlidingLog,
  SlidingWindow,
  type SteadyRateOptions,
  TokenBucket,
} from "./rate_limit.ts";
export type { RateAlgorithm } from "./rate_algorithm.ts";
export type {
  RateLimitDecision,
  RateLimiter,
  RateLimitStatus,
  RateLimitWaitOptions,
} from "./rate_limiter.ts";
export { rateLimit, type RateLimitOptions } from "./rate_limit_middleware.ts";
export { MemoryRateLimiter, type RateLimiterOptions } from "./memory_rate_limiter.ts";
export {
  type RateLimitStore,
  type RateStateChange,
  SharedRateLimiter,
  type SharedRateLimiterOptions,
} from "./shared_rate_limiter.ts";
export { SharedMemoryRateLimitStore } from "./shared_memory_rate_limit_store.ts";
export { type RedisLike, RedisRateLimitStore } from "./redis_rate_limit_store.ts";
export { Bulkhead, type BulkheadOptions } from "./bulkhead.ts";
export { OverloadError, type OverloadErrorCode } from "./overload_error.ts";
export { LoadShedder, type LoadShedderOptions, type Priority } from "./load_shed.ts";

// Types that the signatures above name.
export type { DenoKv } from "../../_internal/deno_kv/types.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { AppRequest, ParseBodyOptions, ParsedBody } from "../request/app_request.ts";
export type { BodyWriter, StreamSource } from "../response/body_writer.ts";
export type {
  Context,
  HeaderMode,
  HeaderRecord,
  Middleware,
  MiddlewareResult,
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
