/** Tells the failures after which a write may still have happened. */
import { KafkaError, ruleOf } from "../kafka/protocol/kafka_error.ts";

/** The failures of requests that had no connection to leave on. */
export const unsentErrors: WeakSet<Error> = new WeakSet();

/** Whether a write that was sent may have taken effect in spite of this error. */
export function leavesDoubt(error: unknown): boolean {
  if (unsentErrors.has(error as Error)) return false;
  if (error instanceof KafkaError && error.code === "closed") return true;
  return ruleOf(error)?.leavesDoubt === true;
}

/** Returns a marked copy of an error, since writes that never left may share the original. */
export function inDoubt(error: unknown): unknown {
  if (!(error instanceof KafkaError) || error.isOutcomeUnknown) return error;

  const message = `${error.message}; the write may have taken effect`;
  return new KafkaError(error.code, message, { cause: error.cause, isOutcomeUnknown: true });
}
