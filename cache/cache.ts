/**
 * The reason why an entry left the cache, as passed to {@linkcode CacheOptions.onEvict}.
 *
 * @category Caches
 */
export type EvictionReason = "capacity" | "expired" | "replaced" | "deleted" | "cleared";

/**
 * Counters since the cache was created; see {@linkcode Cache.stats}.
 *
 * @category Caches
 */
export interface CacheStats {
  /** Reads that found a fresh entry. */
  hits: number;
  /** Reads that did not. */
  misses: number;
  /** Loads that ended, with a value or with an error; a load shared by many callers counts once. */
  loads: number;
  /** Loads that failed. */
  loadErrors: number;
  /** Time spent in loads, in milliseconds, summed. */
  loadTimeMs: number;
  /** Entries that left because the cache was full. */
  evictions: number;
  /** Entries that left because their TTL expired. */
  expirations: number;
}

/**
 * The size limits and TTLs of a cache. It needs a bound: `maxEntries`, `maxBytes`, or a finite
 * `ttlMs` with finite stale times. A TTL limits the age of entries, not their number.
 *
 * @category Start here
 */
export interface CacheOptions<K, V> {
  /**
   * The most entries it holds: 1 to 16,777,215, the size at which a JavaScript `Map` is full.
   *
   * @default {16,777,215}
   */
  maxEntries?: number;
  /**
   * The most bytes it holds, as {@linkcode CacheOptions.sizeOf} or `set()` states them.
   *
   * @default {no limit}
   */
  maxBytes?: number;
  /**
   * The size of an entry in bytes, a finite number of at least 0. Needed with `maxBytes` unless
   * `set()` is given sizes.
   *
   * @default {none}
   */
  sizeOf?: (value: V, key: K) => number;
  /** How long an entry is fresh after it was set, in milliseconds. Default: no expiry. */
  ttlMs?: number;
  /**
   * Whether a hit restarts the entry's TTL; `peek()` and `has()` never do.
   *
   * @default {false}
   */
  renewOnUse?: boolean;
  /**
   * How often a timer drops expired entries, in milliseconds. It keeps neither the process nor the
   * cache alive, and disposal stops it. Without it, later writes drop them.
   *
   * @default {no timer}
   */
  sweepIntervalMs?: number;
  /**
   * How long after its expiry an entry may still be returned by `getOrLoad()` while it is loaded
   * again in the background, in milliseconds (RFC 5861, section 3).
   *
   * @default {0}
   */
  staleWhileRevalidateMs?: number;
  /**
   * How long after its expiry an entry may still be returned by `getOrLoad()` when loading it
   * failed or timed out, in milliseconds (RFC 5861, section 4). Later calls then get it at once, and
   * load in the background.
   *
   * @default {0}
   */
  staleIfErrorMs?: number;
  /**
   * How long before its expiry an entry that `getOrLoad()` finds is reloaded in the
   * background, in milliseconds. An entry that lives no longer than this is reloaded after half its life.
   *
   * @default {0}
   */
  refreshAheadMs?: number;
  /**
   * Called with each value that leaves the cache, so this is the place to close it. It is also
   * called for a loaded value that is not stored (because it is too large, or its key was deleted),
   * after the callers have received it. It is not called for a value that `set()` refuses. The
   * listener may use the cache; what it throws reaches the caller.
   *
   * @default {none}
   */
  onEvict?: (key: K, value: V, reason: EvictionReason) => void;
  /**
   * A monotonic clock in milliseconds. The default follows fake timers.
   *
   * @default {performance.now}
   */
  now?: () => number;
}

/**
 * Options for one entry.
 *
 * @category Caches
 */
export interface SetOptions {
  /**
   * How long the entry is fresh, in milliseconds; `Infinity` for no expiry.
   *
   * @default {the cache's `ttlMs`}
   */
  ttlMs?: number;
  /** The entry's size in bytes. @default {the result of `sizeOf`} */
  sizeBytes?: number;
}

/**
 * Options for one call of {@linkcode Cache.getOrLoad}.
 *
 * @category Caches
 */
