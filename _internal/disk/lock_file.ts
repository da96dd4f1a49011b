/**
 * The lock on a data folder or file: an `flock` on a lock file that holds the owner's process ID.
 * The kernel releases it however the owner ends, and it holds between Deno and Node.js (see
 * `../node/flock.ts`), containers that share a volume, and workers. The ID is only for messages, so
 * a copy of the folder is not locked.
 *
 * LevelDB locks with `fcntl`, which on Linux does not see `flock`. Neither runtime has a call for
 * it, but SQLite takes such locks: a write transaction on the empty file holds one and writes
 * nothing. It is gone as soon as this process closes any other descriptor of the file, so a file
 * that is locked here is refused without being opened. Without `node:sqlite`, as in Node.js 20, only
 * the `flock` is taken.
 */
import * as fs from "node:fs";
import process from "node:process";
import type { DatabaseSync } from "node:sqlite";
import { absolutePath } from "../platform.ts";
import { isWindows } from "../platform_rules.ts";
import { PRIVATE_FILE_MODE } from "./private_files.ts";

/**
 * A held lock.
 *
 * @category File systems
 */
export interface StorageLock {
  /** Releases the lock. */
  release(): void;
  /** Tells whether the locked file was deleted, moved or replaced, so that it keeps nobody out. */
  isLost?(): boolean;
}

/** Options of {@linkcode lockFile}. */
export interface LockOptions {
  /** Also takes LevelDB's lock, at the cost of loading SQLite. */
  excludeLevelDb?: boolean;
  /** Removes the lock file when the lock is released. */
  removeOnRelease?: boolean;
  /** Goes on without a lock on a volume that has none, instead of throwing. */
  optional?: boolean;
}

/** Stands for the ID of a holder that is not known. */
const UNKNOWN = -1;

/** The locks that this process holds, by device and inode; two copies of this module share them. */
const HELD: unique symbol = Symbol.for("groundwork.kv.locks") as never;
const shared = globalThis as unknown as { [HELD]?: Set<string> };
const held: Set<string> = shared[HELD] ??= new Set();

/** Descriptors of files that another thread of this process may have locked: closing them would unlock. */
const kept = new Map<string, Deno.FsFile>();

function identify(path: string): string | undefined {
  try {
    const { dev, ino } = fs.statSync(path, { bigint: true });
    return ino === 0n ? undefined : `${dev}:${ino}`;
  } catch (error) {
    if ((error as { code?: string }).code === "ENOENT") return undefined;
    throw error;
  }
}

/** Opens a lock file, or returns undefined where Windows refuses because Node.js holds it. */
function open(path: string, create: boolean): Deno.FsFile | undefined {
  try {
    return Deno.openSync(path, { read: true, write: true, create, mode: PRIVATE_FILE_MODE });
  } catch (error) {
    if (isWindows() && /EBUSY|os error 32\b/.test((error as Error).message)) return undefined;
    throw error;
  }
}

/**
 * Takes the lock on a file, which it creates if necessary. It does not wait.
 *
 * @returns The lock; or, if it is held, the holder's process ID, which is -1 where it is not known.
 */
export function lockFile(path: string, options: LockOptions = {}): StorageLock | number {
  for (;;) {
    const known = identify(path) ?? "";
    if (held.has(known)) return Deno.pid;
    const file = kept.get(known) ?? open(path, true);
    if (file === undefined) return UNKNOWN;
    kept.delete(known);
    let isTaken: boolean;
    try {
      isTaken = file.tryLockSync(true);
    } catch (error) {
      file.close();
      // Without the program `flock`, the volume may well have locks, and a holder.
      const lacksProgram = (error as { code?: string }).code === "unsupported";
      if (options.optional && !lacksProgram) return { release() {} };
      throw error;
    }
    if (!isTaken) {
      const pid = holderOf(file);
      const id = pid === Deno.pid && options.excludeLevelDb ? identify(path) : undefined;
      if (id === undefined || isWindows()) file.close();
      else kept.set(id, file);
      return pid;
    }
    // The previous holder may have removed the file between our opening and locking it.
    if (isStillAt(path, file)) return hold(path, file, options);
    file.close();
  }
}

/**
 * Tells whether a lock file is held, without creating or changing it. It holds a free lock for a
 * moment, so whoever takes that lock should try more than once.
 */
export function isLocked(path: string): boolean {
  const lock = holdAsReader(path);
  lock?.release();
  return lock === undefined;
}

/**
 * Keeps others from taking a lock, without creating or changing its file; undefined if it is held.
 * A file that this process has locked is not opened, since closing it would release LevelDB's lock.
 */
