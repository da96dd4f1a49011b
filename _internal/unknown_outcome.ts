/** How stores say that a write which has failed may have happened all the same. */

/** The sentence in the error's message, which also reaches the clients of every protocol. */
export const UNKNOWN_OUTCOME = "This write may or may not have been stored";

/** Whether an error leaves open if its write has happened. */
export function isOutcomeUnknown(error: unknown): boolean {
  return (error as { isOutcomeUnknown?: unknown } | undefined)?.isOutcomeUnknown === true;
}