export interface LoadOptions<V = unknown> extends Omit<SetOptions, "ttlMs"> {
  /**
   * How long the entry is fresh, in milliseconds, or a function that computes that from the loaded value.
   *
   * @default {the cache's `ttlMs`}
   */
  ttlMs?: number | ((value: V) => number);
  /**
   * Ends this caller's wait. The load goes on as long as another caller waits for it. After a timeout,
   * as of `AbortSignal.timeout()`, the caller gets a value that `staleIfErrorMs` covers.
   *
   * @default {none}
   */
  signal?: AbortSignal;
  /**
   * Receives a background reload, for a host that stops work after the response. Without it, a
   * caller on Cloudflare Workers waits for the reload.
   *
   * @default {none}
   */
  waitUntil?: (work: Promise<unknown>) => void;
}

/**
 * Loads the value of a key that is not in the cache. The signal aborts when nobody waits for the
 * value any more, or when a background reload has stalled and another takes its place. `previous` is the expired value, if the cache still has it, for example for a
 * conditional request.
 *
 * @category Caches
 */
export type Loader<K, V> = (key: K, signal: AbortSignal, previous?: V) => V | Promise<V>;

/**
 * A bounded store of values by key, the same for every eviction policy.
 *
 * @category Start here
 */
export interface Cache<K, V> extends Iterable<[key: K, value: V]>, Disposable {
  /** The number of entries, including expired ones that have not been swept yet. */
  readonly size: number;
  /** The size of all entries in bytes; 0 where no sizes are stated. */
  readonly sizeBytes: number;
  /** Returns the value if it is there and fresh, and counts as a use of it. */
  get(key: K): V | undefined;
  /**
   * Returns the value if it is there and fresh. It affects neither the eviction order nor the
   * statistics.
   */
  peek(key: K): V | undefined;
  /** Whether a fresh value is there. It affects neither the eviction order nor the statistics. */
  has(key: K): boolean;
  /**
   * Stores a value and evicts what no longer fits. A value larger than the whole cache is not
   * stored, and what was there under its key is dropped.
   *
   * @returns Whether the value was stored.
   */
  set(key: K, value: V, options?: SetOptions): boolean;
  /** Removes an entry. If the key is being loaded, the result is not stored. */
  delete(key: K): boolean;
  /** Removes every entry. The results of loads in progress are not stored. */
  clear(): void;
  /**
   * Returns the fresh value or loads it. Callers that ask for one key at the same time share one
   * load; a load that fails is not stored.
   *
   * The option `signal` ends one caller's wait. A failed background reload keeps the old value, and
   * counts in `stats().loadErrors`.
   *
   * A stalled load does not block its key. The next call replaces it. A background reload counts as
   * stalled once it exceeds two limits: `staleWhileRevalidateMs` plus `refreshAheadMs` (a minute at
   * most), and twice the duration of the slowest load so far. Any load counts as stalled a minute
   * after a caller gave up on it.
   *
   * Cloudflare Workers drop a request's work when it ends. If a shared load is lost that way, the
   * next caller repeats it after a second. Pass `{ waitUntil: (work) => c.waitUntil(work) }` to
   * reload in the background; otherwise callers wait for the reload. The global scope has no timers
   * or clock, so `sweepIntervalMs` has no effect there, and TTLs start when a request first uses
   * the cache.
   */
  getOrLoad(key: K, loader: Loader<K, V>, options?: LoadOptions<V>): Promise<V>;
  /**
   * Drops what has expired and returns the number of entries dropped. Reads and writes do it too, a
   * bit at a time.
   */
  sweep(): number;
  /**
   * The keys, from the entry that the policy would keep longest to its next victim. They include those
   * of stale entries that `getOrLoad()` may still return, but not those of first loads in progress.
   */
  keys(): IterableIterator<K>;
  /** The values, in the order of {@linkcode Cache.keys}. */
  values(): IterableIterator<V>;
  /** The entries, in the order of {@linkcode Cache.keys}. */
  entries(): IterableIterator<[key: K, value: V]>;
  /** The counters so far, as a copy. */
  stats(): CacheStats;
}
