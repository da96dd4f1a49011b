// The functions behind the statistics views. Each gives one column of a view.
import { type Library, NULLABLE, VOLATILE } from "../functions/library.ts";
import { Counts, DatabaseCounts, RelationCounts } from "../state/relation_activity.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";
import {
  databaseRows,
  indexColumns,
  indexRow,
  tableRow,
  transactionRow,
} from "./activity/counter_rows.ts";
import { activityRow } from "./pg_views.ts";
import type { SystemRow } from "./system_table.ts";
import type { SetFunction } from "../functions/mod.ts";
import { SqlError } from "../sql_error.ts";
import { SqlRow } from "../types/mod.ts";

/** By the end of a function's name, the column that it gives and its type. */
type Getters = Record<string, [column: string, type: string]>;

const OF_WORK: Getters = {
  numscans: ["seq_scan", "int8"],
  tuples_returned: ["seq_tup_read", "int8"],
  tuples_fetched: ["idx_tup_fetch", "int8"],
  tuples_inserted: ["n_tup_ins", "int8"],
  tuples_updated: ["n_tup_upd", "int8"],
  tuples_deleted: ["n_tup_del", "int8"],
  tuples_hot_updated: ["n_tup_hot_upd", "int8"],
  // Every block that is fetched is a hit.
  blocks_fetched: ["heap_blks_hit", "int8"],
  blocks_hit: ["heap_blks_hit", "int8"],
};

const OF_TRANSACTION: Getters = Object.fromEntries(
  Object.entries(OF_WORK).map(([name, getter]) => [`xact_${name}`, getter]),
);

const OF_TABLES: Getters = {
  ...OF_WORK,
  live_tuples: ["n_live_tup", "int8"],
  dead_tuples: ["n_dead_tup", "int8"],
  mod_since_analyze: ["n_mod_since_analyze", "int8"],
  ins_since_vacuum: ["n_ins_since_vacuum", "int8"],
  vacuum_count: ["vacuum_count", "int8"],
  analyze_count: ["analyze_count", "int8"],
  autovacuum_count: ["autovacuum_count", "int8"],
  autoanalyze_count: ["autoanalyze_count", "int8"],
  last_vacuum_time: ["last_vacuum", "timestamptz"],
  last_analyze_time: ["last_analyze", "timestamptz"],
  last_autovacuum_time: ["last_autovacuum", "timestamptz"],
  last_autoanalyze_time: ["last_autoanalyze", "timestamptz"],
};

const OF_DATABASES: Getters = {
  db_numbackends: ["numbackends", "int4"],
  db_xact_commit: ["xact_commit", "int8"],
  db_xact_rollback: ["xact_rollback", "int8"],
  db_blocks_fetched: ["blks_hit", "int8"],
  db_blocks_hit: ["blks_hit", "int8"],
  db_tuples_returned: ["tup_returned", "int8"],
  db_tuples_fetched: ["tup_fetched", "int8"],
  db_tuples_inserted: ["tup_inserted", "int8"],
  db_tuples_updated: ["tup_updated", "int8"],
  db_tuples_deleted: ["tup_deleted", "int8"],
  db_conflict_all: ["conflicts", "int8"],
  db_temp_files: ["temp_files", "int8"],
  db_temp_bytes: ["temp_bytes", "int8"],
  db_deadlocks: ["deadlocks", "int8"],
  db_sessions: ["sessions", "int8"],
  db_stat_reset_time: ["stats_reset", "timestamptz"],
};

const OF_BACKENDS: Getters = {
  backend_pid: ["pid", "int4"],
  backend_dbid: ["datid", "oid"],
  backend_userid: ["usesysid", "oid"],
  backend_activity: ["query", "text"],
  backend_activity_start: ["query_start", "timestamptz"],
  backend_xact_start: ["xact_start", "timestamptz"],
  backend_start: ["backend_start", "timestamptz"],
  backend_client_addr: ["client_addr", "inet"],
  backend_client_port: ["client_port", "int4"],
  backend_wait_event: ["wait_event", "text"],
  backend_wait_event_type: ["wait_event_type", "text"],
};

/** The functions also take an index, whose counters then stand in the columns of a table. */
function asTableRow({ idx_scan, idx_tup_read, idx_tup_fetch, idx_blks_hit }: SystemRow): SystemRow {
  return {
    seq_scan: idx_scan,
    seq_tup_read: idx_tup_read,
    idx_tup_fetch,
    heap_blks_hit: idx_blks_hit,
  };
}

function findTableRow(backend: SystemContext, oid: number): SystemRow | undefined {
  const object = backend.catalog.find(oid);
  if (object?.kind === "index") return asTableRow(indexRow(backend, object));
  const isStored = object?.kind === "table" || object?.kind === "materialized view";
  return isStored ? tableRow(backend, object) : undefined;
}

function findTransactionRow(backend: SystemContext, oid: number): SystemRow | undefined {
  const object = backend.catalog.find(oid);
  if (object?.kind === "index") {
    return asTableRow(indexColumns(backend.transaction.counts?.get(oid) ?? new Counts()));
  }
  const isStored = object?.kind === "table" || object?.kind === "materialized view";
  return isStored ? transactionRow(backend, object) : undefined;
}

function findDatabaseRow(backend: SystemContext, oid: number): SystemRow | undefined {
  return databaseRows(backend).find(({ datid }) => datid === oid);
}

