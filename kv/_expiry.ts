/** The check of an entry's expiry time. */
import { DatabaseOptionsError } from "./errors.ts";

/** As seconds, these are the years 2001 to 5138. As milliseconds, they end in 1973. */
const EPOCH_SECONDS = { min: 1e9, max: 1e11 } as const;

/** Refuses an expiry time in seconds, whose entry would be gone at once. */
export function refuseSeconds(expires: number, nowMs: number): void {
  const { min, max } = EPOCH_SECONDS;
  const isInSeconds = expires >= min && expires < max;
  // A test's clock may well stand in 1970.
  if (!isInSeconds || nowMs < max) return;
  throw new DatabaseOptionsError(
    `\`expires: ${expires}\` is a time in seconds: multiply it by 1,000, or use \`ttlMs\``,
  );
}
