import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { CacheEngine } from "../engine/cache_engine.ts";
import { Flights } from "../engine/flights.ts";

/** How many keys keep their tags beyond twice the number of copies. */
const SPARE_KEYS = 1_000;
/** How many tags of its earlier values a key may collect. */
const SPARE_TAGS = 64;

/**
 * The first tier: the local copies, the reads and loads that will make more, and their tags. To drop a
 * key also keeps its running read or load from leaving a copy, and from being joined.
 */
export class Copies<K, V> {
  readonly engine: CacheEngine<K, V>;
  /** The reads of `get()`, which must not stand in for a load. */
  readonly reads: Flights<K, V | undefined> = new Flights();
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

  /** Drops a key's copy and its running load, unless the invalidation of each of these tags would. */
  requireTags(key: K, tags: readonly string[]): void {
    const known = this.#tagsOf.get(key);
    if (known !== undefined && tags.every((tag) => known.has(tag))) return;

    this.reads.forget(key);
    this.engine.delete(key);
    this.addTags(key, tags);
  }

  drop(key: K): void {
    this.#forgetTags(key);
    this.reads.forget(key);
    this.engine.delete(key);
  }

  dropTag(tag: string): void {
    for (const key of [...this.#keysOf.get(tag) ?? []]) this.drop(key);
  }

  dropAll(): void {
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
  }

  #sweep(): void {
    for (const key of this.#tagsOf.keys()) {
      if (!this.engine.holds(key) && !this.reads.has(key)) this.#forgetTags(key);
    }
    this.#sweepAt = 2 * this.#tagsOf.size + SPARE_KEYS;
  }
}
