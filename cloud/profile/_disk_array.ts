import { closeSync, openSync, readSync, writeSync } from "node:fs";

const PAGE_ITEMS = 1_024;
const PAGE_BYTES = 4 * PAGE_ITEMS;

/** An array of 32-bit integers in a file, with a direct-mapped cache of its pages. */
export class DiskArray implements Disposable {
  length = 0;
  readonly #file: number;
  readonly #cache: Uint32Array;
  /** The page in each slot of the cache. */
  readonly #pages: Int32Array;
  readonly #isDirty: Uint8Array;

  constructor(path: string, cacheBytes: number) {
    const slots = cacheBytes / PAGE_BYTES;
    this.#file = openSync(path, "wx+", 0o600);
    this.#cache = new Uint32Array(slots * PAGE_ITEMS);
    this.#pages = Int32Array.from({ length: slots }, (_, slot) => slot);
    this.#isDirty = new Uint8Array(slots);
  }

  /** Brings an item into the cache, and returns its slot. */
  #load(index: number): number {
    const page = Math.floor(index / PAGE_ITEMS);
    const slot = page % this.#pages.length;
    if (this.#pages[slot] === page) return slot;
    const bytes = new Uint8Array(this.#cache.buffer, slot * PAGE_BYTES, PAGE_BYTES);
    for (let done = 0; this.#isDirty[slot] && done < PAGE_BYTES;) {
      const position = this.#pages[slot]! * PAGE_BYTES + done;
      done += writeSync(this.#file, bytes, done, PAGE_BYTES - done, position);
    }
    if (page * PAGE_ITEMS < this.length) {
      readSync(this.#file, bytes, 0, PAGE_BYTES, page * PAGE_BYTES);
    }
    this.#pages[slot] = page;
    this.#isDirty[slot] = 0;
    return slot;
  }

  at(index: number): number {
    return this.#cache[this.#load(index) * PAGE_ITEMS + index % PAGE_ITEMS]!;
  }

  push(value: number): void {
    const slot = this.#load(this.length);
    this.#cache[slot * PAGE_ITEMS + this.length++ % PAGE_ITEMS] = value;
    this.#isDirty[slot] = 1;
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }
}
