/**
 * The documents as they were written. They start a segment, so that they can be read without its footer.
 *
 *     stored := (size(fixed32)  Snappy(entry*))*  0(fixed32)      about 4 KiB of entries in a block
 *     entry  := document's number  size of the record  record     varints
 *     record := sequence  version  size of the id  id  JSON       varints and UTF-8
 *     index  := count  packed(first document of each block)  packed(size of each block)
 */
import { Buffer } from "node:buffer";
import { ByteWriter, writeFixed32 } from "../../../_internal/bytes/byte_writer.ts";
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { partitionPoint } from "../../../_internal/partition_point.ts";
import { readFixed32 } from "../../../kv/internal.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../../kv/snappy.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import { SearchError } from "../errors.ts";
import { ByteCursor, IntList, pack, packedEnd, unpack } from "./packing.ts";
import type { Extent, PagedReader, PagedWriter } from "./paged_file.ts";

const BLOCK_BYTES = 4_096;
const encoder = new TextEncoder();

export interface DocumentRecord {
  readonly id: string;
  readonly sequence: number;
  readonly version: number;
  /** The JSON; empty in the log's record of a delete. */
  readonly text: string;
}

export function writeRecord(out: ByteWriter, record: DocumentRecord): void {
  const { id, text } = record;
  out.varint(record.sequence);
  out.varint(record.version);
  out.varint(Buffer.byteLength(id));
  out.reserve(3 * id.length + (text.length < 2 ** 16 ? 3 * text.length : Buffer.byteLength(text)));
  out.length += encoder.encodeInto(id, out.bytes.subarray(out.length)).written;
  out.length += encoder.encodeInto(text, out.bytes.subarray(out.length)).written;
}

export function readRecord(
  bytes: Uint8Array,
  start: number,
  end: number,
  withText = true,
): DocumentRecord {
  const cursor = new ByteCursor(bytes, start);
  const sequence = cursor.varint();
  const version = cursor.varint();
  const idEnd = cursor.varint() + cursor.at;
  const id = decodeUtf8Loosely(bytes, cursor.at, idEnd);
  return { id, sequence, version, text: withText ? decodeUtf8Loosely(bytes, idEnd, end) : "" };
}

/** As {@linkcode readRecord}, if the heap has room. Every document that a caller gets comes this way. */
export function readForCaller(
  bytes: Uint8Array,
  start: number,
  end: number,
  withText: boolean,
): DocumentRecord {
  if (withText) requireRoom(CHARACTER_BYTES * (end - start));
  return readRecord(bytes, start, end, withText);
}

export class StoredWriter {
  readonly #file: PagedWriter;
  readonly #block = new ByteWriter();
  readonly #firsts = new IntList();
  readonly #sizes = new IntList();

  constructor(file: PagedWriter) {
    this.#file = file;
  }

