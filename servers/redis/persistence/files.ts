/** The file system as persistence uses it: one interface, so that tests can let a disk fail. */
import {
  closeSync,
  existsSync,
  fdatasync,
  fdatasyncSync,
  ftruncateSync,
  unlinkSync,
  write,
  writeSync,
} from "node:fs";
import { openPrivateFile, replaceKeepingMode } from "../../../_internal/disk/private_files.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { syncFolder } from "../../../_internal/platform.ts";

/** The file system operations that persistence needs. */
export interface Files {
  /** Opens a file to write: emptied, or at its end. */
  open(path: string, mode: "empty" | "append"): number;
  /** Writes some of the bytes; returns how many. */
  write(fd: number, bytes: Uint8Array): number;
  /** Writes some of the bytes without holding anybody up. */
  writeSoon(fd: number, bytes: Uint8Array): Promise<number>;
  /** Cuts a file. */
  truncate(fd: number, length: number): void;
  /** Makes a file and its length durable. */
  sync(fd: number): void;
  /** The same, without holding anybody up. */
  syncSoon(fd: number): Promise<void>;
  /** Closes a file. */
  close(fd: number): void;
  /** Puts a file in the place of another, in one step. */
  replace(from: string, to: string): void;
  /** Writes a whole file atomically and durably. */
  replaceContents(path: string, contents: string): void;
  /** Makes the names in a folder durable. */
  syncFolder(path: string): void;
  /** Removes a file, if it is there. */
  remove(path: string): void;
}

function soon<T>(call: (done: (error: Error | null, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, value) => error === null ? resolve(value as T) : reject(error));
  });
}

/** The real file system. */
export const SYSTEM_FILES: Files = {
  open: (path, mode) => openPrivateFile(path, mode === "empty" ? "w" : "a"),
  write: (fd, bytes) => writeSync(fd, bytes, 0, bytes.length),
  writeSoon: (fd, bytes) => soon((done) => write(fd, bytes, 0, bytes.length, null, done)),
  truncate: (fd, length) => ftruncateSync(fd, length),
  sync: (fd) => fdatasyncSync(fd),
  syncSoon: (fd) => soon((done) => fdatasync(fd, done)),
  close: (fd) => closeSync(fd),
  replace: replaceKeepingMode,
  replaceContents,
  syncFolder,
  remove(path) {
    if (existsSync(path)) unlinkSync(path);
  },
};

/** Writes all of the bytes. */
export function writeAll(files: Files, fd: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) at += files.write(fd, bytes.subarray(at));
}

/** Whether there is something at a path. */
export function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** The text of an error of the system without the call that it names, `No space left on device` say. */
export function reasonOf(error: unknown): string {
  const text = messageOf(error);
  return text.replace(/^E[A-Z]+: /, "").replace(/, [a-z]+( '.*')?$/, "");
}

/** A file that is missing, cut short or unreadable, which a repair gets past. */
export class DamageError extends Error {
  /** Always `"DamageError"`. */
  override readonly name = "DamageError";
}
