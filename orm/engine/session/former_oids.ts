// Earlier releases gave the functions and operators of extensions other OIDs, which rows may hold.
import { currentOid, FIRST_FORMER_OID } from "../catalog/derived_oids.ts";
import type { Table } from "../catalog/objects.ts";
import { rowsOf } from "../commands/catalog_changes.ts";
import { changeParts, holdsType } from "../commands/held_types.ts";
import { rewriteRows } from "../commands/tables.ts";
import type { Row } from "../plan/rows.ts";
import { type Task, Wait } from "../state/wait.ts";
import { findBuiltin } from "../system/builtin_entries.ts";
import * as t from "../types/mod.ts";
import { Backend } from "./backend.ts";
import type { Database } from "./database.ts";
import { SqlError } from "../sql_error.ts";
import { withValue } from "../storage/lazy_row.ts";

const ALIASES = [t.regproc, t.regprocedure, t.regoper, t.regoperator];

function* renewTable(backend: Backend, table: Table): Task {
  const parts = table.columns.flatMap((column, index) => {
    const type = backend.catalog.type(column.type);
    return ALIASES.flatMap((alias) => holdsType(type, alias.oid) ? { index, type, alias } : []);
  });
  if (parts.length === 0) return;

  let hasFormer = false;
  const renew = (value: t.Value) => {
    const oid = value as number;
    if (oid < FIRST_FORMER_OID || !findBuiltin(backend, oid)) return oid;
    hasFormer = true;
    return currentOid("regproc", oid);
  };
  const convert = (row: Row) =>
    parts.reduce(
      (values, { index, type, alias }) =>
        withValue(values, index, changeParts(values[index]!, type, alias.oid, renew)),
      row,
    );
  for (const _ of rowsOf(backend, table, convert)) if (hasFormer) break;
  if (hasFormer) yield* rewriteRows(backend, table.oid, convert);
}

/** Reads the tables that have a column of `regproc` or its like, and rewrites those with a former OID. */
export function renewOids(database: Database): void {
  using backend = new Backend(database);
  const { catalog } = backend;
  try {
    for (const table of [...catalog.ofKind("table"), ...catalog.ofKind("materialized view")]) {
      backend.complete(renewTable(backend, table));
    }
    backend.commit();
  } catch (error) {
    // A former OID still prints its name, so the folder opens all the same, and the next start tries again.
    if (!(error instanceof Wait || error instanceof SqlError)) throw error;
  }
}
