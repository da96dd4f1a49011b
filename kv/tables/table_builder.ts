/**
 * Writes sorted tables (`.ldb`).
 *
 *     table   := data block*  filter block  metaindex block  index block  footer
 *     trailer := compression(1 byte)  masked CRC-32C(fixed32), behind every block
 *     index   := for each data block, a key not before its last one and before the next one's first,
 *                with the block's handle: offset(varint) size(varint)
 *     footer  := metaindex handle, index handle, zeros up to 40 bytes, magic number(8 bytes)
 */
import { concat } from "@std/bytes";
import { Buffer } from "node:buffer";
import zlib from "node:zlib";
import { runtimeHas } from "../../_internal/runtime_has.ts";
import { BlockBuilder, type StoredBlock } from "./block.ts";
import { bloomHash, FILTER_NAME, FilterBuilder } from "./bloom.ts";
import { ByteWriter, commonPrefix, compareRanges, EMPTY } from "../_bytes.ts";
import { crc32c, maskCrc } from "../../_internal/bytes/crc32c.ts";
import { internalKey, TRAILER_BYTES, writeTrailer } from "./internal_key.ts";
import { snappyBound, snappyCompress } from "../snappy.ts";
import { DatabaseOptionsError } from "../errors.ts";
import type { StorageFile } from "../../_internal/disk/file_system.ts";

/** The last eight bytes of a table. */
export const MAGIC: Uint8Array = Uint8Array.of(0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb);
/** The size of the footer. */
export const FOOTER_BYTES = 48;
/** The size of a block's trailer. */
export const BLOCK_TRAILER_BYTES = 5;
/** How blocks are compressed; zstd only where LevelDB need not read them. */
export type Compression = "none" | "snappy" | "zstd";

/** The largest block that is compressed with zstd, and so the most that reading one may give. */
export const MAX_ZSTD_BLOCK: number = 2 ** 26;

/** Throws where the runtime has no zstd. That is not damage, which a repair would drop. */
export function requireZstd(): void {
  if (runtimeHas.zstd) return;
  throw new DatabaseOptionsError("This runtime has no zstd: it needs Deno or Node.js 22.15");
}

/** A value of this size that fills a block gets the block to itself, which compactions then copy. */
export const LARGE_VALUE_BYTES = 4096;

/** Blocks are collected up to this size before the file gets them. */
const WRITE_BYTES = 65536;
/** The first byte of a block's trailer. */
const COMPRESSION_CODES = { none: 0, snappy: 1, zstd: 2 } as const;
/** A block that compression leaves above this share of its size is not worth decompressing. */
const MAX_COMPRESSED_SHARE = 0.9;

/** Appends a block in compressed form. Appends nothing and returns false if that does not pay. */
function appendCompressed(out: ByteWriter, block: Uint8Array, compression: Compression): boolean {
  const maxBytes = block.length * MAX_COMPRESSED_SHARE;
  if (compression === "snappy") {
    out.reserve(snappyBound(block.length));
    const sizeBytes = snappyCompress(block, 0, block.length, out.bytes, out.length);
    if (sizeBytes > maxBytes) return false;
    out.length += sizeBytes;
    return true;
  }

  if (compression === "none" || block.length > MAX_ZSTD_BLOCK) return false;
  requireZstd();
  const compressed = zlib.zstdCompressSync(block);
  if (compressed.length > maxBytes) return false;
  out.append(compressed);
  return true;
}

/** The stored bytes of a block, if it has exactly these contents. */
function storedFormOf(
  contents: Uint8Array,
  origin: StoredBlock | undefined,
): Uint8Array | undefined {
  const isSame = origin?.contents.length === contents.length &&
    Buffer.compare(origin.contents, contents) === 0;
  return isSame ? origin.stored : undefined;
}

function hasCompression(
  stored: Uint8Array | undefined,
  compression: Compression,
): stored is Uint8Array {
  return stored?.at(-BLOCK_TRAILER_BYTES) === COMPRESSION_CODES[compression];
}

/** Completes a block and returns a view of its bytes. */
function contentsOf(block: BlockBuilder): Uint8Array {
  const length = block.finish();
  return block.out.subarray(0, length);
}

/**
 * The index key of a block that ends with the internal key `last` and is followed by the user key
 * `next`: the shortest prefix of `next` that lies strictly between them, if that saves bytes.
 */
function indexKeyBetween(last: Uint8Array, next: Uint8Array): Uint8Array {
  const lastLength = last.length - TRAILER_BYTES;
  const length = commonPrefix(last, 0, lastLength, next, 0, next.length) + 1;
  return length < Math.min(lastLength, next.length) ? internalKey(next, 0, length, 0, true) : last;
}

/** Writes one table; entries come in order. */
export class TableBuilder {
  /** The first internal key. */
  smallest: Uint8Array = EMPTY;

