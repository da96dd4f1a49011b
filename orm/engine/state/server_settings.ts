// The settings of PostgreSQL 15 (chapter 20) for logging, the write-ahead log, vacuuming and other machinery that
// the engine does not have. They are checked and shown, and no result depends on them. A folder obeys `fsync`.
import { lazy } from "../catalog/lazy.ts";

/**
 * By the context in which they can change: `name=initial/unit:range`. The range is a list of words,
 * `min..max` for integers or `min...max` for reals.
 */
const TABLES = {
  "superuser": `
    allow_in_place_tablespaces=off backtrace_functions= commit_delay=0:0..100000
    compute_query_id=auto:auto,regress,on,off debug_discard_caches=0:0..0
    dynamic_library_path=$libdir ignore_checksum_failure=off jit_dump_bitcode=off log_duration=off
    log_error_verbosity=default:terse,default,verbose log_executor_stats=off log_lock_waits=off
    log_min_duration_sample=-1/ms:-1.. log_min_duration_statement=-1/ms:-1..
    log_min_error_statement=error:debug5,debug4,debug3,debug2,debug1,info,notice,warning,error,log,fatal,panic
    log_min_messages=warning:debug5,debug4,debug3,debug2,debug1,info,notice,warning,error,log,fatal,panic
    log_parameter_max_length=-1/B:-1..1073741823 log_parser_stats=off log_planner_stats=off
    log_replication_commands=off log_statement=none:none,ddl,mod,all
    log_statement_sample_rate=1:0...1 log_statement_stats=off log_temp_files=-1/kB:-1..
    log_transaction_sample_rate=0:0...1 max_stack_depth=2048/kB:100.. track_activities=on
    track_counts=on track_functions=none:none,pl,all track_io_timing=off track_wal_io_timing=off
    update_process_title=on wal_compression=off:pglz,lz4,zstd,on,off wal_consistency_checking=
    wal_init_zero=on wal_recycle=on zero_damaged_pages=off`,
  "sighup": `
    archive_cleanup_command= archive_command= archive_library= archive_timeout=0/s:0..1073741823
    authentication_timeout=60/s:1..600 autovacuum=on autovacuum_analyze_scale_factor=0.1:0...100
    autovacuum_analyze_threshold=50:0.. autovacuum_naptime=60/s:1..2147483
    autovacuum_vacuum_cost_delay=2/ms:-1...100 autovacuum_vacuum_cost_limit=-1:-1..10000
    autovacuum_vacuum_insert_scale_factor=0.2:0...100 autovacuum_vacuum_insert_threshold=1000:-1..
    autovacuum_vacuum_scale_factor=0.2:0...100 autovacuum_vacuum_threshold=50:0..
    autovacuum_work_mem=-1/kB:-1.. bgwriter_delay=200/ms:10..10000
    bgwriter_flush_after=64/8kB:0..256 bgwriter_lru_maxpages=100:0..1073741823
    bgwriter_lru_multiplier=2:0...10 checkpoint_completion_target=0.9:0...1
    checkpoint_flush_after=32/8kB:0..256 checkpoint_timeout=300/s:30..86400
    checkpoint_warning=30/s:0.. db_user_namespace=off fsync=on full_page_writes=on
    hot_standby_feedback=off krb_caseins_users=off log_autovacuum_min_duration=600000/ms:-1..
    log_checkpoints=on log_destination=stderr log_directory=log log_file_mode=384:0..511
    log_hostname=off log_recovery_conflict_waits=off log_rotation_age=1440/min:0..35791394
    log_rotation_size=10240/kB:0..2097151 log_startup_progress_interval=10000/ms:0..
    log_timezone=UTC log_truncate_on_rotation=off max_pred_locks_per_page=2:0..
    max_pred_locks_per_relation=-2:-2147483648.. max_slot_wal_keep_size=-1/MB:-1..
    max_standby_archive_delay=30000/ms:-1.. max_standby_streaming_delay=30000/ms:-1..
    max_sync_workers_per_subscription=2:0..262143 max_wal_size=1024/MB:2.. min_wal_size=80/MB:2..
    pre_auth_delay=0/s:0..60 primary_conninfo= primary_slot_name= promote_trigger_file=
    remove_temp_files_after_crash=on restart_after_crash=on restore_command=
    synchronous_standby_names=
    trace_recovery_messages=log:debug5,debug4,debug3,debug2,debug1,log,notice,warning,error
    vacuum_defer_cleanup_age=0:0..1000000 wal_keep_size=0/MB:0.. wal_receiver_create_temp_slot=off
    wal_receiver_status_interval=10/s:0..2147483 wal_receiver_timeout=60000/ms:0..
    wal_retrieve_retry_interval=5000/ms:1..
    wal_sync_method=fdatasync:fsync,fdatasync,open_sync,open_datasync
    wal_writer_delay=200/ms:1..10000 wal_writer_flush_after=128/8kB:0..`,
  "postmaster": `
    archive_mode=off:always,on,off autovacuum_freeze_max_age=200000000:100000..2000000000
    autovacuum_max_workers=3:1..262143
    autovacuum_multixact_freeze_max_age=400000000:10000..2000000000 bonjour=off bonjour_name=
    cluster_name= data_sync_retry=off dynamic_shared_memory_type=posix:posix,sysv,mmap
    event_source=PostgreSQL external_pid_file= hot_standby=on huge_page_size=0/kB:0..
    huge_pages=try:off,on,try ignore_invalid_pages=off jit_provider=llvmjit logging_collector=off
    max_connections=100:1..262143 max_files_per_process=1000:64.. max_locks_per_transaction=64:10..
    max_logical_replication_workers=4:0..262143 max_pred_locks_per_transaction=64:10..
    max_replication_slots=10:0..262143 max_wal_senders=10:0..262143 max_worker_processes=8:0..262143
    min_dynamic_shared_memory=0/MB:0.. old_snapshot_threshold=-1/min:-1..86400
    shared_buffers=16384/8kB:16..1073741823 shared_memory_type=mmap:sysv,mmap
    shared_preload_libraries= superuser_reserved_connections=3:0..262143
    track_activity_query_size=1024/B:100..1048576 track_commit_timestamp=off unix_socket_group=
    unix_socket_permissions=511:0..511 wal_buffers=512/8kB:-1..262143
    wal_decode_buffer_size=524288/B:65536..1073741823 wal_level=replica:minimal,replica,logical
    wal_log_hints=off`,
  "user": `
    backend_flush_after=0/8kB:0..256 client_connection_check_interval=0/ms:0..
    commit_siblings=5:0..1000 cursor_tuple_fraction=0.1:0...1 debug_pretty_print=on
    debug_print_parse=off debug_print_plan=off debug_print_rewritten=off geqo_effort=5:1..10
    geqo_generations=0:0.. geqo_pool_size=0:0.. geqo_seed=0:0...1 geqo_selection_bias=2:1.5...2
    gin_fuzzy_search_limit=0:0.. gin_pending_list_limit=4096/kB:64.. jit_expressions=on
    jit_tuple_deforming=on log_parameter_max_length_on_error=0/B:-1..1073741823
    logical_decoding_work_mem=65536/kB:64.. maintenance_io_concurrency=10:0..1000
    recursive_worktable_factor=10:0.001...1e+06 stats_fetch_consistency=cache:none,cache,snapshot
    tcp_keepalives_count=0:0.. tcp_keepalives_idle=0/s:0.. tcp_keepalives_interval=0/s:0..
    tcp_user_timeout=0/ms:0.. trace_notify=off trace_sort=off vacuum_cost_delay=0/ms:0...100
    vacuum_cost_limit=200:1..10000 vacuum_cost_page_dirty=20:0..10000
    vacuum_cost_page_hit=1:0..10000 vacuum_cost_page_miss=2:0..10000
    vacuum_failsafe_age=1600000000:0..2100000000 vacuum_freeze_min_age=50000000:0..1000000000
    vacuum_freeze_table_age=150000000:0..2000000000
    vacuum_multixact_failsafe_age=1600000000:0..2100000000
    vacuum_multixact_freeze_min_age=5000000:0..1000000000
    vacuum_multixact_freeze_table_age=150000000:0..2000000000 wal_sender_timeout=60000/ms:0..
    wal_skip_threshold=2048/kB:0..`,
  "internal": `
    block_size=8192 data_checksums=off data_directory_mode=448 debug_assertions=off
    max_function_args=100 segment_size=131072/8kB shared_memory_size=0/MB
    shared_memory_size_in_huge_pages=-1 wal_block_size=8192 wal_segment_size=16777216/B`,
  "backend": `
    ignore_system_indexes=off post_auth_delay=0/s:0..2147`,
  "superuser-backend": `
    jit_debugging_support=off jit_profiling_support=off log_connections=off log_disconnections=off`,
};

