/** Writes to the standard streams of Node.js, without importing a `node:` module. */
import type { Writable } from "node:stream";

let pendingWrites = 0;

/** Tells whether a call of {@linkcode writeToProcess} has not finished. */
export function hasPendingWrites(): boolean {
  return pendingWrites > 0;
}

/** Writes all of the bytes to `process.stdout` or `process.stderr`, and returns their count. */
export function writeToProcess(stream: Writable, bytes: Uint8Array): Promise<number> {
  pendingWrites++;
  return new Promise((resolve, reject) => {
    // The stream also emits a failure, after the callback.
    stream.once("error", reject).write(bytes, (error) => {
      pendingWrites--;
      if (error) return reject(error);
      stream.off("error", reject);
      resolve(bytes.length);
    });
  });
}
