import { isDenoKv, refuseUnopened } from "../_internal/deno_kv/table.ts";
import type { DenoKv } from "../_internal/deno_kv/types.ts";
import { checkOptions } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";
import { warnOnce } from "../_internal/warn_once.ts";
import type { Cache, Loader, LoadOptions, SetOptions } from "./cache.ts";
import { redisStore, type RedisStoreClient } from "./redis_store.ts";
import { type CacheDatabase, databaseStore } from "./tiered/database_store.ts";
import { Deadlines } from "./tiered/deadlines.ts";
import { denoKvStore } from "./tiered/deno_kv_store.ts";
import { Flights } from "./engine/flights.ts";
import {
  type Lease,
  type LocalLeases,
  localLeasesOf,
  type SharedLease,
  sharedLeases,
} from "./tiered/leases.ts";
import { ENTRY_RULES } from "./_options.ts";
import { StoreGuard, UNAVAILABLE } from "./tiered/store_guard.ts";

const CACHE_RULES = { prefix: "string", loadOnError: "function", timeoutMs: "positive" } as const;
const RULES = { ...ENTRY_RULES, ttlMs: "nonNegative" } as const;
/** How long later calls of `get()` share a read of the store, which may have stalled. */
const READ_PATIENCE_MS = 1_000;
/** The default of `timeoutMs` for a cache that can do without its store. */
const FALLBACK_TIMEOUT_MS = 500;

/**
 * The second tier of a {@linkcode TieredCache}: Redis, a database, a `Map`. Methods may return
 * promises.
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
  /** Stores a value; `ttlMs` is the lifetime that the caller gave, if any. */
  set(key: K, value: V, ttlMs?: number): unknown;
  /** Removes a value. */
  delete(key: K): unknown;
}

export type { CacheDatabase };

/**
 * Options of a {@linkcode TieredCache}.
 *
 * @category Two tiers
 */
export interface TieredCacheOptions<K> {
  /**
   * Keeps this cache's keys apart from those of others in Redis, Deno KV or a `kv` database.
   *
   * @default {none}
   */
  prefix?: string;
  /**
   * Called when the store fails or times out during `get()` or `getOrLoad()`. If it returns `true`,
   * `get()` reports a miss, and `getOrLoad()` loads the value and caches it locally. `set()` and
   * `delete()` still reject. By default every error of the store reaches the caller.
   */
  loadOnError?: (error: unknown, key: K) => boolean;
  /**
   * How long to wait for each answer of the store before failing with a `TimeoutError`. A write
   * that times out may still take effect. Default: 500 with `loadOnError`, otherwise no limit.
   */
  timeoutMs?: number;
}

/** The first local cache that has used each database without a prefix. */
const UNPREFIXED = new WeakMap<CacheDatabase, { local: object; warn(message: string): void }>();

function warnOfSecondCache(database: CacheDatabase, local: object): void {
  const first = UNPREFIXED.get(database);
  if (first === undefined) {
    UNPREFIXED.set(database, { local, warn: warnOnce("GROUNDWORK_SHARED_CACHE") });
  } else if (first.local !== local) {
    first.warn(
      "A second TieredCache uses this database without a prefix, so the two return " +
        `each other's values. Pass { prefix: "NAME" }, or { prefix: "" } to share them`,
    );
  }
}

function storeOf<K, V>(
  given: CacheStore<K, V> | RedisStoreClient | CacheDatabase | DenoKv,
  local: Cache<K, V>,
  prefix: string | undefined,
): CacheStore<K, V> {
  refuseUnopened("TieredCache", given);
  if (isDenoKv(given)) return denoKvStore(given, prefix ?? "");
  if ("namespace" in given && !("set" in given)) {
    if (prefix === undefined) warnOfSecondCache(given, local);
    return databaseStore(given, prefix ?? "");
  }
  if (!("delete" in given) && "command" in given) {
    return redisStore(given, { prefix: prefix ?? "" }) as CacheStore<K, V>;
  }
  if (prefix !== undefined) {
    throw new TypeError(
      "Cannot use the option prefix: it needs a Redis client or a kv database, or a Deno.Kv",
    );
  }
  return given as CacheStore<K, V>;
}

/**
 * A cache in the process in front of a slower store that processes share. Errors of the store reach
 * the caller, unless you pass `loadOnError`. Another process's write is seen once the local copy
 * expires, so give the local cache a `ttlMs`.
 *
 * The `ttlMs` of `set()` and `getOrLoad()` is the value's lifetime in the store. `redisStore()`
 * keeps JSON, so other processes get a `Date` as a string unless you pass a `reviver`. A `kv`
 * database preserves dates, and supports TTLs if it was created with `ttl: true`; a second cache on
 * it without a prefix shares the first one's values, and causes a warning. A store of your own
 * needs `get`, `set` and `delete`, and its `get` returns `undefined` or `null` for a missing key.
 *
 * A `Deno.Kv` preserves dates too, and takes values of up to 640 KiB.
 *
 * In Redis, a `kv` database and a `Deno.Kv`, a slow load never undoes a later `set()` or
 * `delete()`. If Redis refuses `EVAL` or the keys `groundwork-lease:*`, you get a warning. Then, as
 * with a store of your own, a load can undo another process's write. Within one process, a write
 * waits up to a minute for a loaded value that is already on its way to such a store.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { LruCache, TieredCache } from "@groundwork/std/cache";
 *
 * const shared = new Map([["a", 1]]);
 * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 100, ttlMs: 5_000 }), shared);
 * assertEquals(await cache.getOrLoad("a", () => 0), 1);
 * assertEquals(await cache.getOrLoad("b", () => 2), shared.get("b"));
 * ```
 *
 * @category Start here
 */
