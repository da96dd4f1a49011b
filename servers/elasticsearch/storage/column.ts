/**
 * Numbers by document, for sorting, ranges and facets. A document has any number of them, in ascending order
 * unless they are remainders or the parts of a vector.
 *
 *     block  := shape  [packed(number of values of each document)]  values       for 4,096 documents
 *     shape  := bit 0: not exactly one value each; bit 1: values are packed
 *     values := packed(value minus the block's minimum) | float64*
 *     table  := (offset  length  minimum  maximum)*     four little-endian float64 for each block
 *
 * A block without values has the length 0.
 */
import { pack, packedEnd, unpack } from "./packing.ts";
import type { Extent, PagedReader, PagedWriter } from "./paged_file.ts";

export const COLUMN_SHIFT = 12;
const BLOCK_DOCUMENTS = 1 << COLUMN_SHIFT;
export const COLUMN_MASK = BLOCK_DOCUMENTS - 1;
const COUNTED = 1;
const PACKED = 2;

function documentsIn(block: number, documents: number): number {
  return Math.min(BLOCK_DOCUMENTS, documents - block * BLOCK_DOCUMENTS);
}

function writeFloats({ out }: PagedWriter, values: readonly number[] | Float64Array): void {
  out.reserve(8 * values.length);
  for (const value of values) out.dataView.setFloat64((out.length += 8) - 8, value, true);
}

function readFloats(bytes: Uint8Array, at: number, values: Float64Array): Float64Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at);
  for (let i = 0; i < values.length; i++) values[i] = view.getFloat64(8 * i, true);
  return values;
}

export class ColumnWriter {
  readonly #file: PagedWriter;
  readonly #documents: number;
  readonly #counts: Int32Array;
  readonly #table: number[] = [];
  /** Outside the heap, since the documents of a block may have millions of values. */
  #values = new Float64Array(8);
  #length = 0;
  #block = 0;

  constructor(file: PagedWriter, documents: number) {
    this.#file = file;
    this.#documents = documents;
    this.#counts = new Int32Array(documentsIn(0, documents));
  }

