import { BACKEND } from "../_internal/channels/backend_rule.ts";
import type { ChannelBackend } from "../_internal/channels/types.ts";
import type { DenoKv } from "../_internal/deno_kv/types.ts";
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { checkOptions, checkValue } from "../_internal/options.ts";
import { abortable } from "../_internal/sync/abortable.ts";
import { checkLoadedTtl, ENTRY_RULES, LOAD_RULES } from "./_options.ts";
import type { Cache, Loader, LoadOptions } from "./cache.ts";
import type { CacheEngine } from "./engine/cache_engine.ts";
import type { Frozen } from "./frozen.ts";
import type { Flight } from "./singleflight.ts";
import type { CacheStore } from "./tiered/cache_store.ts";
import { chooseTier, claimKeys } from "./tiered/choose_tier.ts";
import { Copies, type RunningLoad } from "./tiered/copies.ts";
import type { CacheDatabase } from "./tiered/database_tier.ts";
import {
  enclosingLeases,
  giveUp,
  type Lease,
  type LocalLeases,
  localLeasesOf,
  runLoader,
} from "./tiered/leases.ts";
import { LoadLocks } from "./tiered/load_locks.ts";
import { type Notice, Notices } from "./tiered/notices.ts";
import { handOut } from "./tiered/read_only.ts";
import type { RedisStoreClient } from "./tiered/redis_tier.ts";
import {
  hasLeftTags,
  joinTags,
  lacksTags,
  type Tags,
  tagsFor,
  tagsOf,
} from "./tiered/requested_tags.ts";
import { type Found, type LoadTerms, SharedEntries, type Terms } from "./tiered/shared_entries.ts";
import { StoreGuard, UNAVAILABLE } from "./tiered/store_guard.ts";
import { nameOf, type Written } from "./tiered/tier.ts";

export type { CacheDatabase, CacheStore };

const CACHE_RULES = {
  prefix: "string",
  ttlMs: "nonNegative",
  backend: BACKEND,
  loadOnError: "function",
  timeoutMs: "positive",
  lockMs: "positive",
} as const;
const TAGS = {
  expected: "an array of strings that are not empty",
  test: (tags: unknown): boolean =>
    Array.isArray(tags) && tags.every((tag) => typeof tag === "string" && tag !== ""),
};
const RULES = { ...ENTRY_RULES, tags: TAGS } as const;
const LOADING_RULES = {
  ...LOAD_RULES,
  tags: {
    expected: `${TAGS.expected}, or a function that returns one`,
    test: (tags: unknown): boolean => typeof tags === "function" || TAGS.test(tags),
  },
} as const;
/** How long later calls of `get()` share a read of the store, which may have stalled. */
const READ_PATIENCE_MS = 1_000;
/** The default of `timeoutMs` for a cache that can do without its store. */
const FALLBACK_TIMEOUT_MS = 500;

/**
 * Options of a {@linkcode TieredCache}.
 *
 * @category Two tiers
 */
export interface TieredCacheOptions<K> {
  /**
   * Keeps this cache's keys apart from those of others in the store. Only one cache on a store may do
   * without it; `""` shares that one's keys on purpose.
   *
   * @default {none}
   */
  prefix?: string;
  /**
   * How long an entry is fresh in both tiers, in milliseconds; `Infinity` for no expiry. A local copy is
   * read again from the store after the local cache's `ttlMs`, if that is shorter.
   *
   * @default {the local cache's `ttlMs`}
   */
  ttlMs?: number;
  /**
   * Tells the other replicas to drop their copies after each write.
   *
   * @default {none: they see a write when their copies expire}
   */
  backend?: ChannelBackend;
  /**
   * Called when the store fails or times out during `get()` or `getOrLoad()`. If it returns `true`,
   * `get()` reports a miss, and `getOrLoad()` loads the value and caches it locally. Writes still
   * reject. By default every error of the store reaches the caller.
   */
  loadOnError?: (error: unknown, key: K) => boolean;
  /**
   * How long to wait for each answer of the store before failing with a `TimeoutError`. A write
   * that times out may still take effect. Default: 500 with `loadOnError`, otherwise no limit.
   */
  timeoutMs?: number;
  /**
   * Makes replicas share one load: the first locks the key, and the others wait up to this many
   * milliseconds for its value before they load it themselves. A store of your own has no locks.
   *
   * @default {none: each replica loads}
   */
  lockMs?: number;
}

