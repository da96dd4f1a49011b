/** Threads that end alone when they fill their heap. */
import { Worker } from "node:worker_threads";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { threadUrl } from "../../../_internal/thread_url.ts";
import { systemClock } from "../../../_internal/time.ts";

const WATCH_MS = 250;

/**
 * Starts a thread with a heap as large as this one's. When it fills that heap, it ends with an `error`
 * event, provided that it has called {@linkcode watchHeap}. On Deno this takes an explicit limit: a
 * Web worker, or one without it, aborts the process.
 */
export function startThread(url: URL, options: { name?: string; workerData?: unknown }): Worker {
  const resourceLimits = { maxOldGenerationSizeMb: Math.floor(heapLimitBytes() / 2 ** 20) };
  // The npm package keeps a code cache for each first argument.
  const argv = [options.name ?? ""];
  // The flags of a test runner would load its transpiler and its mocks into the thread.
  return new Worker(threadUrl(url), { ...options, argv, resourceLimits, execArgv: [] });
}

/**
 * Throws an uncaught error in a thread that has filled its heap. Deno interrupts such a thread and
 * raises its limit; if that happens in an async function, the thread goes on with its work half done.
 */
export function watchHeap(): void {
  const limitBytes = heapLimitBytes();
  systemClock.every(WATCH_MS, () => {
    if (heapLimitBytes() > limitBytes) throw new Error("The thread has run out of memory");
  }).unref();
}
