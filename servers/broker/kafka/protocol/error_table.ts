/** The table "Error Codes" of Kafka's protocol guide, with what the client does about each. */

/**
 * The client's way out of an error. Those that begin with `retry` are Kafka's retriable errors, and
 * each retry asks for the leaders again.
 *
 * - `retry`: until the client's timeout.
 * - `retry_briefly`: for a few attempts, since the cause may be in the data.
 * - `retry_elsewhere`: as `retry` if the partition can move to another broker, and else briefly.
 * - `retry_if_listed`: as `retry` if the cluster lists the partition, so that a wrong name fails at once.
 * - `split`: a batch is sent in halves.
 * - `new_producer`: a batch is sent under a new producer id.
 * - `stored`: an earlier attempt has stored the batch.
 */
export type Recovery =
  | "retry"
  | "retry_briefly"
  | "retry_elsewhere"
  | "retry_if_listed"
  | "split"
  | "new_producer"
  | "stored";

export interface ErrorRule {
  readonly number: number;
  /** Without one, the error is final. */
  readonly recovery?: Recovery;
  /** Whether the write may have happened. A broker can lose the lead after the append, for example. */
  readonly leavesDoubt?: true;
  /** Whether `KafkaError.code` is `error_N`, on which programs rely, in place of the name. */
  readonly isRare?: true;
}

