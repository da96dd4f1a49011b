// Persistence, replica identity, CLUSTER and REINDEX.
import type { CatalogContext } from "../catalog/context.ts";
import { findTable, wrongKind } from "../catalog/find_table.ts";
import {
  type CatalogObject,
  type Index,
  isRelation,
  isTable,
  PG_CATALOG,
  type Sequence,
  type Table,
} from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import { sortWithPauses } from "../executor/sorters/paused_sort.ts";
import { type Row, rowComparator } from "../plan/rows.ts";
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { claimTable, findObject, refuseWhileRead, rowsOf, saveObject } from "./catalog_changes.ts";
import { checkPersistence, fillIndex, saveIndex } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { admitReaders, awaitUsers, lockIndex } from "./lock_levels.ts";
import { replaceRows } from "./tables.ts";
import { refuseInBlock } from "./transactions.ts";
import { keyColumn } from "../catalog/index_columns.ts";

function indexNamed({ catalog }: CatalogContext, table: Table, name: string): Index {
  const index = catalog.children(table.oid, "index").find((index) => index.name === name);
  if (!index) {
    throw new SqlError("42704", `index "${name}" for table "${table.name}" does not exist`);
  }
  return index;
}

interface LoggingChange {
  name: string;
  unlogged: boolean;
  isPartitioned: boolean;
  isPublished: boolean;
  isTemporary: boolean;
}

const FIXED_LOGGING: Refusal<LoggingChange>[] = [
  {
    code: "55000",
    when: ({ unlogged, isPublished }) => unlogged && isPublished,
    message: ({ name }) =>
      `cannot change table "${name}" to unlogged because it is part of a publication`,
    detail: "An unlogged table writes no changes that could be published.",
  },
  {
    code: "42809",
    when: ({ isPartitioned }) => isPartitioned,
    message: ({ name, unlogged }) =>
      `ALTER action SET ${
        unlogged ? "UNLOGGED" : "LOGGED"
      } cannot be performed on relation "${name}"`,
    detail: "A partitioned table does not allow this.",
  },
  {
    code: "42P16",
    when: ({ isTemporary }) => isTemporary,
    message: ({ name }) => `cannot change logged status of table "${name}" because it is temporary`,
  },
];

/** Carries out SET LOGGED and SET UNLOGGED. The sequences that a table owns follow it. */
export function setLogging(
  backend: CommandContext,
  object: Table | Sequence,
  unlogged: boolean,
): void {
  const { catalog } = backend;
  const { oid, name } = object;
  const change = {
    name,
    unlogged,
    isPartitioned: object.kind === "table" && Boolean(object.partitionKey),
    isPublished: catalog.ofKind("publication member").some(({ target }) => target === oid),
    isTemporary: catalog.isTemporary(object),
  };
  // Before version 18, the statement passes over a table that stores no rows.
  if (change.isPartitioned && backend.version < 18) {
    return enforce(FIXED_LOGGING, { ...change, isPartitioned: false });
  }

  // Each foreign key must be one that could be created afterwards.
  const afterwards = (table: number): Table => ({
    ...catalog.get(table),
    ...table === oid && { unlogged },
  });
  for (const key of [...catalog.referencesTo(oid), ...catalog.children(oid, "constraint")]) {
    if (key.type === "foreign") {
      checkPersistence(backend, afterwards(key.parent), afterwards(key.target));
    }
  }
  enforce(FIXED_LOGGING, change);

  for (const relation of [object, ...catalog.children(oid, "sequence")]) {
    saveObject(backend, { ...relation, unlogged });
  }
}

/** Whether an index has an entry for every row, and no two of them are alike. */
function identifiesRows({ unique, where, keys }: Index, table: Table): boolean {
  if (!unique || where) return false;
  return keys.map(keyColumn).every((column) =>
    column !== undefined && table.columns[column]!.notNull
  );
}

export function setReplicaIndex(backend: CommandContext, table: Table, name: string): void {
  const index = indexNamed(backend, table, name);
  if (!identifiesRows(index, table)) {
    throw new SqlError("42809", `index "${name}" cannot be used as replica identity`);
  }

  if (indexAccess(backend, index).constraint?.deferrable) {
    throw new SqlError("0A000", `cannot use non-immediate index "${name}" as replica identity`);
  }

  saveObject(backend, { ...table, replicaIdentity: index.oid });
}

export function setClusterIndex(backend: CommandContext, table: Table, name: string): Table {
  const { oid, where, method } = indexNamed(backend, table, name);
  if (where) throw new SqlError("0A000", `cannot cluster on partial index "${name}"`);
  if (method !== "btree" || table.partitionKey) throw unsupported(`clustering on index "${name}"`);

  return saveObject(backend, { ...table, clusteredOn: oid });
}