/** Largest first, in bytes or in milliseconds. */
const UNIT_FAMILIES: Record<string, number>[] = [
  { TB: 2 ** 40, GB: 2 ** 30, MB: 2 ** 20, kB: 2 ** 10, B: 1 },
  { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1, us: 0.001 },
];

/** A setting with the facts that `pg_settings` lists. */
export class ServerSetting {
  readonly vartype: "bool" | "enum" | "integer" | "real" | "string";
  readonly choices: string[] | undefined;
  readonly range: [min: number, max: number] | undefined;
  /** The value in the form that SHOW prints. */
  readonly initial: string;
  readonly #units: Record<string, number>;
  readonly #scale: number;

  constructor(readonly context: string, initial: string, readonly unit?: string, range = "") {
    const [min, max] = range.split(/\.{2,3}/);
    if (max !== undefined) this.range = [Number(min), Number(max || 2 ** 31 - 1)];
    else if (range) this.choices = range.split(",");
    this.vartype = this.choices
      ? "enum"
      : range.includes("...")
      ? "real"
      : /^-?\d+$/.test(initial)
      ? "integer"
      : /^(?:on|off)$/.test(initial)
      ? "bool"
      : "string";
    this.#units = UNIT_FAMILIES.find((units) => unit && unit.replace("8", "") in units) ?? {};
    this.#scale = unit === "8kB" ? 8192 : this.#units[unit!] ?? 1;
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

export const serverSettings: () => ReadonlyMap<string, ServerSetting> = lazy(() =>
  new Map(
    Object.entries(TABLES).flatMap(([context, table]) =>
      Array.from(
        table.matchAll(/(\w+)=([^\s/:]*)(?:\/(\w+))?(?::(\S+))?/g),
        ([, name, initial, unit, range]) =>
          [name!, new ServerSetting(context, initial!, unit, range)] as const,
      )
    ),
  )
);
