// A large value has a page of its own, which the versions of its row share. A leaf or a record of the log has
// only a reference to it:
//
//   page       := 2(1 byte)  method(1 byte)  size(fixed32)  the size with all bits inverted(fixed32)  body
//   body       := the value as in value_codec.ts; with method 1, compressed by Snappy
//   reference  := offset(varint)  size(varint)  checksum(fixed32)  estimated memory(varint)
//
// The sizes in the page let a repair pass over it. Three things always hold:
//
// - The page is written when the value is stored, and a `LargeValue` never changes its page.
// - A reference names a page of the file that it is in, or for the log, of the file that its record names. Writing
//   a reference anywhere else copies the page there first.
// - The page of a value has no references, so it is copied as it is.
//
// A statement reads such a value only if it uses the column, or if a row trigger, a CHECK, an index
// or a generated column does. A commit that stores a new value syncs the page file as well as the
// log.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { writeFixed32 } from "../../../_internal/bytes/byte_writer.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { invariant } from "../../../_internal/invariant.ts";
import { snappyBound, snappyCompress, snappyDecompress } from "../../../kv/snappy.ts";
import type { Value } from "../types/type.ts";
import type { Draft } from "./draft.ts";
import { cellsOf, LazyValue, lazyValuesOf, rowOfCells } from "./lazy_row.ts";
import type { Cached } from "./page_cache.ts";
import type { OffsetMap, Page, PageFile } from "./page_file.ts";
import { MIN_LARGE_BYTES, valueBytes } from "./sizes.ts";
import { ValueReader, ValueWriter } from "./value_codec.ts";

type Row = readonly Value[];

const VALUE_PAGE = 2;
const PLAIN = 0, SNAPPY = 1;
export const VALUE_HEAD_BYTES = 10;
/** Compression that saves less is not worth undoing at each read. */
const MAX_COMPRESSED_SHARE = 7 / 8;
/** A value that takes more of the cache is read anew each time. */
const MAX_CACHE_SHARE = 1 / 4;
/** The copies from each such part of a file have a `Map`, whose size is limited and whose keys stay small. */
const REGION_BYTES = 2 ** 28;

/** The bytes of a value's page, and the memory that the value takes once it is decoded. */
function encode(value: Value): { bytes: Uint8Array; decodedBytes: number } {
  const out = new ValueWriter();
  out.value(value);

  const bytes = Buffer.allocUnsafe(VALUE_HEAD_BYTES + snappyBound(out.length));
  const compressedBytes = snappyCompress(out.bytes, 0, out.length, bytes, VALUE_HEAD_BYTES);
  const isCompressed = compressedBytes <= out.length * MAX_COMPRESSED_SHARE;
  if (!isCompressed) bytes.set(out.view(), VALUE_HEAD_BYTES);

  const bodyBytes = isCompressed ? compressedBytes : out.length;
  bytes[0] = VALUE_PAGE;
  bytes[1] = isCompressed ? SNAPPY : PLAIN;
  writeFixed32(bytes, 2, bodyBytes);
  writeFixed32(bytes, 6, ~bodyBytes);
  return {
    bytes: bytes.subarray(0, VALUE_HEAD_BYTES + bodyBytes),
    decodedBytes: out.length + out.overheadBytes,
  };
}

function bodyOf(page: Buffer): Buffer {
  invariant(valuePageBytes(page) === page.length, "a reference names the page of a value");
  if (page[1] === PLAIN) return page.subarray(VALUE_HEAD_BYTES);
  const body = snappyDecompress(page, VALUE_HEAD_BYTES, page.length - VALUE_HEAD_BYTES);
  invariant(body !== undefined, "a page with the right checksum can be decompressed");
  return Buffer.from(body.buffer, body.byteOffset, body.length);
}

/** The size of the page that starts with these bytes, if it is that of a value. */
export function valuePageBytes(head: Buffer): number | undefined {
  const isValue = head.length >= VALUE_HEAD_BYTES && head[0] === VALUE_PAGE && head[1]! <= SNAPPY &&
    head.readInt32LE(2) === ~head.readInt32LE(6);
  return isValue ? VALUE_HEAD_BYTES + head.readUInt32LE(2) : undefined;
}

export class LargeValue extends LazyValue implements Cached {
  isUsed = false;
  /** Present while the cache has room for it. */
  #value: Value | undefined;

  private constructor(readonly page: Page, readonly memoryBytes: number) {
    super();
  }

