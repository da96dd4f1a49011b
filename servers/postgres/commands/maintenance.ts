import { findTable } from "../catalog/find_table.ts";
import { attachedTree } from "../catalog/inheritance.ts";
import { columnIndex } from "../catalog/names.ts";
import { FIRST_USER_OID, type Index, isTable, type Table } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import { firstRepeat } from "../refusals.ts";
import { RelationActivity } from "../state/relation_activity.ts";
import type { Item } from "../storage/items.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import { heapOf } from "../storage/versions.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { rewriteRows } from "./tables.ts";
import { refuseInBlock } from "./transactions.ts";
import { SqlError } from "../sql_error.ts";

/** Lets the flags of `pg_class` tell what the table has now. Only ANALYZE looks for children. */
function clearFlags(backend: CommandContext, { oid }: Table, analyzes: boolean): void {
  const table = backend.catalog.find(oid);
  if (!table || !isTable(table) || !table.lingering) return;
  const { hassubclass, ...others } = table.lingering;
  const lingering = {
    ...!analyzes && hassubclass && { hassubclass },
    ...backend.inBlock && others,
  };
  if (Object.keys(lingering).length === Object.keys(table.lingering).length) return;
  saveObject(backend, { ...table, lingering }, "share update exclusive");
}

/** DROP COLUMN leaves the column's values in the rows. */
function removeDroppedValues(backend: CommandContext, { oid }: Table): void {
  const { columns, missing } = backend.catalog.get(oid);
  if (!columns.some(({ dropped }, i) => dropped && missing?.[i] !== undefined)) return;
  backend.complete(rewriteRows(backend, oid, (row) => row));
}

/** The rows of a table without its partitions, or the entries of an index. */
export function storedRowsOf(backend: CommandContext, relation: Table | Index): number {
  const tree = relation.kind === "index" ? indexAccess(backend, relation) : heapOf(relation.oid);
  return backend.transaction.latest<Item>(tree)?.size ?? 0;
}

/** Sets `reltuples` of a table and of its indexes. As in PostgreSQL, no rollback undoes that. */
export function measureTable(backend: CommandContext, table: Table): void {
  const { catalog, database } = backend;
  const members = table.partitionKey ? attachedTree(catalog, table) : [table];
  const rows = members.reduce((sum, member) => sum + storedRowsOf(backend, member), 0);
  RelationActivity.of(database, table.oid).size = { rows };

  for (const index of table.partitionKey ? [] : catalog.children(table.oid, "index")) {
    // An index of terms has several entries for a row.
    const indexed = index.where ? Math.min(rows, storedRowsOf(backend, index)) : rows;
    RelationActivity.of(database, index.oid).size = { rows: indexed };
  }
}

function countVacuum({ database, statementMicros }: CommandContext, { oid }: Table): void {
  const { runs, counts } = RelationActivity.of(database, oid);
  runs.VACUUM++;
  counts.vacuums++;
  counts.vacuumMicros = statementMicros;
  counts.insertedSinceVacuum = 0;
}

function countAnalysis({ database, statementMicros }: CommandContext, { oid }: Table): void {
  const { runs, counts } = RelationActivity.of(database, oid);
  runs.ANALYZE++;
  counts.analyses++;
  counts.analyzeMicros = statementMicros;
  counts.changedSinceAnalyze = 0;
}

/** ANALYZE and VACUUM take new statistics. Old row versions are freed as soon as no snapshot has them. */
export function maintain(
  backend: CommandContext,
  { tag, tables, full, skipLocked, analyzes }: Of<Statement, "maintain">,
): void {
  if (tag === "VACUUM") refuseInBlock(backend, tag);
  if (tag === "CHECKPOINT") {
    backend.names.rights.requirePredefined("pg_checkpoint", "do CHECKPOINT");
    for (const { feed } of backend.database.cluster.databases.values()) feed.enforceLimit(true);
    backend.database.disk?.requestCheckpoint();
    return;
  }
  for (const name of tables) {
    if (name.columns && tag === "VACUUM" && !analyzes) {
      throw new SqlError(
        "0A000",
        "ANALYZE option must be specified when a column list is provided",
      );
    }
    const repeated = firstRepeat(name.columns ?? []);
    if (repeated) {
      throw new SqlError(
        "42701",
        `column "${repeated}" of relation "${name.name}" appears more than once`,
      );
    }
    name.columns?.forEach((column) =>
      columnIndex(findTable(backend, name, "table", "materialized view"), column)
    );
  }
  const relations = tables.length > 0
    ? tables.map((name) => backend.names.relation(name))
    : backend.catalog.objects;
  for (const { kind, name } of tables.length > 0 ? relations : []) {
    if (kind === "table" || kind === "materialized view") continue;
    const message =
      `skipping "${name}" --- cannot ${tag.toLowerCase()} non-tables or special system tables`;
    backend.notice("WARNING", "01000", message);
  }
  const { catalog } = backend;
  const withPartitions = relations.filter(isTable).flatMap((table) =>
    table.partitionKey ? attachedTree(catalog, table) : table
  );
  for (const table of new Set(withPartitions)) {
    if (table.kind !== "view" && table.kind !== "composite" && table.oid >= FIRST_USER_OID) {
      const mode = full ? "access exclusive" : "share update exclusive";
      if (skipLocked && !backend.transaction.tryAcquire(-table.oid, TABLE_LOCKS[mode])) continue;
      backend.transaction.lockTable(table, mode);
      if (tag === "VACUUM") countVacuum(backend, table);
      if (tag === "ANALYZE" || analyzes) countAnalysis(backend, table);
      clearFlags(backend, table, tag === "ANALYZE" || Boolean(analyzes));
      if (full) removeDroppedValues(backend, table);
      if (!table.partitionKey || tag === "ANALYZE" || analyzes) measureTable(backend, table);
    }
    backend.database.statistics.analyze(backend, table);
  }
  if (tag === "VACUUM") backend.database.disk?.requestCheckpoint();
}
