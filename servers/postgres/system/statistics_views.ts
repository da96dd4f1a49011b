// The views of PostgreSQL 15, section 28.2. `counter_rows.ts` has the rows of those with counters.
import { liveColumns, type Table } from "../catalog/objects.ts";
import { heapOf } from "../storage/versions.ts";
import type { Value } from "../types/mod.ts";
import type { SystemContext } from "./context.ts";
import {
  databaseRows,
  indexRow,
  sinceReset,
  storedIndexes,
  storedTables,
  tableRow,
} from "./activity/counter_rows.ts";
import { located } from "./pg_views.ts";
import { REPLICATION_VIEWS } from "./replication.ts";
import {
  type Candidates,
  partsOf,
  type SystemColumns,
  type SystemRow,
  type SystemTable,
  withName,
  withOid,
} from "./system_table.ts";

/** The most values that `pg_stats` lists for a column. */
const STATISTICS_TARGET = 100;

const RELATION_KEYS = { relid: withOid, relname: withName };
const INDEX_KEYS = {
  relid: partsOf(withOid, "index"),
  relname: partsOf(withName, "index"),
  indexrelid: withOid,
  indexrelname: withName,
};

function tableRows(backend: SystemContext, among: Candidates): SystemRow[] {
  return storedTables(among).map((table) => tableRow(backend, table));
}

/** A row of `pg_stats`, from the planner's sample. */
function columnStatistics(backend: SystemContext, table: Table, index: number): SystemRow {
  const { name, type } = backend.catalog.field(table.columns[index]!);
  const statistics = backend.database.statistics.of(backend, table);
  const { distinct, values } = statistics.column(
    index,
    type,
    backend.missingValues(table)[index] ?? null,
  );
  const present = values.filter(({ value }) => value !== null);
  const share = present.reduce((sum, one) => sum + one.share, 0);
  const count = distinct - Number(present.length < values.length);
  const common = distinct > values.length
    ? []
    : present.filter((one) => one.share * statistics.rows > 1.5)
      .sort((a, b) => b.share - a.share).slice(0, STATISTICS_TARGET);
  const width = ({ value }: { value: Value }) =>
    type.length > 0 ? type.length : 1 + type.format(value!, backend).length;
  return {
    ...located(backend, table, "table"),
    attname: name,
    inherited: false,
    null_frac: Math.fround(
      values.reduce((sum, one) => sum + (one.value === null ? one.share : 0), 0),
    ),
    avg_width: Math.trunc(present.reduce((sum, one) => sum + width(one) * one.share / share, 1e-6)),
    // A negative number is a share of the rows.
    n_distinct: Math.fround(
      count > statistics.rows / 10 ? -count / statistics.rows : Math.round(count),
    ),
    ...common.length > 0 && {
      most_common_vals: common.map(({ value }) => type.format(value!, backend)),
      most_common_freqs: common.map((one) => Math.fround(one.share)),
    },
  };
}

/** Only the columns that the role may read, of tables that have been analyzed. */
function columnRows(backend: SystemContext, among: Candidates): SystemRow[] {
  const { names: { rights }, database, transaction } = backend;
  return storedTables(among).filter((table) =>
    database.activity.get(table.oid)?.runs.ANALYZE && transaction.latest(heapOf(table.oid)) &&
    !rights.isRestricted(table)
  ).flatMap((table) =>
    liveColumns(table).filter((i) => rights.has(table, "select", i)).map((i) =>
      columnStatistics(backend, table, i)
    )
  );
}

function indexRows(backend: SystemContext, among: Candidates): SystemRow[] {
  return storedIndexes(backend, among).map((index) => indexRow(backend, index));
}

const TABLE: SystemColumns = { relid: "oid", schemaname: "name", relname: "name" };
const INDEX: SystemColumns = {
  relid: "oid",
  indexrelid: "oid",
  schemaname: "name",
  relname: "name",
  indexrelname: "name",
};