export const ERROR_TABLE = {
  unknown_server_error: { number: -1, leavesDoubt: true },
  offset_out_of_range: { number: 1 },
  corrupt_message: { number: 2, recovery: "retry_briefly" },
  unknown_topic_or_partition: { number: 3, recovery: "retry_if_listed" },
  invalid_fetch_size: { number: 4, isRare: true },
  leader_not_available: { number: 5, recovery: "retry" },
  not_leader_or_follower: { number: 6, recovery: "retry", leavesDoubt: true },
  request_timed_out: { number: 7, recovery: "retry", leavesDoubt: true },
  broker_not_available: { number: 8, isRare: true },
  replica_not_available: { number: 9, recovery: "retry" },
  message_too_large: { number: 10, recovery: "split" },
  stale_controller_epoch: { number: 11, isRare: true },
  offset_metadata_too_large: { number: 12 },
  network_exception: { number: 13, recovery: "retry", leavesDoubt: true },
  coordinator_load_in_progress: { number: 14, recovery: "retry" },
  coordinator_not_available: { number: 15, recovery: "retry", leavesDoubt: true },
  not_coordinator: { number: 16, recovery: "retry", leavesDoubt: true },
  invalid_topic_exception: { number: 17 },
  record_list_too_large: { number: 18, recovery: "split", isRare: true },
  not_enough_replicas: { number: 19, recovery: "retry" },
  not_enough_replicas_after_append: { number: 20, recovery: "retry", leavesDoubt: true },
  invalid_required_acks: { number: 21 },
  illegal_generation: { number: 22 },
  inconsistent_group_protocol: { number: 23 },
  invalid_group_id: { number: 24 },
  unknown_member_id: { number: 25 },
  invalid_session_timeout: { number: 26 },
  rebalance_in_progress: { number: 27 },
  invalid_commit_offset_size: { number: 28, isRare: true },
  topic_authorization_failed: { number: 29, isRare: true },
  group_authorization_failed: { number: 30, isRare: true },
  cluster_authorization_failed: { number: 31, isRare: true },
  invalid_timestamp: { number: 32 },
  unsupported_sasl_mechanism: { number: 33 },
  illegal_sasl_state: { number: 34 },
  unsupported_version: { number: 35 },
  topic_already_exists: { number: 36 },
  invalid_partitions: { number: 37 },
  invalid_replication_factor: { number: 38 },
  invalid_replica_assignment: { number: 39 },
  invalid_config: { number: 40 },
  not_controller: { number: 41, recovery: "retry", leavesDoubt: true },
  invalid_request: { number: 42 },
  unsupported_for_message_format: { number: 43 },
  policy_violation: { number: 44 },
  out_of_order_sequence_number: { number: 45, recovery: "new_producer" },
  duplicate_sequence_number: { number: 46, recovery: "stored", isRare: true },
  invalid_producer_epoch: { number: 47 },
  invalid_txn_state: { number: 48 },
  invalid_producer_id_mapping: { number: 49 },
  invalid_transaction_timeout: { number: 50 },
  concurrent_transactions: { number: 51, recovery: "retry" },
  transaction_coordinator_fenced: { number: 52, isRare: true },
  transactional_id_authorization_failed: { number: 53, isRare: true },
  security_disabled: { number: 54 },
  operation_not_attempted: { number: 55 },
  kafka_storage_error: { number: 56, recovery: "retry_elsewhere", leavesDoubt: true },
  log_dir_not_found: { number: 57 },
  sasl_authentication_failed: { number: 58 },
  unknown_producer_id: { number: 59, recovery: "new_producer", isRare: true },
  reassignment_in_progress: { number: 60, isRare: true },
  delegation_token_auth_disabled: { number: 61, isRare: true },
  delegation_token_not_found: { number: 62, isRare: true },
  delegation_token_owner_mismatch: { number: 63, isRare: true },
  delegation_token_request_not_allowed: { number: 64, isRare: true },
  delegation_token_authorization_failed: { number: 65, isRare: true },
  delegation_token_expired: { number: 66, isRare: true },
  invalid_principal_type: { number: 67, isRare: true },
  non_empty_group: { number: 68 },
  group_id_not_found: { number: 69 },
  fetch_session_id_not_found: { number: 70, recovery: "retry" },
  invalid_fetch_session_epoch: { number: 71, recovery: "retry", isRare: true },
  listener_not_found: { number: 72, recovery: "retry", isRare: true },
  topic_deletion_disabled: { number: 73, isRare: true },
  fenced_leader_epoch: { number: 74, recovery: "retry", isRare: true },
  unknown_leader_epoch: { number: 75, recovery: "retry", isRare: true },
  unsupported_compression_type: { number: 76 },
  stale_broker_epoch: { number: 77, isRare: true },
  offset_not_available: { number: 78, recovery: "retry", isRare: true },
  member_id_required: { number: 79 },
  preferred_leader_not_available: { number: 80, recovery: "retry", isRare: true },
  group_max_size_reached: { number: 81 },
  fenced_instance_id: { number: 82 },
  eligible_leaders_not_available: { number: 83, recovery: "retry", isRare: true },
  election_not_needed: { number: 84, recovery: "retry" },
  no_reassignment_in_progress: { number: 85 },
  group_subscribed_to_topic: { number: 86 },
  invalid_record: { number: 87 },
  unstable_offset_commit: { number: 88, recovery: "retry" },
  throttling_quota_exceeded: { number: 89, recovery: "retry", isRare: true },
  producer_fenced: { number: 90 },
  resource_not_found: { number: 91, isRare: true },
  duplicate_resource: { number: 92, isRare: true },
  unacceptable_credential: { number: 93, isRare: true },
  inconsistent_voter_set: { number: 94, isRare: true },
  invalid_update_version: { number: 95, isRare: true },
  feature_update_failed: { number: 96, isRare: true },
  principal_deserialization_failure: { number: 97, isRare: true },
  snapshot_not_found: { number: 98, isRare: true },
  position_out_of_range: { number: 99, isRare: true },
  unknown_topic_id: { number: 100, recovery: "retry_if_listed" },
  duplicate_broker_registration: { number: 101, isRare: true },
  broker_id_not_registered: { number: 102, isRare: true },
  inconsistent_topic_id: { number: 103, recovery: "retry", isRare: true },
  inconsistent_cluster_id: { number: 104, isRare: true },
  transactional_id_not_found: { number: 105 },
  fetch_session_topic_id_error: { number: 106, recovery: "retry", isRare: true },
  ineligible_replica: { number: 107, isRare: true },
  new_leader_elected: { number: 108, isRare: true },
  offset_moved_to_tiered_storage: { number: 109, isRare: true },
  fenced_member_epoch: { number: 110 },
  unreleased_instance_id: { number: 111 },
  unsupported_assignor: { number: 112 },
  stale_member_epoch: { number: 113 },
  mismatched_endpoint_type: { number: 114 },
  unsupported_endpoint_type: { number: 115 },
  unknown_controller_id: { number: 116, isRare: true },
  unknown_subscription_id: { number: 117, isRare: true },
  telemetry_too_large: { number: 118, isRare: true },
  invalid_registration: { number: 119, isRare: true },
  transaction_abortable: { number: 120, isRare: true },
  invalid_record_state: { number: 121, isRare: true },
  share_session_not_found: { number: 122, recovery: "retry", isRare: true },
  invalid_share_session_epoch: { number: 123, recovery: "retry", isRare: true },
  fenced_state_epoch: { number: 124, isRare: true },
  invalid_voter_key: { number: 125, isRare: true },
  duplicate_voter: { number: 126, isRare: true },
  voter_not_found: { number: 127, isRare: true },
  invalid_regular_expression: { number: 128 },
  rebootstrap_required: { number: 129, isRare: true },
  streams_invalid_topology: { number: 130, isRare: true },
  streams_invalid_topology_epoch: { number: 131, isRare: true },
  streams_topology_fenced: { number: 132, isRare: true },
  share_session_limit_reached: { number: 133, recovery: "retry", isRare: true },
} as const satisfies Record<string, ErrorRule>;

/** The client's limits. */
export const CLIENT_LIMITS = {
  backoff: { baseMs: 10, maxMs: 500, jitter: 0.5 },
  /** With that backoff, these take about two seconds. */
  briefRetries: 9,
  /** Connections that a broker may drop before `connect()` gives up. */
  greetingRetries: 4,
  /** New producer ids for one batch. */
  renewals: 5,
  /** Below the 1 MiB that brokers take by default. */
  batchBytes: 900_000,
} as const;
