import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { CacheEngine } from "../engine/cache_engine.ts";
import { Flights } from "../engine/flights.ts";
import type { Lease } from "./leases.ts";
import { computeCachedTags, joinTags, lacksTags, type Tags } from "./requested_tags.ts";

/** How many keys keep their tags beyond twice the number of copies. */
const SPARE_KEYS = 1_000;
/** How many tags of its earlier values a key may collect. */
const SPARE_TAGS = 64;

/** A load of `getOrLoad()`, until it ends or is abandoned. */
export interface RunningLoad extends Disposable {
  /** The tags that its value is sure to have. */
  tags: Tags;
  /** Whether a function adds the tags of its value. */
  readonly computesTags: boolean;
  lease: Lease | undefined;
  /** Whether a load with more tags has taken its place. */
  isReplaced: boolean;
  /** Whether its value will name tags, so that any invalidation may concern it. */
  hasUnknownTags: boolean;
}

/**
 * The first tier: the local copies, the reads and loads that will make more, and their tags. To drop a
 * key also keeps its running read or load from leaving a copy, and from being joined.
 */
export class Copies<K, V> {
  readonly engine: CacheEngine<K, V>;
  /** The reads of `get()`, which must not stand in for a load. */
  readonly reads: Flights<K, V | undefined> = new Flights();
  readonly #loads = new Map<K, RunningLoad>();
  /** The tags of each copy's entry in the store. */
  readonly #entryTags = new Map<K, Tags>();
  /** The tags whose invalidation drops a key, which include those of its earlier values. */
  readonly #tagsOf = new Map<K, Set<string>>();
  readonly #keysOf = new Map<string, Set<K>>();
  /** The number of keys with tags at which those without a copy are forgotten. */
  #sweepAt = SPARE_KEYS;

  constructor(engine: CacheEngine<K, V>) {
    this.engine = engine;
  }

  /** Notes that a key's next copy depends on tags. */
  addTags(key: K, tags: readonly string[]): void {
    if (this.#tagsOf.size >= this.#sweepAt) this.#sweep();
    if ((this.#tagsOf.get(key)?.size ?? 0) > 2 * tags.length + SPARE_TAGS) this.drop(key);

    const known = getOrInsert(this.#tagsOf, key, () => new Set());
    for (const tag of tags) {
      known.add(tag);
      getOrInsert(this.#keysOf, tag, () => new Set()).add(key);
    }
  }

  /** Notes the tags that the entry behind a key's new copy has in the store. */
  setEntryTags(key: K, tags: Tags): void {
    if (tags !== undefined && this.#tagsOf.has(key)) this.#entryTags.set(key, tags);
    else this.#entryTags.delete(key);
  }

  /** Drops a key's copy and its running load, if the caller would get a value without these tags. */
  requireTags(key: K, tags: readonly string[]): void {
    const freshMs = this.engine.freshMs(key);
    const isCopyUnfit = freshMs > -Infinity && lacksTags(this.#entryTags.get(key), tags);
    const load = freshMs > 0 ? undefined : this.#loads.get(key);
    if (!isCopyUnfit && (load === undefined || !lacksTags(load.tags, tags))) return;

    this.reads.forget(key);
    this.engine.delete(key);
  }

  /** Like `requireTags()`, for the tags that a function computes from the value. */
  requireTagsOf(key: K, tagsOf: (value: V) => readonly string[]): void {
    const copy = this.engine.peekStale(key);
    const tags = copy === undefined ? [] : computeCachedTags(tagsOf, copy);
    const isCopyUnfit = tags.length > 0 && lacksTags(this.#entryTags.get(key), tags);
    const isLoadUnfit = this.#loads.get(key)?.computesTags === false &&
      this.engine.freshMs(key) <= 0;
    if (!isCopyUnfit && !isLoadUnfit) return;

    this.reads.forget(key);
    this.engine.delete(key);
  }

  /** Begins a load. It takes over the tags of the one before it, which stores nothing if it lacks some. */
  beginLoad(key: K, requested: Tags, computesTags: boolean): RunningLoad {
    const earlier = this.#loads.get(key);
    const tags = joinTags(earlier?.tags, requested);
    if (earlier && (lacksTags(earlier.tags, tags) || (computesTags && !earlier.computesTags))) {
      earlier.isReplaced = true;
      earlier.lease?.[Symbol.dispose]();
    }

    if (tags !== undefined) this.addTags(key, tags);
    const load: RunningLoad = {
      tags,
      computesTags,
      lease: undefined,
      isReplaced: false,
      hasUnknownTags: false,
      [Symbol.dispose]: () => void (this.isLatest(key, load) && this.#loads.delete(key)),
    };
    this.#loads.set(key, load);
    return load;
  }

  /** Returns the load that a caller would join. */
  loadOf(key: K): RunningLoad | undefined {
    return this.#loads.get(key);
  }

  /** Whether a load's value may become the key's copy. */
  isLatest(key: K, load: RunningLoad): boolean {
    return this.#loads.get(key) === load;
  }

  /** Keeps a value that `get()` has read, in place of the result of a running load. */
  keep(key: K, value: V, ttlMs: number, tags: Tags): void {
    this.#loads.delete(key);
    this.setEntryTags(key, tags);
    this.engine.set(key, value, { ttlMs });
  }

  drop(key: K): void {
    this.#forgetTags(key);
    this.#loads.delete(key);
    this.reads.forget(key);
    this.engine.delete(key);
  }

  dropTag(tag: string): void {
    for (const key of [...this.#keysOf.get(tag) ?? []]) this.drop(key);
    for (const [key, load] of this.#loads) if (load.hasUnknownTags) this.drop(key);
  }

  dropAll(): void {
    this.#loads.clear();
    this.#entryTags.clear();
    this.#tagsOf.clear();
    this.#keysOf.clear();
    this.reads.forgetAll();
    this.engine.clear();
  }

  #forgetTags(key: K): void {
    for (const tag of this.#tagsOf.get(key) ?? []) {
      const keys = this.#keysOf.get(tag)!;
      if (keys.delete(key) && keys.size === 0) this.#keysOf.delete(tag);
    }
    this.#tagsOf.delete(key);
    this.#entryTags.delete(key);
  }

  #sweep(): void {
    for (const key of this.#tagsOf.keys()) {
      if (!this.engine.holds(key) && !this.reads.has(key)) this.#forgetTags(key);
    }
    this.#sweepAt = 2 * this.#tagsOf.size + SPARE_KEYS;
  }
}
