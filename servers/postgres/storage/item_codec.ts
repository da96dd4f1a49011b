// The binary form of the rows or the index entries of a page. They are stored by column, so that a scan can
// pass over what it does not need. Values and numbers are those of value_codec.ts.
//
//   items  := kind(1 byte)  count(varint)  width(varint)  run(heads)  run(column) for each column
//   run    := size(fixed32)  value*
//   head of a row, kind 0:    position less the one before, position less rowId, position less root or
//                             null, xmin less the one before, the number of its values
//   head of an entry, kind 1: position less the one before, rank, secondRank
//
// A column has a value for each item. It is `undefined` for a row that ends before it. That of a row may be
// a reference to a page of its own; see large_value.ts.
import type { Buffer } from "node:buffer";
import { writeFixed32 } from "../../../_internal/bytes/byte_writer.ts";
import type { Value } from "../types/mod.ts";
import { IndexEntry, isEntry, type Item, PagedTuple, type Tuple } from "./items.ts";
import { LargeValue } from "./large_value.ts";
import { cellsOf, rowOfCells } from "./lazy_row.ts";
import type { PageFile } from "./page_file.ts";
import { ValueReader, type ValueWriter } from "./value_codec.ts";

const ROWS = 0, ENTRIES = 1;
/** The memory of an item and of the array of its values. */
const ITEM_BYTES = 112;
const MIN_JOINED_LENGTH = 400;
const NO_VALUES: readonly Value[] = [];

/** All that an inner node needs of the greatest item under a child. */
export function separatorOf(item: Item): Item {
  const { position } = item;
  if (!isEntry(item)) return new PagedTuple(position, position, 0, NO_VALUES, undefined);
  return item.tuple ? new IndexEntry(item.rank, item.secondRank, item.key, position) : item;
}

function startRun(out: ValueWriter): number {
  out.startRun();
  out.fixed32(0);
  return out.length;
}

function endRun(out: ValueWriter, start: number): void {
  writeFixed32(out.bytes, start - 4, out.length - start);
}

function writeRowHeads(out: ValueWriter, tuples: readonly Tuple[]): void {
  let [lastPosition, lastXmin] = [0, 0];
  for (const { position, rowId, root, xmin, values } of tuples) {
    out.number(position - lastPosition);
    out.number(position - rowId);
    out.value(root === undefined ? null : position - root);
    out.number(xmin - lastXmin);
    out.number(values.length);
    lastPosition = position;
    lastXmin = xmin;
  }
}

function writeEntryHeads(out: ValueWriter, entries: readonly IndexEntry[]): void {
  let lastPosition = 0;
  for (const { position, rank, secondRank } of entries) {
    out.number(position - lastPosition);
    out.number(rank);
    out.number(secondRank);
    lastPosition = position;
  }
}

/** Appends items of one kind. */
export function writeItems(out: ValueWriter, items: readonly Item[]): void {
  const areEntries = items.length > 0 && isEntry(items[0]!);
  const rows = areEntries
    ? (items as IndexEntry[]).map(({ key }) => key)
    : (items as Tuple[]).map(({ values }) => cellsOf(values));
  let width = 0;
  for (const row of rows) width = Math.max(width, row.length);
  out.byte(areEntries ? ENTRIES : ROWS);
  out.varint(items.length);
  out.varint(width);
  out.overheadBytes += items.length * ITEM_BYTES;

  const heads = startRun(out);
  if (areEntries) writeEntryHeads(out, items as IndexEntry[]);
  else writeRowHeads(out, items as Tuple[]);
  endRun(out, heads);

  for (let column = 0; column < width; column++) {
    const start = startRun(out);
    const first = rows[0]![column];
    const hasTexts = typeof first === "string" && first.length * rows.length >= MIN_JOINED_LENGTH;
    if (!hasTexts || !out.tryTexts(rows.map((row) => row[column]))) {
      for (let i = 0; i < rows.length; i++) out.value(rows[i]![column]);
    }
    endRun(out, start);
  }
}

