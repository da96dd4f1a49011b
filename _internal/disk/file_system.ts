/** The operations that a store needs from a file system, and the real one. */
import * as fs from "node:fs";
import { syncFolder } from "../platform.ts";
import { lockFile, type StorageLock } from "./lock_file.ts";
import { makePrivateFolder, openPrivateFile, replaceKeepingMode } from "./private_files.ts";
import { skipsSyncs } from "./throwaway.ts";

export type { StorageLock };

/**
 * An open file: reads are positioned, writes go to its end.
 *
 * @category File systems
 */
export interface StorageFile {
  /** Reads up to `target.length` bytes from `position` on; gives the number read. */
  read(target: Uint8Array, position: number): number;
  /** Writes all the bytes at the end of the file. */
  append(bytes: Uint8Array): void;
  /** Returns once the contents are durable. */
  sync(): void;
  /** Resolves once what was written before the call is durable; the thread goes on meanwhile. */
  syncLater(): Promise<void>;
  /**
   * Cuts what was appended back to a size. A file system without it makes a database read-only
   * after a failed write, which is otherwise undone.
   */
  truncate?(sizeBytes: number): void;
  /** The size in bytes. */
  size(): number;
  /** Closes the file. */
  close(): void;
}

/**
 * The file operations of a store. Calls are synchronous: on Deno, one costs about 2 µs, and an
 * asynchronous one about 50 µs.
 *
 * @category File systems
 */
export interface FileSystem {
  /** Creates a directory and its parents. */
  makeDirectory(path: string): void;
  /** The names in a directory; empty where it does not exist. */
  list(path: string): string[];
  /** Creates an empty file, in place of one that exists, to append to. */
  create(path: string): StorageFile;
  /** Opens a file to read. */
  open(path: string): StorageFile;
  /** Opens a file that exists to append to. */
  openToAppend(path: string): StorageFile;
  /** Renames over a file that may exist. */
  rename(from: string, to: string): void;
  /** Gives a file a second name, or a durable copy where it cannot have one. */
  link(from: string, to: string): void;
  /** Removes a file. */
  remove(path: string): void;
  /** Removes an empty directory. */
  removeDirectory(path: string): void;
  /** Makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string): void;
  /**
   * Takes the lock file. If it is already held, returns the holder's process id, or -1 if that is
   * unknown.
   */
  lock(path: string): StorageLock | number;
  /** Whether a worker that opens the same paths with `RealFileSystem` sees the same files. */
  readonly shared?: boolean;
}

class NodeFile implements StorageFile {
  fd: number;
  syncing = 0;
  closed = false;
  constructor(fd: number) {
    this.fd = fd;
  }
  read(target: Uint8Array, position: number): number {
    let done = 0;
    while (done < target.length) {
      const n = fs.readSync(this.fd, target, done, target.length - done, position + done);
      if (n === 0) break;
      done += n;
    }
    return done;
  }
  append(bytes: Uint8Array): void {
    let done = 0;
    while (done < bytes.length) done += fs.writeSync(this.fd, bytes, done, bytes.length - done);
  }
  sync(): void {
    if (!skipsSyncs()) fs.fdatasyncSync(this.fd);
  }
  syncLater(): Promise<void> {
    if (skipsSyncs()) return Promise.resolve();
    this.syncing++;
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.fd, (error) => {
        this.syncing--;
        if (this.closed && this.syncing === 0) fs.closeSync(this.fd);
        if (error) reject(error);
        else resolve();
      });
    });
  }
  truncate(sizeBytes: number): void {
    fs.ftruncateSync(this.fd, sizeBytes);
  }
  size(): number {
    return fs.fstatSync(this.fd).size;
  }
  close(): void {
    if (this.closed) return;
    this.closed = true;
    if (this.syncing === 0) fs.closeSync(this.fd); // else the number could be reused under the sync
  }
}

/**
 * The machine's file system. Needs `--allow-read` and `--allow-write` for the database's directory.
 * Its lock and LevelDB's exclude each other; the lock ends with its process. New directories have
 * mode 0700 and new files 0600.
 *
 * @example
 * ```ts
 * import { Database, RealFileSystem } from "@groundwork/std/kv";
 * import { assert } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * const db = await Database.open(folder, { fileSystem: new RealFileSystem() });
 * await db.close();
 * assert(new RealFileSystem().list(folder).includes("CURRENT"));
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category File systems
 */
export class RealFileSystem implements FileSystem {
  /** Workers see the same files. */
  readonly shared: boolean = true;
  /** Creates a directory and its parents, durably where it may read the directory above. */
  makeDirectory(path: string): void {
    makePrivateFolder(path);
  }
  /** The names in a directory; empty where it does not exist. */
  list(path: string): string[] {
    return fs.existsSync(path) ? fs.readdirSync(path) : [];
  }
  /** Creates an empty file, in place of one that exists, to append to. */
  create(path: string): StorageFile {
    // One call can't both empty a file and open it to append, which writes behind a cut need.
    fs.closeSync(openPrivateFile(path, "w"));
    return this.openToAppend(path);
  }
  /** Opens a file to read. */
  open(path: string): StorageFile {
    return new NodeFile(fs.openSync(path, "r"));
  }
  /** Opens a file that exists to append to. */
  openToAppend(path: string): StorageFile {
    return new NodeFile(fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_APPEND));
  }
  /** Renames over a file that may exist, whose mode is kept. */
  rename(from: string, to: string): void {
    replaceKeepingMode(from, to);
  }
  /** Gives a file a second name, or a durable copy where it cannot have one. */
  link(from: string, to: string): void {
    try {
      fs.linkSync(from, to);
    } catch {
      fs.copyFileSync(from, to);
      const fd = fs.openSync(to, "r+"); // Windows syncs only what may be written
      try {
        fs.fsyncSync(fd);
      } finally {
        fs.closeSync(fd);
      }
    }
  }
  /** Removes a file. */
  remove(path: string): void {
    fs.unlinkSync(path);
  }
  /** Removes an empty directory. */
  removeDirectory(path: string): void {
    fs.rmdirSync(path);
  }
  /** Makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string): void {
    syncFolder(path);
  }
  /**
   * Takes the lock file. If it is already held, returns the holder's process id, or -1 if that is
   * unknown.
   */
  lock(path: string): StorageLock | number {
    return lockFile(path, { excludeLevelDb: true });
  }
}
