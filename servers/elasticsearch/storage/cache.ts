/** One budget of bytes for everything that is decoded from segments. Eviction is by second chance. */
import { heapLimitBytes } from "../../../_internal/memory.ts";

interface Entry<Value> {
  readonly shelf: Map<number, Entry<Value>>;
  readonly key: number;
  readonly value: Value;
  readonly sizeBytes: number;
  wasUsed: boolean;
}

/** What an entry and its place in two tables take. */
const ENTRY_BYTES = 160;

/** The caches of all indexes together stay below this, since a part of what they hold is on the heap. */
const TOTAL_CAPACITY_BYTES = heapLimitBytes() / 4;
/** A full cache is cut to this share at once, since finding the first of a set passes over its deleted items. */
const KEPT_SHARE = 0.9;
/** The caches that hold something. */
const caches = new Set<Cache>();
let totalBytes = 0;

export class Cache {
  capacityBytes: number;
  sizeBytes = 0;
  readonly #queue = new Set<Entry<unknown>>();

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
  }

  admit(entry: Entry<unknown>): void {
    this.sizeBytes += entry.sizeBytes;
    totalBytes += entry.sizeBytes;
    caches.add(this);
    if (this.sizeBytes > this.capacityBytes) this.#shrink(this.capacityBytes * KEPT_SHARE);
    if (totalBytes > TOTAL_CAPACITY_BYTES) {
      const share = KEPT_SHARE * TOTAL_CAPACITY_BYTES / totalBytes;
      for (const cache of caches) cache.#shrink(cache.sizeBytes * share);
    }
    this.#queue.add(entry);
  }

  #shrink(targetBytes: number): void {
    for (const oldest of this.#queue) {
      if (this.sizeBytes <= targetBytes) break;
      if (!oldest.wasUsed) this.evict(oldest);
      else {
        oldest.wasUsed = false;
        this.#queue.delete(oldest);
        this.#queue.add(oldest);
      }
    }
  }

  evict(entry: Entry<unknown>): void {
    this.#queue.delete(entry);
    entry.shelf.delete(entry.key);
    this.sizeBytes -= entry.sizeBytes;
    totalBytes -= entry.sizeBytes;
    if (this.#queue.size === 0 && this.sizeBytes === 0) caches.delete(this);
  }
}

/** The cached parts of one file, by their offset in it. */
export class Shelf {
  readonly #cache: Cache;
  readonly #entries = new Map<number, Entry<unknown>>();

  constructor(cache: Cache) {
    this.#cache = cache;
  }

  get<Value>(key: number): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    entry.wasUsed = true;
    return entry.value as Value;
  }

  set<Value>(key: number, value: Value, sizeBytes: number): Value {
    const shelf = this.#entries;
    const entry = { shelf, key, value, sizeBytes: sizeBytes + ENTRY_BYTES, wasUsed: false };
    this.#cache.admit(entry);
    shelf.set(key, entry);
    return value;
  }

  clear(): void {
    for (const entry of this.#entries.values()) this.#cache.evict(entry);
  }
}
