import { BoundedCache } from "./bounded_cache.ts";
import type { CacheOptions, CacheStats, Loader, LoadOptions, SetOptions } from "./cache.ts";
import { LruPolicy } from "./eviction/lru_policy.ts";

/**
 * A cache that evicts the least recently used entry. Choose it when recent keys are likely to be
 * used again. A scan over many keys pushes out the useful entries.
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
 *
 * @category Start here
 */
export class LruCache<K, V> extends BoundedCache<K, V> {
  /**
   * Makes an empty cache.
   *
   * @throws {RangeError} If no bound is given, or an option is out of its range.
   */
  constructor(options: CacheOptions<K, V>) {
    super(new LruPolicy<K>(), options);
  }
}

// `deno doc` lists no inherited methods, so the everyday ones are declared again here.

/** The everyday methods of an {@linkcode LruCache}. {@linkcode Cache} has all of them. */
export interface LruCache<K, V> {
  /**
   * Returns the value if it is there and fresh, and counts as a use of it.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * cache.set("a", 1);
   * assertEquals([cache.get("a"), cache.get("b")], [1, undefined]);
   * ```
   */
  get(key: K): V | undefined;
  /**
   * Stores a value and evicts what no longer fits. Returns `false` if it is larger than the whole
   * cache.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * assertEquals(cache.set("a", 1, { ttlMs: 60_000 }), true);
   * ```
   */
  set(key: K, value: V, options?: SetOptions): boolean;
  /**
   * Tells whether a fresh value is there, without counting as a use.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * assertEquals(cache.has("a"), false);
   * ```
   */
  has(key: K): boolean;
  /**
   * Returns the fresh value or loads it; see {@linkcode Cache.getOrLoad}.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * assertEquals(await cache.getOrLoad("four", (key) => key.length), 4);
   * ```
   */
  getOrLoad(key: K, loader: Loader<K, V>, options?: LoadOptions<V>): Promise<V>;
  /**
   * Removes an entry, and tells whether it was there. A load in progress then stores nothing.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * cache.set("a", 1);
   * assertEquals(cache.delete("a"), true);
   * ```
   */
  delete(key: K): boolean;
  /**
   * Removes every entry. The loads in progress then store nothing.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * cache.set("a", 1);
   * cache.clear();
   * assertEquals(cache.size, 0);
   * ```
   */
  clear(): void;
  /**
   * Lists the keys, the most recently used first, including those of stale entries.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * cache.set("a", 1);
   * cache.set("b", 2);
   * assertEquals([...cache.keys()], ["b", "a"]);
   * ```
   */
  keys(): IterableIterator<K>;
  /**
   * Returns the counts of hits, misses, loads and evictions so far.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10 });
   * cache.get("a");
   * assertEquals(cache.stats().misses, 1);
   * ```
   */
  stats(): CacheStats;
}
