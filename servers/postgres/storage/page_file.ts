// A file of pages. It has no header, and a page has no frame: whoever refers to a page holds its offset, its
// size and its CRC-32. So a page that is damaged, cut off or not the one that was meant never passes for
// right. Pages are only appended, and what a crash leaves of the last ones is never referred to. The end is cut
// off where nothing refers to it: at a start, and when a transaction rolls back on a full disk.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import { SqlError } from "../sql_error.ts";
import type { Draft } from "./draft.ts";
import type { PageCache } from "./page_cache.ts";

const WRITE_BUFFER_BYTES = 256 * 1024;
const MAX_SPAN_BYTES = 2 ** 20;
const READ_BUFFER = Buffer.allocUnsafeSlow(64 * 1024);

export interface Page {
  readonly file: PageFile;
  readonly offset: number;
  readonly sizeBytes: number;
  readonly checksum: number;
  /** Its size together with that of all nodes under it. */
  readonly treeBytes: number;
  /** The size of the pages of large values that it and those nodes refer to. */
  readonly valueBytes: number;
}

/** The offsets of copies by those of their originals. */
export type OffsetMap = Map<number, number>;

/** The descriptors of a file. They are apart from it, so that they can be closed once it is unreachable. */
export interface Descriptors {
  reader(): StorageFile;
  writer(): StorageFile;
  close(): void;
}

export function fileError(action: string, path: string, cause: unknown): SqlError {
  const message = `could not ${action} file "${path}": ${(cause as Error).message}`;
  return Object.assign(new SqlError(isDiskFull(cause) ? "53100" : "58030", message), { cause });
}

export class PageFile {
  /** The copies of its inner pages in another file, by their offsets here. */
  copies = new WeakMap<PageFile, Map<number, Page>>();
  /** The same for its large values, by the part of the file that they are in. */
  valueCopies = new WeakMap<PageFile, Map<number, OffsetMap>>();
  /** Whether the disk has been full since the pages of the open transactions were written. */
  isShortOfRoom = false;
  readonly #descriptors: Descriptors;
  /** The pages after `#writtenBytes`. They can be read from here, also when the disk has refused them. */
  #buffer = new ByteWriter();
  #writtenBytes: number;
  /** The number of pages that have been appended, and of those that are durable. */
  #appended = 0;
  #synced = -1;
  /** The end of the last page that may be needed whatever becomes of the open transactions. */
  #sharedBytes: number;
  /** The end of the last page of each open transaction. */
  readonly #drafts = new Map<Draft, number>();
  /** Whether the last write has failed, and so may have stored a part of the buffer. */
  #isTorn = false;

  constructor(
    readonly number: number,
    readonly path: string,
    descriptors: Descriptors,
    readonly cache: PageCache,
  ) {
    this.#descriptors = descriptors;
    this.#sharedBytes = this.#writtenBytes = descriptors.reader().size();
  }

  get sizeBytes(): number {
    return this.#writtenBytes + this.#buffer.length;
  }

  /** The size without the last pages, as far as only open transactions need them. */
  get settledBytes(): number {
    return this.#drafts.size > 0 ? this.#sharedBytes : this.sizeBytes;
  }

