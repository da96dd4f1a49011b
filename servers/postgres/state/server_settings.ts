// The settings of PostgreSQL 15 (chapter 20) for logging, the write-ahead log, vacuuming and other
// machinery that the engine does not have. They are checked and shown, and no result depends on
// them. A folder obeys `fsync`.
import { lazy } from "../catalog/lazy.ts";

interface Definition {
  /** The value as `pg_settings` lists it, which is a number of `unit` if there is a unit. */
  initial: string;
  unit?: string | undefined;
  /** The values of an enumeration. */
  choices?: string[];
  /** The least value of a number that can be set. */
  min?: number;
  /** The greatest value; by default, the greatest integer of 32 bits. */
  max?: number;
  /** Whether a number may have a fraction. */
  isReal?: boolean;
}

const MAX_INTEGER = 2 ** 31 - 1;
const LOG_LEVELS = [
  "debug5",
  "debug4",
  "debug3",
  "debug2",
  "debug1",
  "info",
  "notice",
  "warning",
  "error",
  "log",
  "fatal",
  "panic",
];

/** The settings by the context in which they can change. Most sessions never need them. */
function definitionsByContext(): Record<string, Record<string, Definition>> {
  return {
    superuser: {
      allow_in_place_tablespaces: { initial: "off" },
      backtrace_functions: { initial: "" },
      commit_delay: { initial: "0", min: 0, max: 100_000 },
      compute_query_id: { initial: "auto", choices: ["auto", "regress", "on", "off"] },
      debug_discard_caches: { initial: "0", min: 0, max: 0 },
      dynamic_library_path: { initial: "$libdir" },
      ignore_checksum_failure: { initial: "off" },
      jit_dump_bitcode: { initial: "off" },
      log_duration: { initial: "off" },
      log_error_verbosity: { initial: "default", choices: ["terse", "default", "verbose"] },
      log_executor_stats: { initial: "off" },
      log_lock_waits: { initial: "off" },
      log_min_duration_sample: { initial: "-1", unit: "ms", min: -1 },
      log_min_duration_statement: { initial: "-1", unit: "ms", min: -1 },
      log_min_error_statement: { initial: "error", choices: LOG_LEVELS },
      log_min_messages: { initial: "warning", choices: LOG_LEVELS },
      log_parameter_max_length: { initial: "-1", unit: "B", min: -1, max: 1_073_741_823 },
      log_parser_stats: { initial: "off" },
      log_planner_stats: { initial: "off" },
      log_replication_commands: { initial: "off" },
      log_statement: { initial: "none", choices: ["none", "ddl", "mod", "all"] },
      log_statement_sample_rate: { initial: "1", min: 0, max: 1, isReal: true },
      log_statement_stats: { initial: "off" },
      log_temp_files: { initial: "-1", unit: "kB", min: -1 },
      log_transaction_sample_rate: { initial: "0", min: 0, max: 1, isReal: true },
      max_stack_depth: { initial: "2048", unit: "kB", min: 100 },
      track_activities: { initial: "on" },
      track_counts: { initial: "on" },
      track_functions: { initial: "none", choices: ["none", "pl", "all"] },
      track_io_timing: { initial: "off" },
      track_wal_io_timing: { initial: "off" },
      update_process_title: { initial: "on" },
      wal_compression: { initial: "off", choices: ["pglz", "lz4", "zstd", "on", "off"] },
      wal_consistency_checking: { initial: "" },
      wal_init_zero: { initial: "on" },
      wal_recycle: { initial: "on" },
      zero_damaged_pages: { initial: "off" },
    },
    sighup: {
      archive_cleanup_command: { initial: "" },
      archive_command: { initial: "" },
      archive_library: { initial: "" },
      archive_timeout: { initial: "0", unit: "s", min: 0, max: 1_073_741_823 },
      authentication_timeout: { initial: "60", unit: "s", min: 1, max: 600 },
      autovacuum: { initial: "on" },
      autovacuum_analyze_scale_factor: { initial: "0.1", min: 0, max: 100, isReal: true },
      autovacuum_analyze_threshold: { initial: "50", min: 0 },
      autovacuum_naptime: { initial: "60", unit: "s", min: 1, max: 2_147_483 },
      autovacuum_vacuum_cost_delay: { initial: "2", unit: "ms", min: -1, max: 100, isReal: true },
      autovacuum_vacuum_cost_limit: { initial: "-1", min: -1, max: 10_000 },
      autovacuum_vacuum_insert_scale_factor: { initial: "0.2", min: 0, max: 100, isReal: true },
      autovacuum_vacuum_insert_threshold: { initial: "1000", min: -1 },
      autovacuum_vacuum_scale_factor: { initial: "0.2", min: 0, max: 100, isReal: true },
      autovacuum_vacuum_threshold: { initial: "50", min: 0 },
      autovacuum_work_mem: { initial: "-1", unit: "kB", min: -1 },
      bgwriter_delay: { initial: "200", unit: "ms", min: 10, max: 10_000 },
      bgwriter_flush_after: { initial: "64", unit: "8kB", min: 0, max: 256 },
      bgwriter_lru_maxpages: { initial: "100", min: 0, max: 1_073_741_823 },
      bgwriter_lru_multiplier: { initial: "2", min: 0, max: 10, isReal: true },
      checkpoint_completion_target: { initial: "0.9", min: 0, max: 1, isReal: true },
      checkpoint_flush_after: { initial: "32", unit: "8kB", min: 0, max: 256 },
      checkpoint_timeout: { initial: "300", unit: "s", min: 30, max: 86_400 },
      checkpoint_warning: { initial: "30", unit: "s", min: 0 },
      db_user_namespace: { initial: "off" },
      fsync: { initial: "on" },
      full_page_writes: { initial: "on" },
      hot_standby_feedback: { initial: "off" },
      krb_caseins_users: { initial: "off" },
      log_autovacuum_min_duration: { initial: "600000", unit: "ms", min: -1 },
      log_checkpoints: { initial: "on" },
      log_destination: { initial: "stderr" },
      log_directory: { initial: "log" },
      log_file_mode: { initial: "384", min: 0, max: 511 },
      log_hostname: { initial: "off" },
      log_recovery_conflict_waits: { initial: "off" },
      log_rotation_age: { initial: "1440", unit: "min", min: 0, max: 35_791_394 },
      log_rotation_size: { initial: "10240", unit: "kB", min: 0, max: 2_097_151 },
      log_startup_progress_interval: { initial: "10000", unit: "ms", min: 0 },
      log_timezone: { initial: "UTC" },
      log_truncate_on_rotation: { initial: "off" },
      max_pred_locks_per_page: { initial: "2", min: 0 },
      max_pred_locks_per_relation: { initial: "-2", min: -2_147_483_648 },
      max_slot_wal_keep_size: { initial: "-1", unit: "MB", min: -1 },
      max_standby_archive_delay: { initial: "30000", unit: "ms", min: -1 },
      max_standby_streaming_delay: { initial: "30000", unit: "ms", min: -1 },
      max_sync_workers_per_subscription: { initial: "2", min: 0, max: 262_143 },
      max_wal_size: { initial: "1024", unit: "MB", min: 2 },
      min_wal_size: { initial: "80", unit: "MB", min: 2 },
      pre_auth_delay: { initial: "0", unit: "s", min: 0, max: 60 },
      primary_conninfo: { initial: "" },
      primary_slot_name: { initial: "" },
      promote_trigger_file: { initial: "" },
      remove_temp_files_after_crash: { initial: "on" },
      restart_after_crash: { initial: "on" },
      restore_command: { initial: "" },
      synchronous_standby_names: { initial: "" },
      trace_recovery_messages: {
        initial: "log",
        choices: [
          "debug5",
          "debug4",
          "debug3",
          "debug2",
          "debug1",
          "log",
          "notice",
          "warning",
          "error",
        ],
      },
      vacuum_defer_cleanup_age: { initial: "0", min: 0, max: 1_000_000 },
      wal_keep_size: { initial: "0", unit: "MB", min: 0 },
      wal_receiver_create_temp_slot: { initial: "off" },
      wal_receiver_status_interval: { initial: "10", unit: "s", min: 0, max: 2_147_483 },
      wal_receiver_timeout: { initial: "60000", unit: "ms", min: 0 },
      wal_retrieve_retry_interval: { initial: "5000", unit: "ms", min: 1 },
      wal_sync_method: {
        initial: "fdatasync",
        choices: ["fsync", "fdatasync", "open_sync", "open_datasync"],
      },
      wal_writer_delay: { initial: "200", unit: "ms", min: 1, max: 10_000 },
      wal_writer_flush_after: { initial: "128", unit: "8kB", min: 0 },
    },
    postmaster: {
      archive_mode: { initial: "off", choices: ["always", "on", "off"] },
      autovacuum_freeze_max_age: { initial: "200000000", min: 100_000, max: 2_000_000_000 },
      autovacuum_max_workers: { initial: "3", min: 1, max: 262_143 },
      autovacuum_multixact_freeze_max_age: {
        initial: "400000000",
        min: 10_000,
        max: 2_000_000_000,
      },
      bonjour: { initial: "off" },
      bonjour_name: { initial: "" },
      cluster_name: { initial: "" },
      data_sync_retry: { initial: "off" },
      dynamic_shared_memory_type: { initial: "posix", choices: ["posix", "sysv", "mmap"] },
      event_source: { initial: "PostgreSQL" },
      external_pid_file: { initial: "" },
      hot_standby: { initial: "on" },
      huge_page_size: { initial: "0", unit: "kB", min: 0 },
      huge_pages: { initial: "try", choices: ["off", "on", "try"] },
      ignore_invalid_pages: { initial: "off" },
      jit_provider: { initial: "llvmjit" },
      logging_collector: { initial: "off" },
      max_connections: { initial: "100", min: 1, max: 262_143 },
      max_files_per_process: { initial: "1000", min: 64 },
      max_locks_per_transaction: { initial: "64", min: 10 },
      max_logical_replication_workers: { initial: "4", min: 0, max: 262_143 },
      max_pred_locks_per_transaction: { initial: "64", min: 10 },
      max_replication_slots: { initial: "10", min: 0, max: 262_143 },
      max_wal_senders: { initial: "10", min: 0, max: 262_143 },
      max_worker_processes: { initial: "8", min: 0, max: 262_143 },
      min_dynamic_shared_memory: { initial: "0", unit: "MB", min: 0 },
      old_snapshot_threshold: { initial: "-1", unit: "min", min: -1, max: 86_400 },
      shared_buffers: { initial: "16384", unit: "8kB", min: 16, max: 1_073_741_823 },
      shared_memory_type: { initial: "mmap", choices: ["sysv", "mmap"] },
      shared_preload_libraries: { initial: "" },
      superuser_reserved_connections: { initial: "3", min: 0, max: 262_143 },
      track_activity_query_size: { initial: "1024", unit: "B", min: 100, max: 1_048_576 },
      track_commit_timestamp: { initial: "off" },
      unix_socket_group: { initial: "" },
      unix_socket_permissions: { initial: "511", min: 0, max: 511 },
      wal_buffers: { initial: "512", unit: "8kB", min: -1, max: 262_143 },
      wal_decode_buffer_size: { initial: "524288", unit: "B", min: 65_536, max: 1_073_741_823 },
      wal_level: { initial: "replica", choices: ["minimal", "replica", "logical"] },
      wal_log_hints: { initial: "off" },
    },
    user: {
      backend_flush_after: { initial: "0", unit: "8kB", min: 0, max: 256 },
      client_connection_check_interval: { initial: "0", unit: "ms", min: 0 },
      commit_siblings: { initial: "5", min: 0, max: 1000 },
      cursor_tuple_fraction: { initial: "0.1", min: 0, max: 1, isReal: true },
      debug_pretty_print: { initial: "on" },
      debug_print_parse: { initial: "off" },
      debug_print_plan: { initial: "off" },
      debug_print_rewritten: { initial: "off" },
      geqo_effort: { initial: "5", min: 1, max: 10 },
      geqo_generations: { initial: "0", min: 0 },
      geqo_pool_size: { initial: "0", min: 0 },
      geqo_seed: { initial: "0", min: 0, max: 1, isReal: true },
      geqo_selection_bias: { initial: "2", min: 1.5, max: 2, isReal: true },
      gin_fuzzy_search_limit: { initial: "0", min: 0 },
      gin_pending_list_limit: { initial: "4096", unit: "kB", min: 64 },
      jit_expressions: { initial: "on" },
      jit_tuple_deforming: { initial: "on" },
      log_parameter_max_length_on_error: { initial: "0", unit: "B", min: -1, max: 1_073_741_823 },
      logical_decoding_work_mem: { initial: "65536", unit: "kB", min: 64 },
      maintenance_io_concurrency: { initial: "10", min: 0, max: 1000 },
      recursive_worktable_factor: { initial: "10", min: 0.001, max: 1_000_000, isReal: true },
      stats_fetch_consistency: { initial: "cache", choices: ["none", "cache", "snapshot"] },
      tcp_keepalives_count: { initial: "0", min: 0 },
      tcp_keepalives_idle: { initial: "0", unit: "s", min: 0 },
      tcp_keepalives_interval: { initial: "0", unit: "s", min: 0 },
      tcp_user_timeout: { initial: "0", unit: "ms", min: 0 },
      trace_notify: { initial: "off" },
      trace_sort: { initial: "off" },
      vacuum_cost_delay: { initial: "0", unit: "ms", min: 0, max: 100, isReal: true },
      vacuum_cost_limit: { initial: "200", min: 1, max: 10_000 },
      vacuum_cost_page_dirty: { initial: "20", min: 0, max: 10_000 },
      vacuum_cost_page_hit: { initial: "1", min: 0, max: 10_000 },
      vacuum_cost_page_miss: { initial: "2", min: 0, max: 10_000 },
      vacuum_failsafe_age: { initial: "1600000000", min: 0, max: 2_100_000_000 },
      vacuum_freeze_min_age: { initial: "50000000", min: 0, max: 1_000_000_000 },
      vacuum_freeze_table_age: { initial: "150000000", min: 0, max: 2_000_000_000 },
      vacuum_multixact_failsafe_age: { initial: "1600000000", min: 0, max: 2_100_000_000 },
      vacuum_multixact_freeze_min_age: { initial: "5000000", min: 0, max: 1_000_000_000 },
      vacuum_multixact_freeze_table_age: { initial: "150000000", min: 0, max: 2_000_000_000 },
      wal_sender_timeout: { initial: "60000", unit: "ms", min: 0 },
      wal_skip_threshold: { initial: "2048", unit: "kB", min: 0 },
    },
    internal: {
      block_size: { initial: "8192" },
      data_checksums: { initial: "off" },
      data_directory_mode: { initial: "448" },
      debug_assertions: { initial: "off" },
      max_function_args: { initial: "100" },
      segment_size: { initial: "131072", unit: "8kB" },
      shared_memory_size: { initial: "0", unit: "MB" },
      shared_memory_size_in_huge_pages: { initial: "-1" },
      wal_block_size: { initial: "8192" },
      wal_segment_size: { initial: "16777216", unit: "B" },
    },
    backend: {
      ignore_system_indexes: { initial: "off" },
      post_auth_delay: { initial: "0", unit: "s", min: 0, max: 2147 },
    },
    "superuser-backend": {
      jit_debugging_support: { initial: "off" },
      jit_profiling_support: { initial: "off" },
      log_connections: { initial: "off" },
      log_disconnections: { initial: "off" },
    },
  };
}

