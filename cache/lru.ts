import { BoundedCache } from "./bounded_cache.ts";
import type { CacheOptions } from "./cache.ts";
import { LruPolicy } from "./_lru_policy.ts";

/**
 * Evicts the entry that was used the longest ago. The choice when recently used things are used
 * again soon, and what others are measured against; a scan over many keys flushes it.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { LruCache } from "@groundwork/std/cache";
 *
 * const cache = new LruCache<string, number>({ maxEntries: 2 });
 * cache.set("a", 1);
 * cache.set("b", 2);
 * cache.get("a");
 * cache.set("c", 3);
 * assertEquals([...cache.keys()], ["c", "a"]);
 * ```
 */
export class LruCache<K, V> extends BoundedCache<K, V> {
  /**
   * Makes an empty cache.
   *
   * @throws {RangeError} If neither bound is given, or an option is out of its range.
   */
  constructor(options: CacheOptions<K, V>) {
    super(new LruPolicy<K>(), options);
  }
}