export function holdAsReader(path: string): StorageLock | undefined {
  const known = identify(path);
  if (known !== undefined && held.has(known)) return undefined;
  if (!fs.existsSync(path)) return { release() {} };
  let file: Deno.FsFile | undefined;
  try {
    // On NFS an exclusive lock needs a file that is open for writing.
    file = open(path, false);
  } catch {
    file = Deno.openSync(path);
  }
  try {
    if (!file?.tryLockSync(true)) return void file?.close();
  } catch (error) {
    file?.close();
    throw error;
  }
  return {
    release() {
      file.unlockSync();
      file.close();
    },
  };
}

function isStillAt(path: string, file: Deno.FsFile): boolean {
  if (isWindows()) return true;
  try {
    return Deno.statSync(path).ino === file.statSync().ino;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    file.close();
    throw error;
  }
}

/**
 * Removes the last holder's ID. One byte stays, which SQLite takes for an empty file too: ext4 flushes
 * a file that was cut to nothing, and the next cut waits for the disk (6 ms against 0.04 ms).
 */
function clear(file: Deno.FsFile): void {
  if (file.statSync().size <= 1) return;
  file.truncateSync(1);
  file.seekSync(0, Deno.SeekMode.Start);
  file.writeSync(Uint8Array.of(0x0a));
}

/** Completes the lock on a file whose `flock` was just taken. */
function hold(path: string, file: Deno.FsFile, options: LockOptions): StorageLock | number {
  let foreign: DatabaseSync | undefined;
  try {
    clear(file);
    const sqlite = options.excludeLevelDb && Deno.build.os === "linux"
      ? process.getBuiltinModule?.("node:sqlite")
      : undefined;
    if (sqlite !== undefined) {
      const taken = lockAsLevelDb(sqlite.DatabaseSync, path, file);
      if (taken === false) {
        file.unlockSync();
        file.close();
        return UNKNOWN;
      }
      foreign = taken;
    }
    file.seekSync(0, Deno.SeekMode.Start);
    file.writeSync(new TextEncoder().encode(`${Deno.pid}\n`));
  } catch (error) {
    foreign?.close();
    file.close();
    throw error;
  }
  const id = identify(path);
  if (id !== undefined) held.add(id);
  let isReleased = false;
  const absolute = absolutePath(path);
  const isLost = (): boolean => {
    try {
      return identify(absolute) !== id;
    } catch (error) {
      return (error as { code?: string }).code === "ENOTDIR";
    }
  };
  return {
    isLost,
    release() {
      if (isReleased) return;
      isReleased = true;
      if (id !== undefined) held.delete(id);
      if (options.removeOnRelease && !isLost()) removeQuietly(path);
      foreign?.close();
      // A process that is being started holds a copy of the file for a moment: closing ours would not let go.
      file.unlockSync();
      file.close();
    },
  };
}

function removeQuietly(path: string): void {
  try {
    Deno.removeSync(path);
  } catch {
    // Windows keeps the name of an open file, and the folder may be gone. An unlocked file is harmless.
  }
}

/** The process that has written its number into a lock file. */
function holderOf(file: Deno.FsFile): number {
  const text = new Uint8Array(20);
  let length: number;
  try {
    file.seekSync(0, Deno.SeekMode.Start);
    length = file.readSync(text) ?? 0;
  } catch {
    return UNKNOWN; // Windows forbids reading what is locked
  }
  const pid = Number.parseInt(new TextDecoder().decode(text.subarray(0, length)), 10);
  return Number.isSafeInteger(pid) ? pid : UNKNOWN;
}

/**
 * Takes LevelDB's lock: false when somebody has it, undefined where the two kinds of locks are one.
 * That is so on network volumes, on which the `flock` that we hold stands in our own way.
 */
function lockAsLevelDb(
  Sqlite: typeof DatabaseSync,
  path: string,
  file: Deno.FsFile,
): DatabaseSync | undefined | false {
  const own = begin(Sqlite, path);
  if (own !== undefined) return own;
  file.unlockSync();
  const again = begin(Sqlite, path);
  again?.close();
  return again !== undefined && file.tryLockSync(true) ? undefined : false;
}

/** A transaction that holds the file, or undefined when somebody else does. */
function begin(Sqlite: typeof DatabaseSync, path: string): DatabaseSync | undefined {
  const database = new Sqlite(path);
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE");
    return database;
  } catch (error) {
    database.close();
    if ((error as Error).message === "database is locked") return undefined; // it has no code
    throw error;
  }
}
