// The built-in functions, and those of bundled extensions, that PUBLIC may not execute until it is granted. They
// are the rows of `pg_proc` with a `proacl` in PostgreSQL 15.18 and 18. All forms of a name have the same list.

/** The OIDs of predefined roles. shared_objects.ts, which has them all, needs this file's importer. */
const MONITOR = 3373, READ_ALL_STATS = 3375, STAT_SCAN_TABLES = 3377;

/** By the predefined role that may execute them beside superusers. */
const GROUPS: [role: number | undefined, names: string[]][] = [
  [undefined, [
    "bt_index_check",
    "bt_index_parent_check",
    "dblink_connect_u",
    "lo_export",
    "lo_import",
    "pg_backup_start",
    "pg_backup_stop",
    "pg_config",
    "pg_create_restore_point",
    "pg_current_logfile",
    "pg_hba_file_rules",
    "pg_ident_file_mappings",
    "pg_log_backend_memory_contexts",
    "pg_log_standby_snapshot",
    "pg_ls_dir",
    "pg_promote",
    "pg_read_binary_file",
    "pg_read_file",
    "pg_reload_conf",
    "pg_replication_origin_advance",
    "pg_replication_origin_create",
    "pg_replication_origin_drop",
    "pg_replication_origin_oid",
    "pg_replication_origin_progress",
    "pg_replication_origin_session_is_setup",
    "pg_replication_origin_session_progress",
    "pg_replication_origin_session_reset",
    "pg_replication_origin_session_setup",
    "pg_replication_origin_xact_reset",
    "pg_replication_origin_xact_setup",
    "pg_rotate_logfile",
    "pg_show_all_file_settings",
    "pg_show_replication_origin_status",
    "pg_stat_file",
    "pg_stat_have_stats",
    "pg_stat_reset",
    "pg_stat_reset_backend_stats",
    "pg_stat_reset_replication_slot",
    "pg_stat_reset_shared",
    "pg_stat_reset_single_function_counters",
    "pg_stat_reset_single_table_counters",
    "pg_stat_reset_slru",
    "pg_stat_reset_subscription_stats",
    "pg_stat_statements_reset",
    "pg_switch_wal",
    "pg_wal_replay_pause",
    "pg_wal_replay_resume",
    "verify_heapam",
  ]],
  [MONITOR, [
    "pg_buffercache_pages",
    "pg_ls_archive_statusdir",
    "pg_ls_logdir",
    "pg_ls_logicalmapdir",
    "pg_ls_logicalsnapdir",
    "pg_ls_replslotdir",
    "pg_ls_summariesdir",
    "pg_ls_tmpdir",
    "pg_ls_waldir",
  ]],
  [READ_ALL_STATS, [
    "pg_get_aios",
    "pg_get_backend_memory_contexts",
    "pg_get_shmem_allocations",
    "pg_get_shmem_allocations_numa",
  ]],
  [STAT_SCAN_TABLES, [
    "pg_relpages",
    "pgstatginindex",
    "pgstathashindex",
    "pgstatindex",
    "pgstattuple",
    "pgstattuple_approx",
  ]],
];

const ROLES = new Map(
  GROUPS.flatMap(([role, names]) => names.map((name) => [name, role] as const)),
);

/** The roles beside its owner that may execute a function from the start, or `undefined` if everybody may. */
export function initialExecutors(name: string, version: number): number[] | undefined {
  if (!ROLES.has(name)) return undefined;
  const role = name === "pg_current_logfile" && version >= 17 ? MONITOR : ROLES.get(name);
  return role === undefined ? [] : [role];
}
