/** The file calls of `Deno` that the modules use, on `node:fs`. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { Writable } from "node:stream";
import { setTimeout } from "node:timers/promises";
import { errors, translating } from "./errors.ts";
import { tryFlock, type Unlock } from "./flock.ts";
import { toWebStream } from "../web_stream.ts";

export const SeekMode = { Start: 0, Current: 1, End: 2 } as const;

interface OpenOptions {
  read?: boolean;
  write?: boolean;
  append?: boolean;
  create?: boolean;
  createNew?: boolean;
  truncate?: boolean;
  mode?: number;
}

function flagsOf(options: OpenOptions): number {
  const { O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants;
  const writes = options.write || options.append;
  let flags = !writes ? O_RDONLY : options.read ? O_RDWR : O_WRONLY;
  if (options.append) flags |= O_APPEND;
  if (options.create || options.createNew) flags |= O_CREAT;
  if (options.createNew) flags |= O_EXCL;
  if (options.truncate) flags |= O_TRUNC;
  return flags;
}

function infoOf(stats: fs.BigIntStats): Deno.FileInfo {
  const windows = process.platform === "win32";
  const own = <T>(value: T): T | null => windows ? null : value;
  return {
    isFile: stats.isFile(),
    isDirectory: stats.isDirectory(),
    isSymlink: stats.isSymbolicLink(),
    size: Number(stats.size),
    mtime: stats.mtime,
    atime: stats.atime,
    birthtime: stats.birthtime,
    ctime: stats.ctime,
    dev: Number(stats.dev),
    ino: own(Number(stats.ino)),
    mode: own(Number(stats.mode)),
    nlink: own(Number(stats.nlink)),
    uid: own(Number(stats.uid)),
    gid: own(Number(stats.gid)),
    rdev: own(Number(stats.rdev)),
    blksize: own(Number(stats.blksize)),
    blocks: own(Number(stats.blocks)),
    isBlockDevice: own(stats.isBlockDevice()),
    isCharDevice: own(stats.isCharacterDevice()),
    isFifo: own(stats.isFIFO()),
    isSocket: own(stats.isSocket()),
  };
}

/** With this flag, libuv on Windows opens a file only if nobody else has it open, and shares it with nobody. */
const UV_FS_O_EXLOCK = 0x10000000;
/** The descriptor of a file that Windows would not open again. */
const LOST = -1;
const LOCK_POLL_MS = 25;

/** An open file. */
export class FsFile {
  #fd: number;
  readonly #path: Path;
  readonly #appends: boolean;
  #position = 0;
  #closed = false;
  #unlock: Unlock | undefined;

  constructor(fd: number, path: Path, appends: boolean) {
    this.#fd = fd;
    this.#path = path;
    this.#appends = appends;
  }

