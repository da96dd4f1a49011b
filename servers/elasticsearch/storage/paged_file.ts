/**
 * The checksums of a segment's file. All offsets in a segment count its contents, without them.
 *
 *     file := page*
 *     page := 4,092 bytes of contents (fewer in the last)  CRC-32C(fixed32), seeded with the page's number
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { readFixed32 } from "../../../kv/internal.ts";
import { SearchError } from "../errors.ts";
import { repairAdvice } from "./advice.ts";
import { type Cache, Shelf } from "./cache.ts";

const PAGE_BYTES = 4_096;
const CONTENT_BYTES = PAGE_BYTES - 4;
const CHUNK_BYTES = 64 * PAGE_BYTES;

/** The place of a part of a segment. */
export type Extent = readonly [offset: number, length: number];

export type Source = Pick<StorageFile, "read" | "size" | "close">;

/** A segment's file before it is on disk. */
export class MemoryFile implements Source {
  readonly contents: ByteWriter = new ByteWriter(0);

  append(bytes: Uint8Array): void {
    this.contents.append(bytes);
  }

  read(target: Uint8Array, position: number): number {
    const part = this.contents.view().subarray(position, position + target.length);
    target.set(part);
    return part.length;
  }

  size(): number {
    return this.contents.length;
  }

  close(): void {}
}

export class PagedWriter {
  /** The contents that have not been handed to the file. Writers append to it. */
  readonly out: ByteWriter = new ByteWriter(1_024);
  readonly #file: Pick<StorageFile, "append">;
  #pages = 0;

  constructor(file: Pick<StorageFile, "append">) {
    this.#file = file;
  }

  /** The offset of the next byte. */
  get offset(): number {
    return this.#pages * CONTENT_BYTES + this.out.length;
  }

  /** Returns the place of what was written since an offset, and makes room in `out`. */
  since(start: number): Extent {
    if (this.out.length >= CHUNK_BYTES) this.#drain(Math.floor(this.out.length / CONTENT_BYTES));
    return [start, this.offset - start];
  }

  finish(): void {
    this.#drain(Math.ceil(this.out.length / CONTENT_BYTES));
  }

  #drain(pages: number): void {
    const { out } = this;
    const taken = Math.min(pages * CONTENT_BYTES, out.length);
    const chunk = new ByteWriter(taken + pages * 4);
    for (let start = 0; start < taken; start += CONTENT_BYTES) {
      const length = Math.min(CONTENT_BYTES, taken - start);
      chunk.range(out.bytes, start, length);
      chunk.fixed32(crc32c(out.bytes, start, length, this.#pages++));
    }
    this.#file.append(chunk.view());
    out.bytes.copyWithin(0, taken, out.length);
    out.length -= taken;
  }
}

/** Shared by all files, so that a small read allocates nothing but its result. */
const scratch = new Uint8Array(8 * PAGE_BYTES);
const held = { owner: 0, start: 0, end: 0 };
let readers = 0;

export class PagedReader {
  readonly name: string;
  readonly cache: Cache;
  readonly shelf: Shelf;
  readonly sizeBytes: number;
  /** The length of the contents. */
  readonly length: number;
  source: Source;
  /** The folder, once the file is in one. */
  folder: string | undefined;
  readonly #id = ++readers;

  constructor(name: string, source: Source, cache: Cache, folder?: string) {
    this.name = name;
    this.folder = folder;
    this.source = source;
    this.cache = cache;
    this.shelf = new Shelf(cache);
    this.sizeBytes = source.size();
    this.length = this.sizeBytes - 4 * Math.ceil(this.sizeBytes / PAGE_BYTES);
  }

  damaged(reason: string): SearchError {
    const advice = this.folder === undefined
      ? ""
      : `. ${repairAdvice(this.folder, "to rebuild it")}`;
    return new SearchError("corrupt", `The segment ${this.name} is damaged: ${reason}${advice}`);
  }

  /** Returns bytes that are valid until the next call on any file. */
  peek(offset: number, length: number): Uint8Array {
    if (!(offset >= 0 && offset + length <= this.length)) throw this.damaged("it is cut short");
    if (held.owner === this.#id && offset >= held.start && offset + length <= held.end) {
      return scratch.subarray(offset - held.start, offset - held.start + length);
    }
    const first = Math.floor(offset / CONTENT_BYTES);
    const pages = Math.ceil((offset + length) / CONTENT_BYTES) - first;
    const size = Math.min(pages * PAGE_BYTES, this.sizeBytes - first * PAGE_BYTES);
    const isSmall = size <= scratch.length;
    const bytes = isSmall ? scratch.subarray(0, size) : new Uint8Array(size);
    held.owner = 0;
    if (this.source.read(bytes, first * PAGE_BYTES) < size) throw this.damaged("it is cut short");
    for (let page = 0; page < pages; page++) {
      const at = page * PAGE_BYTES;
      const count = Math.min(CONTENT_BYTES, size - at - 4);
      if (crc32c(bytes, at, count, first + page) >>> 0 !== readFixed32(bytes, at + count) >>> 0) {
        throw this.damaged(`the page at byte ${(first + page) * PAGE_BYTES} fails its checksum`);
      }
      if (page > 0) bytes.copyWithin(page * CONTENT_BYTES, at, at + count);
    }
    const start = first * CONTENT_BYTES;
    if (isSmall) {
      held.owner = this.#id;
      held.start = start;
      held.end = start + size - 4 * pages;
    }
    return bytes.subarray(offset - start, offset - start + length);
  }

  /** Returns bytes to keep. */
  read(offset: number, length: number): Uint8Array {
    const bytes = this.peek(offset, length);
    return bytes.buffer === scratch.buffer ? bytes.slice() : bytes;
  }

  /** Reads every page, with a pause after each chunk. */
  *verify(): Generator<void> {
    held.owner = 0;
    for (let at = 0; at < this.length; at += CHUNK_BYTES) {
      this.peek(at, Math.min(CHUNK_BYTES, this.length - at));
      yield;
    }
  }

  close(): void {
    this.shelf.clear();
    this.source.close();
  }
}
