import { sleep, systemClock } from "../../../_internal/time.ts";
import type { Process } from "../_process.ts";
import type { Endpoint } from "../guest.ts";

const POLL_MS = 100;

/**
 * Returns a server's address as soon as it has one, or nothing after a time. Only a set-up container
 * waits, since it may start before its server.
 */
export async function waitFor(
  { guest, signal }: Process,
  resolve: () => Endpoint | undefined,
  timeoutMs: number,
): Promise<Endpoint | undefined> {
  const endMs = systemClock.monotonic() + (guest.ports.length === 0 ? timeoutMs : 0);
  for (;;) {
    const endpoint = resolve();
    if (endpoint !== undefined || systemClock.monotonic() >= endMs) return endpoint;
    await sleep(POLL_MS, { signal });
    signal.throwIfAborted();
  }
}
