/** Holds a primary's snapshot until all of it has arrived: in a temporary file, or in memory without a folder. */
import { closeSync, openSync, readSync } from "node:fs";
import { type Files, writeAll } from "./files.ts";

const READ_BYTES = 256 * 1024;

/** Bytes that are written and then read once. */
export interface Spool extends Disposable {
  /** Adds bytes, which must not change afterwards. */
  write(bytes: Uint8Array): void;
  /** Returns the next bytes, or undefined at the end. */
  read(): Uint8Array | undefined;
}

/** Returns a spool that gives its memory back as it is read. */
export function memorySpool(): Spool {
  const parts: (Uint8Array | undefined)[] = [];
  let at = 0;
  return {
    write: (bytes) => void parts.push(bytes),
    read() {
      const part = parts[at];
      parts[at++] = undefined;
      return part;
    },
    [Symbol.dispose]: () => void (parts.length = 0),
  };
}

/** Returns a spool in a file, which is removed when it is disposed. */
export function fileSpool(files: Files, path: string): Spool {
  const writer = files.open(path, "empty");
  let reader: number | undefined;
  return {
    write: (bytes) => writeAll(files, writer, bytes),
    read() {
      const bytes = new Uint8Array(READ_BYTES);
      const count = readSync(reader ??= openSync(path, "r"), bytes, 0, READ_BYTES, null);
      return count === 0 ? undefined : bytes.subarray(0, count);
    },
    [Symbol.dispose]() {
      if (reader !== undefined) closeSync(reader);
      files.close(writer);
      files.remove(path);
    },
  };
}