export class TieredCache<K, V> {
  readonly #local: Cache<K, V>;
  readonly #store: CacheStore<K, V>;
  readonly #guard: StoreGuard<K>;
  readonly #deadlines: Deadlines<K>;
  /** Tells a load that its key was written meanwhile. */
  readonly #leases: LocalLeases;
  /** The reads of `get()`, which must not stand in for a load. */
  readonly #reads = new Flights<K, V | undefined>();

  /** Puts a `Deno.Kv` behind a local cache, which alone decides the types of keys and values. */
  constructor(local: Cache<K, V>, store: DenoKv, options?: TieredCacheOptions<K>);
  /**
   * Puts a cache in front of a store. A Redis client is wrapped in `redisStore()` for you. A `kv`
   * database keeps the values in its namespace `cache`, and must be opened with `ttl: true` for
   * lifetimes.
   *
   * A `Deno.Kv` keeps them under `["groundwork", "cache", PREFIX]`.
   *
   * With these, `prefix` keeps this cache's keys apart from those of others. In a database, the
   * namespace is then `cache:PREFIX`. Caches without a prefix on one database share their values, with
   * the warning `GROUNDWORK_SHARED_CACHE`; `prefix: ""` shares them without it.
   *
   * @throws {TypeError} For a prefix with another kind of store, or a promise as the store.
   */
  constructor(
    local: Cache<K, V>,
    store: CacheStore<K, V> | RedisStoreClient | CacheDatabase | DenoKv,
    options?: TieredCacheOptions<K>,
  );
  constructor(
    local: Cache<K, V>,
    store: CacheStore<K, V> | RedisStoreClient | CacheDatabase | DenoKv,
    options: TieredCacheOptions<K> = {},
  ) {
    const { prefix, loadOnError, timeoutMs } = checkOptions("TieredCache", options, CACHE_RULES);
    const defaultTimeoutMs = loadOnError === undefined ? Infinity : FALLBACK_TIMEOUT_MS;

    this.#guard = new StoreGuard(timeoutMs ?? defaultTimeoutMs, loadOnError);
    this.#local = local;
    this.#deadlines = new Deadlines(local);
    this.#store = storeOf(store, local, prefix);
    this.#leases = localLeasesOf(store, prefix ?? "");
  }

  /** The class name. `session()` of `web` uses it to reject a `TieredCache` as a session store. */
  get [Symbol.toStringTag](): string {
    return "TieredCache";
  }

