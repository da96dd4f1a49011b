/** The Web's `prompt()` on a terminal. */
import { readSync, writeSync } from "node:fs";

const LINE_BYTES = 4_096;

export const prompt: (message: string) => string | null = globalThis.prompt ?? ((message) => {
  writeSync(2, `${message} `);
  const line = new Uint8Array(LINE_BYTES);
  for (;;) {
    try {
      // A terminal returns one line from each read.
      const length = readSync(0, line);
      return length === 0
        ? null
        : new TextDecoder().decode(line.subarray(0, length)).replace(/\r?\n$/, "");
    } catch (error) {
      // Node.js makes the terminal non-blocking once `process.stdin` has been touched.
      if ((error as { code?: string }).code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    }
  }
});
