/** Keeps the failures of users' callbacks from ending the process. */
import { callSafely } from "../../_internal/call_safely.ts";
import { describeError } from "../../_internal/log_text.ts";

/** Makes the function that prints the failure of a callback for which nobody waits. */
export function reportCallback(name: string): (error: unknown) => void {
  return (error) => console.error(`The callback "${name}" failed: ${describeError(error)}`);
}

/**
 * Passes on the result of a callback that should be synchronous. If it is a promise after all, its
 * rejection is dropped, and so does not end the process.
 */
export function unawaited<Result>(result: Result): Result {
  callSafely(() => result);
  return result;
}