/** Stores the rows of a table in the order of the index that it is clustered on. */
function* sortRows(backend: CommandContext, table: Table): Task {
  const index = backend.catalog.find(table.clusteredOn ?? 0);
  if (index?.kind !== "index") {
    throw new SqlError("42704", `there is no previously clustered index for table "${table.name}"`);
  }
  claimTable(backend, table, "CLUSTER");
  refuseWhileRead(backend, table.oid, "CLUSTER");

  const { keys, keyOf } = indexAccess(backend, index);
  const compare = rowComparator(keys.map((expr, i) => ({ ...index.keys[i]!, expr })));

  const { memory, scheduler } = backend;
  const items: { key: Row; row: Row }[] = [];
  for (const row of rowsOf(backend, table.oid)) {
    memory.checkHeadroom(0);
    items.push({ key: keyOf(row)!, row });
    if (--scheduler.fuel < 0) yield* scheduler.pause();
  }

  const sorted = yield* sortWithPauses(scheduler, items, (a, b) => compare(a.key, b.key));
  yield* replaceRows(backend, table.oid, sorted.values().map(({ row }) => row));
}

export function* clusterTables(
  backend: CommandContext,
  { table: name, index }: Of<Definition, "cluster">,
): Task {
  const { catalog, rights } = backend.names;
  if (!name) refuseInBlock(backend, "CLUSTER");

  const isClustered = (table: Table) => catalog.find(table.clusteredOn ?? 0) !== undefined;
  const tables = name
    ? [findTable(backend, name, "table", "materialized view")]
    : catalog.objects.filter(isTable).filter((table) => isClustered(table) && rights.owns(table));

  for (const { oid } of tables) {
    // Other sessions have run during the tables before it.
    const table = backend.catalog.find(oid) as Table | undefined;
    if (!table) continue;

    rights.requireMaintainer(table);
    const clustered = index ? setClusterIndex(backend, table, index) : table;
    yield* sortRows(backend, clustered);
  }
}

/** The indexes that REINDEX rebuilds for an index, a table, a schema or a database. */
function indexesIn({ catalog }: CatalogContext, object: CatalogObject): readonly Index[] {
  if (object.kind === "index") return [object];
  if (isTable(object)) return catalog.children(object.oid, "index");
  return catalog.ofKind("index").filter(({ schema }) =>
    object.kind === "database" || schema === object.oid
  );
}

function checkReindexable(
  backend: CommandContext,
  object: CatalogObject,
  { object: reference, concurrently }: Of<Definition, "reindex">,
): void {
  const hasSeveralTables = !isRelation(object) ||
    backend.catalog.get(object.parent || object.oid).partitionKey;
  if (concurrently) refuseInBlock(backend, "REINDEX CONCURRENTLY");
  else if (hasSeveralTables) refuseInBlock(backend, `REINDEX ${object.kind.toUpperCase()}`);

  const kind = object.kind === "materialized view" ? "table" : object.kind;
  if (kind !== reference.kind) throw wrongKind(object, reference.kind);

  if (
    concurrently && object.kind === "index" && object.exclusion && !hasSeveralTables &&
    !backend.catalog.isTemporary(object)
  ) {
    throw new SqlError(
      "0A000",
      "concurrent index creation for exclusion constraints is not supported",
    );
  }
  if (concurrently && object.schema === PG_CATALOG) {
    throw new SqlError("0A000", "cannot reindex system catalogs concurrently");
  }

  if (object.kind === "database" && object.name !== backend.database.config.database) {
    throw new SqlError("0A000", "can only reindex the currently open database");
  }
}

function lacksIndexes({ catalog }: CatalogContext, object: CatalogObject): boolean {
  if (object.kind !== "table" || object.partitionKey) return false;
  if (catalog.children(object.oid, "index").length > 0) return false;

  // In PostgreSQL, a table whose values can be long has the index of its TOAST table.
  return object.columns.every(({ type }) => catalog.type(type).length > 0);
}

export function* reindex(backend: CommandContext, statement: Of<Definition, "reindex">): Task {
  const { object: reference, concurrently } = statement;
  const { catalog, rights } = backend.names;

  // REINDEX DATABASE needs no name since version 16.
  const object = reference.name.name
    ? findObject(backend, reference)
    : rights.shared.currentDatabase;
  rights.requireMaintainer(object);
  checkReindexable(backend, object, statement);

  if (lacksIndexes(backend, object)) {
    const purpose = concurrently ? "that can be reindexed concurrently" : "to reindex";
    backend.notice("NOTICE", "00000", `table "${object.name}" has no indexes ${purpose}`);
  }

  for (const index of indexesIn(backend, object)) {
    const table = catalog.get(index.parent);
    if (concurrently) awaitUsers(backend, table, "all");
    claimTable(backend, table, "REINDEX", "share");
    if (concurrently) admitReaders(backend, index.parent);
    else lockIndex(backend, index);

    const repaired = saveIndex(backend, { ...index, unbuilt: undefined, assumed: undefined });
    yield* fillIndex(backend, repaired, false);
  }
}
