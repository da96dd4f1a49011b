/** The check of an entry's expiry time. */
import { DatabaseOptionsError } from "./errors.ts";

/** As seconds, these are the years 2001 to 5138. As milliseconds, they end in 1973. */
const EPOCH_SECONDS = { min: 1e9, max: 1e11 } as const;

/** Converts an expiry time to epoch milliseconds. */
export function toEpochMs(expires: number | Date | undefined): number | undefined {
  return expires instanceof Date ? expires.getTime() : expires;
}

/** Whether an expiry time looks like epoch seconds. */
export function isInSeconds(expires: number): boolean {
  return expires >= EPOCH_SECONDS.min && expires < EPOCH_SECONDS.max;
}

/** Refuses an expiry time in seconds, whose entry would be gone at once. */
export function refuseSeconds(expires: number, nowMs: number): void {
  // A test's clock may well stand in 1970.
  if (!isInSeconds(expires) || nowMs < EPOCH_SECONDS.max) return;
  throw new DatabaseOptionsError(
    `\`expires: ${expires}\` is a time in seconds: multiply it by 1,000, or use \`ttlMs\``,
  );
}