/** The id of a backend is its pid. */
function findBackendRow({ database, names }: SystemContext, id: number): SystemRow | undefined {
  const found = database.cluster.backends().find(({ pid }) => pid === id);
  return found && activityRow(names, found);
}

function addGetters(library: Library): void {
  const groups = [
    [OF_TABLES, "oid", findTableRow],
    [OF_TRANSACTION, "oid", findTransactionRow],
    [OF_DATABASES, "oid", findDatabaseRow],
    [OF_BACKENDS, "int4", findBackendRow],
  ] as const;
  for (const [getters, keyType, findRow] of groups) {
    for (const [name, [column, type]] of Object.entries(getters)) {
      const ofUnknown = keyType === "oid" && type !== "timestamptz" ? 0 : null;
      definer(library)(`pg_stat_get_${name}(${keyType}) -> ${type}`, (backend, key) => {
        return findRow(backend, key)?.[column] ?? ofUnknown;
      });
    }
  }
  library.set(
    "pg_stat_get_backend_idset() -> int4",
    ({ context }) => () =>
      (context as SystemContext).database.cluster.backends().map(({ pid }) => pid),
    VOLATILE,
  );
}

/** Monitors add up the files in these folders of a PostgreSQL server. The engine has none of them. */
function addFolderListings(library: Library): void {
  const signatures = [
    "pg_ls_waldir()",
    "pg_ls_archive_statusdir()",
    "pg_ls_tmpdir()",
    "pg_ls_tmpdir(oid)",
    "pg_ls_logicalsnapdir()",
    "pg_ls_logicalmapdir()",
  ];
  for (const signature of signatures) {
    library.set(
      `${signature} -> (name text, size int8, modification timestamptz)`,
      () => () => [],
      VOLATILE,
    );
  }
}

/** The targets of `pg_stat_reset_shared()`, with the first version that has each. */
const SHARED_TARGETS = {
  archiver: 15,
  bgwriter: 15,
  recovery_prefetch: 15,
  wal: 15,
  io: 16,
  checkpointer: 17,
  slru: 17,
};

/** Since version 17, NULL stands for all targets. */
function resetShared(
  { database, version, statementMicros }: SystemContext,
  target: string | null = null,
): string | null {
  if (target === null && version < 17) return null;
  const known = Object.entries(SHARED_TARGETS).flatMap(([name, since]) =>
    since <= version ? name : []
  );
  if (target !== null && !known.includes(target)) {
    throw new SqlError("22023", `unrecognized reset target: "${target}"`, {
      hint: `Choose one of these: ${known.join(", ")}.`,
    });
  }

  for (const name of target === null ? known : [target]) {
    database.cluster.resetMicros.set(name, statementMicros);
  }
  return "";
}

function addOtherResets(library: Library): void {
  const define = definer(library, { ...VOLATILE, ...NULLABLE });
  const since17 = definer(library.since(17), VOLATILE);
  define("pg_stat_reset_shared(target text) -> void", resetShared);
  since17("pg_stat_reset_shared() -> void", resetShared);

  // The views of these counters have no rows, so only the database's time of reset can change.
  define("pg_stat_reset_single_function_counters(oid) -> void", ({ database, statementMicros }) => {
    database.counts.resetMicros = statementMicros;
    return "";
  }, VOLATILE);
  define("pg_stat_reset_slru(target text) -> void", () => "");
  since17("pg_stat_reset_slru() -> void", () => "");
  define("pg_stat_reset_subscription_stats(oid) -> void", (_, oid) => {
    if (oid === 0) throw new SqlError("22023", "invalid subscription OID 0");
    return "";
  });
}

/** `pg_stat_get_activity()`, whose columns differ between versions. NULL stands for all sessions. */
export const bindActivity: SetFunction["bind"] = ({ context, result }) => (pid) => {
  const { database, names } = context as SystemContext;
  const sessions = database.cluster.backends().filter((one) => pid === null || one.pid === pid);
  return sessions.map((session) => {
    const row = activityRow(names, session);
    const tls = session.client.link?.tls;
    // Only a role that may see the session's state sees how it is connected.
    if (row.state !== undefined) {
      Object.assign(row, {
        ssl: Boolean(tls),
        sslversion: tls?.version,
        sslcipher: tls?.cipher,
      });
      Object.assign(row, { gss_auth: false, gss_enc: false, gss_delegation: false });
    }
    return new SqlRow(result.fields!, result.fields!.map(({ name }) => row[name] ?? null));
  });
};

export function addStatisticsFunctions(library: Library): void {
  addGetters(library);
  addFolderListings(library);
  addOtherResets(library);
  // Statistics are always read as they are now, and never from a snapshot.
  definer(library)("pg_stat_get_snapshot_timestamp() -> timestamptz", () => null);

  const define = definer(library, VOLATILE);
  define("pg_stat_clear_snapshot|pg_stat_force_next_flush() -> void", () => "");
  define("pg_stat_reset() -> void", ({ database, statementMicros }) => {
    for (const activity of database.activity.values()) activity.counts = new RelationCounts();
    database.counts = Object.assign(new DatabaseCounts(), { resetMicros: statementMicros });
    return "";
  });
  define("pg_stat_reset_single_table_counters(oid) -> void", ({ database }, oid) => {
    const activity = database.activity.get(oid);
    if (activity) activity.counts = new RelationCounts();
    return "";
  });
}