/** Decodes what {@linkcode writeItems} has written, as a whole or in part. */
export class ItemReader {
  readonly count: number;
  /** Where the items end. */
  readonly end: number;
  readonly #reader: ValueReader;
  readonly #kind: number;
  /** Where each run starts, and where another would. */
  readonly #starts: number[] = [];

  /** `file` has the pages of the large values. */
  constructor(bytes: Buffer, at: number, file: PageFile | undefined) {
    const reader = this.#reader = new ValueReader(bytes, at + 1);
    reader.readReference = file && (() => LargeValue.readReference(reader, file));
    this.#kind = bytes[at]!;
    this.count = reader.varint();
    for (let runs = reader.varint() + 1; runs > 0; runs--) {
      const size = reader.fixed32();
      this.#starts.push(reader.at);
      reader.at += size;
    }
    this.end = reader.at;
    this.#starts.push(this.end + 4);
  }

  /** The estimated memory of all that has been decoded. */
  get memoryBytes(): number {
    return this.#reader.overheadBytes;
  }

  get #width(): number {
    return this.#starts.length - 2;
  }

  /** With `columns`, all other values of a row are null. */
  items(columns?: readonly number[]): Item[] {
    const reader = this.#run(0);
    reader.overheadBytes += this.count * ITEM_BYTES;
    const rows = new Array<Value[]>(this.count);
    const items = this.#kind === ENTRIES ? this.#entries(rows) : this.#tuples(rows);

    for (let column = 0; column < this.#width; column++) {
      const isWanted = !columns || columns.includes(column);
      if (isWanted) this.#run(column + 1);
      for (let i = 0; i < rows.length; i++) {
        const value = isWanted ? reader.value() : null;
        const row = rows[i]!;
        if (column < row.length) row[column] = value;
      }
    }

    if (reader.references > 0) rows.forEach(rowOfCells);
    return items;
  }

  /** Appends the cells of a column to `values`, with `missing` for the rows that end before it. */
  column(index: number, missing: Value, values: Value[]): void {
    const reader = index < this.#width ? this.#run(index + 1) : undefined;
    for (let i = 0; i < this.count; i++) {
      const value = reader?.value();
      values.push(value === undefined ? missing : value);
    }
  }

  /** The values of one row, or the key of one entry. */
  valuesAt(index: number): Value[] {
    const values = [];
    for (let column = 0, value; column < this.#width; column++) {
      if ((value = this.#run(column + 1).valueAt(index)) === undefined) break;
      values.push(value);
    }
    return rowOfCells(values);
  }

  #run(index: number): ValueReader {
    const start = this.#starts[index]!, end = this.#starts[index + 1]! - 4;
    this.#reader.startRun(start, end);
    this.#reader.overheadBytes += end - start;
    return this.#reader;
  }

  #tuples(rows: Value[][]): Tuple[] {
    const reader = this.#reader;
    const tuples = new Array<Tuple>(rows.length);
    for (let i = 0, position = 0, xmin = 0; i < rows.length; i++) {
      position += reader.number();
      const rowId = position - reader.number();
      const toRoot = reader.value() as number | null;
      xmin += reader.number();
      const values = rows[i] = new Array(reader.number());
      tuples[i] = new PagedTuple(
        position,
        rowId,
        xmin,
        values,
        toRoot === null ? undefined : position - toRoot,
      );
    }
    return tuples;
  }

  #entries(rows: Value[][]): IndexEntry[] {
    const reader = this.#reader, width = this.#width;
    const entries = new Array<IndexEntry>(rows.length);
    for (let i = 0, position = 0; i < rows.length; i++) {
      position += reader.number();
      const rank = reader.number(), secondRank = reader.number();
      const key = rows[i] = new Array(width);
      entries[i] = new IndexEntry(rank, secondRank, key, position);
    }
    return entries;
  }
}