/**
 * Options for one entry of a {@linkcode TieredCache}.
 *
 * @category Two tiers
 */
export interface TieredEntryOptions {
  /** How long the entry is fresh, in milliseconds. @default {the cache's `ttlMs`} */
  ttlMs?: number;
  /** Names by which {@linkcode TieredCache.invalidate} finds the entry. @default {none} */
  tags?: readonly string[];
}

/**
 * Options for one call of {@linkcode TieredCache.getOrLoad}.
 *
 * @category Two tiers
 */
export interface TieredLoadOptions<V> extends LoadOptions<Frozen<V>> {
  /**
   * The entry's tags, or a function that computes them from a loaded or cached value. With a function,
   * a load during which any tag is invalidated caches nothing.
   *
   * @default {none}
   */
  tags?: readonly string[] | ((value: Frozen<V>) => readonly string[]);
}

/** A load of one key, on its terms. */
interface KeyLoad<K, V> extends LoadTerms<V> {
  readonly key: K;
  readonly lease: Lease;
  readonly running: RunningLoad;
}

/** A value from the store or from a loader. */
interface Outcome<V> {
  readonly value: V;
  readonly tags: Tags;
  /** The lifetime of its copy. */
  readonly ttlMs: number;
  readonly needsReload: boolean;
  /** The entry that a load has offered to the store. */
  readonly entry?: Written<unknown> | undefined;
}

/** The first tier on each local cache, and the prefix whose keys it holds. */
const firstTiers = new WeakMap<object, { copies: Copies<never, never>; prefix: string }>();

function engineOf<K, V>(local: Cache<K, V>): CacheEngine<K, V> {
  const { engine } = Object(local) as { engine?: CacheEngine<K, V> };
  if (engine === undefined) {
    throw new TypeError(
      "Cannot use TieredCache: its first argument must be a cache, such as an LruCache",
    );
  }
  if (engine.options.renewOnUse) {
    throw new TypeError(
      "Cannot use TieredCache: with renewOnUse, a copy that is read often would never end. Remove it",
    );
  }
  return engine;
}

function copiesOf<K, V>(engine: CacheEngine<K, V>, prefix: string): Copies<K, V> {
  const first = getOrInsert(
    firstTiers,
    engine,
    () => ({ copies: new Copies(engine) as never, prefix }),
  );
  if (first.prefix === prefix) return first.copies as unknown as Copies<K, V>;
  throw new TypeError(
    "Cannot use TieredCache: its local cache holds the keys of another prefix. Give each its own",
  );
}