/** Largest first, in bytes or in milliseconds. */
const UNIT_FAMILIES: Record<string, number>[] = [
  { TB: 2 ** 40, GB: 2 ** 30, MB: 2 ** 20, kB: 2 ** 10, B: 1 },
  { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1, us: 0.001 },
];

const BLOCK_BYTES = 8192;

type SettingType = "bool" | "enum" | "integer" | "real" | "string";

function typeOf({ initial, choices, isReal }: Definition): SettingType {
  if (choices) return "enum";
  if (isReal) return "real";
  if (/^-?\d+$/.test(initial)) return "integer";
  return initial === "on" || initial === "off" ? "bool" : "string";
}

/** A setting with the facts that `pg_settings` lists. */
export class ServerSetting {
  readonly vartype: SettingType;
  readonly unit: string | undefined;
  readonly choices: string[] | undefined;
  readonly range: [min: number, max: number] | undefined;
  /** The value in the form that SHOW prints. */
  readonly initial: string;
  readonly #units: Record<string, number>;
  readonly #scale: number;

  constructor(readonly context: string, definition: Definition) {
    const { initial, unit, choices, min, max = MAX_INTEGER } = definition;
    this.vartype = typeOf(definition);
    this.unit = unit;
    this.choices = choices;
    this.range = min === undefined ? undefined : [min, max];

    this.#units = UNIT_FAMILIES.find((units) => unit && unit.replace("8", "") in units) ?? {};
    this.#scale = unit === "8kB" ? BLOCK_BYTES : this.#units[unit!] ?? 1;
    this.initial = unit ? this.#format(Number(initial)) : initial;
  }

