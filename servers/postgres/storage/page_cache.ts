/** Something in memory that can be read from pages again. */
export interface Cached {
  /** Set by each use, and cleared when the cache looks for room. */
  isUsed: boolean;
  /** Frees the memory. */
  evict(): void;
}

/** Bounds the memory of decoded pages. It evicts by the second-chance rule, oldest first. */
export class PageCache {
  /** Whether it has been full since it was last cleared. */
  hasEvicted = false;
  /** The size of all entries that have been added. It only grows. */
  addedBytes = 0;
  #sizeBytes = 0;
  #entries: (Cached | undefined)[] = [];
  #sizes: number[] = [];
  /** The entries before this one are gone. */
  #first = 0;

  constructor(readonly capacityBytes: number) {}

  /** The estimated memory of the entries. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Evicts others to make room, so an entry outlasts this call even if it is larger than the cache. */
  add(entry: Cached, sizeBytes: number): void {
    while (this.#sizeBytes > 0 && this.#sizeBytes + sizeBytes > this.capacityBytes) this.#advance();
    this.#entries.push(entry);
    this.#sizes.push(sizeBytes);
    this.#sizeBytes += sizeBytes;
    this.addedBytes += sizeBytes;
  }

  /** Evicts the latest entries, up to so many bytes. */
  evictLatest(sizeBytes: number): void {
    const target = this.#sizeBytes - sizeBytes;
    while (this.#sizeBytes > target && this.#entries.length > this.#first) {
      this.#entries.pop()!.evict();
      this.#sizeBytes -= this.#sizes.pop()!;
    }
  }

  clear(): void {
    for (const entry of this.#entries) entry?.evict();
    this.#entries = [];
    this.#sizes = [];
    this.#first = this.#sizeBytes = 0;
    this.hasEvicted = false;
  }

  #advance(): void {
    const entry = this.#entries[this.#first]!, sizeBytes = this.#sizes[this.#first]!;
    this.#entries[this.#first++] = undefined;
    if (entry.isUsed) {
      entry.isUsed = false;
      this.#entries.push(entry);
      this.#sizes.push(sizeBytes);
    } else {
      entry.evict();
      this.hasEvicted = true;
      this.#sizeBytes -= sizeBytes;
    }

    if (this.#first * 2 < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#first);
    this.#sizes = this.#sizes.slice(this.#first);
    this.#first = 0;
  }
}

/** With more for each step, look-ups are scattered, and come back to their pages. */
const MAX_ORDERED_STEP_BYTES = 2_048;
const PASS_SHARE = 1 / 64;

/** Keeps many look-ups in order from filling the cache with pages that none of them needs again. */
export class OrderedPass {
  #startBytes: number;
  #steps = 0;

  constructor(readonly cache: PageCache) {
    this.#startBytes = cache.addedBytes;
  }

  /** To be called after each look-up. */
  step(): void {
    const { cache } = this, readBytes = cache.addedBytes - this.#startBytes;
    this.#steps++;
    if (readBytes < cache.capacityBytes * PASS_SHARE) return;

    if (readBytes < this.#steps * MAX_ORDERED_STEP_BYTES) cache.evictLatest(readBytes);
    this.#startBytes = cache.addedBytes;
    this.#steps = 0;
  }
}