  readonly #file: StorageFile;
  readonly #compression: Compression;
  readonly #blockBytes: number;
  readonly #data = new BlockBuilder(16);
  readonly #index = new BlockBuilder(1);
  readonly #filter = new FilterBuilder();
  /** The latest internal key; empty before the first. */
  readonly #lastKey = new ByteWriter();
  /** Finished blocks that the file does not have yet. */
  readonly #unwritten = new ByteWriter(2 * WRITE_BYTES);
  /** Where in the table the next block starts. */
  #offset = 0;
  /** The block that the latest entry was read from. */
  #origin: StoredBlock | undefined;

  constructor(file: StorageFile, compression: Compression, blockBytes = 4096) {
    this.#file = file;
    this.#compression = compression;
    this.#blockBytes = blockBytes;
  }

  /** Bytes written, with the block that is being filled. */
  get sizeBytes(): number {
    return this.#offset + this.#data.length;
  }

  /** The last internal key. */
  get largest(): Uint8Array {
    return this.#lastKey.copy();
  }

  /** Adds a version. Versions of one key come together, from new to old. `origin` is the block that it was read from. */
  add(
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    sequence: number,
    live: boolean,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
    origin?: StoredBlock,
  ): void {
    // A full block stays open until here, where the keys on both sides of its end are known.
    const lastKey = this.#lastKey;
    const isLarge = valueLength >= LARGE_VALUE_BYTES && valueLength >= this.#blockBytes;
    if (lastKey.length === 0) this.smallest = internalKey(key, keyStart, keyLength, sequence, live);
    else if (isLarge || this.#data.sizeBytes >= this.#blockBytes) {
      const next = key.subarray(keyStart, keyStart + keyLength);
      this.#closeDataBlock(indexKeyBetween(lastKey.view(), next));
    }

    lastKey.clear();
    lastKey.range(key, keyStart, keyLength);
    lastKey.reserve(TRAILER_BYTES);
    writeTrailer(lastKey.bytes, keyLength, sequence, live);
    lastKey.length += TRAILER_BYTES;

    this.#data.add(lastKey.bytes, lastKey.length, value, valueStart, valueLength);
    this.#filter.add(this.#offset, bloomHash(key, keyStart, keyLength));
    this.#origin = origin;
  }

  /** Writes what is left and makes the file durable; gives its size. */
  finish(): number {
    if (this.#lastKey.length > 0) this.#closeDataBlock(this.#lastKey.view());

    const filterName = new TextEncoder().encode(FILTER_NAME);
    const filterHandle = this.#appendBlock(this.#filter.finish(), "none");
    const metaindex = new BlockBuilder(1);
    metaindex.add(filterName, filterName.length, filterHandle, 0, filterHandle.length);

    const handles = [metaindex, this.#index]
      .map((block) => this.#appendBlock(contentsOf(block), this.#compression));
    const footer = new Uint8Array(FOOTER_BYTES);
    footer.set(concat(handles));
    footer.set(MAGIC, FOOTER_BYTES - MAGIC.length);
    this.#unwritten.append(footer);

    this.#writeOut();
    this.#file.sync();
    return this.#offset + FOOTER_BYTES;
  }

  #closeDataBlock(indexKey: Uint8Array): void {
    const contents = contentsOf(this.#data);
    const handle = this.#appendBlock(
      contents,
      this.#compression,
      storedFormOf(contents, this.#origin),
    );
    this.#index.add(indexKey, indexKey.length, handle, 0, handle.length);
    this.#data.reset();
    if (this.#unwritten.length >= WRITE_BYTES) this.#writeOut();
  }

  /** Adds a block and its trailer to the table, and returns its handle. `stored` is the same block in another table. */
  #appendBlock(block: Uint8Array, compression: Compression, stored?: Uint8Array): Uint8Array {
    if (hasCompression(stored, compression)) return this.#appendStored(stored);

    const out = this.#unwritten;
    const start = out.length;
    const isCompressed = appendCompressed(out, block, compression);
    if (!isCompressed && hasCompression(stored, "none")) return this.#appendStored(stored);
    if (!isCompressed) out.append(block);

    out.byte(COMPRESSION_CODES[isCompressed ? compression : "none"]);
    out.fixed32(maskCrc(crc32c(out.bytes, start, out.length - start)));
    return this.#place(out.length - start);
  }

  /** Adds a block of another table with its trailer, and returns its handle. */
  #appendStored(stored: Uint8Array): Uint8Array {
    this.#unwritten.append(stored);
    return this.#place(stored.length);
  }

  /** Returns the handle of the block that was just appended. Its size includes the trailer. */
  #place(sizeBytes: number): Uint8Array {
    const handle = new ByteWriter(32);
    handle.varint(this.#offset);
    handle.varint(sizeBytes - BLOCK_TRAILER_BYTES);
    this.#offset += sizeBytes;
    return handle.copy();
  }

  #writeOut(): void {
    this.#file.append(this.#unwritten.view());
    this.#unwritten.clear();
  }
}

/** Orders a user key against the user key of an internal one. */
export function compareUser(
  key: Uint8Array,
  start: number,
  length: number,
  internal: Uint8Array,
): number {
  return compareRanges(key, start, length, internal, 0, internal.length - TRAILER_BYTES);
}
