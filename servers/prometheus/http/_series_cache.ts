/** Finds a series by the bytes of its labels, so that remote write decodes them only once. */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { SeriesRef } from "../storage/store.ts";

/** A key that finds no place this near to its own is not kept, so that collisions cost little. */
const MAX_PROBES = 32;
const FIRST_SLOTS = 1024;
/** The hash, the key's start, its length, and the reference's index plus one. */
const SLOT_WORDS = 4;
/** The estimated memory for an entry, beside its key and the labels that it keeps alive. */
const ENTRY_BYTES = 256;

/**
 * A hash table with open addressing whose keys lie in one buffer. Senders go through their series
 * in a cycle, in which evicting the oldest would make every look-up fail. So a full cache keeps what
 * it has, and starts afresh only after several times as many misses as it has entries.
 */
export class SeriesCache {
  /** The estimated memory in use. */
  sizeBytes = 0;
  readonly #limitBytes: number;
  readonly #seed = crypto.getRandomValues(new Int32Array(1))[0]!;
  #slots = new Int32Array(SLOT_WORDS * FIRST_SLOTS);
  #keys = new ByteWriter();
  #refs: SeriesRef[] = [];
  #missesWhileFull = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = Math.min(limitBytes, 2 ** 30);
  }

  #hash(view: DataView, start: number, end: number): number {
    let hash = this.#seed, at = start;
    for (; at + 4 <= end; at += 4) {
      hash = Math.imul(hash ^ view.getInt32(at, true), 0x5bd1_e995);
      hash ^= hash >>> 15;
    }
    for (; at < end; at++) hash = Math.imul(hash ^ view.getUint8(at), 0x5bd1_e995);
    return hash ^ hash >>> 13;
  }

  get(view: DataView, start: number, end: number): SeriesRef | undefined {
    const hash = this.#hash(view, start, end), length = end - start;
    const slots = this.#slots, keys = this.#keys.dataView, mask = slots.length - 1;
    for (let probe = 0; probe < MAX_PROBES; probe++) {
      const slot = (hash + probe << 2) & mask, place = slots[slot + 3]!;
      if (place === 0) break;
      if (slots[slot] !== hash || slots[slot + 2] !== length) continue;
      const from = slots[slot + 1]!;
      let i = 0;
      while (i + 4 <= length && keys.getInt32(from + i, true) === view.getInt32(start + i, true)) {
        i += 4;
      }
      while (i < length && keys.getUint8(from + i) === view.getUint8(start + i)) i++;
      if (i === length) return this.#refs[place - 1];
    }
    return undefined;
  }

  /** Keeps the series for a key that `get()` has not found, if there is room. */
  add(view: DataView, start: number, end: number, { found }: SeriesRef): void {
    if (!found) return;
    const length = end - start;
    if (this.sizeBytes + length > this.#limitBytes) {
      if (++this.#missesWhileFull > 4 * this.#refs.length) this.#clear();
      return;
    }
    if (2 * SLOT_WORDS * this.#refs.length >= this.#slots.length) this.#grow();
    const hash = this.#hash(view, start, end);
    if (!this.#place([hash, this.#keys.length, length, this.#refs.length + 1])) return;
    this.#keys.append(new Uint8Array(view.buffer, view.byteOffset + start, length));
    this.#refs.push({ labels: found.labels, found });
    this.sizeBytes += 2 * length + ENTRY_BYTES;
  }

  #place(entry: ArrayLike<number>): boolean {
    const slots = this.#slots;
    for (let probe = 0; probe < MAX_PROBES; probe++) {
      const slot = (entry[0]! + probe << 2) & slots.length - 1;
      if (slots[slot + 3] !== 0) continue;
      slots.set(entry, slot);
      return true;
    }
    return false;
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (let slot = 0; slot < old.length; slot += SLOT_WORDS) {
      if (old[slot + 3] !== 0) this.#place(old.subarray(slot, slot + SLOT_WORDS));
    }
  }

  #clear(): void {
    this.#slots = new Int32Array(SLOT_WORDS * FIRST_SLOTS);
    this.#keys = new ByteWriter();
    this.#refs = [];
    this.sizeBytes = this.#missesWhileFull = 0;
  }
}
