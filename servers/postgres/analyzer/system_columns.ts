// The columns that every table has without declaring them (PostgreSQL 15, section 5.5).
import { type Home, homeOf } from "../catalog/inherited_tuples.ts";
import { FIRST_USER_OID, type Table } from "../catalog/objects.ts";
import { call, constant, type Expr } from "../plan/expr.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { RowVersion } from "../state/transaction.ts";
import type { Tuple } from "../storage/versions.ts";
import * as t from "../types/mod.ts";
import type { AnalyzerContext } from "./context.ts";
import type { Watched } from "./privileges.ts";
import type { RangeEntry, Scope } from "./scope.ts";

/** The `ctid` (4294967295,0), which PostgreSQL shows for a row that has not been stored. */
const NO_POSITION = (2 ** 32 - 1) * 2 ** 16;
const UNSTORED: RowVersion = { table: 0, position: NO_POSITION, rowId: NO_POSITION, xmin: 0 };
const XID_RANGE = 2 ** 32;

interface SystemColumn {
  type: t.Type;
  read(version: RowVersion, backend: AnalyzerContext): number;
}

const COMMAND: SystemColumn = {
  type: t.cid,
  read: (version, { transaction }) => transaction.commandOf(version),
};

export const SYSTEM_COLUMNS: ReadonlyMap<string, SystemColumn> = new Map([
  ["tableoid", { type: t.oid, read: ({ table }) => table }],
  ["ctid", { type: t.tid, read: ({ position }) => position }],
  ["xmin", { type: t.xid, read: ({ xmin }) => xmin % XID_RANGE }],
  ["xmax", {
    type: t.xid,
    read: (version, { transaction }) => transaction.lockerOf(version) % XID_RANGE,
  }],
  ["cmin", COMMAND],
  ["cmax", COMMAND],
]);

/** A column whose value is the whole {@linkcode RowVersion}. No name in SQL can be the same. */
export const VERSION_COLUMN = "\0version";

/** A value of a PL/pgSQL record that has been read from a table, and so has system columns. */
export class StoredRow extends t.SqlRow {
  constructor(
    fields: readonly t.Field[],
    values: readonly t.Value[],
    readonly version: RowVersion,
  ) {
    super(fields, values);
  }
}

export function rowVersion({ table, tuple: { position, rowId, xmin } }: Home): RowVersion {
  return { table: table.oid, position, rowId, xmin };
}

export function hasSystemColumns({ table, proposed }: RangeEntry): boolean {
  return !proposed && (table?.kind === "table" || table?.kind === "materialized view");
}

export function systemColumnAssigned(name: string, position?: number): SqlError {
  return new SqlError("0A000", `cannot assign to system column "${name}"`, { position });
}

export function systemColumnIndexed(): SqlError {
  return new SqlError("0A000", "index creation on system columns is not supported");
}

/** Fails where PostgreSQL does not let an expression depend on how its row is stored. */
function checkUse(
  { standalone, clause }: Scope,
  { pending }: RangeEntry,
  name: string,
  position: number,
): void {
  const refuse = (code: string, message: string) => {
    throw new SqlError(code, message, { position });
  };
  if (standalone === "index expression" || standalone === "index predicate") {
    throw systemColumnIndexed();
  }
  if (standalone === "partition key expression") {
    refuse("42P17", `cannot use system column "${name}" in partition key`);
  }
  if (standalone === "statistics expression") {
    refuse("0A000", "statistics creation on system columns is not supported");
  }
  if (standalone === "publication WHERE expression") {
    throw new SqlError("0A000", "invalid publication WHERE expression", {
      detail: "A row filter cannot use system columns.",
      position,
    });
  }
  if (pending) {
    refuse("0A000", "BEFORE trigger's WHEN condition cannot reference NEW system columns");
  }

  if (name === "tableoid") return;
  if (standalone === "check constraint") {
    refuse("42P10", `system column "${name}" reference in check constraint is invalid`);
  }
  if (standalone === "column generation expression") {
    refuse("42P10", `cannot use system column "${name}" in column generation expression`);
  }
  if (clause === "MERGE WHEN conditions") {
    refuse("42P10", `cannot use system column "${name}" in MERGE WHEN condition`);
  }
}