  readSync(target: Uint8Array): number | null {
    if (target.length === 0) return 0;
    const count = translating(() =>
      fs.readSync(this.#fd, target, 0, target.length, this.#position)
    );
    this.#position += count;
    return count === 0 ? null : count;
  }

  read(target: Uint8Array): Promise<number | null> {
    return new Promise((resolve) => resolve(this.readSync(target)));
  }

  writeSync(bytes: Uint8Array): number {
    const at = this.#appends ? null : this.#position;
    const count = translating(() => fs.writeSync(this.#fd, bytes, 0, bytes.length, at));
    this.#position += count;
    return count;
  }

  write(bytes: Uint8Array): Promise<number> {
    return new Promise((resolve) => resolve(this.writeSync(bytes)));
  }

  seekSync(offset: number | bigint, whence: number): number {
    const from = whence === SeekMode.Start
      ? 0
      : whence === SeekMode.Current
      ? this.#position
      : fs.fstatSync(this.#fd).size;
    return this.#position = from + Number(offset);
  }

  seek(offset: number | bigint, whence: number): Promise<number> {
    return new Promise((resolve) => resolve(this.seekSync(offset, whence)));
  }

  statSync(): Deno.FileInfo {
    return infoOf(fs.fstatSync(this.#fd, { bigint: true }));
  }

  stat(): Promise<Deno.FileInfo> {
    return new Promise((resolve) => resolve(this.statSync()));
  }

  truncateSync(length = 0): void {
    fs.ftruncateSync(this.#fd, length);
  }

  truncate(length = 0): Promise<void> {
    return new Promise((resolve) => resolve(this.truncateSync(length)));
  }

  syncSync(): void {
    translating(() => fs.fsyncSync(this.#fd));
  }

  sync(): Promise<void> {
    return new Promise((resolve) => resolve(this.syncSync()));
  }

  syncDataSync(): void {
    translating(() => fs.fdatasyncSync(this.#fd));
  }

  syncData(): Promise<void> {
    return new Promise((resolve) => resolve(this.syncDataSync()));
  }

  isTerminal(): boolean {
    return false;
  }

  /** Takes an exclusive lock. On Windows it lasts until `close()`, and a refused file can only be closed or tried again. */
  tryLockSync(exclusive = false): boolean {
    if (!exclusive) throw new errors["NotSupported"]!("Node.js has no shared file locks");
    this.#unlock ??= process.platform === "win32"
      ? this.#reopenUnshared()
      : tryFlock(this.#fd, this.#path);
    return this.#unlock !== undefined;
  }

  /** Waits for an exclusive lock. */
  async lock(exclusive = false): Promise<void> {
    while (!this.tryLockSync(exclusive)) await setTimeout(LOCK_POLL_MS);
  }

  #reopenUnshared(): Unlock | undefined {
    if (this.#fd !== LOST) fs.closeSync(this.#fd);
    this.#fd = LOST;
    try {
      this.#fd = fs.openSync(this.#path, fs.constants.O_RDWR | UV_FS_O_EXLOCK);
      return () => {};
    } catch (error) {
      if ((error as { code?: string }).code === "EBUSY") return undefined;
      throw error;
    }
  }

  unlockSync(): void {
    this.#unlock?.();
    this.#unlock = undefined;
  }

  get readable(): ReadableStream<Uint8Array> {
    const stream = fs.createReadStream("", { fd: this.#fd, start: this.#position });
    this.#closed = true; // the stream closes it
    return toWebStream(stream);
  }

  get writable(): WritableStream<Uint8Array> {
    const stream = fs.createWriteStream("", { fd: this.#fd, start: this.#position });
    this.#closed = true; // the stream closes it
    return Writable.toWeb(stream) as WritableStream<Uint8Array>;
  }

  close(): void {
    if (this.#closed) throw new errors["BadResource"]!("Bad resource ID");
    this.#closed = true;
    this.unlockSync();
    if (this.#fd !== LOST) fs.closeSync(this.#fd);
  }

  [Symbol.dispose](): void {
    if (!this.#closed) this.close();
  }
}

type Path = string | URL;

export function openSync(path: Path, options: OpenOptions = { read: true }): FsFile {
  const fd = fs.openSync(path, flagsOf(options), options.mode);
  return new FsFile(fd, path, options.append === true);
}

export function statSync(path: Path): Deno.FileInfo {
  return infoOf(fs.statSync(path, { bigint: true }));
}

export function lstatSync(path: Path): Deno.FileInfo {
  return infoOf(fs.lstatSync(path, { bigint: true }));
}

export function readFileSync(path: Path): Uint8Array {
  const bytes = fs.readFileSync(path);
  // A small file lies in a pool that all buffers share.
  const isOwn = bytes.length === bytes.buffer.byteLength;
  return isOwn ? new Uint8Array(bytes.buffer) : new Uint8Array(bytes);
}

export function readTextFileSync(path: Path): string {
  return fs.readFileSync(path, "utf8");
}

interface WriteOptions {
  append?: boolean;
  create?: boolean;
  createNew?: boolean;
  mode?: number;
}

export function writeFileSync(path: Path, data: Uint8Array, options: WriteOptions = {}): void {
  const { append = false, create = true, createNew = false, mode } = options;
  const flag = flagsOf({ write: true, append, create, createNew, truncate: !append });
  fs.writeFileSync(path, data, { flag: flag as never, ...(mode === undefined ? {} : { mode }) });
}

export function writeTextFileSync(path: Path, text: string, options?: WriteOptions): void {
  writeFileSync(path, new TextEncoder().encode(text), options);
}

export function mkdirSync(path: Path, options?: { recursive?: boolean; mode?: number }): void {
  fs.mkdirSync(path, options);
}

export function removeSync(path: Path, options: { recursive?: boolean } = {}): void {
  if (options.recursive) {
    fs.lstatSync(path); // a missing one is an error
    fs.rmSync(path, { recursive: true });
  } else if (fs.lstatSync(path).isDirectory()) fs.rmdirSync(path);
  else fs.unlinkSync(path);
}

export function* readDirSync(path: Path): Generator<Deno.DirEntry> {
  for (const entry of translating(() => fs.readdirSync(path, { withFileTypes: true }))) {
    yield {
      name: entry.name,
      isFile: entry.isFile(),
      isDirectory: entry.isDirectory(),
      isSymlink: entry.isSymbolicLink(),
    };
  }
}

export async function* readDir(path: Path): AsyncGenerator<Deno.DirEntry> {
  yield* await Promise.resolve(readDirSync(path));
}

export function makeTempDirSync(options: { dir?: string; prefix?: string } = {}): string {
  return fs.mkdtempSync(join(options.dir ?? tmpdir(), options.prefix ?? ""));
}

export function makeTempFileSync(
  options: { dir?: string; prefix?: string; suffix?: string } = {},
): string {
  const { dir = tmpdir(), prefix = "", suffix = "" } = options;
  const path = join(dir, `${prefix}${crypto.randomUUID()}${suffix}`);
  fs.closeSync(fs.openSync(path, "wx", 0o600));
  return path;
}

export function utimeSync(path: Path, atime: number | Date, mtime: number | Date): void {
  fs.utimesSync(path, atime, mtime);
}

export const realPathSync = (path: Path): string => fs.realpathSync.native(path as string);
export const readLinkSync = (path: Path): string => fs.readlinkSync(path);
export const symlinkSync = (target: Path, path: Path): void => fs.symlinkSync(target, path);
export const linkSync = (from: Path, to: Path): void => fs.linkSync(from, to);
export const renameSync = (from: Path, to: Path): void => fs.renameSync(from, to);
export const copyFileSync = (from: Path, to: Path): void => fs.copyFileSync(from, to);
export const chmodSync = (path: Path, mode: number): void => fs.chmodSync(path, mode);
export const truncateSync = (path: string, length = 0): void => fs.truncateSync(path, length);
