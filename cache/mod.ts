/**
 * Caches: in one process, and shared between processes.
 *
 * Begin with these:
 *
 * - {@linkcode LruCache} holds values in memory, bounded by entries or bytes.
 * - {@linkcode CacheOptions} lists its bounds, TTLs and callbacks.
 * - {@linkcode Cache} has the methods that it shares with the five other eviction policies.
 * - {@linkcode TieredCache} puts a cache in front of a shared store.
 * - {@linkcode Group} spreads one cache over many processes, after groupcache.
 *
 * The Redis client is `cache/redis_client`, and the server is `servers/redis`.
 * Left out: saving a cache to disk, and finding peers.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { LruCache } from "@groundwork/std/cache";
 *
 * const lengths = new LruCache<string, number>({ maxEntries: 1_000, ttlMs: 60_000 });
 * assertEquals(await lengths.getOrLoad("four", (key) => key.length), 4);
 * ```
 *
 * @module
 */
export * from "./cache.ts";
export * from "./bounded_cache.ts";
export * from "./eviction_policy.ts";
export * from "./fifo.ts";
export type { Frozen } from "./frozen.ts";
export * from "./group.ts";
export * from "./hash_ring.ts";
export * from "./lfu.ts";
export * from "./lru.ts";
export * from "./peer_error.ts";
export * from "./peer_pool.ts";
export * from "./s3_fifo.ts";
export * from "./sieve.ts";
export * from "./singleflight.ts";
export * from "./tiered_cache.ts";
export * from "./tiny_lfu.ts";
export { redisStore, type RedisStoreClient, type RedisStoreOptions } from "./redis_store.ts";

// Types that the signatures above name.
export type { Attributes, Span, SpanKind } from "../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../_internal/trace/tracer.ts";
export type { DenoKv } from "../_internal/deno_kv/types.ts";
export type {
  ChannelBackend,
  ChannelEntry,
  ChannelHistory,
  ChannelSubscriber,
  ChannelSubscription,
} from "../_internal/channels/types.ts";
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
