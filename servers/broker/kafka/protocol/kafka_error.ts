/** Kafka's error codes that the broker gives, or on which the client acts. */
export const ERRORS = {
  unknown_server_error: -1,
  offset_out_of_range: 1,
  corrupt_message: 2,
  unknown_topic_or_partition: 3,
  leader_not_available: 5,
  not_leader_or_follower: 6,
  request_timed_out: 7,
  replica_not_available: 9,
  message_too_large: 10,
  offset_metadata_too_large: 12,
  network_exception: 13,
  coordinator_load_in_progress: 14,
  coordinator_not_available: 15,
  not_coordinator: 16,
  invalid_topic_exception: 17,
  not_enough_replicas: 19,
  not_enough_replicas_after_append: 20,
  invalid_required_acks: 21,
  illegal_generation: 22,
  inconsistent_group_protocol: 23,
  invalid_group_id: 24,
  unknown_member_id: 25,
  invalid_session_timeout: 26,
  rebalance_in_progress: 27,
  invalid_timestamp: 32,
  unsupported_sasl_mechanism: 33,
  illegal_sasl_state: 34,
  unsupported_version: 35,
  topic_already_exists: 36,
  invalid_partitions: 37,
  invalid_replication_factor: 38,
  invalid_replica_assignment: 39,
  invalid_config: 40,
  not_controller: 41,
  invalid_request: 42,
  unsupported_for_message_format: 43,
  policy_violation: 44,
  out_of_order_sequence_number: 45,
  invalid_producer_epoch: 47,
  invalid_txn_state: 48,
  invalid_producer_id_mapping: 49,
  invalid_transaction_timeout: 50,
  concurrent_transactions: 51,
  security_disabled: 54,
  operation_not_attempted: 55,
  kafka_storage_error: 56,
  log_dir_not_found: 57,
  sasl_authentication_failed: 58,
  non_empty_group: 68,
  group_id_not_found: 69,
  fetch_session_id_not_found: 70,
  unsupported_compression_type: 76,
  member_id_required: 79,
  group_max_size_reached: 81,
  fenced_instance_id: 82,
  election_not_needed: 84,
  no_reassignment_in_progress: 85,
  group_subscribed_to_topic: 86,
  invalid_record: 87,
  unstable_offset_commit: 88,
  producer_fenced: 90,
  unknown_topic_id: 100,
  transactional_id_not_found: 105,
  fenced_member_epoch: 110,
  unreleased_instance_id: 111,
  unsupported_assignor: 112,
  stale_member_epoch: 113,
  mismatched_endpoint_type: 114,
  unsupported_endpoint_type: 115,
  invalid_regular_expression: 128,
} as const;

export type ErrorName = keyof typeof ERRORS;

/** An error of Kafka's protocol, or a failure to reach a broker. */
export class KafkaError extends Error {
  /** Always `KafkaError`. */
  override readonly name = "KafkaError";
  /**
   * Kafka's name for it in lower case, such as `topic_already_exists`, or `error_N` for a rare one.
   * A broker that is down is `network_exception`, and a client that was closed is `closed`.
   */
  readonly code: string;
  /** Whether a write may have taken effect, wholly or in part. If false, it certainly has not. */
  readonly isOutcomeUnknown: boolean;

  /** Makes an error with a code. */
  constructor(
    code: string,
    message: string,
    options?: ErrorOptions & { isOutcomeUnknown?: boolean },
  ) {
    super(message, options);
    this.code = code;
    this.isOutcomeUnknown = options?.isOutcomeUnknown ?? false;
  }
}

/** Makes the error with which a broker answers. */
export function refusal(code: ErrorName, message: string = code.replaceAll("_", " ")): KafkaError {
  return new KafkaError(code, message);
}

/** Tells whether something is a `KafkaError` with one of some codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorName[]): boolean {
  return error instanceof KafkaError && codes.includes(error.code as ErrorName);
}

/** Throws the error of a part of a response, if it has one. */
export function check(action: string, part: { error: number; message?: string | null }): void {
  if (part.error === 0) return;
  const code = Object.entries(ERRORS).find(([, number]) => number === part.error)?.[0] ??
    `error_${part.error}`;
  throw new KafkaError(code, `Cannot ${action}: ${part.message || code.replaceAll("_", " ")}`);
}
