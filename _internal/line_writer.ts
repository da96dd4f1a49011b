/**
 * Lines for standard output that never hold up the program: they go out in batches, one write at a
 * time. A pipe that nobody reads fills up, and `console.log` would wait for it with all requests.
 */
import { writeToProcess } from "./cli/process_output.ts";
import { isDeno } from "./runtime.ts";
import { deadline, immediate } from "./time.ts";

const MAX_QUEUED_CHARS = 1_048_576;
const encoder = /* @__PURE__ */ new TextEncoder();

let queue: string[] = [];
let queuedChars = 0;
let dropped = 0;
let isBatchDue = false;
let watchesExit = false;
let writing: Promise<void> | undefined;

/** Writes a line, soon. */
export function writeLine(line: string): void {
  enqueue(line);
  startWriting();
}

/**
 * Writes a line with the others of this turn of the event loop. On Node.js, each request would
 * otherwise pay for a system call of its own.
 */
export function writeFrequentLine(line: string): void {
  if (isDeno()) return writeLine(line);
  enqueue(line);
  if (isBatchDue || queue.length === 0) return;

  if (!watchesExit) globalThis.process.once("exit", writeAtExit);
  watchesExit = isBatchDue = true;
  immediate(() => {
    isBatchDue = false;
    startWriting();
  });
}

function writeAtExit(): void {
  if (isBatchDue && queue.length > 0) globalThis.process.stdout.write(`${queue.join("\n")}\n`);
}

function startWriting(): void {
  if (queue.length > 0) writing ??= write();
}

function enqueue(line: string): void {
  // A browser and workerd have a console, but no file descriptors.
  if (!isDeno() && typeof globalThis.process?.stdout?.once !== "function") return console.log(line);
  if (queuedChars + line.length > MAX_QUEUED_CHARS) {
    dropped++;
    return;
  }
  queue.push(line);
  queuedChars += line.length + 1;
}

/** Resolves when all lines so far were written, or after a second where nobody reads them. */
export async function linesWritten(): Promise<void> {
  startWriting();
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