  /**
   * Returns the value from the first tier that has it, or `undefined`.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10 }), store);
   * store.set("a", 1);
   * assertEquals(await cache.get("a"), 1);
   * ```
   */
  async get(key: K): Promise<V | undefined> {
    this.#deadlines.enforce(key);
    const copy = this.#local.get(key);
    if (copy !== undefined) return copy;

    return await this.#reads.runInBackground(key, async (flight) => {
      using lease = this.#leases.take(key);
      const stored = await this.#read(key, lease);
      if (stored === UNAVAILABLE) return undefined;

      if (stored !== undefined && lease.isHeld && !flight.forgotten) this.#local.set(key, stored);
      return stored;
    }, READ_PATIENCE_MS);
  }

  /**
   * Returns the value from the first tier that has it, or loads it into both. `ttlMs` is its lifetime
   * in the store, which no local copy outlives.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10 }), store);
   * assertEquals(await cache.getOrLoad("a", () => 1), 1);
   * assertEquals(store.get("a"), 1);
   * ```
   */
  getOrLoad(key: K, loader: Loader<K, V>, options: LoadOptions = {}): Promise<V> {
    const { ttlMs, ...local } = checkOptions("getOrLoad()", options, RULES);
    const load: Loader<K, V> = async (_, signal, previous) => {
      using lease = this.#leases.take(key);
      signal.addEventListener("abort", () => lease[Symbol.dispose]());

      const value = await this.#readOrLoad(key, () => loader(key, signal, previous), lease, ttlMs);
      // This makes the local cache keep nothing of a load that was overtaken.
      if (!lease.isHeld && !signal.aborted) this.#local.delete(key);
      return value;
    };

    this.#deadlines.enforce(key);
    return this.#local.getOrLoad(key, load, local);
  }

  /**
   * Writes a value to the store and drops the local copy.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10 }), store);
   * await cache.set("a", 1);
   * assertEquals(store.get("a"), 1);
   * ```
   */
  set(key: K, value: V, options: Pick<SetOptions, "ttlMs"> = {}): Promise<void> {
    const { ttlMs } = checkOptions("set()", options, RULES);
    return this.#write(key, () => this.#put(key, value, ttlMs));
  }

  /**
   * Removes a value from both tiers.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10 }), store);
   * await cache.set("a", 1);
   * await cache.delete("a");
   * assertEquals(store.size, 0);
   * ```
   */
  delete(key: K): Promise<void> {
    return this.#write(key, () => this.#store.delete(key));
  }

  /** Reads a value, or loads and stores it. If the key is written meanwhile, the lease is lost. */
  async #readOrLoad(key: K, load: () => V | Promise<V>, lease: Lease, ttlMs?: number): Promise<V> {
    const stored = await this.#read(key, lease, ttlMs);
    if (stored !== undefined && stored !== UNAVAILABLE) return stored;

    const shared = stored === UNAVAILABLE ? UNAVAILABLE : await this.#takeSharedLease(key);
    if (shared !== UNAVAILABLE) return await this.#loadIntoStore(key, load, lease, shared, ttlMs);

    // The store may be back when this load ends, but without a lease it could undo a write there.
    const value = await load();
    if (lease.isHeld) this.#deadlines.set(key, callerClock.now(), ttlMs);
    return value;
  }

  async #takeSharedLease(key: K): Promise<SharedLease<V> | undefined | typeof UNAVAILABLE> {
    const taking = sharedLeases.get(this.#store)?.(key as never);
    if (taking === undefined) return undefined;

    let shared: SharedLease<V> | undefined | typeof UNAVAILABLE = UNAVAILABLE;
    try {
      shared = await this.#guard.attempt(key, taking);
      return shared;
    } finally {
      if (shared === UNAVAILABLE) taking.then((late) => late?.release(), () => {});
    }
  }

  async #loadIntoStore(
    key: K,
    load: () => V | Promise<V>,
    lease: Lease,
    shared: SharedLease<V> | undefined,
    ttlMs: number | undefined,
  ): Promise<V> {
    let isAnswered = false;
    try {
      const value = await load();
      if (!lease.isHeld) return value;

      const sinceMs = callerClock.now();
      const filling = shared?.fill(value, ttlMs) ?? this.#fill(key, value, lease, ttlMs);
      const outcome = await this.#guard.attempt(key, filling);
      isAnswered = outcome !== UNAVAILABLE;

      if (outcome === false) lease[Symbol.dispose]();
      else if (lease.isHeld) this.#deadlines.set(key, sinceMs, ttlMs);
      return value;
    } finally {
      if (!isAnswered) void shared?.release();
    }
  }

  /** Stores a loaded value in a store without leases of its own, and tells whether it did. */
  async #fill(key: K, value: V, lease: Lease, ttlMs: number | undefined): Promise<boolean> {
    if (await this.#isValue(key, await this.#store.get(key)) || !lease.isHeld) return false;
    await this.#leases.fills.run(key, () => this.#store.set(key, value, ttlMs));
    return true;
  }

  /** Reads a value from the store, and notes when a local copy of it must end. */
  async #read(key: K, lease: Lease, ttlMs?: number): Promise<V | undefined | typeof UNAVAILABLE> {
    const askedMs = callerClock.now();
    const entry = await this.#guard.attempt(key, this.#fetch(key));
    if (entry === undefined || entry === UNAVAILABLE) return entry;

    const { value, remainingMs } = entry;
    const isNews = remainingMs !== undefined || !this.#deadlines.has(key);
    if (isNews && lease.isHeld) this.#deadlines.set(key, askedMs, remainingMs ?? ttlMs);
    return value;
  }

  async #fetch(key: K): Promise<{ value: V; remainingMs: number | undefined } | undefined> {
    const [value, remainingMs] = await Promise.all([
      this.#store.get(key),
      // If this threw at once, nobody would hear the failure of the read.
      (async () => await this.#store.remainingMs?.(key))(),
    ]);
    return await this.#isValue(key, value) ? { value: value as V, remainingMs } : undefined;
  }

  #put(key: K, value: V, ttlMs: number | undefined): unknown {
    this.#deadlines.set(key, callerClock.now(), ttlMs);
    return this.#store.set(key, value, ttlMs);
  }

  /** Most clients return `null` for a missing key, so it is a value only where the store says so. */
  async #isValue(key: K, stored: V | undefined): Promise<boolean> {
    return stored === null ? await this.#store.has?.(key) === true : stored !== undefined;
  }

  /** Loads that began before the write ended store nothing afterwards. */
  async #write(key: K, write: () => unknown): Promise<void> {
    this.#leases.revoke(key);
    const writing = this.#leases.fills.after(key, async () => {
      try {
        await write();
      } finally {
        this.#invalidate(key);
      }
    });

    try {
      await this.#guard.confirm(writing);
    } catch (error) {
      // After a timeout the write goes on, but the local copy must not wait for it.
      this.#invalidate(key);
      throw error;
    }
  }

  #invalidate(key: K): void {
    this.#leases.revoke(key);
    this.#reads.forget(key);
    this.#local.delete(key);
  }
}
