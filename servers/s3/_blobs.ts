/** The places for the bytes of objects: files in a folder, or memory that forks share. */
import { concat } from "@std/bytes";
import type { FileSystem, StorageFile } from "../../_internal/disk/file_system.ts";
import { KindError } from "../../_internal/coded_error.ts";

export type BlobReader = Pick<StorageFile, "read" | "close">;
/** A blob may be opened once `syncLater()` has resolved. */
export type BlobWriter = Pick<StorageFile, "append" | "syncLater" | "close">;

/** Runs of bytes that are written once, by ID. */
export interface Blobs {
  /** A part of fewer bytes than this is better kept in the database. */
  readonly minBytes: number;
  /** Whether something else can change the bytes, so that a reader must check them. */
  readonly isExposed: boolean;
  create(id: string): BlobWriter;
  open(id: string): BlobReader;
  /** Does nothing if there is no such blob. */
  remove(id: string): void;
  /** Makes the removals so far durable. */
  sync(): void;
}

export class FileBlobs implements Blobs {
  /** A file costs two syncs of its own, while small parts share that of the database's log. */
  readonly minBytes: number = 64 * 1024 + 1;
  readonly isExposed: boolean = true;
  readonly #fileSystem: FileSystem;
  readonly #folder: string;

  constructor(fileSystem: FileSystem, folder: string) {
    this.#fileSystem = fileSystem;
    this.#folder = folder;
  }

  pathOf(id: string): string {
    return `${this.#folder}/${id}`;
  }

  create(id: string): BlobWriter {
    const file = this.#fileSystem.create(this.pathOf(id));
    return {
      append: (bytes) => file.append(bytes),
      syncLater: async () => {
        await file.syncLater();
        this.sync();
      },
      close: () => file.close(),
    };
  }

  open(id: string): StorageFile {
    return this.#fileSystem.open(this.pathOf(id));
  }

  remove(id: string): void {
    try {
      this.#fileSystem.remove(this.pathOf(id));
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
  }

  sync(): void {
    this.#fileSystem.syncDirectory(this.#folder);
  }

  /** Says what is wrong with a file that should have this size, if anything is. */
  faultOf(id: string, sizeBytes: number): string | undefined {
    let file: StorageFile;
    try {
      file = this.open(id);
    } catch (error) {
      if (isMissing(error)) return "the file is missing";
      throw error;
    }

    const foundBytes = file.size();
    file.close();
    if (foundBytes === sizeBytes) return undefined;
    return `the file has ${foundBytes} bytes instead of ${sizeBytes}`;
  }
}

function isMissing(error: unknown): boolean {
  return (error as { code?: string }).code === "ENOENT" || error instanceof Deno.errors.NotFound;
}

/** An estimate of the memory for a blob's records, so that empty objects count too. */
const OVERHEAD_BYTES = 1_024;

export class MemoryBlobs implements Blobs {
  /** A fork copies the database, but shares the blobs. */
  readonly minBytes: number = 0;
  readonly isExposed: boolean = false;
  readonly all: Map<string, Uint8Array>;
  readonly #maxBytes: number;
  #usedBytes = 0;

  constructor(maxBytes: number, initial?: ReadonlyMap<string, Uint8Array>) {
    this.#maxBytes = maxBytes;
    this.all = new Map(initial);
    for (const bytes of this.all.values()) this.#usedBytes += OVERHEAD_BYTES + bytes.length;
  }

  #reserve(sizeBytes: number): void {
    if (this.#usedBytes + sizeBytes > this.#maxBytes) {
      const limit = `the limit maxMemoryBytes of ${this.#maxBytes}`;
      throw new KindError("disk_full", `Cannot store the object in memory: it is over ${limit}`);
    }
    this.#usedBytes += sizeBytes;
  }

  create(id: string): BlobWriter {
    const chunks: Uint8Array[] = [];
    let pendingBytes = OVERHEAD_BYTES;
    this.#reserve(pendingBytes);

    return {
      append: (bytes) => {
        this.#reserve(bytes.length);
        pendingBytes += bytes.length;
        chunks.push(bytes);
      },
      syncLater: () => {
        this.all.set(id, concat(chunks.splice(0)));
        pendingBytes = 0;
        return Promise.resolve();
      },
      close: () => {
        this.#usedBytes -= pendingBytes;
        pendingBytes = 0;
      },
    };
  }

  open(id: string): BlobReader {
    return readerOf(this.all.get(id)!);
  }

  remove(id: string): void {
    const bytes = this.all.get(id);
    if (bytes === undefined) return;
    this.all.delete(id);
    this.#usedBytes -= OVERHEAD_BYTES + bytes.length;
  }

  sync(): void {}
}

/** Reads bytes that are in memory as if they were a file. */
export function readerOf(bytes: Uint8Array): BlobReader {
  return {
    read(target, position) {
      const range = bytes.subarray(position, position + target.length);
      target.set(range);
      return range.length;
    },
    close() {},
  };
}