/**
 * A cache in the process in front of a slower store that processes share: Redis, Deno KV, a `kv`
 * database, a `Map` or a store of your own. Errors of the store reach the caller, unless you pass
 * `loadOnError`.
 *
 * An entry has one lifetime in both tiers, and the local cache's options for stale values apply to both.
 * With a `backend`, a write reaches the other replicas' copies. Otherwise they see it when their copies
 * expire.
 *
 * Every process gets an equal value, the one that loaded it too. Dates, `bigint`, bytes, maps and sets
 * keep their types, and a value that would change, such as an instance of a class, is refused with a
 * `TypeError`. What you get is read-only: plain data is frozen, and the rest is copied for each caller.
 * A `Map` and a store of your own are given the value itself, and return it.
 *
 * A slow load never undoes a later write. If Redis refuses `EVAL` or the keys `groundwork-lease:*`, you
 * get a warning, and loaded values are only cached locally. With a store of your own, a load can undo
 * another process's write. Within one process, a write waits up to a minute for a loaded value that is
 * already on its way to such a store.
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
export class TieredCache<K, V> implements Disposable {
  readonly #copies: Copies<K, V>;
  readonly #entries: SharedEntries<K, V>;
  readonly #guard: StoreGuard<K>;
  /** Tells a load that its key was written meanwhile. */
  readonly #leases: LocalLeases;
  readonly #notices: Notices<K> | undefined;
  readonly #locks: LoadLocks<K> | undefined;
  readonly #lockMs: number;
  readonly #ttlMs: number;
  /** How long a copy is used before the store is read again. */
  readonly #copyMs: number;
  readonly #releaseKeys: () => void;
  /** The keys that each outermost load has loaded again. To repeat that could take exponential time. */
  readonly #reloaded = new WeakMap<Lease, Set<K>>();

  /** Puts a `Deno.Kv` behind a local cache, which alone decides the types of keys and values. */
  constructor(local: Cache<K, V>, store: DenoKv, options?: TieredCacheOptions<K>);
  /**
   * Puts a cache in front of a store. A `kv` database keeps the entries in its namespace `cache`, or
   * `cache:PREFIX`, and a `Deno.Kv` under `["groundwork", "cache", PREFIX]`.
   *
   * @throws {TypeError} If another cache uses the store without a prefix, or if nothing would end a
   * copy that another process has replaced.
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
    options = checkOptions("TieredCache", options, CACHE_RULES);
    const { backend, loadOnError, timeoutMs, lockMs = 0 } = options;
    const engine = engineOf(local);
    const placed = chooseTier(store, options.prefix);
    const prefix = placed.prefix ?? "";

    const { ttlMs: localMs, staleWhileRevalidateMs = 0, staleIfErrorMs = 0 } = engine.options;
    const ttlMs = options.ttlMs ?? localMs;
    this.#ttlMs = ttlMs ?? Infinity;
    this.#copyMs = Math.min(localMs ?? Infinity, backend ? Infinity : ttlMs ?? Infinity);
    if (!placed.isLocal && (backend ? ttlMs === undefined : this.#copyMs === Infinity)) {
      throw new TypeError(
        "Cannot use TieredCache: an old value could stay for ever. Give it or its local cache a ttlMs" +
          (backend ? ", which may be Infinity" : "; Infinity needs a backend"),
      );
    }

    const { tokens } = placed.tier;
    if (lockMs > 0 && tokens === undefined) {
      throw new TypeError("Cannot use lockMs: it needs Redis, Deno KV, a kv database or a Map");
    }

    this.#copies = copiesOf(engine, prefix);
    this.#releaseKeys = claimKeys(placed, engine);
    this.#leases = localLeasesOf(store, prefix);
    const defaultTimeoutMs = loadOnError === undefined ? Infinity : FALLBACK_TIMEOUT_MS;
    this.#guard = new StoreGuard(timeoutMs ?? defaultTimeoutMs, loadOnError);
    const staleMs = Math.max(staleWhileRevalidateMs, staleIfErrorMs);
    this.#entries = new SharedEntries(placed.tier, this.#leases, this.#guard, staleMs);
    this.#lockMs = lockMs;
    this.#locks = tokens && new LoadLocks(tokens, this.#guard, lockMs);
    this.#notices = backend && new Notices(backend, prefix, this.#drop);
    if (placed.isLocal) this.#leases.neighbours.add(new WeakRef(this.#drop));
  }

  /** The class name. `session()` of `web` uses it to reject a `TieredCache` as a session store. */
  get [Symbol.toStringTag](): string {
    return "TieredCache";
  }

  /**
   * Returns the fresh value from the first tier that has it, or `undefined`.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10, ttlMs: 5_000 }), store);
   * store.set("a", 1);
   * assertEquals(await cache.get("a"), 1);
   * ```
   */
  async get(key: K): Promise<Frozen<V> | undefined> {
    const { engine, reads } = this.#copies;
    const outer = enclosingLeases();
    if (outer !== undefined && (engine.freshMs(key) > 0 || reads.has(key))) {
      const found = await this.#confirm(key, this.#ttlMs, outer);
      if (found !== UNAVAILABLE) {
        return found.freshMs > 0 ? handOut(found.stored!.value) : undefined;
      }
    }

    const copy = engine.get(key);
    if (copy !== undefined) return handOut<V>(copy);

    const read = async (flight: Flight): Promise<V | undefined> => {
      const starting = this.#notices?.starting;
      if (starting !== undefined) await starting;

      using lease = this.#leases.take(key);
      const askedMs = engine.now();
      const found = await this.#read(key, this.#ttlMs);
      if (found === UNAVAILABLE || found.freshMs <= 0) return undefined;

      const { value } = found.stored!;
      const ttlMs = this.#lifetimeOfCopy(found.freshMs, askedMs);
      const isKept = ttlMs > 0 && lease.isHeld && !flight.forgotten && !this.#notices?.isClosed;
      if (isKept) this.#copies.keep(key, value, ttlMs, tagsOf(found));
      return value;
    };
    return handOut(await reads.run(key, read, undefined, READ_PATIENCE_MS));
  }

  /**
   * Returns the value from the first tier that has it, or loads it into both. `ttlMs` and `tags` apply
   * to a value that this call loads, and an entry that lacks one of the `tags` is a miss. A value that is
   * too large for the store is only cached locally.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10, ttlMs: 5_000 }), store);
   * assertEquals(await cache.getOrLoad("a", () => 1), 1);
   * assertEquals(store.get("a"), 1);
   * ```
   */
  getOrLoad(
    key: K,
    load: (
      key: K,
      signal: AbortSignal,
      previous?: Frozen<V>,
    ) => V | Frozen<V> | Promise<V | Frozen<V>>,
    options?: TieredLoadOptions<V>,
  ): Promise<Frozen<V>> {
    if (options !== undefined) options = checkOptions("getOrLoad()", options, LOADING_RULES);
    const loader = load as Loader<K, V>;
    const terms: LoadTerms<V> = options === undefined
      ? this.#termsOf(options)
      : this.#loadTermsOf(options);
    if (terms.tags !== undefined) this.#copies.requireTags(key, terms.tags);
    try {
      if (terms.tagsOf !== undefined) this.#copies.requireTagsOf(key, terms.tagsOf);
    } catch (error) {
      return Promise.reject(error);
    }

    const { engine } = this.#copies;
    const outer = enclosingLeases();
    if (outer !== undefined && engine.holds(key) && !this.#reloaded.get(outer[0]!)?.has(key)) {
      return this.#getOrLoadInLoader(key, loader, terms, { ...options } as LoadOptions, outer);
    }

    const isUsable = engine.freshMs(key) > (engine.options.refreshAheadMs ?? 0);
    const copy = isUsable && !options?.signal?.aborted ? engine.get(key) : undefined;
    if (copy !== undefined) return Promise.resolve(handOut<V>(copy));

    return this.#getOrLoadSlowly(key, loader, terms, { ...options } as LoadOptions);
  }

  /**
   * Writes a value to the store, as it is at the call, and drops the local copies.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const store = new Map<string, number>();
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10, ttlMs: 5_000 }), store);
   * await cache.set("a", 1);
   * assertEquals(store.get("a"), 1);
   * ```
   */
  set(key: K, value: V | Frozen<V>, options: TieredEntryOptions = {}): Promise<void> {
    const terms = this.#termsOf(checkOptions("set()", options, RULES));
    return this.#write({ key }, () => this.#entries.set(key, value as V, terms));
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
   * const cache = new TieredCache(new LruCache<string, number>({ maxEntries: 10, ttlMs: 5_000 }), store);
   * await cache.set("a", 1);
   * await cache.delete("a");
   * assertEquals(store.size, 0);
   * ```
   */
  delete(key: K): Promise<void> {
    return this.#write({ key }, () => this.#entries.delete(key));
  }

  /**
   * Invalidates every entry that has one of the tags, in both tiers. It takes one write for each tag
   * and one more. The entries stay in the store until they expire or are replaced.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const local = new LruCache<string, number>({ maxEntries: 10, ttlMs: 5_000 });
   * const prices = new TieredCache(local, new Map());
   * await prices.set("tea", 3, { tags: ["seller:7"] });
   * await prices.invalidate("seller:7");
   * assertEquals(await prices.get("tea"), undefined);
   * ```
   */
  invalidate(...tags: string[]): Promise<void> {
    checkValue("invalidate()", "tags", tags, TAGS);
    return this.#write({ tags }, () => this.#entries.invalidate(tags));
  }

  /**
   * Invalidates every entry, as {@linkcode TieredCache.invalidate} does. Other keys of the store are
   * not touched. A store of your own needs a method `clear()`.
   *
   * @example
   * ```ts
   * import { LruCache, TieredCache } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * const local = new LruCache<string, number>({ maxEntries: 10, ttlMs: 5_000 });
   * const prices = new TieredCache(local, new Map());
   * await prices.set("tea", 3);
   * await prices.clear();
   * assertEquals(await prices.get("tea"), undefined);
   * ```
   */
  clear(): Promise<void> {
    return this.#write({}, () => this.#entries.clear());
  }

  /** Stops listening to the backend, and lets another cache use the store without a prefix. */
  [Symbol.dispose](): void {
    this.#notices?.[Symbol.dispose]();
    this.#releaseKeys();
  }

  #termsOf(options: TieredEntryOptions | undefined): Terms {
    const tags = options?.tags?.length ? [...options.tags] : undefined;
    if (tags !== undefined) this.#entries.checkTags();
    return { ttlMs: options?.ttlMs ?? this.#ttlMs, tags };
  }

  #loadTermsOf({ ttlMs, tags }: TieredLoadOptions<V>): LoadTerms<V> {
    if (typeof tags === "function") this.#entries.checkTags();
    const terms: LoadTerms<V> = this.#termsOf({
      ttlMs: typeof ttlMs === "function" ? this.#ttlMs : ttlMs ?? this.#ttlMs,
      tags: typeof tags === "function" ? [] : tags ?? [],
    });
    if (typeof ttlMs !== "function" && typeof tags !== "function") return terms;

    // `undefined` is not stored, so the functions need not expect it.
    const ttlOf = typeof ttlMs !== "function"
      ? undefined
      : (value: V) => value === undefined ? terms.ttlMs : checkLoadedTtl(ttlMs(handOut<V>(value)));
    const tagsOf = typeof tags !== "function" ? undefined : (value: V) => {
      const own = value === undefined ? [] : tags(handOut<V>(value));
      checkValue("getOrLoad()", "tags", own, TAGS);
      return [...own];
    };
    return { ...terms, ttlOf, tagsOf };
  }

  /**
   * A copy or a running load may be older than a write whose notice has yet to arrive. A value that is
   * made from it would be stored as current, and outlast the notice. So the store has the last word.
   */
  async #getOrLoadInLoader(
    key: K,
    loader: Loader<K, V>,
    terms: LoadTerms<V>,
    options: LoadOptions,
    outer: readonly Lease[],
  ): Promise<Frozen<V>> {
    const earlier = this.#copies.loadOf(key);
    const value = await this.#getOrLoadSlowly(key, loader, terms, { ...options });
    const found = await abortable(this.#confirm(key, terms.ttlMs, outer), options.signal);
    if (found === UNAVAILABLE) return value;

    const copyMs = this.#copies.engine.freshMs(key);
    const isUsable = found.freshMs > (copyMs > 0 ? 0 : -Infinity);
    if (isUsable && !lacksTags(tagsOf(found), tagsFor(found, terms))) {
      return handOut(found.stored!.value);
    }
    if (copyMs <= 0 && copyMs > -Infinity) {
      // The stale copy may be all that is left while its source is down.
      giveUp(outer);
      return value;
    }

    // Loaders that find this together share the load that the first of them begins.
    if (copyMs > 0 || this.#copies.loadOf(key) === earlier) this.#copies.drop(key);
    if (terms.tags !== undefined) this.#copies.requireTags(key, terms.tags);
    if (terms.tagsOf !== undefined) this.#copies.requireTagsOf(key, terms.tagsOf);
    const reloaded = await this.#getOrLoadSlowly(key, loader, terms, options);
    // The list is empty if the loader has ended without waiting for this.
    if (outer.length > 0) getOrInsert(this.#reloaded, outer[0]!, () => new Set()).add(key);
    return reloaded;
  }

  /** Reads a key for a loader. If that fails, the copy will do, but not for a value that is cached. */
  async #confirm(
    key: K,
    ttlMs: number,
    outer: readonly Lease[],
  ): Promise<Found<V> | typeof UNAVAILABLE> {
    const found = await this.#read(key, ttlMs).catch((): typeof UNAVAILABLE => UNAVAILABLE);
    if (found === UNAVAILABLE) giveUp(outer);
    return found;
  }

  /** `copy` has the options of the local copy, whose lifetime the load sets. */
  async #getOrLoadSlowly(
    key: K,
    loader: Loader<K, V>,
    terms: LoadTerms<V>,
    copy: LoadOptions,
  ): Promise<Frozen<V>> {
    const { engine } = this.#copies;
    let isStale = false;
    const load: Loader<K, V> = async (_, signal, previous) => {
      const isReload = engine.freshMs(key) > -(engine.options.staleWhileRevalidateMs ?? 0);
      using running = this.#copies.beginLoad(key, terms.tags, terms.tagsOf !== undefined);
      const starting = this.#notices?.starting;
      if (starting !== undefined) await starting;

      using lease = running.lease = this.#leases.take(key);
      if (running.isReplaced) lease[Symbol.dispose]();
      const abandon = (): void => {
        lease[Symbol.dispose]();
        running[Symbol.dispose]();
      };
      const call = (stale?: V): V | Promise<V> => {
        // An abandoned load stores nothing, and one that never ends keeps no lease.
        if (signal.aborted) abandon();
        else signal.addEventListener("abort", abandon);
        const loading = loader(key, signal, handOut(stale ?? previous) as V | undefined);
        // Nor does it keep its lock, even if the loader ignores the signal.
        return this.#lockMs > 0 ? abortable(Promise.resolve(loading), signal) : loading;
      };
      const filling = { ...terms, key, lease, running, tags: running.tags };
      let outcome = await this.#readOrLoad(filling, call, isReload, this.#lockMs);
      if (lease.isOvertaken && await this.#lostTags(filling)) {
        // Neither value can take the other's tags: it may be older than their last invalidation.
        lease.isOvertaken = false;
        outcome = await this.#readOrLoad(filling, call, isReload);
        // To remove the entry would lose its tags, and the replicas would start over for ever.
        const tags = lease.isOvertaken && await this.#lostTags(filling);
        if (tags) {
          await this.#guard.attempt(key, () => this.#entries.leaveTags(key, outcome.entry, tags));
        }
      }
      copy.ttlMs = outcome.ttlMs;
      isStale = outcome.needsReload;
      if (running.isReplaced || signal.aborted) return outcome.value;

      // This makes the local cache keep nothing of a load that was overtaken.
      if (!lease.isHeld || lease.isOvertaken || this.#notices?.isClosed) engine.delete(key);
      else if (this.#copies.isLatest(key, running)) this.#copies.setEntryTags(key, outcome.tags);
      return outcome.value;
    };

    const value = await engine.getOrLoad(key, load, copy, true);
    // Now that it has a stale copy, the local cache reloads in the background.
    if (isStale) engine.reload(key, load, copy).catch(() => {});
    return handOut<V>(value);
  }

  /** Reads a key from the store, or else loads it. In a reload, the callers already have an old value. */
  async #readOrLoad(
    filling: KeyLoad<K, V>,
    load: (stale?: V) => V | Promise<V>,
    isReload: boolean,
    waitMs = 0,
  ): Promise<Outcome<V>> {
    const { key, lease, running, ttlMs } = filling;
    const { engine } = this.#copies;
    const { refreshAheadMs = 0, staleWhileRevalidateMs = 0, staleIfErrorMs = 0 } = engine.options;

    const askedMs = engine.now();
    const found = await this.#read(key, ttlMs);
    const isValid = found !== UNAVAILABLE && found.freshMs > -Infinity;
    const isTagsOnly = found !== UNAVAILABLE && hasLeftTags(found);
    const storedTags = isValid || isTagsOnly ? tagsOf(found) : undefined;
    const isTagMissing = lacksTags(storedTags, isValid ? tagsFor(found, filling) : filling.tags);
    const freshMs = !isValid || isTagMissing ? -Infinity : found.freshMs;
    const stored = freshMs === -Infinity ? undefined : (found as Found<V>).stored!.value;
    const asStored = (needsReload: boolean) => ({
      value: stored as V,
      tags: storedTags,
      ttlMs: this.#lifetimeOfCopy(freshMs, askedMs),
      needsReload,
    });
    const isDue = freshMs <= 0 || (freshMs <= refreshAheadMs &&
      freshMs <= engine.refreshAheadMsOf(filling.ttlOf?.(stored as V) ?? ttlMs));
    if (!isDue) return asStored(false);
    if (!isReload && freshMs > -staleWhileRevalidateMs) return asStored(true);

    // With a stale copy, the local cache answers the callers whose load fails or is too slow.
    const isCovered = !isReload && freshMs > -staleIfErrorMs;
    if (isCovered && lease.isHeld && this.#copies.isLatest(key, running)) {
      this.#copies.setEntryTags(key, storedTags);
      engine.keepStale(key, stored as V, this.#lifetimeOfCopy(freshMs, askedMs));
    }

    if (waitMs > 0 && found !== UNAVAILABLE) {
      await using attempt = await this.#locks!.takeOrWait(key, lease, waitMs);
      // In a store of this process, the holder's entry has overtaken this load, which now starts over.
      lease.isOvertaken = false;
      return await this.#readOrLoad(filling, load, isReload, attempt.waitMs);
    }

    try {
      const tags = isTagMissing || isTagsOnly ? joinTags(storedTags, filling.tags) : filling.tags;
      if (tags !== undefined) this.#copies.addTags(key, tags);
      running.hasUnknownTags = filling.tagsOf !== undefined;
      // Without the store nothing is shared, so the loader may use any copy.
      const call = () =>
        found === UNAVAILABLE ? load(stored) : runLoader(lease, () => load(stored));
      const loaded = await this.#entries.load({ ...filling, tags, found }, call);

      if (running.hasUnknownTags && loaded.tags) this.#copies.addTags(key, loaded.tags);
      if (running.hasUnknownTags) running.tags = loaded.tags;
      if (running.tags !== undefined) this.#announceLoad({ key, loadedTags: running.tags });
      return { ...loaded, ttlMs: Math.min(loaded.freshMs, this.#copyMs), needsReload: false };
    } catch (error) {
      if (!isCovered || -engine.freshMs(key) < staleIfErrorMs) throw error;
      return asStored(false);
    }
  }

  /** Has the copies dropped that would outlive the invalidation of a loaded value's tag. */
  #announceLoad(notice: Notice<K>): void {
    this.#dropHere(notice);
    // A read must work while the backend is down.
    this.#notices?.send(notice).catch(() => {});
  }

  /** If the entry that has overtaken a load lacks one of its tags, returns the tags of both. */
  async #lostTags({ key, lease, ttlMs, running: { tags } }: KeyLoad<K, V>): Promise<Tags> {
    if (tags === undefined || !lease.isHeld) return undefined;

    const found = await this.#read(key, ttlMs);
    if (found === UNAVAILABLE || !lease.isHeld) return undefined;
    if (found.freshMs === -Infinity && !hasLeftTags(found)) return undefined;
    return lacksTags(tagsOf(found), tags) ? joinTags(tagsOf(found), tags) : undefined;
  }

  #read(key: K, ttlMs: number): Promise<Found<V> | typeof UNAVAILABLE> {
    if (this.#notices !== undefined) nameOf(key);
    const onTags = (tags: string[]): void => this.#copies.addTags(key, tags);
    return this.#guard.attempt(key, () => this.#entries.read(key, ttlMs, onTags));
  }

  /** Counts from the start of the read, since the entry may have been replaced right after that. */
  #lifetimeOfCopy(freshMs: number, askedMs: number): number {
    return Math.min(freshMs, this.#copyMs) - (this.#copies.engine.now() - askedMs);
  }

  /** Changes the store, and then has the copies dropped. Loads that began before that keep nothing. */
  async #write(notice: Notice<K>, write: () => Promise<unknown>): Promise<void> {
    if ("key" in notice) {
      if (this.#notices !== undefined) nameOf(notice.key);
      this.#leases.revoke(notice.key);
    }
    const written = write().finally(() => this.#dropHere(notice));
    // A write that fails may have taken effect.
    const told = this.#notices && written.catch(() => {}).then(() => this.#notices!.send(notice));

    try {
      await this.#guard.confirm(Promise.all([written, told]));
    } catch (error) {
      // After a timeout the write goes on, but the local copy must not wait for it.
      this.#dropHere(notice);
      throw error;
    }
  }

  #dropHere(notice: Notice<K>): void {
    const { neighbours } = this.#leases;
    if (neighbours.size === 0) this.#drop(notice);
    for (const neighbour of neighbours) {
      const drop = neighbour.deref();
      if (drop === undefined) neighbours.delete(neighbour);
      else drop(notice as Notice<never>);
    }
  }

  readonly #drop = (notice: Notice<K>): void => {
    if (notice.tags !== undefined) notice.tags.forEach((tag) => this.#copies.dropTag(tag));
    else if (!("key" in notice)) this.#copies.dropAll();
    else {
      for (const key of spellingsOf(notice.key as K)) {
        if (notice.loadedTags === undefined) {
          this.#leases.revoke(key);
          this.#copies.drop(key);
        } else {
          // A running read may have found the entry before the load.
          this.#copies.reads.forget(key);
          this.#copies.requireTags(key, notice.loadedTags);
        }
      }
    }
  };
}

/** Redis has one key for `7` and `"7"`, of which a process may have two copies. */
function spellingsOf<K>(key: K): K[] {
  if (typeof key === "number") return [key, String(key) as K];
  return typeof key === "string" && String(Number(key)) === key ? [key, Number(key) as K] : [key];
}
