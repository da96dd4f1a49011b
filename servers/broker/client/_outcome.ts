/** Tells the failures after which a write may still have happened. */
import { hasCode, KafkaError } from "../kafka/protocol/kafka_error.ts";

/** Whether a write that was sent may have taken effect in spite of this error. */
export function leavesDoubt(error: unknown): boolean {
  if (error instanceof KafkaError && error.code === "closed") return true;

  // A broker also says that it does not lead when it has lost the lead after the append.
  return hasCode(
    error,
    "network_exception",
    "request_timed_out",
    "not_leader_or_follower",
    "not_controller",
    "not_coordinator",
    "coordinator_not_available",
    "not_enough_replicas_after_append",
    "kafka_storage_error",
    "unknown_server_error",
  );
}

/** Returns a marked copy of an error, since writes that never left may share the original. */
export function inDoubt(error: unknown): unknown {
  if (!(error instanceof KafkaError) || error.isOutcomeUnknown) return error;

  const message = `${error.message}; the write may have taken effect`;
  return new KafkaError(error.code, message, { cause: error.cause, isOutcomeUnknown: true });
}
