// A file of pages in memory that threads share. One thread appends, and the others read only the pages that a
// message has told them of, so nothing is locked. The memory is freed when no thread has a node in it.
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import type { PageCache } from "./page_cache.ts";
import { PageFile } from "./page_file.ts";

const CHUNK_BYTES = 4 * 2 ** 20;

export class SharedFile implements StorageFile {
  readonly #chunks: Uint8Array<SharedArrayBuffer>[] = [];
  #sizeBytes = 0;

  /** Its memory, for a message to another thread. */
  get buffers(): SharedArrayBuffer[] {
    return this.#chunks.map(({ buffer }) => buffer);
  }

  /** Takes up the `buffers` of the thread that writes, which may have added some since the last call. */
  follow(buffers: readonly SharedArrayBuffer[]): void {
    for (const buffer of buffers.slice(this.#chunks.length)) {
      this.#chunks.push(new Uint8Array(buffer));
    }
  }

  /** Returns the pages in it. */
  open(cache: PageCache): PageFile {
    const descriptors = { reader: () => this, writer: () => this, close() {} };
    return new PageFile(0, "shared memory", descriptors, cache);
  }

  read(target: Uint8Array, position: number): number {
    for (let done = 0; done < target.length;) {
      const part = this.#partAt(position + done, target.length - done);
      target.set(part, done);
      done += part.length;
    }
    return target.length;
  }

  append(bytes: Uint8Array): void {
    while (this.#chunks.length * CHUNK_BYTES < this.#sizeBytes + bytes.length) {
      this.#chunks.push(new Uint8Array(new SharedArrayBuffer(CHUNK_BYTES)));
    }

    for (let done = 0; done < bytes.length;) {
      const part = this.#partAt(this.#sizeBytes, bytes.length - done);
      part.set(bytes.subarray(done, done + part.length));
      done += part.length;
      this.#sizeBytes += part.length;
    }
  }

  /** The size of what this thread has appended. */
  size(): number {
    return this.#sizeBytes;
  }

  sync(): void {}

  syncLater(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {}

  /** The bytes from a position on, as far as they are in one chunk. */
  #partAt(position: number, maxBytes: number): Uint8Array {
    const start = position % CHUNK_BYTES;
    return this.#chunks[Math.floor(position / CHUNK_BYTES)]!.subarray(start, start + maxBytes);
  }
}
