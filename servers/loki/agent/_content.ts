/** The bytes of an open log file, plain or compressed with gzip, by their uncompressed position. */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { constants, createGunzip, type Gunzip } from "node:zlib";

/** The state of a file at one moment. */
export interface FileStatus {
  /** The device and the inode: `2049:131`. */
  readonly inode: string;
  /** The size and the time of the last write. */
  readonly version: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
  readonly isFile: boolean;
  readonly isDeleted: boolean;
}

function toStatus(stats: fs.BigIntStats): FileStatus {
  return {
    inode: `${stats.dev}:${stats.ino}`,
    version: `${stats.size}:${stats.mtimeNs}`,
    sizeBytes: Number(stats.size),
    modifiedMs: Number(stats.mtimeMs),
    isFile: stats.isFile(),
    isDeleted: Number(stats.nlink) === 0,
  };
}

/** Tells whether an error says that a path leads nowhere. */
export function isAbsent(error: unknown): boolean {
  return /^(?:ENOENT|ENOTDIR|ELOOP)$/.test((error as { code?: string }).code ?? "");
}

/** Returns the status of a path, or `undefined` if there is nothing. */
export function statusOf(path: string): FileStatus | undefined {
  try {
    const stats = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
    return stats && toStatus(stats);
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
}

/** An open file. */
export class Content {
  constructor(protected readonly fd: number, readonly inode: string) {}

  status(): FileStatus {
    return toStatus(fs.fstatSync(this.fd, { bigint: true }));
  }

  /** Returns fewer bytes than asked for only at the end of the file. */
  read(position: number, length: number): Buffer | Promise<Buffer> {
    return this.readStored(position, length);
  }

  close(): void {
    fs.closeSync(this.fd);
  }

  /** Reads the file as it is on disk. */
  readStored(position: number, length: number): Buffer {
    const buffer = Buffer.allocUnsafe(length);
    let filled = 0;
    while (filled < length) {
      const count = fs.readSync(this.fd, buffer, filled, length - filled, position + filled);
      if (count === 0) break;
      filled += count;
    }
    return buffer.subarray(0, filled);
  }
}

/** Deflate expands a thousandfold at most, so one step yields at most 8 MB. */
const STEP_BYTES = 8192;

/** Reading on is cheap; reading before the last position starts again from the beginning. */
export class GzipContent extends Content {
  #gunzip: Gunzip | undefined;
  #storedPosition = 0;
  /** The output from `#start` to `#end`. */
  #pieces: Buffer[] = [];
  #start = 0;
  #end = 0;
  #failure: Error | undefined;

  /** A damaged file ends at the damage, and `failure` says so. */
  override async read(position: number, length: number): Promise<Buffer> {
    if (this.#gunzip === undefined || position < this.#start) this.#restart();
    do {
      while (this.#pieces.length > 0 && this.#start + this.#pieces[0]!.length <= position) {
        this.#start += this.#pieces.shift()!.length;
      }
    } while (this.#end < position + length && await this.#step());
    const skipped = position - this.#start;
    const wanted = Math.min(this.#end - this.#start, skipped + length);
    return Buffer.concat(this.#pieces, wanted).subarray(skipped);
  }

  /** The damage at which the output has ended. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  override close(): void {
    this.#gunzip?.destroy();
    super.close();
  }

  #restart(): void {
    this.#gunzip?.destroy();
    this.#storedPosition = this.#start = this.#end = 0;
    this.#pieces = [];
    this.#failure = undefined;
    // The stream is never ended, because the compressor may still be writing the file.
    const gunzip = this.#gunzip = createGunzip({
      flush: constants.Z_SYNC_FLUSH,
      chunkSize: 65_536,
    });
    gunzip.on("error", (error) => this.#failure = error);
    gunzip.on("data", (piece: Buffer) => {
      if (gunzip !== this.#gunzip) return;
      this.#pieces.push(piece);
      this.#end += piece.length;
    });
  }

  async #step(): Promise<boolean> {
    if (this.#failure) return false;
    const stored = this.readStored(this.#storedPosition, STEP_BYTES), gunzip = this.#gunzip!;
    if (stored.length === 0) return false;
    this.#storedPosition += stored.length;
    await new Promise<void>((resolve) => {
      const finish = () => {
        gunzip.off("close", finish);
        resolve();
      };
      gunzip.on("close", finish).write(stored, finish);
    });
    while (gunzip.read() !== null);
    return true;
  }
}

/** Opens a file, unless its path has come to name another inode or nothing. */
export function openContent(
  path: string,
  inode: string,
  isCompressed: boolean,
): Content | undefined {
  let fd: number;
  try {
    // Opening a FIFO that has taken the file's place would otherwise wait for a writer.
    fd = fs.openSync(path, fs.constants.O_RDONLY | (fs.constants.O_NONBLOCK ?? 0));
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
  const content = isCompressed ? new GzipContent(fd, inode) : new Content(fd, inode);
  if (content.status().inode === inode) return content;
  content.close();
}