  /**
   * Gives a value a page, which only `draft` needs until it commits. If `old` has the same value, that is the
   * result, and nothing is written.
   */
  static store(
    value: Value,
    memoryBytes: number,
    { file, draft }: { file: PageFile; draft?: Draft | undefined },
    old?: LargeValue,
  ): LargeValue {
    if (old?.holds(value)) return old;
    const { bytes, decodedBytes } = encode(value);
    const checksum = crc32(bytes) | 0;
    if (old && old.#hasBytes(bytes, checksum)) return old;

    const stored = new LargeValue(file.append(bytes, 0, checksum, draft), memoryBytes);
    stored.#keep(value, decodedBytes);
    return stored;
  }

  static readReference(reader: ValueReader, file: PageFile): LargeValue {
    const offset = reader.varint(), sizeBytes = reader.varint(), checksum = reader.fixed32();
    const page = { file, offset, sizeBytes, checksum, treeBytes: sizeBytes, valueBytes: 0 };
    return new LargeValue(page, reader.varint());
  }

  /** Writes a reference to its page in `file`. */
  writeReference(out: ValueWriter, file: PageFile): void {
    out.varint(this.offsetIn(file));
    out.varint(this.page.sizeBytes);
    out.fixed32(this.page.checksum);
    out.varint(this.memoryBytes);
  }

  /** Where a file has its page. If that is another file than its own, the first call copies the page there. */
  offsetIn(target: PageFile): number {
    const { page, page: { file, offset, checksum } } = this;
    if (file === target) return offset;

    const regions = getOrInsert(file.valueCopies, target, () => new Map<number, OffsetMap>());
    const copies = getOrInsert(regions, Math.floor(offset / REGION_BYTES), () => new Map());
    // The copy is in no draft, since other transactions will find it too.
    return getOrInsert(
      copies,
      offset % REGION_BYTES,
      () => target.append(file.read(page), 0, checksum).offset,
    );
  }

  /** @throws {SqlError} XX001 if its page is damaged or missing. */
  load(): Value {
    if (this.#value !== undefined) {
      this.isUsed = true;
      return this.#value;
    }

    const reader = new ValueReader(bodyOf(this.page.file.read(this.page)));
    const value = reader.value();
    this.#keep(value, reader.bytes.length + reader.overheadBytes);
    return value;
  }

  holds(value: Value): boolean {
    return this.#value === value;
  }

  /** Reads its page without decoding it, and throws as `load()` would. */
  verify(): void {
    this.page.file.read(this.page);
  }

  evict(): void {
    this.#value = undefined;
  }

  #keep(value: Value, sizeBytes: number): void {
    const { cache } = this.page.file;
    if (sizeBytes > cache.capacityBytes * MAX_CACHE_SHARE) return;
    cache.add(this, sizeBytes);
    this.#value = value;
  }

  /** A page that cannot be read has not, so that assigning the value again mends its row. */
  #hasBytes(bytes: Uint8Array, checksum: number): boolean {
    const { page } = this;
    if (page.sizeBytes !== bytes.length || page.checksum !== checksum) return false;
    try {
      return page.file.read(page).equals(bytes);
    } catch {
      return false;
    }
  }
}

/** The large values of a row, and of the rows in it. */
export function largeValuesOf(row: Row): LargeValue[] {
  return lazyValuesOf(row) as LargeValue[];
}

/**
 * A copy of a row whose large values are in pages. Where `old`, the version that it replaces, has the same value,
 * the two share its page.
 */
export function storeLargeValues(row: Row, file: PageFile, draft?: Draft, old: Row = []): Row {
  const oldCells = cellsOf(old);
  return rowOfCells(
    cellsOf(row).map((cell, i) => {
      const memoryBytes = valueBytes(cell);
      if (memoryBytes < MIN_LARGE_BYTES || cell instanceof LargeValue) return cell;
      const known = oldCells[i] instanceof LargeValue ? oldCells[i] : undefined;
      return LargeValue.store(cell, memoryBytes, { file, draft }, known);
    }),
  );
}

/** Something small that is the same for equal large values, whether or not they have pages. Others stay as they are. */
export function digestOf(cell: Value): Value {
  if (cell instanceof LargeValue) return [cell.page.sizeBytes, cell.page.checksum];
  if (valueBytes(cell) < MIN_LARGE_BYTES) return cell;
  const { bytes } = encode(cell);
  return [bytes.length, crc32(bytes) | 0];
}
