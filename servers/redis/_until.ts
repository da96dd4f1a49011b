import { sleep, systemClock } from "../../_internal/time.ts";

export const SETTLE_MS = 30_000;

/** Waits for the servers of a cluster or a replica set in this process to agree. */
export async function until(what: string, isDone: () => boolean): Promise<void> {
  const deadlineMs = systemClock.monotonic() + SETTLE_MS;
  while (!isDone()) {
    const isLate = systemClock.monotonic() > deadlineMs;
    if (isLate) throw new Error(`The servers did not ${what} within ${SETTLE_MS} ms`);
    await sleep(1);
  }
}
