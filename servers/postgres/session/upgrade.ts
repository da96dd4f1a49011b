// Brings a database from before format 10 up to date. Each step may run again after a crash.
import { systemPrivileges } from "../catalog/acl.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { currentOid, FIRST_FORMER_OID } from "../catalog/derived_oids.ts";
import type { Table } from "../catalog/objects.ts";
import { saveHolder } from "../commands/builtins/functions.ts";
import { rowsOf, saveObject } from "../commands/catalog_changes.ts";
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

export const ALIASES: readonly t.Type[] = [t.regproc, t.regprocedure, t.regoper, t.regoperator];

/** The columns of a table that hold a `regproc` or its like. */
export function aliasParts(
  catalog: Catalog,
  table: Table,
): { index: number; type: t.Type; alias: t.Type }[] {
  return table.columns.flatMap((column, index) => {
    const type = catalog.type(column.type);
    return ALIASES.flatMap((alias) => holdsType(type, alias.oid) ? { index, type, alias } : []);
  });
}

/** The functions and operators of extensions had other OIDs, which rows may hold. */
function* renewTable(backend: Backend, table: Table): Task {
  const parts = aliasParts(backend.catalog, table);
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

/**
 * Routines were checked less strictly, and one with a mistake in a dead branch must keep running.
 */
function markRoutines(backend: Backend): void {
  const { catalog } = backend;
  for (const routine of [...catalog.ofKind("function"), ...catalog.ofKind("procedure")]) {
    if (routine.language === "plpgsql" && !routine.isUnchecked) {
      saveObject(backend, { ...routine, isUnchecked: true });
    }
  }
}

/** The `gen_random_uuid()` of `pgcrypto` shared its privileges with the built-in one. */
function copyPrivileges(backend: Backend): void {
  const { catalog } = backend;
  const extension = catalog.extension("pgcrypto");
  const shared = systemPrivileges(catalog, "function", "gen_random_uuid()");
  const own = systemPrivileges(catalog, "function", "gen_random_uuid() of pgcrypto");
  if (extension && shared.oid && !own.oid) {
    saveHolder(backend, { ...own, acl: shared.acl, extension: extension.oid });
  }
}

/** Runs a step in a transaction of its own, and returns whether it has succeeded. */
export function attempt(database: Database, step: (backend: Backend) => void): boolean {
  using backend = new Backend(database);
  try {
    step(backend);
    backend.commit();
    return true;
  } catch (error) {
    // A prepared transaction may hold a lock. The folder opens all the same.
    if (error instanceof Wait || error instanceof SqlError) return false;
    throw error;
  }
}

function catalogOf(database: Database): Catalog {
  using backend = new Backend(database);
  return backend.catalog;
}

/** Returns whether all is done. Otherwise the next start tries again. */
export function upgrade(database: Database): boolean {
  const catalog = catalogOf(database);
  const tables = [...catalog.ofKind("table"), ...catalog.ofKind("materialized view")];
  const renewals = tables.filter((table) => aliasParts(catalog, table).length > 0)
    .map((table) => (backend: Backend) => backend.complete(renewTable(backend, table)));

  const steps = [markRoutines, copyPrivileges, ...renewals];
  return steps.map((step) => attempt(database, step)).every(Boolean);
}
