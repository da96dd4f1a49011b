import type { Cache, CacheOptions, CacheStats, Loader, LoadOptions, SetOptions } from "./cache.ts";
import type { EvictionPolicy } from "./eviction_policy.ts";
import { CacheEngine } from "./engine/cache_engine.ts";

/**
 * A cache over any {@linkcode EvictionPolicy}. {@linkcode LruCache} and its siblings are this with a
 * policy chosen. Reads and writes are O(1) where the policy's operations are; an entry costs no
 * object of its own.
 *
 * @example
 * ```ts
 * import { BoundedCache, type EvictionPolicy } from "@groundwork/std/cache";
 * import { assertEquals } from "@std/assert";
 *
 * const order = new Set<number>();
 * const newestFirst: EvictionPolicy<string> = {
 *   resize() {},
 *   hit() {},
 *   insert: (slot) => order.add(slot),
 *   remove: (slot) => order.delete(slot),
 *   victim: () => [...order].at(-1)!,
 *   slots: () => order,
 * };
 *
 * const cache = new BoundedCache<string, number>(newestFirst, { maxEntries: 2 });
 * for (const key of ["a", "b", "c"]) cache.set(key, 1);
 * assertEquals([cache.size, cache.has("a")], [2, true]);
 * ```
 *
 * @category Caches
 */
export class BoundedCache<K, V> implements Cache<K, V> {
  /** A plain property, since a `#private` one is slow to reach on objects of several classes. */
  private readonly engine: CacheEngine<K, V>;

  /**
   * Makes an empty cache.
   *
   * @throws {RangeError} If no bound is given, or a bound or a time is out of its range.
   * @throws {TypeError} If an option is unknown.
   */
  constructor(policy: EvictionPolicy<K>, options: CacheOptions<K, V>) {
    this.engine = new CacheEngine(policy, options);
  }

  get size(): number {
    return this.engine.size;
  }

  get sizeBytes(): number {
    return this.engine.sizeBytes;
  }

  get(key: K): V | undefined {
    return this.engine.get(key);
  }

  /**
   * Returns a fresh value without counting a use or a hit.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10, now: () => 0 });
   * cache.set("a", 1);
   * assertEquals([cache.peek("a"), cache.stats().hits], [1, 0]);
   * ```
   */
  peek(key: K): V | undefined {
    return this.engine.peek(key);
  }

  has(key: K): boolean {
    return this.engine.has(key);
  }

  /**
   * Stores a value and evicts what no longer fits; see {@linkcode Cache.set}.
   *
   * @throws {RangeError} If the entry's size or time is not a number of at least 0.
   */
  set(key: K, value: V, options?: SetOptions): boolean {
    return this.engine.set(key, value, options);
  }

  /**
   * How long the value stays fresh, in milliseconds; `undefined` where there is none. Not a use of it.
   *
   * @example
   * ```ts
   * import { LruCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const cache = new LruCache<string, number>({ maxEntries: 10, now: () => 0 });
   * cache.set("a", 1, { ttlMs: 500 });
   * assertEquals(cache.remainingMs("a"), 500);
   * ```
   */
  remainingMs(key: K): number | undefined {
    return this.engine.remainingMs(key);
  }

  delete(key: K): boolean {
    return this.engine.delete(key);
  }

  clear(): void {
    this.engine.clear();
  }

  getOrLoad(key: K, loader: Loader<K, V>, options?: LoadOptions<V>): Promise<V> {
    return this.engine.getOrLoad(key, loader, options);
  }

  sweep(): number {
    return this.engine.sweep();
  }

  *keys(): IterableIterator<K> {
    for (const [key] of this.engine.entries()) yield key;
  }

  *values(): IterableIterator<V> {
    for (const [, value] of this.engine.entries()) yield value;
  }

  /** Walks the entries as they were when it began; those removed since then are skipped. */
  entries(): IterableIterator<[key: K, value: V]> {
    return this.engine.entries();
  }

  /** The same as {@linkcode BoundedCache.entries}. */
  [Symbol.iterator](): IterableIterator<[key: K, value: V]> {
    return this.engine.entries();
  }

  stats(): CacheStats {
    return this.engine.stats();
  }

  /** Drops every entry; `onEvict` gets them with the reason `cleared`. */
  [Symbol.dispose](): void {
    this.engine.dispose();
  }
}
