import { LruCache } from "../lru.ts";
import { TieredCache, type TieredCacheOptions } from "../tiered_cache.ts";

/** A lifetime that no test outlasts. */
export const YEAR_MS: number = 365 * 86_400_000;

/** Returns a replica's cache on a store, which other replicas in this process may share. */
export function over(
  store: ConstructorParameters<typeof TieredCache>[1],
  options: TieredCacheOptions<unknown> = {},
): TieredCache<unknown, unknown> {
  const local = new LruCache({ maxEntries: 9, ttlMs: YEAR_MS });
  return new TieredCache(local, store, { prefix: "", ttlMs: Infinity, ...options });
}
