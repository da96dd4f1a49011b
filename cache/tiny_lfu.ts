import { BoundedCache } from "./bounded_cache.ts";
import type { CacheOptions } from "./cache.ts";
import type { EvictionPolicy } from "./eviction_policy.ts";
import { FrequencySketch } from "./eviction/frequency_sketch.ts";
import { hashKey } from "./eviction/hash_key.ts";
import { Links, SlotList } from "./eviction/slot_list.ts";

/** The share of the cache that the window has at first. */
const FIRST_WINDOW_SHARE = 0.01;
/** The share of the main space that is kept for entries read at least twice. */
const PROTECTED_SHARE = 0.8;
/** The climber looks at the hit rate once in this many times the number of entries. */
const SAMPLE_FACTOR = 10;
/** The bounds of the climber's step, as shares of the cache. */
const MAX_STEP_SHARE = 0.08;
const MIN_STEP_SHARE = 0.02;

const WINDOW = 0;
const PROBATION = 1;
const PROTECTED = 2;

class TinyLfuPolicy<K> implements EvictionPolicy<K> {
  readonly #links = new Links();
  readonly #lists = [
    new SlotList(this.#links),
    new SlotList(this.#links),
    new SlotList(this.#links),
  ] as const;
  /** The weight of each list. */
  readonly #held = [0, 0, 0];
  readonly #sketch = new FrequencySketch();
  readonly #limit: number;
  #windowLimit: number;
  #hashes = new Uint32Array(0);
  #weights = new Float64Array(0);
  #places = new Uint8Array(0);
  #hits = 0;
  #requests = 0;
  #lastHitRate = 0;
  /** The climber's next change of the window's share of the cache. */
  #step = MIN_STEP_SHARE;

  constructor(limit: number) {
    this.#limit = limit;
    this.#windowLimit = Math.max(1, limit * FIRST_WINDOW_SHARE);
  }

  resize(capacity: number): void {
    const hashes = new Uint32Array(capacity);
    const weights = new Float64Array(capacity);
    const places = new Uint8Array(capacity);
    hashes.set(this.#hashes);
    weights.set(this.#weights);
    places.set(this.#places);
    this.#hashes = hashes;
    this.#weights = weights;
    this.#places = places;
    this.#links.resize(capacity);
    this.#sketch.resize(capacity);
  }

  insert(slot: number, key: K, weight: number): void {
    const hash = hashKey(key);
    this.#hashes[slot] = hash;
    this.#weights[slot] = weight;
    this.#sketch.increment(hash);
    this.#enter(slot, WINDOW);
    while (this.#held[WINDOW]! > this.#windowLimit && this.#lists[WINDOW].length > 1) {
      this.#move(this.#lists[WINDOW].tail, PROBATION);
    }
  }

  hit(slot: number, weight: number): void {
    this.#hits++;
    this.#sketch.increment(this.#hashes[slot]!);
    const place = this.#places[slot]!;
    this.#held[place]! += weight - this.#weights[slot]!;
    this.#weights[slot] = weight;
    if (place === PROBATION) this.#protect(slot);
    else this.#lists[place as 0 | 2].moveToHead(slot);
    this.#countRequest();
  }

  miss(): void {
    this.#countRequest();
  }

  remove(slot: number): void {
    const place = this.#places[slot] as 0 | 1 | 2;
    this.#held[place]! -= this.#weights[slot]!;
    this.#lists[place].remove(slot);
  }

  /** The window's oldest competes with the main space's: whose key came less often goes. */
  victim(): number {
    const main = this.#lists[PROBATION].tail || this.#lists[PROTECTED].tail;
    const candidate = this.#lists[WINDOW].tail;
    if (main === 0) return candidate;
    if (candidate === 0 || this.#held[WINDOW]! < this.#windowLimit) return main;
    const candidateUses = this.#sketch.estimate(this.#hashes[candidate]!);
    if (candidateUses <= this.#sketch.estimate(this.#hashes[main]!)) return candidate;
    this.#move(candidate, PROBATION);
    return main;
  }

  *slots(): Iterable<number> {
    yield* this.#lists[PROTECTED].slots();
    yield* this.#lists[WINDOW].slots();
    yield* this.#lists[PROBATION].slots();
  }

  #enter(slot: number, place: 0 | 1 | 2): void {
    this.#places[slot] = place;
    this.#held[place]! += this.#weights[slot]!;
    this.#lists[place].pushHead(slot);
  }

  #move(slot: number, place: 0 | 1 | 2): void {
    this.remove(slot);
    this.#enter(slot, place);
  }

  #protect(slot: number): void {
    this.#move(slot, PROTECTED);
    const limit = (this.#limit - this.#windowLimit) * PROTECTED_SHARE;
    while (this.#held[PROTECTED]! > limit && this.#lists[PROTECTED].length > 1) {
      this.#move(this.#lists[PROTECTED].tail, PROBATION);
    }
  }

  /** Counts a request, and lets the climber take a step at the end of each sample. */
  #countRequest(): void {
    const lists = this.#lists;
    const entries = lists[WINDOW].length + lists[PROBATION].length + lists[PROTECTED].length;
    if (++this.#requests <= SAMPLE_FACTOR * entries) return;

    this.#climb(this.#hits / this.#requests);
    this.#hits = 0;
    this.#requests = 0;
  }

  /**
   * Hill climbing: the window's border moves on while the hit rate rises, and turns back when it
   * falls. A turn halves the step and a gain lengthens it, so the border settles near a peak and
   * can still follow one that moves.
   */
  #climb(hitRate: number): void {
    const step = this.#step * (hitRate < this.#lastHitRate ? -0.5 : 1.5);
    const size = Math.min(MAX_STEP_SHARE, Math.max(MIN_STEP_SHARE, Math.abs(step)));
    this.#step = Math.sign(step) * size;
    this.#lastHitRate = hitRate;

    const wanted = this.#windowLimit + this.#step * this.#limit;
    this.#windowLimit = Math.max(1, Math.min(this.#limit - 1, wanted));
  }
}

/**
 * Window TinyLFU: an entry that leaves the window competes with the main space's next victim, and
 * the one whose key was recently used less often is evicted. A hill climber sizes the window while
 * it runs, so it does well on workloads that favour recent keys and on those that favour frequent
 * ones. The best hit rate of the policies here on most traces, at the highest cost of a read.
 *
 * Sources: G. Einziger, R. Friedman, B. Manes, "TinyLFU: A Highly Efficient Cache Admission Policy",
 * ACM Transactions on Storage, 2017; G. Einziger et al., "Adaptive Software Cache Management",
 * Middleware 2018.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { TinyLfuCache } from "@groundwork/std/cache";
 *
 * const cache = new TinyLfuCache<string, number>({ maxEntries: 100 });
 * for (let use = 0; use < 10; use++) cache.set("often", use);
 * for (let key = 0; key < 1_000; key++) cache.set(`once ${key}`, key);
 * assertEquals(cache.get("often"), 9);
 * ```
 *
 * @category Caches
 */
export class TinyLfuCache<K, V> extends BoundedCache<K, V> {
  /**
   * Makes an empty cache.
   *
   * @throws {RangeError} If no bound is given, or an option is out of its range.
   */
  constructor(options: CacheOptions<K, V>) {
    super(new TinyLfuPolicy<K>(options.maxBytes ?? options.maxEntries ?? 0), options);
  }
}
