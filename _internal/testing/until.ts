import { sleep, systemClock } from "../time.ts";

const PATIENCE_MS = 60_000;

/**
 * Waits until a condition holds, on real time.
 *
 * @throws {Error} Naming `what`, if it does not within a minute.
 */
export async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const endMs = systemClock.monotonic() + PATIENCE_MS;
  while (!await holds()) {
    if (systemClock.monotonic() > endMs) throw new Error(`Never happened: ${what}`);
    await sleep(10);
  }
}