/** The system's own relations are not stored, so `all` has the same rows as `user`. */
function variants(pattern: string, table: SystemTable): Record<string, SystemTable> {
  return {
    [pattern.replace("*", "user")]: { ...table, hasCounters: true },
    [pattern.replace("*", "all")]: { ...table, hasCounters: true },
    [pattern.replace("*", "sys")]: { columns: table.columns! },
  };
}

export const STATISTICS_VIEWS: Record<string, SystemTable> = {
  ...variants("pg_stat_*_tables", {
    columns: {
      ...TABLE,
      seq_scan: "int8",
      seq_tup_read: "int8",
      idx_scan: "int8",
      idx_tup_fetch: "int8",
      n_tup_ins: "int8",
      n_tup_upd: "int8",
      n_tup_del: "int8",
      n_tup_hot_upd: "int8",
      n_live_tup: "int8",
      n_dead_tup: "int8",
      n_mod_since_analyze: "int8",
      n_ins_since_vacuum: "int8",
      last_vacuum: "timestamptz",
      last_autovacuum: "timestamptz",
      last_analyze: "timestamptz",
      last_autoanalyze: "timestamptz",
      vacuum_count: "int8",
      autovacuum_count: "int8",
      analyze_count: "int8",
      autoanalyze_count: "int8",
    },
    keys: RELATION_KEYS,
    rows: tableRows,
  }),
  ...variants("pg_stat_*_indexes", {
    columns: { ...INDEX, idx_scan: "int8", idx_tup_read: "int8", idx_tup_fetch: "int8" },
    keys: INDEX_KEYS,
    rows: indexRows,
  }),
  ...variants("pg_statio_*_tables", {
    columns: {
      ...TABLE,
      heap_blks_read: "int8",
      heap_blks_hit: "int8",
      idx_blks_read: "int8",
      idx_blks_hit: "int8",
      toast_blks_read: "int8",
      toast_blks_hit: "int8",
      tidx_blks_read: "int8",
      tidx_blks_hit: "int8",
    },
    keys: RELATION_KEYS,
    rows: (backend, among) =>
      storedTables(among).filter((table) => !table.partitionKey)
        .map((table) => tableRow(backend, table)),
  }),
  ...variants("pg_statio_*_indexes", {
    columns: { ...INDEX, idx_blks_read: "int8", idx_blks_hit: "int8" },
    keys: INDEX_KEYS,
    rows: indexRows,
  }),
  pg_stat_database: {
    columns: {
      datid: "oid",
      datname: "name",
      numbackends: "int4",
      xact_commit: "int8",
      xact_rollback: "int8",
      blks_read: "int8",
      blks_hit: "int8",
      tup_returned: "int8",
      tup_fetched: "int8",
      tup_inserted: "int8",
      tup_updated: "int8",
      tup_deleted: "int8",
      conflicts: "int8",
      temp_files: "int8",
      temp_bytes: "int8",
      deadlocks: "int8",
      checksum_failures: "int8",
      checksum_last_failure: "timestamptz",
      blk_read_time: "float8",
      blk_write_time: "float8",
      session_time: "float8",
      active_time: "float8",
      idle_in_transaction_time: "float8",
      sessions: "int8",
      sessions_abandoned: "int8",
      sessions_fatal: "int8",
      sessions_killed: "int8",
      stats_reset: "timestamptz",
    },
    hasCounters: true,
    rows: databaseRows,
  },
  pg_stat_database_conflicts: {
    columns: {
      datid: "oid",
      datname: "name",
      confl_tablespace: "int8",
      confl_lock: "int8",
      confl_snapshot: "int8",
      confl_bufferpin: "int8",
      confl_deadlock: "int8",
    },
    hasCounters: true,
    rows: ({ names }) =>
      names.shared.databases.map(({ oid, name }) => ({ datid: oid, datname: name })),
  },
  pg_stat_archiver: {
    columns: {
      archived_count: "int8",
      last_archived_wal: "text",
      last_archived_time: "timestamptz",
      failed_count: "int8",
      last_failed_wal: "text",
      last_failed_time: "timestamptz",
      stats_reset: "timestamptz",
    },
    hasCounters: true,
    rows: sinceReset("archiver"),
  },
  pg_stat_bgwriter: {
    columns: {
      checkpoints_timed: "int8",
      checkpoints_req: "int8",
      checkpoint_write_time: "float8",
      checkpoint_sync_time: "float8",
      buffers_checkpoint: "int8",
      buffers_clean: "int8",
      maxwritten_clean: "int8",
      buffers_backend: "int8",
      buffers_backend_fsync: "int8",
      buffers_alloc: "int8",
      stats_reset: "timestamptz",
    },
    // The engine has neither a background writer nor shared buffers, so none of this has happened.
    hasCounters: true,
    rows: sinceReset("bgwriter"),
  },
  pg_stat_gssapi: {
    columns: { pid: "int4", gss_authenticated: "bool", principal: "text", encrypted: "bool" },
    rows: ({ database }) =>
      database.cluster.backends().map(({ pid }) => ({
        pid,
        gss_authenticated: false,
        encrypted: false,
      })),
  },
  pg_stat_subscription: {
    columns: {
      subid: "oid",
      subname: "name",
      pid: "int4",
      relid: "oid",
      received_lsn: "pg_lsn",
      last_msg_send_time: "timestamptz",
      last_msg_receipt_time: "timestamptz",
      latest_end_lsn: "pg_lsn",
      latest_end_time: "timestamptz",
    },
  },
  pg_stats: {
    columns: {
      schemaname: "name",
      tablename: "name",
      attname: "name",
      inherited: "bool",
      null_frac: "float4",
      avg_width: "int4",
      n_distinct: "float4",
      most_common_vals: "anyarray",
      most_common_freqs: "float4[]",
      histogram_bounds: "anyarray",
      correlation: "float4",
      most_common_elems: "anyarray",
      most_common_elem_freqs: "float4[]",
      elem_count_histogram: "float4[]",
    },
    keys: { tablename: withName },
    rows: columnRows,
  },
  pg_stat_user_functions: {
    columns: {
      funcid: "oid",
      schemaname: "name",
      funcname: "name",
      calls: "int8",
      total_time: "float8",
      self_time: "float8",
    },
  },
  pg_stat_progress_vacuum: {
    columns: {
      pid: "int4",
      datid: "oid",
      datname: "name",
      relid: "oid",
      phase: "text",
      heap_blks_total: "int8",
      heap_blks_scanned: "int8",
      heap_blks_vacuumed: "int8",
      index_vacuum_count: "int8",
      max_dead_tuples: "int8",
      num_dead_tuples: "int8",
    },
  },
  pg_stat_progress_create_index: {
    columns: {
      pid: "int4",
      datid: "oid",
      datname: "name",
      relid: "oid",
      index_relid: "oid",
      command: "text",
      phase: "text",
      lockers_total: "int8",
      lockers_done: "int8",
      current_locker_pid: "int8",
      blocks_total: "int8",
      blocks_done: "int8",
      tuples_total: "int8",
      tuples_done: "int8",
      partitions_total: "int8",
      partitions_done: "int8",
    },
  },
  pg_stat_wal_receiver: {
    columns: {
      pid: "int4",
      status: "text",
      receive_start_lsn: "pg_lsn",
      receive_start_tli: "int4",
      written_lsn: "pg_lsn",
      flushed_lsn: "pg_lsn",
      received_tli: "int4",
      last_msg_send_time: "timestamptz",
      last_msg_receipt_time: "timestamptz",
      latest_end_lsn: "pg_lsn",
      latest_end_time: "timestamptz",
      slot_name: "text",
      sender_host: "text",
      sender_port: "int4",
      conninfo: "text",
    },
  },
  ...REPLICATION_VIEWS,
};