const firstReaders = new WeakMap<object, number>();

/**
 * The rows of catalogs are computed. All count as written by the transaction that first reads them
 * after a change.
 */
function catalogXmin({ catalog, transaction }: AnalyzerContext): number {
  if (!firstReaders.has(catalog)) firstReaders.set(catalog, transaction.id % XID_RANGE);
  return firstReaders.get(catalog)!;
}

function hasSameLayout(a: Table, b: Table): boolean {
  return a.columns.length === b.columns.length &&
    a.columns.every(({ name, dropped }, i) =>
      dropped ? b.columns[i]!.dropped : name === b.columns[i]!.name
    );
}

/**
 * An INSERT into a partitioned table cannot return a row's transactions and commands in PostgreSQL, unless
 * the partition has its columns in other places.
 */
function checkRouted(parent: Table, partition: Table): void {
  if (!hasSameLayout(parent, partition)) return;
  throw new SqlError("0A000", "cannot retrieve a system column in this context");
}

function readerOf(
  { backend }: Scope,
  { table, inserted }: RangeEntry & { table: Table },
  name: string,
  position: number,
): SystemColumn["read"] {
  const isCatalog = table.oid < FIRST_USER_OID;
  if (isCatalog && name === "xmin") return () => catalogXmin(backend);
  if (isCatalog && name !== "tableoid" && name !== "ctid") return () => 0;
  if ((isCatalog || table.foreign) && name !== "tableoid") {
    throw unsupported(`system column "${name}"`, position);
  }

  // ON CONFLICT leaves its lock on a row that it has updated.
  if (name === "xmax" && inserted) {
    return (version) => version.rowId === version.position ? 0 : backend.transaction.id % XID_RANGE;
  }
  return SYSTEM_COLUMNS.get(name)!.read;
}

/** A system column of an item of FROM, for which {@linkcode hasSystemColumns} holds. */
export function systemColumn(
  scope: Scope,
  entry: RangeEntry,
  name: string,
  position: number,
): Expr {
  const { backend, analysis } = scope, { presence, columns } = entry, table = entry.table!;
  if (!scope.stored) checkUse(scope, entry, name, position);

  const read = readerOf(scope, { ...entry, table }, name, position);
  const { type } = SYSTEM_COLUMNS.get(name)!;
  const written = { id: name, print: () => name };
  if (presence) {
    (presence as Watched).onRead?.();
    const needsCheck = table.partitionKey && (type === t.xid || type === t.cid);
    const args = needsCheck && entry.action ? [presence, entry.action] : [presence];
    const run = (tuple: Tuple, action?: string) => {
      const home = homeOf(table, tuple);
      if (needsCheck && (entry.inserted || action === "INSERT")) checkRouted(table, home.table);
      return read(rowVersion(home), backend);
    };
    return call(type, args, { ...written, strict: true, run });
  }

  // The row is about to be stored, or is only named by a definition. In that case, one of its
  // columns tells the deparser which row is meant.
  const args = analysis.isDefinition ? columns.slice(0, 1).map(({ expr }) => expr) : [];
  const run = () => read({ ...UNSTORED, table: table.oid }, backend);
  return call(type, args, { ...written, strict: false, run });
}

/** The value of {@linkcode VERSION_COLUMN}, which is NULL unless the item is a stored table. */
export function versionColumn(entry: RangeEntry): Expr {
  const { table, presence } = entry;
  if (!hasSystemColumns(entry) || !presence || table!.foreign || table!.oid < FIRST_USER_OID) {
    return constant(t.any, null);
  }

  return call(t.any, [presence], {
    id: VERSION_COLUMN,
    strict: true,
    run: (tuple: Tuple) => rowVersion(homeOf(table!, tuple)),
    print: () => "NULL",
  });
}

/** A system column of a record variable. */
export function systemField({ backend }: Scope, record: Expr, name: string): Expr {
  const { type, read } = SYSTEM_COLUMNS.get(name)!;
  return call(type, [record], {
    id: `field ${name}`,
    strict: true,
    volatility: "stable",
    run: (row: t.SqlRow) => read(row instanceof StoredRow ? row.version : UNSTORED, backend),
    print: ([text]) => `(${text}).${name}`,
  });
}
