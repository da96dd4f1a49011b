// The rows of the views that count scans and changes. The engine has no buffers: each batch, row or
// search that it visits counts as a hit, and nothing as a read, so that the usual ratios can be
// computed.
import type { Index, Table } from "../../catalog/objects.ts";
import { Counts, RelationCounts } from "../../state/relation_activity.ts";
import { heapOf } from "../../storage/versions.ts";
import { UNIX_EPOCH } from "../../types/calendar.ts";
import type { SystemContext } from "../context.ts";
import { located } from "../pg_views.ts";
import { analyzeIfDue } from "./relation_sizes.ts";
import type { Candidates, SystemRow } from "../system_table.ts";

const NO_COUNTS = new RelationCounts();

function timestampOf(unixMicros: number): number | null {
  return unixMicros > 0 ? unixMicros + UNIX_EPOCH : null;
}

function totalCountsOf({ database }: SystemContext, oid: number): RelationCounts {
  return database.activity.get(oid)?.counts ?? NO_COUNTS;
}

function visitsOf({ batchesRead, rowsFetched, inserted, updated, deleted }: Counts): number {
  return batchesRead + rowsFetched + inserted + updated + deleted;
}

export function storedTables(among: Candidates): Table[] {
  const tables = among.ofKind("table").filter(({ foreign }) => !foreign);
  return [...tables, ...among.ofKind("materialized view")];
}

/** The index of a partitioned table has no entries of its own. */
export function storedIndexes({ catalog }: SystemContext, among: Candidates): Index[] {
  return among.ofKind("index").filter(({ parent }) => !catalog.get(parent).partitionKey);
}

/**
 * The columns that the views of tables share. Those about indexes are NULL for a table without any.
 */
function workColumns(
  backend: SystemContext,
  table: Table,
  countsOf: (oid: number) => Counts,
): SystemRow {
  const own = countsOf(table.oid);
  const indexes = backend.catalog.children(table.oid, "index");
  const ofIndexes = indexes.reduce((sum, { oid }) => sum.add(countsOf(oid)), new Counts());
  const ifIndexed = (count: number) => indexes.length > 0 ? count : null;
  return {
    ...located(backend, table, "rel"),
    relid: table.oid,
    seq_scan: own.scans,
    seq_tup_read: own.rowsRead,
    idx_scan: ifIndexed(ofIndexes.scans),
    idx_tup_fetch: ifIndexed(ofIndexes.rowsFetched),
    n_tup_ins: own.inserted,
    n_tup_upd: own.updated,
    n_tup_del: own.deleted,
    n_tup_hot_upd: own.hotUpdated,
    heap_blks_hit: visitsOf(own) + ofIndexes.rowsFetched,
    idx_blks_read: ifIndexed(0),
    idx_blks_hit: ifIndexed(ofIndexes.scans + indexes.length * own.inserted),
  };
}

/** The work of the session's open transaction on a table. */
export function transactionRow(backend: SystemContext, table: Table): SystemRow {
  return workColumns(backend, table, (oid) => backend.transaction.counts?.get(oid) ?? NO_COUNTS);
}

export function tableRow(backend: SystemContext, table: Table): SystemRow {
  analyzeIfDue(backend, table);
  const counts = totalCountsOf(backend, table.oid);
  const searchMicros = backend.catalog.children(table.oid, "index")
    .map(({ oid }) => totalCountsOf(backend, oid).scanMicros);
  return {
    ...workColumns(backend, table, (oid) => totalCountsOf(backend, oid)),
    last_seq_scan: timestampOf(counts.scanMicros),
    last_idx_scan: timestampOf(Math.max(0, ...searchMicros)),
    n_live_tup: backend.transaction.latest(heapOf(table.oid))?.size ?? 0,
    n_mod_since_analyze: counts.changedSinceAnalyze,
    n_ins_since_vacuum: counts.insertedSinceVacuum,
    last_vacuum: timestampOf(counts.vacuumMicros),
    last_analyze: timestampOf(counts.analyzeMicros),
    last_autoanalyze: timestampOf(counts.autoAnalyzeMicros),
    vacuum_count: counts.vacuums,
    analyze_count: counts.analyses,
    autoanalyze_count: counts.autoAnalyses,
  };
}

export function indexColumns({ scans, rowsFetched }: Counts): SystemRow {
  return {
    idx_scan: scans,
    idx_tup_read: rowsFetched,
    idx_tup_fetch: rowsFetched,
    idx_blks_hit: scans,
  };
}

export function indexRow(backend: SystemContext, index: Index): SystemRow {
  const counts = totalCountsOf(backend, index.oid);
  return {
    ...located(backend, index, "indexrel"),
    relid: index.parent,
    indexrelid: index.oid,
    relname: backend.catalog.get(index.parent).name,
    ...indexColumns(counts),
    idx_blks_hit: counts.scans + totalCountsOf(backend, index.parent).inserted,
    last_idx_scan: timestampOf(counts.scanMicros),
  };
}

export function databaseRows(
  { names, version, database: { cluster } }: SystemContext,
): SystemRow[] {
  const sessions = Map.groupBy(cluster.backends(), ({ database }) => database.config.database);
  return Array.from(cluster.databases, ([name, { counts }]) => ({
    datid: names.shared.findDatabase(name)?.oid,
    datname: name,
    numbackends: sessions.get(name)?.length ?? 0,
    xact_commit: counts.commits,
    xact_rollback: counts.rollbacks,
    // Each transaction reads the catalog.
    blks_hit: visitsOf(counts) + counts.commits + counts.rollbacks,
    tup_returned: counts.rowsRead + counts.rowsFetched,
    tup_fetched: counts.rowsFetched,
    tup_inserted: counts.inserted,
    tup_updated: counts.updated,
    tup_deleted: counts.deleted,
    temp_files: counts.temporaryFiles,
    temp_bytes: counts.temporaryBytes,
    deadlocks: counts.deadlocks,
    sessions: counts.sessions,
    // Only since version 18 does a new cluster have checksums.
    checksum_failures: version >= 18 ? 0 : null,
    stats_reset: timestampOf(counts.resetMicros),
  }));
}

/** The one row of a view about a process that the engine does not have. */
export function sinceReset(target: string): (backend: SystemContext) => SystemRow[] {
  return ({ database: { cluster } }) => [
    { stats_reset: timestampOf(cluster.resetMicros.get(target) ?? cluster.startMicros) },
  ];
}