  add(doc: number, bytes: Uint8Array, start: number, end: number): void {
    if (this.#block.length === 0) this.#firsts.push(doc);
    this.#block.varint(doc);
    this.#block.varint(end - start);
    this.#block.range(bytes, start, end - start);
    if (this.#block.length >= BLOCK_BYTES) this.#endBlock();
  }

  /** Returns the place of the index. */
  finish(): Extent {
    if (this.#block.length > 0) this.#endBlock();
    this.#file.out.fixed32(0);
    const { out, offset } = this.#file;
    out.varint(this.#firsts.length);
    pack(out, this.#firsts.values, this.#firsts.length);
    pack(out, this.#sizes.values, this.#sizes.length);
    return this.#file.since(offset);
  }

  #endBlock(): void {
    const { out, offset } = this.#file;
    const { bytes, length } = this.#block;
    out.reserve(4 + snappyBound(length));
    const size = snappyCompress(bytes, 0, length, out.bytes, out.length + 4);
    writeFixed32(out.bytes, out.length, size);
    out.length += 4 + size;
    this.#sizes.push(size);
    this.#block.clear();
    this.#file.since(offset);
  }
}

interface BlockIndex {
  readonly firsts: Int32Array;
  /** One more than there are blocks. */
  readonly offsets: Float64Array;
}

/** A record in its block. */
export type StoredEntry = [doc: number, bytes: Uint8Array, start: number, end: number];

function readBlock(file: PagedReader, offset: number, size: number): Uint8Array {
  const block = snappyDecompress(file.peek(offset + 4, size), 0, size);
  if (block === undefined) throw file.damaged(`the documents at ${offset} cannot be decompressed`);
  return block;
}

function* entriesOf(block: Uint8Array): Generator<StoredEntry> {
  for (const cursor = new ByteCursor(block); cursor.at < block.length;) {
    const doc = cursor.varint();
    const size = cursor.varint();
    yield [doc, block, cursor.at, cursor.at += size];
  }
}

/** Runs a read; undefined if it meets damage. */
function unlessDamaged<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof SearchError && error.code === "corrupt") return undefined;
    throw error;
  }
}

export class StoredReader {
  readonly #file: PagedReader;
  readonly #extent: Extent;

  constructor(file: PagedReader, extent: Extent) {
    this.#file = file;
    this.#extent = extent;
  }

  /** Reads what damage has left. Without the index, it ends at the first size that cannot be read. */
  static *salvage(file: PagedReader, stored: StoredReader | undefined): Generator<StoredEntry> {
    const offsets = stored && unlessDamaged(() => stored.#index().offsets);
    for (let offset = 0, next = 1; offsets === undefined || next < offsets.length; next++) {
      const size = offsets === undefined
        ? unlessDamaged(() => readFixed32(file.peek(offset, 4), 0))
        : offsets[next]! - offset - 4;
      if (!size) return;
      const block = unlessDamaged(() => readBlock(file, offset, size));
      if (block !== undefined) yield* entriesOf(block);
      offset += 4 + size;
    }
  }

  get(doc: number, withText: boolean): DocumentRecord {
    const { firsts, offsets } = this.#index();
    const place = partitionPoint(1, firsts.length, (at) => firsts[at]! <= doc) - 1;
    const offset = offsets[place]!;
    const { shelf } = this.#file;
    let block = shelf.get<Uint8Array>(offset);
    if (block === undefined) {
      block = readBlock(this.#file, offset, offsets[place + 1]! - offset - 4);
      shelf.set(offset, block, block.length + 200);
    }
    for (const cursor = new ByteCursor(block); cursor.at < block.length;) {
      const found = cursor.varint();
      const end = cursor.varint() + cursor.at;
      if (found === doc) return readForCaller(block, cursor.at, end, withText);
      cursor.at = end;
    }
    throw this.#file.damaged(`the document ${doc} is not stored`);
  }

  *entries(): Generator<StoredEntry> {
    const { offsets } = this.#index();
    for (let i = 1; i < offsets.length; i++) {
      yield* entriesOf(readBlock(this.#file, offsets[i - 1]!, offsets[i]! - offsets[i - 1]! - 4));
    }
  }

  #index(): BlockIndex {
    const [offset, length] = this.#extent;
    const cached = this.#file.shelf.get<BlockIndex>(offset);
    if (cached !== undefined) return cached;
    const cursor = new ByteCursor(this.#file.peek(offset, length));
    const count = cursor.varint();
    const firsts = new Int32Array(count);
    const sizes = new Int32Array(count);
    unpack(cursor.bytes, cursor.at, 0, count, firsts);
    unpack(cursor.bytes, packedEnd(cursor.bytes, cursor.at, count), 0, count, sizes);
    const offsets = new Float64Array(count + 1);
    for (let i = 0; i < count; i++) offsets[i + 1] = offsets[i]! + 4 + sizes[i]!;
    return this.#file.shelf.set(offset, { firsts, offsets }, 12 * count + 400);
  }
}