  /** Adds a value. Documents come in ascending order, and so do each one's values. */
  add(doc: number, value: number): void {
    while (doc >>> COLUMN_SHIFT > this.#block) this.#endBlock();
    this.#counts[doc & COLUMN_MASK]!++;
    if (this.#length === this.#values.length) {
      const grown = new Float64Array(4 * this.#length);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[this.#length++] = value;
  }

  finish(): Extent {
    while (this.#block * BLOCK_DOCUMENTS < this.#documents) this.#endBlock();
    const start = this.#file.offset;
    writeFloats(this.#file, this.#table);
    return this.#file.since(start);
  }

  #endBlock(): void {
    const values = this.#values.subarray(0, this.#length);
    const size = documentsIn(this.#block++, this.#documents);
    const { out, offset } = this.#file;
    let min = Infinity;
    let max = -Infinity;
    let areIntegers = true;
    for (const value of values) {
      if (value < min) min = value;
      if (value > max) max = value;
      areIntegers &&= Number.isSafeInteger(value);
    }
    if (values.length > 0) {
      const isCounted = values.length !== size || this.#counts.some((count) => count > 1);
      const isPacked = areIntegers && max - min < 2 ** 31;
      out.byte((isCounted ? COUNTED : 0) | (isPacked ? PACKED : 0));
      if (isCounted) pack(out, this.#counts, size);
      if (isPacked) pack(out, new Int32Array(values.map((value) => value - min)), values.length);
      else writeFloats(this.#file, values);
      this.#counts.fill(0);
      this.#length = 0;
    }
    this.#table.push(...this.#file.since(offset), min, max);
  }
}

/** The values of 4,096 documents. */
export interface ColumnBlock {
  /** Where each document's values start, and where the last one's end. Absent if each has one. */
  readonly starts: Int32Array | undefined;
  readonly values: Float64Array;
}

const EMPTY_BLOCK: ColumnBlock = {
  starts: new Int32Array(BLOCK_DOCUMENTS + 1),
  values: new Float64Array(0),
};

/** A reader of one column. It keeps the block that it read last, so it should not outlive its task. */
export class Column {
  /** The current document's values are those from `start` on. */
  values: Float64Array = EMPTY_BLOCK.values;
  start = 0;
  readonly #file: PagedReader;
  readonly #documents: number;
  readonly #table: Float64Array;
  #starts: Int32Array | undefined;
  #block = -1;

  constructor(file: PagedReader, [offset, length]: Extent, documents: number) {
    this.#file = file;
    this.#documents = documents;
    this.#table = file.shelf.get(offset) ?? file.shelf.set(
      offset,
      readFloats(file.peek(offset, length), 0, new Float64Array(length / 8)),
      length + 200,
    );
  }

  /** Moves to any document, and returns the number of its values. */
  seek(doc: number): number {
    if (doc >>> COLUMN_SHIFT !== this.#block) {
      const block = this.block(doc >>> COLUMN_SHIFT);
      this.#block = doc >>> COLUMN_SHIFT;
      this.#starts = block.starts;
      this.values = block.values;
    }
    const index = doc & COLUMN_MASK;
    const starts = this.#starts;
    if (starts === undefined) {
      this.start = index;
      return 1;
    }
    return starts[index + 1]! - (this.start = starts[index]!);
  }

  /** The least value of a document, or `otherwise`. */
  first(doc: number, otherwise: number): number {
    return this.seek(doc) === 0 ? otherwise : this.values[this.start]!;
  }

  /** For a column of ordinals: adds to `counts` how often each occurs in some documents, which ascend. */
  count(docs: Int32Array, counts: Int32Array): void {
    for (let i = 0; i < docs.length;) {
      const last = docs[i]! | COLUMN_MASK;
      const { starts, values } = this.block(last >>> COLUMN_SHIFT);
      for (; i < docs.length && docs[i]! <= last; i++) {
        const index = docs[i]! & COLUMN_MASK;
        const end = starts === undefined ? index + 1 : starts[index + 1]!;
        for (let at = starts === undefined ? index : starts[index]!; at < end; at++) {
          counts[values[at]! | 0]!++;
        }
      }
    }
  }

  /** Tells whether a block may have a value between two bounds, inclusive. */
  overlaps(block: number, min: number, max: number): boolean {
    const table = this.#table;
    return table[block * 4 + 1]! > 0 && table[block * 4 + 2]! <= max &&
      table[block * 4 + 3]! >= min;
  }

  block(block: number): ColumnBlock {
    const offset = this.#table[block * 4]!;
    const length = this.#table[block * 4 + 1]!;
    if (length === 0) return EMPTY_BLOCK;
    const { shelf } = this.#file;
    const cached = shelf.get<ColumnBlock>(offset);
    if (cached !== undefined) return cached;
    const bytes = this.#file.peek(offset, length);
    const size = documentsIn(block, this.#documents);
    let at = 1;
    let starts: Int32Array | undefined;
    if (bytes[0]! & COUNTED) {
      starts = new Int32Array(size + 1);
      unpack(bytes, at, 0, size, starts.subarray(1));
      for (let i = 0; i < size; i++) starts[i + 1]! += starts[i]!;
      at = packedEnd(bytes, at, size);
    }
    const values = new Float64Array(starts?.[size] ?? size);
    if (bytes[0]! & PACKED) {
      const min = this.#table[block * 4 + 2]!;
      const integers = new Int32Array(values.length);
      unpack(bytes, at, 0, values.length, integers);
      for (let i = 0; i < values.length; i++) values[i] = min + integers[i]!;
    } else readFloats(bytes, at, values);
    return shelf.set(offset, { starts, values }, values.byteLength + 4 * size + 400);
  }
}
