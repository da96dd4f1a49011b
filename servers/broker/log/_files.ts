/**
 * The files of a store: a bounded set of open ones, and small files that are replaced whole.
 *
 * ```text
 * small file: "GWB" | version u8 (1) | CRC-32C of the contents u32 | contents
 * ```
 */
import { concat } from "@std/bytes";
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { FileSystem, StorageFile } from "../../../_internal/disk/file_system.ts";
import { OpenFiles } from "../../common/disk/open_files.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { BrokerLogError } from "./log_error.ts";
import { int32At } from "./record_batch.ts";

const MAGIC = 0x47574201;
const MAX_OPEN_FILES = 512;

/** The part of a file system that {@linkcode Files} needs. */
export type Disk = Omit<FileSystem, "link" | "lock">;

/** Gives an error of the file system a code. */
export function diskError(action: string, cause: unknown): BrokerLogError {
  if (cause instanceof BrokerLogError) return cause;
  const message = `Cannot ${action}: ${messageOf(cause)}`;
  return new BrokerLogError(isDiskFull(cause) ? "disk_full" : "io_error", message, { cause });
}

export function encodeJson(value: unknown): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}

/** Reads a small file of JSON. */
export function readJson<Value>(files: Files, path: string): Value | undefined {
  const bytes = files.readSmall(path);
  return bytes && JSON.parse(new TextDecoder().decode(bytes));
}

export class Files {
  disk: Disk;
  /** A sync covers a file's writes through any descriptor, so any may be closed. */
  readonly #open = new OpenFiles<string, { file: StorageFile; close(): void }>(MAX_OPEN_FILES);

  constructor(disk: Disk) {
    this.disk = disk;
  }

  /** Returns a file, which stays open until the next call. */
  get(path: string, mode: "read" | "append", onClose?: () => void): StorageFile {
    const key = mode + path;
    const known = this.#open.get(key);
    if (known !== undefined) return known.file;
    const file = mode === "read" ? this.disk.open(path) : this.disk.openToAppend(path);
    const close = () => {
      file.close();
      onClose?.();
    };
    return this.#open.add(key, { file, close }).file;
  }

  close(path: string): void {
    this.#open.close(`read${path}`);
    this.#open.close(`append${path}`);
  }

  /** Removes a file if it exists. */
  remove(path: string): void {
    this.close(path);
    try {
      this.disk.remove(path);
    } catch (error) {
      if ((error as { code?: string }).code !== "ENOENT") throw error;
    }
  }

  /** Replaces a small file. The new name is durable once its folder has been synced. */
  writeSmall(path: string, contents: Uint8Array): void {
    const bytes = concat([new Uint8Array(8), contents]);
    writeU32(bytes, 0, MAGIC);
    writeU32(bytes, 4, crc32c(contents));
    replaceContents(path, bytes, this.disk, { syncsFolder: false });
  }

  /** Reads a small file; `undefined` if it is missing, damaged or of another version. */
  readSmall(path: string): Uint8Array | undefined {
    const bytes = this.readWhole(path);
    const isIntact = bytes.length >= 8 && int32At(bytes, 0) === MAGIC &&
      int32At(bytes, 4) >>> 0 === crc32c(bytes, 8);
    return isIntact ? bytes.slice(8) : undefined;
  }

  /** Reads a file; one that is missing is empty. */
  readWhole(path: string): Uint8Array {
    try {
      return readContents(this.disk, path);
    } catch (error) {
      if ((error as { code?: string }).code === "ENOENT") return new Uint8Array(0);
      throw error;
    }
  }
}
