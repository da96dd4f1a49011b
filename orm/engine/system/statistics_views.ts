// The views of PostgreSQL 15, section 28.2. Counters that the engine does not keep are NULL.
import { heapOf } from "../storage/versions.ts";
import type { SystemContext } from "./context.ts";
import { located } from "./pg_views.ts";
import type { SystemRow, SystemTable } from "./system_table.ts";

function tableRows(backend: SystemContext): SystemRow[] {
  const { catalog, transaction } = backend;
  return [...catalog.ofKind("table"), ...catalog.ofKind("materialized view")].map((table) => ({
    ...located(backend, table, "rel"),
    relid: table.oid,
    n_live_tup: transaction.latest(heapOf(table.oid))?.size ?? 0,
    n_dead_tup: 0,
  }));
}

function indexRows(backend: SystemContext): SystemRow[] {
  return backend.catalog.ofKind("index").map((index) => ({
    ...located(backend, index, "indexrel"),
    relid: index.parent,
    indexrelid: index.oid,
    relname: backend.catalog.get(index.parent).name,
  }));
}

function databaseRows({ names, database: { cluster } }: SystemContext): SystemRow[] {
  return Array.from(cluster.databases, ([name, { counts }]) => ({
    datid: names.shared.findDatabase(name)?.oid,
    datname: name,
    numbackends: cluster.backends().filter((one) => one.database.config.database === name).length,
    xact_commit: counts.commits,
    xact_rollback: counts.rollbacks,
    conflicts: 0,
  }));
}

const TABLE = "relid:oid schemaname,relname:name";
const INDEX = "relid,indexrelid:oid schemaname,relname,indexrelname:name";

/** The system's own relations are not stored, so `all` has the same rows as `user`. */
function variants(pattern: string, table: SystemTable): Record<string, SystemTable> {
  return {
    [pattern.replace("*", "user")]: table,
    [pattern.replace("*", "all")]: table,
    [pattern.replace("*", "sys")]: { columns: table.columns },
  };
}

export const STATISTICS_VIEWS: Record<string, SystemTable> = {
  ...variants("pg_stat_*_tables", {
    columns: `${TABLE} seq_scan,seq_tup_read,idx_scan,idx_tup_fetch,n_tup_ins,n_tup_upd,n_tup_del,
      n_tup_hot_upd,n_live_tup,n_dead_tup,n_mod_since_analyze,n_ins_since_vacuum:int8 last_vacuum,
      last_autovacuum,last_analyze,last_autoanalyze:timestamptz vacuum_count,autovacuum_count,
      analyze_count,autoanalyze_count:int8`,
    rows: tableRows,
  }),
  ...variants("pg_stat_*_indexes", {
    columns: `${INDEX} idx_scan,idx_tup_read,idx_tup_fetch:int8`,
    rows: indexRows,
  }),
  ...variants("pg_statio_*_tables", {
    columns: `${TABLE} heap_blks_read,heap_blks_hit,idx_blks_read,idx_blks_hit,toast_blks_read,
      toast_blks_hit,tidx_blks_read,tidx_blks_hit:int8`,
    rows: tableRows,
  }),
  ...variants("pg_statio_*_indexes", {
    columns: `${INDEX} idx_blks_read,idx_blks_hit:int8`,
    rows: indexRows,
  }),
  pg_stat_database: {
    columns: `datid:oid datname:name numbackends:int4 xact_commit,xact_rollback,blks_read,blks_hit,
      tup_returned,tup_fetched,tup_inserted,tup_updated,tup_deleted,conflicts,temp_files,temp_bytes,
      deadlocks,checksum_failures:int8 checksum_last_failure:timestamptz blk_read_time,blk_write_time,
      session_time,active_time,idle_in_transaction_time:float8 sessions,sessions_abandoned,
      sessions_fatal,sessions_killed:int8 stats_reset:timestamptz`,
    rows: databaseRows,
  },
  pg_stat_replication: {
    columns: `pid:int4 usesysid:oid usename:name application_name client_addr:inet client_hostname
      client_port:int4 backend_start:timestamptz backend_xmin:xid state sent_lsn,write_lsn,flush_lsn,
      replay_lsn:pg_lsn write_lag,flush_lag,replay_lag:interval sync_priority:int4 sync_state
      reply_time:timestamptz`,
  },
  pg_replication_slots: {
    columns: `slot_name,plugin:name slot_type datoid:oid database:name temporary,active:bool
      active_pid:int4 xmin,catalog_xmin:xid restart_lsn,confirmed_flush_lsn:pg_lsn wal_status
      safe_wal_size:int8 two_phase:bool`,
  },
};
