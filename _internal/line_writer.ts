/**
 * Lines for standard output that never hold up the program: they go out in batches, one write at a
 * time. A pipe that nobody reads fills up, and `console.log` would wait for it with all requests.
 */
import { writeToProcess } from "./cli/process_output.ts";
import { isDeno } from "./runtime.ts";
import { deadline } from "./time.ts";

const MAX_QUEUED_CHARS = 1_048_576;
const encoder = /* @__PURE__ */ new TextEncoder();

let queue: string[] = [];
let queuedChars = 0;
let dropped = 0;
let writing: Promise<void> | undefined;

/** Writes a line, soon. */
export function writeLine(line: string): void {
  // A browser and workerd have a console, but no file descriptors.
  if (!isDeno() && typeof globalThis.process?.stdout?.once !== "function") return console.log(line);
  if (queuedChars + line.length > MAX_QUEUED_CHARS) {
    dropped++;
    return;
  }
  queue.push(line);
  queuedChars += line.length + 1;
  writing ??= write();
}

/** Resolves when all lines so far were written, or after a second where nobody reads them. */
export async function linesWritten(): Promise<void> {
  if (writing === undefined) return;
  await deadline(writing, 1_000, () => {});
}

function writeSome(bytes: Uint8Array): Promise<number> {
  return globalThis.Deno?.stdout.write(bytes) ?? writeToProcess(globalThis.process.stdout, bytes);
}

async function write(): Promise<void> {
  // What is logged in the same turn goes out together.
  await undefined;
  try {
    while (queue.length > 0) {
      const lines = queue;
      queue = [];
      if (dropped > 0) lines.push(`${dropped} lines were dropped: nobody read the log`);
      dropped = 0;
      let bytes = encoder.encode(lines.join("\n") + "\n");
      while (bytes.length > 0) bytes = bytes.subarray(await writeSome(bytes));
      queuedChars = queue.reduce((sum, line) => sum + line.length + 1, 0);
    }
  } catch {
    // The reader is gone for good: there is nobody left to tell.
    queue = [];
    queuedChars = 0;
  } finally {
    writing = undefined;
  }
}