  /**
   * `belowBytes` is the size of the nodes under it, and `draft` the only transaction that needs it. It adds
   * nothing if it throws.
   */
  append(bytes: Uint8Array, belowBytes = 0, checksum = crc32(bytes) | 0, draft?: Draft): Page {
    if (this.#buffer.length >= WRITE_BUFFER_BYTES) this.flush();
    const offset = this.sizeBytes, sizeBytes = bytes.length;
    this.#buffer.append(bytes);
    this.#appended++;

    if (draft?.isOpen) {
      draft.noteFile(this);
      this.#drafts.set(draft, offset + sizeBytes);
    } else this.#sharedBytes = offset + sizeBytes;
    const treeBytes = sizeBytes + belowBytes;
    return { file: this, offset, sizeBytes, checksum, treeBytes, valueBytes: 0 };
  }

  /** Keeps the pages of a transaction that has committed. After a failed write, cuts off those of any other. */
  endDraft(draft: Draft, isCommitted: boolean): void {
    if (isCommitted) this.#sharedBytes = Math.max(this.#sharedBytes, this.#drafts.get(draft)!);
    this.#drafts.delete(draft);
    if (isCommitted || !this.isShortOfRoom) return;
    try {
      this.cut(Math.max(this.#sharedBytes, ...this.#drafts.values()));
    } catch {
      // The next start cuts them off.
    }
  }

  /** Drops the pages from an offset on. Nothing may refer to them. */
  cut(sizeBytes: number): void {
    const writtenBytes = Math.min(sizeBytes, this.#writtenBytes);
    const writer = this.#descriptors.writer();
    if (!writer.truncate) return;
    writer.truncate(writtenBytes);
    // Other pages will get those offsets.
    this.copies = new WeakMap();
    this.valueCopies = new WeakMap();

    const buffered = this.#buffer.view().subarray(0, sizeBytes - writtenBytes);
    this.#buffer = new ByteWriter();
    this.#buffer.append(buffered);
    this.#writtenBytes = writtenBytes;
    this.#sharedBytes = Math.min(this.#sharedBytes, sizeBytes);
    this.#isTorn = false;
    this.isShortOfRoom = this.#drafts.size > 0;
  }

  /** The bytes at any place of a file that is not being written, unchecked. They are fewer at its end. */
  bytesAt(offset: number, sizeBytes: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(sizeBytes, this.sizeBytes - offset)));
    return bytes.subarray(0, this.#readAt(bytes, offset));
  }

  /**
   * Returns the bytes of a page. Unless `isKept`, they are valid only until the next read of any file.
   *
   * @throws {SqlError} XX001 if the page is damaged or missing.
   */
  read(page: Page, isKept = false): Buffer {
    const { offset, sizeBytes } = page;
    const bytes = isKept || sizeBytes > READ_BUFFER.length
      ? Buffer.allocUnsafe(sizeBytes)
      : READ_BUFFER.subarray(0, sizeBytes);
    const start = offset - this.#writtenBytes;
    if (start >= 0 && start + sizeBytes <= this.#buffer.length) {
      bytes.set(this.#buffer.bytes.subarray(start, start + sizeBytes));
    } else if (this.#readAt(bytes, offset) < sizeBytes) {
      throw this.#damage(offset, "the file ends before it");
    }
    return this.#checked(page, bytes);
  }

  /**
   * Returns a function that reads each of some pages. Those that lie close together, as the leaves of a table that
   * was loaded do, are taken from the file by one call.
   */
  readerOf(pages: readonly Page[]): (page: Page) => Buffer {
    let [start, end, sizeBytes] = [Infinity, 0, 0];
    for (const page of pages) {
      start = Math.min(start, page.offset);
      end = Math.max(end, page.offset + page.sizeBytes);
      sizeBytes += page.sizeBytes;
    }
    const isDense = end - start <= Math.min(2 * sizeBytes, MAX_SPAN_BYTES) &&
      end <= this.#writtenBytes;
    const span = pages.length > 1 && isDense ? Buffer.allocUnsafe(end - start) : undefined;
    if (!span || this.#readAt(span, start) < span.length) return (page) => this.read(page, true);
    return (page) => {
      const at = page.offset - start;
      return this.#checked(page, span.subarray(at, at + page.sizeBytes));
    };
  }

  /** Gives all pages to the system. After a failure it can be called again. */
  flush(): void {
    if (this.#buffer.length === 0) return;
    try {
      const writer = this.#descriptors.writer();
      const doneBytes = this.#isTorn ? writer.size() - this.#writtenBytes : 0;
      this.#isTorn = true;
      writer.append(this.#buffer.view().subarray(doneBytes));
      this.#isTorn = false;
    } catch (error) {
      this.isShortOfRoom ||= isDiskFull(error);
      throw fileError("write to", this.path, error);
    }

    this.#writtenBytes += this.#buffer.length;
    if (this.#buffer.length > 4 * WRITE_BUFFER_BYTES) this.#buffer = new ByteWriter();
    else this.#buffer.clear();
  }

  /** Resolves when the pages so far are durable. */
  async sync(): Promise<void> {
    const appended = this.#appended;
    if (appended === this.#synced) return;
    this.flush();
    await this.#descriptors.writer().syncLater();
    this.#synced = Math.max(this.#synced, appended);
  }

  close(): void {
    this.#descriptors.close();
  }

  #checked({ offset, checksum }: Page, bytes: Buffer): Buffer {
    if ((crc32(bytes) | 0) !== checksum) throw this.#damage(offset, "its checksum is wrong");
    return bytes;
  }

  #readAt(bytes: Uint8Array, offset: number): number {
    try {
      return this.#descriptors.reader().read(bytes, offset);
    } catch (error) {
      throw fileError(`read the page at byte ${offset} of`, this.path, error);
    }
  }

  #damage(offset: number, reason: string): SqlError {
    return new SqlError("XX001", `invalid page at byte ${offset} of "${this.path}": ${reason}`, {
      hint: "Restore a backup, or save what can be read with the command `postgres repair`.",
    });
  }
}
