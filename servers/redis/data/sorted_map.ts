/** Map with 128-bit keys in order, as a list of short sorted arrays: streams and their pending entries. */

import { partitionPoint } from "../../../_internal/partition_point.ts";

const CHUNK = 128;

interface Chunk<V> {
  keys: bigint[];
  values: V[];
}

/** Ordered map from a `bigint` to a value. */
export class SortedMap<V> {
  #chunks: Chunk<V>[] = [];
  /** Number of entries. */
  size = 0;

  /** Chunk that would hold a key: the last whose first key is not above it, or 0. */
  #chunkOf(key: bigint): number {
    return partitionPoint(1, this.#chunks.length, (at) => this.#chunks[at]!.keys[0]! <= key) - 1;
  }

  static #offsetOf(keys: bigint[], key: bigint): number {
    if (keys.length > 0 && keys[keys.length - 1]! < key) return keys.length;
    return partitionPoint(0, keys.length, (at) => keys[at]! < key);
  }

  /** The value of a key. */
  get(key: bigint): V | undefined {
    if (this.size === 0) return undefined;
    const chunk = this.#chunks[this.#chunkOf(key)]!;
    const at = SortedMap.#offsetOf(chunk.keys, key);
    return chunk.keys[at] === key ? chunk.values[at] : undefined;
  }

  /** Sets a key. */
  set(key: bigint, value: V): void {
    if (this.#chunks.length === 0) this.#chunks.push({ keys: [], values: [] });
    const last = this.#chunks[this.#chunks.length - 1]!;
    const lastKeys = last.keys;
    if (lastKeys.length === 0 || lastKeys[lastKeys.length - 1]! < key) {
      this.size++;
      if (lastKeys.length >= CHUNK) this.#chunks.push({ keys: [key], values: [value] });
      else {
        lastKeys.push(key);
        last.values.push(value);
      }
      return;
    }
    const at = this.#chunkOf(key);
    const chunk = this.#chunks[at]!;
    const offset = SortedMap.#offsetOf(chunk.keys, key);
    if (chunk.keys[offset] === key) {
      chunk.values[offset] = value;
      return;
    }
    this.size++;
    chunk.keys.splice(offset, 0, key);
    chunk.values.splice(offset, 0, value);
    if (chunk.keys.length > CHUNK * 2) {
      this.#chunks.splice(at + 1, 0, {
        keys: chunk.keys.splice(CHUNK),
        values: chunk.values.splice(CHUNK),
      });
    }
  }

  /** Removes a key; false when absent. */
  delete(key: bigint): boolean {
    if (this.size === 0) return false;
    const at = this.#chunkOf(key);
    const chunk = this.#chunks[at]!;
    const offset = SortedMap.#offsetOf(chunk.keys, key);
    if (chunk.keys[offset] !== key) return false;
    chunk.keys.splice(offset, 1);
    chunk.values.splice(offset, 1);
    this.size--;
    if (chunk.keys.length === 0) this.#chunks.splice(at, 1);
    return true;
  }

  /** Smallest key. */
  first(): bigint | undefined {
    return this.#chunks[0]?.keys[0];
  }

  /** Largest key. */
  last(): bigint | undefined {
    return this.#chunks[this.#chunks.length - 1]?.keys.at(-1);
  }

  /** Entries with from <= key <= to, upward. The map must not change during the walk. */
  *range(from: bigint, to: bigint): Generator<[bigint, V]> {
    if (this.size === 0) return;
    for (let at = this.#chunkOf(from); at < this.#chunks.length; at++) {
      const { keys, values } = this.#chunks[at]!;
      for (let i = SortedMap.#offsetOf(keys, from); i < keys.length; i++) {
        const key = keys[i]!;
        if (key > to) return;
        yield [key, values[i]!];
      }
    }
  }

  /** Entries with from <= key <= to, downward. The map must not change during the walk. */
  *reverseRange(from: bigint, to: bigint): Generator<[bigint, V]> {
    if (this.size === 0) return;
    for (let at = this.#chunkOf(to); at >= 0; at--) {
      const { keys, values } = this.#chunks[at]!;
      for (let i = keys.length - 1; i >= 0; i--) {
        const key = keys[i]!;
        if (key > to) continue;
        if (key < from) return;
        yield [key, values[i]!];
      }
    }
  }

  /** Every entry, upward. */
  *[Symbol.iterator](): Generator<[bigint, V]> {
    for (const { keys, values } of this.#chunks) {
      for (let i = 0; i < keys.length; i++) yield [keys[i]!, values[i]!];
    }
  }
}
