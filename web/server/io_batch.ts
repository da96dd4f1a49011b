/**
 * Runs the socket calls of connections that became ready together after all their handlers, rather than
 * between them. Alternating with the kernel for each request took about a quarter more CPU time.
 */
import { systemClock } from "../../_internal/time.ts";

/** A finished response waits for other handlers this long, plus the one that is running then. */
const MAX_WAIT_MS = 1;

const resolved = Promise.resolve();
let batch: (() => void)[] = [];
let startMs = 0;

function runBatch(): void {
  const due = batch;
  batch = [];
  for (const run of due) run();
}

/** Calls `run`, which must not throw, after the microtasks that are queued now at the latest. */
export function batchIo(run: () => void): void {
  if (batch.push(run) === 1) {
    startMs = systemClock.now();
    resolved.then(runBatch);
  } else if (systemClock.now() - startMs > MAX_WAIT_MS) {
    runBatch();
  }
}
