// @ts-nocheck: tests need no type annotations
/** Starts and calls `store_process.ts`. */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { Random } from "../../_internal/random.ts";
import { RUN_SCRIPT } from "./processes.ts";

const HEAP_MB = 256;
const SCRIPT = fileURLToPath(new URL("./store_process.ts", import.meta.url));

const random = new Random(1);
const NOISE = Uint8Array.from({ length: 2 ** 18 }, () => random.below(256));

/** Returns the data of a write, of up to 128 KiB. Compression does not shrink it. */
export function blobOf(number, sizeBytes) {
  const start = number * 7919 % (NOISE.length / 2);
  return NOISE.slice(start, start + sizeBytes);
}

export class StoreMember {
  isAlive = true;
  /** Resolves to the exit code, or to the name of a signal. */
  exited;
  #child;
  #calls = new Map();
  #count = 0;

  constructor() {
    const args = [...RUN_SCRIPT, `--v8-flags=--max-old-space-size=${HEAP_MB}`, SCRIPT];
    const child = this.#child = spawn(Deno.execPath(), args, {
      stdio: ["pipe", "pipe", "inherit"],
    });
    // A call to a process that has died is rejected below.
    child.stdin.on("error", () => {});
    createInterface({ input: child.stdout }).on("line", (line) => {
      const [number, error, result] = JSON.parse(line);
      const call = this.#calls.get(number);
      this.#calls.delete(number);
      if (error === null) call.resolve(result);
      else call.reject(new Error(error));
    });

    this.exited = new Promise((resolve) => {
      child.on("close", (code, signal) => {
        this.isAlive = false;
        for (const { reject } of this.#calls.values()) reject(new Error("The process has died"));
        resolve(signal ?? code);
      });
    });
  }

  call(method, ...args) {
    if (!this.isAlive) return Promise.reject(new Error("The process has died"));
    const call = Promise.withResolvers();
    this.#calls.set(++this.#count, call);
    this.#child.stdin.write(`${JSON.stringify([this.#count, method, ...args])}\n`);
    return call.promise;
  }

  kill() {
    if (this.isAlive) this.#child.kill("SIGKILL");
    return this.exited;
  }
}
