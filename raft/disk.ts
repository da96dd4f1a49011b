import * as fs from "node:fs";
import { RealFileSystem } from "../_internal/disk/file_system.ts";
import { lockFile } from "../_internal/disk/lock_file.ts";
import { openPrivateFile } from "../_internal/disk/private_files.ts";
import { immediate, microtask, systemClock } from "../_internal/time.ts";
import { isWindows } from "../_internal/platform.ts";
import { RaftError } from "./errors.ts";

/**
 * Called when something is durable, or with the error that prevented it.
 *
 * @category Disk and repair
 */
export type Synced = (error?: Error) => void;

/**
 * A file that is written at positions.
 *
 * @category Disk and repair
 */
export interface DiskFile {
  /** Writes all the bytes. */
  write(bytes: Uint8Array, position: number): void;
  /** Truncates the file to a size. */
  truncate(size: number): void;
  /** Calls back once everything written before is durable. */
  sync(done: Synced): void;
  /** Closes the file. */
  close(): void;
}

/**
 * Releases a lock when it is called.
 *
 * @category Disk and repair
 */
export interface DiskLock {
  /** Releases the lock. */
  (): void;
  /**
   * Tells whether the lock file was deleted or replaced. Only locks of the machine's file system have it, and
   * only there does a member notice files that vanish or are cut short.
   */
  isLost?(): boolean;
}

/**
 * The file operations that a member needs. Simulations replace it with one that fails.
 *
 * @category Disk and repair
 */
export interface Disk {
  /** Creates a directory and its parents. */
  makeDirectory(path: string): void;
  /** The names in a directory; empty where it does not exist. */
  list(path: string): string[];
  /** The contents of a file. */
  read(path: string): Uint8Array;
  /** Creates an empty file, in place of one that exists. */
  create(path: string): DiskFile;
  /** Opens a file that exists. */
  open(path: string): DiskFile;
  /** Renames over a file that may exist. */
  rename(from: string, to: string): void;
  /** Removes a file. */
  remove(path: string): void;
  /** Calls back once creations, renames and removals in a directory are durable. */
  syncDirectory(path: string, done: Synced): void;
  /**
   * Takes a lock file, and returns a function that releases it. Throws a `RaftError` (`locked`).
   */
  lock(path: string): DiskLock;
  /** Resolves when no sync is under way. */
  idle?(): Promise<void>;
}

/** A small sync on a fast disk takes less than handing it to another thread and back. */
const SHORT_SYNC_MS = 1;
const SMALL_SYNC_BYTES = 2048;

/** Like `fs.fdatasync()`, in this thread, after what waits to be sent has left. */
function syncInThread(fd: number, done: (error: Error | null) => void): void {
  immediate(() => {
    try {
      fs.fdatasyncSync(fd);
    } catch (error) {
      return done(error as Error);
    }
    done(null);
  });
}

/** Counts the syncs that are under way, including those that the callback of another starts. */
class PendingSyncs {
  #count = 0;
  readonly #waiting: (() => void)[] = [];

  track(done: Synced): Synced {
    this.#count++;
    return (error) => {
      try {
        done(error);
      } finally {
        if (--this.#count === 0) this.#waiting.splice(0).forEach((wake) => wake());
      }
    };
  }

  async idle(): Promise<void> {
    if (this.#count > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}

class RealDiskFile implements DiskFile {
  readonly #fd: number;
  #syncing = 0;
  #closed = false;
  #unsyncedBytes = 0;
  /** The time that the last sync took. */
  #syncMs = Infinity;

  constructor(path: string, flags: string, readonly pending: PendingSyncs) {
    this.#fd = openPrivateFile(path, flags);
  }

  write(bytes: Uint8Array, position: number): void {
    this.#unsyncedBytes += bytes.length;
    for (let done = 0; done < bytes.length;) {
      done += fs.writeSync(this.#fd, bytes, done, bytes.length - done, position + done);
    }
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.#fd, size);
  }

  sync(done: Synced): void {
    done = this.pending.track(done);
    this.#syncing++;
    const isShort = this.#syncMs < SHORT_SYNC_MS && this.#unsyncedBytes <= SMALL_SYNC_BYTES;
    const start = systemClock.monotonic();
    this.#unsyncedBytes = 0;
    (isShort ? syncInThread : fs.fdatasync)(this.#fd, (error) => {
      this.#syncMs = systemClock.monotonic() - start;
      this.#syncing--;
      this.#closeWhenIdle();
      done(error ?? undefined);
    });
  }

  close(): void {
    this.#closed = true;
    this.#closeWhenIdle();
  }

  /** The number of a descriptor that is closed under a sync could be given to another file. */
  #closeWhenIdle(): void {
    if (this.#closed && this.#syncing === 0) fs.closeSync(this.#fd);
  }
}

/**
 * The machine's file system. Needs `--allow-read` and `--allow-write` for the data directory.
 *
 * @example
 * ```ts
 * import { RealDisk } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * const disk = new RealDisk();
 * disk.makeDirectory(`${folder}/node`);
 * assertEquals(disk.list(folder), ["node"]);
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category Disk and repair
 */
export class RealDisk implements Disk {
  readonly #files = new RealFileSystem();
  readonly #pending = new PendingSyncs();

  /** Creates a directory and its parents, durably. */
  makeDirectory(path: string): void {
    this.#files.makeDirectory(path);
  }
  /** The names in a directory; empty where it does not exist. */
  list(path: string): string[] {
    return this.#files.list(path);
  }
  /** The contents of a file. */
  read(path: string): Uint8Array {
    return Deno.readFileSync(path);
  }
  /** Creates an empty file, in place of one that exists. */
  create(path: string): DiskFile {
    return new RealDiskFile(path, "w", this.#pending);
  }
  /** Opens a file that exists. */
  open(path: string): DiskFile {
    return new RealDiskFile(path, "r+", this.#pending);
  }
  /** Renames over a file that may exist. */
  rename(from: string, to: string): void {
    this.#files.rename(from, to);
  }
  /** Removes a file. */
  remove(path: string): void {
    this.#files.remove(path);
  }
  /** Calls back once creations, renames and removals in a directory are durable. */
  syncDirectory(path: string, done: Synced): void {
    if (isWindows()) return microtask(this.#pending.track(done));
    const fd = fs.openSync(path, "r");
    done = this.#pending.track(done);
    fs.fsync(fd, (error) => {
      fs.closeSync(fd);
      done(error ?? undefined);
    });
  }
  /** Resolves when no sync is under way. */
  idle(): Promise<void> {
    return this.#pending.idle();
  }
  /** Takes a lock file with `flock`, which ends with the process. */
  lock(path: string): DiskLock {
    const lock = lockFile(path);
    if (typeof lock === "number") {
      const holder = lock < 0 ? "another process" : `process ${lock}`;
      throw new RaftError("locked", `Cannot open ${path}: the lock file is held by ${holder}`);
    }
    return Object.assign(() => lock.release(), { isLost: () => lock.isLost!() });
  }
}
