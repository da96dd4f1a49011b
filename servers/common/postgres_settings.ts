/** Names and defaults of PostgreSQL's settings that both the engine and those who start it need. */

/** The startup parameter in which a client may send a server's `localSecret`. */
export const LOCAL_SECRET_PARAMETER = "groundwork.local_secret";

/** The order of strings, unless an image or a setting names a locale. */
export const DEFAULT_LOCALE = "C";
/** The locale that orders by code point, and knows the cases of all letters. */
export const UNICODE_LOCALE = "C.UTF-8";
/** `max_prepared_transactions`. PostgreSQL's own default is 0. */
export const DEFAULT_PREPARED_TRANSACTIONS = 100;

/** Returns the locale of upper and lower case where only that of the order is given. */
export function defaultCtypeOf(locale: string): string {
  return locale === DEFAULT_LOCALE ? UNICODE_LOCALE : locale;
}

/** The settings that have come since version 13, or have gone since 9.6. */
const RANGES: readonly { first: number; last?: number; names: readonly string[] }[] = [
  { first: 9, last: 9, names: ["min_parallel_relation_size", "sql_inheritance"] },
  { first: 9, last: 10, names: ["replacement_sort_tuples"] },
  { first: 9, last: 12, names: ["wal_keep_segments"] },
  { first: 9, last: 13, names: ["operator_precedence_warning"] },
  { first: 9, last: 14, names: ["stats_temp_directory"] },
  { first: 9, last: 15, names: ["force_parallel_mode", "vacuum_defer_cleanup_age"] },
  {
    first: 9,
    last: 16,
    names: ["db_user_namespace", "old_snapshot_threshold", "trace_recovery_messages"],
  },
  { first: 9, last: 17, names: ["extension_destdir"] },
  { first: 11, last: 13, names: ["vacuum_cleanup_index_scale_factor"] },
  { first: 12, last: 15, names: ["promote_trigger_file"] },
  { first: 13, names: ["output_plugin_libraries", "restrict_nonsystem_relation_kind"] },
  {
    first: 14,
    names: [
      "client_connection_check_interval",
      "compute_query_id",
      "default_toast_compression",
      "enable_async_append",
      "enable_memoize",
      "huge_page_size",
      "idle_session_timeout",
      "log_recovery_conflict_waits",
      "min_dynamic_shared_memory",
      "recovery_init_sync_method",
      "ssl_crl_dir",
      "track_wal_io_timing",
      "vacuum_failsafe_age",
      "vacuum_multixact_failsafe_age",
    ],
  },
  {
    first: 15,
    names: [
      "archive_library",
      "log_startup_progress_interval",
      "recovery_prefetch",
      "recursive_worktable_factor",
      "stats_fetch_consistency",
      "wal_decode_buffer_size",
    ],
  },
  {
    first: 16,
    names: [
      "createrole_self_grant",
      "debug_io_direct",
      "debug_logical_replication_streaming",
      "debug_parallel_query",
      "enable_presorted_aggregate",
      "file_extend_method",
      "gss_accept_delegation",
      "icu_validation_level",
      "max_parallel_apply_workers_per_subscription",
      "reserved_connections",
      "scram_iterations",
      "send_abort_for_crash",
      "send_abort_for_kill",
      "vacuum_buffer_usage_limit",
    ],
  },
  {
    first: 17,
    names: [
      "allow_alter_system",
      "commit_timestamp_buffers",
      "enable_group_by_reordering",
      "event_triggers",
      "io_combine_limit",
      "max_notify_queue_pages",
      "multixact_member_buffers",
      "multixact_offset_buffers",
      "notify_buffers",
      "serializable_buffers",
      "subtransaction_buffers",
      "summarize_wal",
      "sync_replication_slots",
      "synchronized_standby_slots",
      "trace_connection_negotiation",
      "transaction_buffers",
      "transaction_timeout",
      "wal_summary_keep_time",
    ],
  },
  {
    first: 18,
    names: [
      "autovacuum_vacuum_max_threshold",
      "autovacuum_worker_slots",
      "enable_distinct_reordering",
      "enable_self_join_elimination",
      "extension_control_path",
      "file_copy_method",
      "idle_replication_slot_timeout",
      "io_max_combine_limit",
      "io_max_concurrency",
      "io_method",
      "io_workers",
      "log_lock_failures",
      "max_active_replication_origins",
      "md5_password_warnings",
      "oauth_validator_libraries",
      "ssl_groups",
      "ssl_tls13_ciphers",
      "track_cost_delay_timing",
      "vacuum_max_eager_freeze_failure_rate",
      "vacuum_truncate",
    ],
  },
];

/** Returns whether a major version has a setting, or undefined for a name that all versions have, or none. */
export function versionHasSetting(version: number, name: string): boolean | undefined {
  const range = RANGES.find(({ names }) => names.includes(name));
  return range && range.first <= version && version <= (range.last ?? Infinity);
}
