/**
 * The terms of a field, in the order of their UTF-8 bytes. A term's ordinal is its place in that order.
 *
 *     block := terms  (documents  size of postings  size of positions)*      64 terms; all varints
 *     index := terms  (offset of the first postings  offset of the block  its length)*   of each block
 *     terms := count  (shared prefix  length of the rest)*  size in bytes  the rests as UTF-8
 *
 * Lengths of terms count UTF-16 code units. The postings of a block's terms lie right before it.
 */
import type { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { ByteCursor } from "./packing.ts";
import type { Extent, PagedReader, PagedWriter } from "./paged_file.ts";

const BLOCK_TERMS = 64;
const encoder = new TextEncoder();
const HIGH_UNITS = /[\ud800-\uffff]/;

/** Orders strings by code point, which differs from `<` only between surrogates and the units above them. */
export function compareTerms(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x === y) continue;
    if (x < 0xd800 || y < 0xd800) return x - y;
    return (x < 0xe000 ? x + 0x2800 : x) - (y < 0xe000 ? y + 0x2800 : y);
  }
  return a.length - b.length;
}

/** Sorts in place. */
export function sortTerms(terms: string[]): string[] {
  // The built-in order is far quicker, and leaves little for the second sort to do.
  terms.sort();
  return terms.some((term) => HIGH_UNITS.test(term)) ? terms.sort(compareTerms) : terms;
}

function writeTerms(out: ByteWriter, terms: readonly string[]): void {
  out.varint(terms.length);
  let previous = "";
  let rests = "";
  for (const term of terms) {
    let shared = 0;
    while (shared < previous.length && previous.charCodeAt(shared) === term.charCodeAt(shared)) {
      shared++;
    }
    if (shared > 0 && (term.charCodeAt(shared - 1) & 0xfc00) === 0xd800) shared--;
    out.varint(shared);
    out.varint(term.length - shared);
    rests += term.slice(shared);
    previous = term;
  }
  out.prefixed(encoder.encode(rests));
}

/** A block or the index: terms, each with three numbers. */
interface Table {
  readonly terms: string[];
  readonly numbers: number[];
}

/** The index of the first of some terms that is not below a given one. */
function lowerBound(terms: readonly string[], term: string): number {
  return partitionPoint(0, terms.length, (at) => compareTerms(terms[at]!, term) < 0);
}

export class DictionaryWriter {
  count = 0;
  readonly #file: PagedWriter;
  readonly #index: Table = { terms: [], numbers: [] };
  #block: Table = { terms: [], numbers: [] };
  #postingsStart: number;

  constructor(file: PagedWriter) {
    this.#file = file;
    this.#postingsStart = file.offset;
  }

  /** Adds the next term, whose postings were just written. */
  add(term: string, documents: number, postingsBytes: number, positionsBytes: number): void {
    this.count++;
    this.#block.numbers.push(documents, postingsBytes, positionsBytes);
    if (this.#block.terms.push(term) === BLOCK_TERMS) this.#endBlock();
  }

  finish(): Extent {
    if (this.#block.terms.length > 0) this.#endBlock();
    return this.#write(this.#index);
  }

  #endBlock(): void {
    this.#index.terms.push(this.#block.terms[0]!);
    this.#index.numbers.push(this.#postingsStart, ...this.#write(this.#block));
    this.#block = { terms: [], numbers: [] };
    this.#postingsStart = this.#file.offset;
  }

  #write(table: Table): Extent {
    const { out, offset } = this.#file;
    writeTerms(out, table.terms);
    for (const number of table.numbers) out.varint(number);
    return this.#file.since(offset);
  }
}

/** Where the postings of a term are. Its positions follow them. */
export interface TermEntry {
  readonly documents: number;
  readonly offset: number;
  readonly postingsBytes: number;
  readonly positionsBytes: number;
}

export class Dictionary {
  readonly count: number;
  readonly #file: PagedReader;
  readonly #extent: Extent;

  constructor(file: PagedReader, extent: Extent, count: number) {
    this.#file = file;
    this.#extent = extent;
    this.count = count;
  }

  /** The ordinal of the first term that is not below a given one; `count` if there is none. */
  seek(term: string): number {
    const { terms } = this.#table(this.#extent[0], this.#extent[1]);
    const block = lowerBound(terms, term);
    if (block === 0 || terms[block] === term) return block * BLOCK_TERMS;
    return (block - 1) * BLOCK_TERMS + lowerBound(this.#block(block - 1).terms, term);
  }

  /** The ordinal of a term, or -1. */
  find(term: string): number {
    const ordinal = this.seek(term);
    return ordinal < this.count && this.term(ordinal) === term ? ordinal : -1;
  }

  term(ordinal: number): string {
    return this.#block(Math.floor(ordinal / BLOCK_TERMS)).terms[ordinal % BLOCK_TERMS]!;
  }

  entry(ordinal: number): TermEntry {
    const block = Math.floor(ordinal / BLOCK_TERMS);
    let offset = this.#table(this.#extent[0], this.#extent[1]).numbers[block * 3]!;
    const { numbers } = this.#block(block);
    const at = ordinal % BLOCK_TERMS * 3;
    for (let i = 0; i < at; i += 3) offset += numbers[i + 1]! + numbers[i + 2]!;
    return {
      documents: numbers[at]!,
      offset,
      postingsBytes: numbers[at + 1]!,
      positionsBytes: numbers[at + 2]!,
    };
  }

  #block(block: number): Table {
    const { numbers } = this.#table(this.#extent[0], this.#extent[1]);
    return this.#table(numbers[block * 3 + 1]!, numbers[block * 3 + 2]!);
  }

  #table(offset: number, length: number): Table {
    const { shelf } = this.#file;
    const cached = shelf.get<Table>(offset);
    if (cached !== undefined) return cached;
    const cursor = new ByteCursor(this.#file.peek(offset, length));
    const count = cursor.varint();
    const lengths = new ByteCursor(cursor.bytes, cursor.at);
    for (let i = 0; i < 2 * count; i++) cursor.varint();
    const size = cursor.varint();
    const rests = decodeUtf8Loosely(cursor.bytes, cursor.at, cursor.at += size);
    const table: Table = { terms: [], numbers: [] };
    let units = 0;
    for (let i = 0, at = 0, term = ""; i < count; i++) {
      term = term.slice(0, lengths.varint()) + rests.slice(at, at += lengths.varint());
      units += term.length;
      table.terms.push(term);
      table.numbers.push(cursor.varint(), cursor.varint(), cursor.varint());
    }
    // Counted at twice its size, since it lies on the heap, which is scarcer than buffers.
    return shelf.set(offset, table, 2 * (count * 80 + units * 2));
  }
}
