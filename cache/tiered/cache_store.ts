/**
 * A store of your own as the second tier of a {@linkcode TieredCache}. Methods may return promises.
 * It must give every process an equal value, and end an entry after its `ttlMs`.
 *
 * @category Two tiers
 */
export interface CacheStore<K, V> {
  /** Returns the value, or `undefined` where there is none. `null` also means none, unless `has()` says otherwise. */
  get(key: K): V | undefined | Promise<V | undefined>;
  /** Tells whether there is a value. Only a store that can hold `null` needs it. */
  has?(key: K): boolean | Promise<boolean>;
  /**
   * Returns the rest of a value's lifetime in milliseconds, or `Infinity`. Without this method, only the
   * `ttlMs` that this process has given can end a local copy early.
   */
  remainingMs?(key: K): number | undefined | Promise<number | undefined>;
  /** Stores a value; `ttlMs` is its lifetime, unless that is unlimited. */
  set(key: K, value: V, ttlMs?: number): unknown;
  /** Removes a value. */
  delete(key: K): unknown;
  /** Removes all values. Only `TieredCache.clear()` needs it. */
  clear?(): unknown;
}
