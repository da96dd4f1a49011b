import { checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import { isWorkerd } from "../../_internal/runtime.ts";
import { isWorkerdStarting } from "../../_internal/sync/request_work.ts";
import { callerClock, type Timer } from "../../_internal/time.ts";
import type {
  CacheOptions,
  CacheStats,
  EvictionReason,
  Loader,
  LoadOptions,
  SetOptions,
} from "../cache.ts";
import type { EvictionPolicy } from "../eviction_policy.ts";
import type { Flight } from "../singleflight.ts";
import { Flights, PATIENCE_MS } from "./flights.ts";
import { grow } from "../eviction/grow.ts";
import { LruPolicy } from "../eviction/lru_policy.ts";
import type { SlotList } from "../eviction/slot_list.ts";
import { TimerWheel } from "./_timer_wheel.ts";
import { CACHE_POLICY, checkEntryOptions, checkLoadedTtl, LOAD_RULES } from "../_options.ts";

/** One less than the number of entries at which a JavaScript `Map` throws. */
const MAX_ENTRIES = 16_777_215;
/** The slot that never has an entry. */
const NO_SLOT = 0;
const FIRST_CAPACITY = 64;
/** Steps of promises within which whoever awaits a load has got its value. */
const HAND_OVER_STEPS = 16;
const RULES: OptionRules<CacheOptions<unknown, unknown>> = {
  maxEntries: integer(1, MAX_ENTRIES),
  maxBytes: "positive",
  sizeOf: "function",
  ttlMs: "nonNegative",
  staleWhileRevalidateMs: "nonNegative",
  staleIfErrorMs: "nonNegative",
  refreshAheadMs: "nonNegative",
  renewOnUse: "boolean",
  sweepIntervalMs: "nonNegative",
  onEvict: "function",
  now: "function",
};
const NO_OPTIONS: LoadOptions = {};
const NO_KEY: unique symbol = Symbol();

/**
 * The store beneath {@linkcode BoundedCache}: values, sizes, expiry, shared loads and counters.
 *
 * Entries are slots in parallel arrays, so an entry costs no object of its own. A class of its own,
 * not the base of the caches: a private field costs 80 ns to reach once objects of several classes
 * have it, and every request reaches a dozen.
 */
export class CacheEngine<K, V> {
  readonly #policy: EvictionPolicy<K>;
  /** The list of an LRU policy, used directly: with several policies in a program, calls are not inlined. */
  readonly #recency: SlotList | undefined;
  /** The lifetime of each slot, where hits renew it. */
  readonly #lifetimes: number[] | undefined;
  /** How long before its expiry each slot is reloaded, where entries are refreshed ahead. */
  readonly #aheadMs: number[] | undefined;
  /** The slots whose last load failed, each with its deadline, which tells that it has the same entry. */
  readonly #failed = new Map<number, number>();
  readonly #timer: Timer | undefined;
  readonly #maxEntries: number;
  readonly #maxBytes: number;
  readonly #options: CacheOptions<K, V>;
  readonly #now: () => number;
  /** How long after its time an entry is kept for `getOrLoad()`. */
  readonly #staleMs: number;
  readonly #index = new Map<K, number>();
  readonly #flights: Flights<K, V>;
  readonly #free: number[] = [];
  readonly #events: [key: K, value: V, reason: EvictionReason][] | undefined;
  #keys: (K | undefined)[] = [undefined];
  #values: (V | undefined)[] = [undefined];
  #sizes: Float64Array | undefined;
  #wheel: TimerWheel | undefined;
  /** The key that `get()` has just missed, which spares the `set()` that follows a search. */
  #absent: K | typeof NO_KEY = NO_KEY;
  #capacity = 0;
  #sizeBytes = 0;
  #hits = 0;
  #misses = 0;
  #loads = 0;
  #loadErrors = 0;
  #loadTimeMs = 0;
  #longestLoadMs = 0;
  #evictions = 0;
  #expirations = 0;

  constructor(policy: EvictionPolicy<K>, options: CacheOptions<K, V>) {
    options = checkOptions("a cache", options, RULES, CACHE_POLICY);
    const { maxEntries, maxBytes, ttlMs = Infinity } = options;
    this.#staleMs = Math.max(options.staleWhileRevalidateMs ?? 0, options.staleIfErrorMs ?? 0);
    if (maxEntries === undefined && maxBytes === undefined && ttlMs + this.#staleMs === Infinity) {
      throw new RangeError(
        "Cannot create a cache without a bound: set maxEntries, maxBytes or ttlMs",
      );
    }
    if (maxBytes !== undefined && maxBytes > Number.MAX_SAFE_INTEGER) {
      throw new RangeError(`"maxBytes" must be a positive safe integer: ${maxBytes}`);
    }
    this.#policy = policy;
    if (policy instanceof LruPolicy) this.#recency = policy.list;
    if (options.renewOnUse === true) this.#lifetimes = [0];
    if (options.refreshAheadMs) this.#aheadMs = [0];
    if (options.sweepIntervalMs !== undefined && !isWorkerdStarting()) {
      this.#timer = sweepEvery(new WeakRef(this), options.sweepIntervalMs);
    }
    this.#options = options;
    this.#maxEntries = maxEntries ?? MAX_ENTRIES;
    this.#maxBytes = maxBytes ?? Infinity;
    this.#now = options.now ?? (isWorkerdStarting() ? sinceFirstUse() : callerClock.monotonic);
    this.#flights = new Flights(this.#now);
    this.#events = options.onEvict === undefined ? undefined : [];
    if (maxBytes !== undefined || options.sizeOf !== undefined) this.#sizes = new Float64Array(0);
    if (ttlMs !== Infinity) this.#wheel = new TimerWheel(this.#now());
    this.#grow(Math.min(FIRST_CAPACITY, this.#maxEntries + 1));
  }

  get size(): number {
    return this.#index.size;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get(key: K): V | undefined {
    const slot = this.#index.get(key);
    if (slot === undefined || (this.#wheel !== undefined && !this.#isFresh(slot))) {
      this.#misses++;
      if (this.#recency === undefined) this.#policy.miss?.(key);
      else if (slot === undefined && typeof key !== "object") this.#absent = key;
      return undefined;
    }
    return this.#hit(slot);
  }

  peek(key: K): V | undefined {
    return this.has(key) ? this.peekStale(key) : undefined;
  }

  has(key: K): boolean {
    const slot = this.#index.get(key);
    return slot !== undefined && this.#isFresh(slot);
  }

  set(key: K, value: V, options?: SetOptions): boolean {
    if (options != null) options = checkEntryOptions("set()", options);
    if (this.#flights.size > 0) this.#flights.forget(key);
    const stored = this.#keep(key, value, options);
    this.#notify();
    return stored;
  }

  delete(key: K): boolean {
    this.#flights.forget(key);
    const slot = this.#index.get(key);
    if (slot === undefined) return false;
    const wasFresh = this.#isFresh(slot);
    this.#drop(slot, wasFresh ? "deleted" : "expired");
    this.#notify();
    return wasFresh;
  }

  clear(): void {
    this.#flights.forgetAll();
    for (const slot of this.#index.values()) this.#drop(slot, "cleared");
    this.#notify();
  }

  dispose(): void {
    this.#timer?.cancel();
    this.clear();
  }

  /** The options that it was made with. */
  get options(): CacheOptions<K, V> {
    return this.#options;
  }

  /** The time by its own clock. */
  now(): number {
    return this.#now();
  }

  /** Whether a key has an entry, however old, or a load that will store one. */
  holds(key: K): boolean {
    return this.#index.has(key) || this.#flights.has(key);
  }

  /** Returns how long an entry is still fresh: less than 0 if it is stale, `-Infinity` if it is missing. */
  freshMs(key: K): number {
    const slot = this.#index.get(key);
    return slot === undefined ? -Infinity : this.#freshUntil(slot) - this.#clock();
  }

  /** Returns a key's value, however old. */
  peekStale(key: K): V | undefined {
    return this.#values[this.#index.get(key) ?? NO_SLOT];
  }

  /** Returns how long before its expiry an entry is reloaded. One that would be due at once gets half its life. */
  refreshAheadMsOf(ttlMs: number): number {
    const { refreshAheadMs = 0 } = this.#options;
    return ttlMs > refreshAheadMs ? refreshAheadMs : Math.max(0, ttlMs / 2);
  }

  /** Stores an expired value for the callers of a running load to fall back on. `ttlMs` is at most 0. */
  keepStale(key: K, value: V, ttlMs: number): void {
    const hasFailed = this.#hasFailed(key);
    if (this.#store(key, value, { ttlMs }) && hasFailed) this.#noteFailure(key);
    this.#notify();
  }

  /** Loads a key that has an entry again, in the background. */
  async reload(key: K, loader: Loader<K, V>, options: LoadOptions<V>): Promise<void> {
    if (this.#index.has(key)) await this.#refresh(key, this.peekStale(key) as V, loader, options);
  }

  /**
   * With `isChecked`, the options are read when the load has ended. So the loader can set `ttlMs`, which
   * may then be negative for a value that is stale already.
   */
  getOrLoad(
    key: K,
    loader: Loader<K, V>,
    options: LoadOptions<V> = NO_OPTIONS,
    isChecked = options === NO_OPTIONS,
  ): Promise<V> {
    // An `async` method would allocate its frame for each hit.
    try {
      if (!isChecked) options = checkEntryOptions("getOrLoad()", options, LOAD_RULES);
      options.signal?.throwIfAborted();
      const slot = this.#index.get(key);
      const leftMs = slot === undefined ? -Infinity : this.#freshUntil(slot) - this.#clock();
      if (slot === undefined || leftMs <= 0) {
        return this.#miss(key, loader, options, this.#values[slot ?? NO_SLOT] as V, -leftMs);
      }

      const value = this.#hit(slot);
      const isDue = leftMs <= (this.#aheadMs?.[slot] ?? 0);
      return Promise.resolve(isDue ? this.#refresh(key, value, loader, options) : value);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  remainingMs(key: K): number | undefined {
    const leftMs = this.freshMs(key);
    return leftMs > 0 ? leftMs : undefined;
  }

  sweep(): number {
    const before = this.#expirations;
    this.#expire(this.#clock());
    this.#notify();
    return this.#expirations - before;
  }

  /** Walks the entries as they were when it began; those removed since then are skipped. */
  *entries(): IterableIterator<[key: K, value: V]> {
    const slots = [...this.#policy.slots()];
    const keys = slots.map((slot) => this.#keys[slot] as K);
    for (let index = 0; index < slots.length; index++) {
      const key = keys[index]!;
      const slot = slots[index]!;
      if (this.#index.get(key) !== slot || !this.#isServable(slot)) continue;
      yield [key, this.#values[slot] as V];
    }
  }

  stats(): CacheStats {
    return {
      hits: this.#hits,
      misses: this.#misses,
      loads: this.#loads,
      loadErrors: this.#loadErrors,
      loadTimeMs: this.#loadTimeMs,
      evictions: this.#evictions,
      expirations: this.#expirations,
    };
  }

  /** Counts a use of a fresh entry, and returns its value. */
  #hit(slot: number): V {
    this.#hits++;
    if (this.#recency !== undefined) this.#recency.moveToHead(slot);
    else this.#policy.hit(slot, this.#weight(slot));
    if (this.#lifetimes !== undefined) this.#schedule(slot, this.#lifetimes[slot]!, this.#clock());
    return this.#values[slot] as V;
  }

  #clock(): number {
    return this.#wheel === undefined ? 0 : this.#now();
  }

  #freshUntil(slot: number): number {
    return this.#wheel === undefined ? Infinity : this.#wheel.deadline(slot) - this.#staleMs;
  }

  #isFresh(slot: number): boolean {
    if (this.#wheel === undefined) return true;
    const deadlineMs = this.#wheel.deadline(slot);
    return deadlineMs === Infinity || this.#now() < deadlineMs - this.#staleMs;
  }

  /** Whether the entry is fresh, or stale so that `getOrLoad()` may still return it. */
  #isServable(slot: number): boolean {
    return this.#wheel === undefined || this.#now() < this.#wheel.deadline(slot);
  }

  #weight(slot: number): number {
    return this.#maxBytes === Infinity ? 1 : this.#sizes![slot]!;
  }

  #sizeOf(key: K, value: V, options: SetOptions | undefined): number {
    const size = options?.sizeBytes ?? this.#options.sizeOf?.(value, key);
    if (size === undefined) {
      if (this.#maxBytes === Infinity) return 0;
      throw new RangeError("Cannot store an entry of unknown size: set sizeOf or sizeBytes");
    }
    if (!(size >= 0 && size < Infinity)) {
      throw new RangeError(`An entry's size must be a finite number of at least 0: ${size}`);
    }
    return size;
  }

  /** Stores a value, and returns whether it was kept. */
  #keep(key: K, value: V, options: SetOptions | undefined): boolean {
    const isPlain = options?.ttlMs === undefined && options?.sizeBytes === undefined;
    return (isPlain && this.#storePlainly(key, value)) || this.#store(key, value, options);
  }

  #store(key: K, value: V, options: SetOptions | undefined): boolean {
    const sizeBytes = options === undefined && this.#sizes === undefined
      ? 0
      : this.#sizeOf(key, value, options);
    const ttlMs = options?.ttlMs ?? this.#options.ttlMs ?? Infinity;
    if (this.#wheel === undefined && ttlMs !== Infinity) {
      this.#wheel = new TimerWheel(this.#now());
      this.#wheel.resize(this.#capacity);
    }
    const nowMs = this.#clock();
    if (this.#wheel?.isDue(nowMs)) this.#expire(nowMs);

    const present = this.#index.get(key);
    if (sizeBytes > this.#maxBytes) {
      if (present !== undefined) this.#drop(present, "replaced");
      return false;
    }
    if (sizeBytes > 0) this.#sizes ??= new Float64Array(this.#capacity);
    if (present !== undefined) return this.#replace(present, key, value, sizeBytes, ttlMs, nowMs);
    this.#makeRoom(sizeBytes, 1);
    const slot = this.#free.pop() ?? this.#newSlot();
    this.#keys[slot] = key;
    this.#values[slot] = value;
    this.#index.set(key, slot);
    this.#absent = NO_KEY;
    if (this.#sizes !== undefined) this.#sizes[slot] = sizeBytes;
    this.#sizeBytes += sizeBytes;
    this.#policy.insert(slot, key, this.#weight(slot));
    this.#schedule(slot, ttlMs, nowMs);
    return true;
  }

  /** The usual write to an LRU without sizes or a listener. Returns false if `#store()` has to do it. */
  #storePlainly(key: K, value: V): boolean {
    const recency = this.#recency;
    if (recency === undefined || (this.#sizes ?? this.#events) !== undefined) return false;

    const index = this.#index;
    let slot = key === this.#absent ? undefined : index.get(key);
    if (slot === undefined && recency.length < this.#maxEntries) return false;
    const wheel = this.#wheel;
    const nowMs = wheel === undefined ? 0 : this.#now();
    if (wheel?.isDue(nowMs)) return false;

    if (slot === undefined) {
      // The new key takes the oldest slot.
      slot = recency.tail;
      index.delete(this.#keys[slot] as K);
      index.set(key, slot);
      this.#keys[slot] = key;
      this.#absent = NO_KEY;
      this.#evictions++;
    } else if (nowMs >= this.#freshUntil(slot)) this.#expirations++;

    this.#values[slot] = value;
    recency.moveToHead(slot);
    this.#schedule(slot, this.#options.ttlMs ?? Infinity, nowMs);
    return true;
  }

  #replace(
    slot: number,
    key: K,
    value: V,
    sizeBytes: number,
    ttlMs: number,
    nowMs: number,
  ): boolean {
    const old = this.#values[slot] as V;
    const reason = nowMs < this.#freshUntil(slot) ? "replaced" : "expired";
    this.#values[slot] = value;
    if (this.#sizes !== undefined) {
      this.#sizeBytes += sizeBytes - this.#sizes[slot]!;
      this.#sizes[slot] = sizeBytes;
    }
    this.#schedule(slot, ttlMs, nowMs);
    this.#policy.hit(slot, this.#weight(slot));
    this.#makeRoom(0, 0);
    if (reason === "expired") this.#expirations++;
    if (old !== value) this.#events?.push([key, old, reason]);
    return this.#index.get(key) === slot;
  }

  #makeRoom(sizeBytes: number, entries: number): void {
    while (
      this.#index.size + entries > this.#maxEntries ||
      this.#sizeBytes + sizeBytes > this.#maxBytes
    ) {
      if (this.#index.size === 0) return;
      this.#drop(this.#policy.victim(), "capacity");
    }
  }

  #schedule(slot: number, ttlMs: number, nowMs: number): void {
    if (this.#lifetimes !== undefined) this.#lifetimes[slot] = ttlMs;
    if (this.#aheadMs !== undefined) this.#aheadMs[slot] = this.refreshAheadMsOf(ttlMs);
    this.#wheel?.schedule(slot, nowMs + ttlMs + this.#staleMs);
  }

  /** Drops the entries that no read may return any more. */
  #expire(nowMs: number): void {
    this.#wheel?.advance(nowMs, (slot) => this.#drop(slot, "expired"));
  }

  #drop(slot: number, reason: EvictionReason): void {
    const key = this.#keys[slot] as K;
    const value = this.#values[slot] as V;
    if (reason === "capacity") this.#evictions++;
    else if (reason === "expired") this.#expirations++;
    if (this.#failed.size > 0) this.#failed.delete(slot);
    this.#policy.remove(slot);
    this.#wheel?.cancel(slot);
    this.#index.delete(key);
    this.#keys[slot] = undefined;
    this.#values[slot] = undefined;
    if (this.#sizes !== undefined) {
      this.#sizeBytes -= this.#sizes[slot]!;
      this.#sizes[slot] = 0;
    }
    this.#free.push(slot);
    this.#events?.push([key, value, reason]);
  }

  /** Tells the listener what left, once the cache is whole again: it may call back into it. */
  #notify(): void {
    const events = this.#events;
    if (events === undefined) return;
    while (events.length > 0) {
      const event = events.shift()!;
      this.#options.onEvict!(event[0], event[1], event[2]);
    }
  }

  /** Tells the listener of a loaded value that is not kept, once those who waited for it have it. */
  async #giveUp(key: K, value: V, reason: EvictionReason): Promise<void> {
    const { onEvict } = this.#options;
    if (onEvict === undefined) return;
    for (let step = 0; step < HAND_OVER_STEPS; step++) await undefined;
    onEvict(key, value, reason);
  }

  #newSlot(): number {
    const slot = this.#keys.length;
    if (slot >= this.#capacity) this.#grow(Math.min(this.#capacity * 2, this.#maxEntries + 1));
    return slot;
  }

  #grow(capacity: number): void {
    this.#capacity = capacity;
    this.#policy.resize(capacity);
    this.#wheel?.resize(capacity);
    this.#sizes &&= grow(this.#sizes, capacity);
  }

  /** Answers for a key without a fresh entry. `staleMs` is the time since expiry, or `Infinity` for no entry. */
  async #miss(
    key: K,
    loader: Loader<K, V>,
    options: LoadOptions<V>,
    stale: V,
    staleMs: number,
  ): Promise<V> {
    const { staleWhileRevalidateMs = 0, staleIfErrorMs = 0 } = this.#options;
    this.#misses++;
    if (staleMs < staleWhileRevalidateMs) return this.#refresh(key, stale, loader, options);
    if (staleMs < staleIfErrorMs && this.#hasFailed(key)) {
      return this.#refresh(key, stale, loader, options, PATIENCE_MS);
    }

    try {
      this.#policy.miss?.(key);
      return await this.#flights.run(key, this.#loadOf(key, loader, options), options.signal);
    } catch (error) {
      const { signal } = options;
      if (signal?.aborted && signal.reason?.name !== "TimeoutError") throw error;

      if (staleIfErrorMs > 0 && -this.freshMs(key) < staleIfErrorMs) {
        this.#noteFailure(key);
        return this.peekStale(key) as V;
      }
      if (staleMs >= staleIfErrorMs) throw error;
      return stale;
    }
  }

  #noteFailure(key: K): void {
    const slot = this.#index.get(key)!;
    if (!this.#isFresh(slot)) this.#failed.set(slot, this.#freshUntil(slot));
  }

  #hasFailed(key: K): boolean {
    const slot = this.#index.get(key);
    return slot !== undefined && this.#failed.get(slot) === this.#freshUntil(slot);
  }

  /** Returns `current`, and loads in the background; a failure leaves the entry as it is and is counted. */
  #refresh(
    key: K,
    current: V,
    loader: Loader<K, V>,
    options: LoadOptions<V>,
    patienceMs = this.#reloadPatienceMs(),
  ): V | Promise<V> {
    // On workerd, only joining a load reveals that it has ended with its request.
    if (this.#flights.isJoinable(key) && !isWorkerd()) return current;

    const mustWait = isWorkerd() && options.waitUntil === undefined;
    const load = this.#loadOf(key, loader, options);
    const started = isWorkerd()
      ? this.#flights.run(key, load, mustWait ? options.signal : undefined)
      : this.#flights.run(key, load, undefined, patienceMs);
    const loading = started.catch(() => {});
    options.waitUntil?.(loading);
    return mustWait ? loading.then(() => current) : current;
  }

  /** A reload counts as stalled once it has outlasted the time for reloads, unless loads are known to be that slow. */
  #reloadPatienceMs(): number {
    const { refreshAheadMs = 0, staleWhileRevalidateMs = 0 } = this.#options;
    const windowMs = Math.min(refreshAheadMs + staleWhileRevalidateMs, PATIENCE_MS);
    return Math.max(windowMs, 2 * this.#longestLoadMs);
  }

  #loadOf(key: K, loader: Loader<K, V>, options: LoadOptions<V>): (flight: Flight) => Promise<V> {
    return async (flight) => {
      const startMs = this.#now();
      let tookMs: number | undefined;
      try {
        const value = await loader(key, flight.signal, this.peekStale(key));
        tookMs = this.#now() - startMs;
        if (!flight.forgotten) this.#longestLoadMs = Math.max(this.#longestLoadMs, tookMs);
        const isStored = !flight.forgotten && this.#keep(key, value, termsOf(value, options));
        this.#notify();
        if (!isStored) this.#giveUp(key, value, flight.forgotten ? "deleted" : "capacity");
        return value;
      } catch (error) {
        this.#loadErrors++;
        throw error;
      } finally {
        this.#loads++;
        this.#loadTimeMs += tookMs ?? this.#now() - startMs;
      }
    };
  }
}

/** Returns the options of a loaded value's entry. */
function termsOf<V>(value: V, options: LoadOptions<V>): SetOptions {
  const { ttlMs } = options;
  if (typeof ttlMs !== "function") return options as SetOptions;
  return { ...options, ttlMs: checkLoadedTtl(ttlMs(value)) };
}

/** A clock that skips workerd's jump from 0 to the present, which would expire every entry. */
function sinceFirstUse(): () => number {
  let originMs = 0;
  return () => {
    const nowMs = callerClock.monotonic();
    originMs ||= nowMs;
    return nowMs - originMs;
  };
}

function sweepEvery(
  cache: WeakRef<{ sweep(): number }>,
  intervalMs: number,
): Timer {
  if (!(intervalMs >= 1 && intervalMs < 2 ** 31)) {
    throw new RangeError(`sweepIntervalMs must be a number from 1 to 2^31 - 1: ${intervalMs}`);
  }
  const timer = callerClock.every(intervalMs, () => {
    if (cache.deref()?.sweep() === undefined) timer.cancel();
  });
  return timer.unref();
}
