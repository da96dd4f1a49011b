import { setTimeout as delay } from "node:timers/promises";

const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 10_000;

/** Pauses after a failed attempt to reconnect, counted from 0; the signal cuts the pause short. */
export async function backOff(attempt: number, signal: AbortSignal): Promise<void> {
  const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** attempt, LONGEST_PAUSE_MS);
  await delay(pauseMs, undefined, { signal }).catch(() => {});
}
