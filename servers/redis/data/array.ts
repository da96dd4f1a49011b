/** The value of an array, which Redis has since 8.8: strings at any indexes up to 2^64 − 2. */
import { SortedMap } from "./sorted_map.ts";

/** The highest index. */
export const MAX_INDEX = 2n ** 64n - 2n;
/** Estimated bytes of an array, and of an element beside its characters. */
const EMPTY_BYTES = 160;
const ELEMENT_BYTES = 64;

/** An array. Empty places cost nothing, and finding an index takes O(log n). */
export class ArrayValue {
  /** Tag. */
  readonly type = "array";
  /** The elements by index. They are changed through the methods, which count their bytes. */
  elements: SortedMap<string> = new SortedMap<string>();
  /** The index before the one that ARINSERT takes next; undefined if it takes 0. */
  lastInserted: bigint | undefined;
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;
  /** Estimated bytes. */
  bytes = EMPTY_BYTES;

  /** The highest index in use, plus one. */
  get length(): bigint {
    return (this.elements.last() ?? -1n) + 1n;
  }

  /** The index that ARINSERT takes next, which may be beyond {@linkcode MAX_INDEX}. */
  get nextIndex(): bigint {
    return (this.lastInserted ?? -1n) + 1n;
  }

  /** Sets an element; true when its place was empty. */
  set(index: bigint, value: string): boolean {
    const old = this.elements.get(index);
    this.elements.set(index, value);
    this.bytes += value.length + (old === undefined ? ELEMENT_BYTES : -old.length);
    return old === undefined;
  }

  /** Empties a place; false when it is empty. */
  delete(index: bigint): boolean {
    const old = this.elements.get(index);
    if (old !== undefined) this.bytes -= ELEMENT_BYTES + old.length;
    return this.elements.delete(index);
  }

  /** Replaces all elements by these, from index 0 on, as if they had just been inserted. */
  refill(values: readonly string[]): void {
    this.elements = new SortedMap<string>();
    this.bytes = EMPTY_BYTES;
    values.forEach((value, index) => this.set(BigInt(index), value));
    this.lastInserted = this.elements.last();
  }

  /** Walks over the elements between two indexes, from the first toward the second. */
  between(start: bigint, end: bigint): Generator<[bigint, string]> {
    return start <= end ? this.elements.range(start, end) : this.elements.reverseRange(end, start);
  }

  /** Returns an independent copy. */
  clone(): ArrayValue {
    const copy = new ArrayValue();
    for (const [index, value] of this.elements) copy.set(index, value);
    copy.lastInserted = this.lastInserted;
    return copy;
  }
}
