import { checkOptions } from "../_internal/options.ts";
import type { CacheStore } from "./tiered/cache_store.ts";
import { redisStores } from "./tiered/choose_tier.ts";
import { type RedisStoreClient, redisTier } from "./tiered/redis_tier.ts";

export type { RedisStoreClient };

/**
 * Options of {@linkcode redisStore}.
 *
 * @category Two tiers
 */
export interface RedisStoreOptions {
  /** Put before each key, such as `"users:"`. Default: nothing. */
  prefix?: string;
  /**
   * Restores values as they are read, like the second argument of `JSON.parse()`. Values are then plain
   * JSON, so it must restore dates too.
   *
   * @default {none}
   */
  reviver?: (key: string, value: unknown) => unknown;
}

/**
 * Makes the second tier of a `TieredCache` that keeps its values in Redis. A value that JSON can hold is
 * stored as JSON, behind a header. Dates, `bigint`, bytes, maps, sets, URLs and Temporal values keep their types.
 *
 * While a value is being loaded, a key that starts with `groundwork-lease:` holds a lease, which any
 * write or removal revokes. Those of tags and `clear()` start with `groundwork-tag:`.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { LruCache, redisStore, TieredCache } from "@groundwork/std/cache";
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect(server.url);
 * const local = new LruCache<string, { name: string }>({ maxEntries: 100, ttlMs: 5_000 });
 * const store = redisStore<string, { name: string }>(redis, { prefix: "users:" });
 * const users = new TieredCache(local, store);
 * await users.getOrLoad("7", () => ({ name: "Ada" }), { ttlMs: 60_000 });
 * assertEquals(await store.get("7"), { name: "Ada" });
 * ```
 *
 * @throws {TypeError} From the store's methods, for a key that is neither a string nor a number, and for
 * a value that would not come back as it is, such as an instance of a class without a `reviver`.
 *
 * @category Two tiers
 */
export function redisStore<K extends string | number, V>(
  client: RedisStoreClient,
  options: RedisStoreOptions = {},
): CacheStore<K, V> {
  const { prefix, reviver } = checkOptions("redisStore()", options, {
    prefix: "string",
    reviver: "function",
  });
  const tier = redisTier<K, V>(client, prefix ?? "", reviver);

  const store: CacheStore<K, V> = {
    get: async (key) => (await tier.read(key))?.value,
    has: async (key) => await tier.read(key) !== undefined,
    remainingMs: async (key) => (await tier.read(key))?.remainingMs ?? 0,
    set(key, value, ttlMs = Infinity) {
      if (value === undefined || ttlMs === 0) return tier.write(key, undefined);
      return tier.write(key, { content: tier.encode(value), marks: {}, ttlMs });
    },
    delete: (key) => tier.write(key, undefined),
  };
  redisStores.set(store, { tier, owner: client, prefix });
  return store;
}
