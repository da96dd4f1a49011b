/** `Deno.stdin`, `Deno.stdout` and `Deno.stderr`, for Node.js. */
import * as fs from "node:fs";
import process from "node:process";
import { Writable } from "node:stream";
import { requireBuiltIn } from "../built_in.ts";
import { hasPendingWrites, writeToProcess } from "../cli/process_output.ts";
import { toWebStream } from "../web_stream.ts";
import { translate } from "./errors.ts";

const RETRY_MS = 2;

/** Waits until a read or a write succeeds. Node.js makes a stream non-blocking when it opens it. */
export function blocking<Result>(call: () => Result): Result {
  for (;;) {
    try {
      return call();
    } catch (error) {
      if ((error as { code?: string }).code !== "EAGAIN") throw translate(error);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
}

/** Writes all of the bytes, and returns their count. */
export function writeAll(fd: number, bytes: Uint8Array): number {
  for (let at = 0; at < bytes.length;) at += blocking(() => fs.writeSync(fd, bytes, at));
  return bytes.length;
}

let input: AsyncIterator<Uint8Array> | undefined;
let unread: Uint8Array = new Uint8Array(0);

/** It reads through the stream: `fs.read()` would keep the process from exiting while it waits. */
async function readInput(target: Uint8Array): Promise<number | null> {
  if (unread.length === 0) {
    const next = await (input ??= process.stdin[Symbol.asyncIterator]()).next();
    if (next.done) return null;
    unread = next.value;
  }
  const part = unread.subarray(0, target.length);
  target.set(part);
  unread = unread.subarray(part.length);
  return part.length;
}

async function writeOutput(stream: Writable, bytes: Uint8Array): Promise<number> {
  try {
    return await writeToProcess(stream, bytes);
  } catch (error) {
    throw translate(error);
  }
}

/**
 * Waits for the text that went directly to the streams of `process`, which Deno writes at once. If a write
 * through `Deno` is unfinished, the program has given up on its reader.
 */
export async function flushOutput(): Promise<void> {
  for (const stream of hasPendingWrites() ? [] : [process.stdout, process.stderr]) {
    if (stream.writableLength > 0) await writeOutput(stream, new Uint8Array(0)).catch(() => {});
  }
}

/** Node.js opens a standard stream when it is first read from `process`, so that is put off. */
function standard(fd: 0 | 1 | 2, name: "stdin" | "stdout" | "stderr") {
  return {
    readSync(target: Uint8Array): number | null {
      return blocking(() => fs.readSync(fd, target)) || null;
    },
    read: readInput,
    write: (bytes: Uint8Array): Promise<number> => writeOutput(process[name], bytes),
    writeSync: (bytes: Uint8Array): number => writeAll(fd, bytes),
    isTerminal: (): boolean => requireBuiltIn("node:tty", "detect a terminal").isatty(fd),
    setRaw: (isRaw: boolean): void => void process.stdin.setRawMode(isRaw),
    get readable(): ReadableStream<Uint8Array> {
      return toWebStream(process.stdin);
    },
    get writable(): WritableStream<Uint8Array> {
      return Writable.toWeb(process[name] as NodeJS.WriteStream) as WritableStream<Uint8Array>;
    },
  };
}
export const stdin = /* @__PURE__ */ standard(0, "stdin");
export const stdout = /* @__PURE__ */ standard(1, "stdout");
export const stderr = /* @__PURE__ */ standard(2, "stderr");