  /** An amount such as `2MB` in the setting's own unit; NaN if it is not one. */
  amountOf(text: string): number {
    const [, digits, unit] = /^\s*([-+]?[\d.]+(?:e[-+]?\d+)?)\s*([a-z]+)?\s*$/i.exec(text) ?? [];
    const amount = Number(digits) * (unit ? this.#units[unit]! / this.#scale : 1);
    return this.vartype === "real" ? amount : Math.round(amount);
  }

  /** The form that SHOW prints, unless the value is invalid. Booleans come as `on` or `off`. */
  normalize(value: string): string | undefined {
    if (this.choices) return this.choices.find((choice) => choice === value.toLowerCase());
    if (!this.range) return value;
    const amount = this.amountOf(value);
    return amount >= this.range[0] && amount <= this.range[1] ? this.#format(amount) : undefined;
  }

  #format(amount: number): string {
    if (amount <= 0 || !this.unit) return String(amount);
    const total = amount * this.#scale;
    const [unit, size] =
      Object.entries(this.#units).find(([, size]) => Number.isInteger(total / size)) ??
        [this.unit, this.#scale];
    return total / size + unit;
  }
}

export const serverSettings: () => ReadonlyMap<string, ServerSetting> = lazy(() => {
  const settings = new Map<string, ServerSetting>();
  for (const [context, definitions] of Object.entries(definitionsByContext())) {
    for (const [name, definition] of Object.entries(definitions)) {
      settings.set(name, new ServerSetting(context, definition));
    }
  }
  return settings;
});
