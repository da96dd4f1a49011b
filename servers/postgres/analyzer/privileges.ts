// The privileges that a statement needs. One that it lacks fails it when it runs, not when it is prepared.
import type { Privilege } from "../catalog/acl.ts";
import type { Routine, SystemPrivileges, Table } from "../catalog/objects.ts";
import { insufficientPrivilege, permissionDenied } from "../catalog/rights.ts";
import type { Expr } from "../plan/expr.ts";
import { isOn } from "../state/settings.ts";
import { SqlError } from "../sql_error.ts";
import { Scope } from "./scope.ts";

/** A column that reports each reference to it. */
export type Watched = Expr & { onRead?: (() => void) | undefined };

export function watch(expr: Watched, listener: () => void): Watched {
  return {
    ...expr,
    onRead() {
      expr.onRead?.();
      listener();
    },
  };
}

/** Requires a privilege on some columns, or without any on at least one. */
export function requirePrivilege(
  scope: Scope,
  table: Table,
  privilege: Privilege,
  columns?: readonly number[],
): void {
  const { rights } = scope;
  if (rights.role.superuser) return;
  // A sequence is read in the guise of a table.
  const object = scope.backend.catalog.get(table.oid);
  if (!rights.hasOnColumns(object, privilege, columns)) {
    scope.analysis.denial ??= permissionDenied(object);
  }
}

/** The index that stands for any system column. Only a privilege on the table covers it. */
export const SYSTEM_COLUMN = -1;

/** A column that requires SELECT once it is referred to. */
export function guardColumn(scope: Scope, table: Table, expr: Expr, index: number): Expr {
  return scope.rights.role.superuser
    ? expr
    : watch(expr, () => requirePrivilege(scope, table, "select", [index]));
}

/** Even in a view, functions are called with the rights of the current role. */
export function requireExecute(
  { analysis, backend }: Scope,
  routine: Routine | SystemPrivileges,
  description?: string | false,
): void {
  analysis.executed.push([routine, description]);
  if (backend.names.rights.has(routine, "execute")) return;
  analysis.denial ??= executeDenial(routine, description);
}

function executeDenial(
  routine: Routine | SystemPrivileges,
  description?: string | false,
): SqlError {
  return description
    ? insufficientPrivilege(`permission denied for ${description}`)
    : permissionDenied(routine);
}

/**
 * Returns a check that the current role may call the functions that a scope has met so far. It is for
 * the expressions of a table or a domain, which are compiled once for all roles.
 *
 * @param skipped The number of earlier functions to leave out.
 */
export function executeGuard({ analysis, backend }: Scope, skipped = 0): () => void {
  const executed = analysis.executed.slice(skipped);
  let allowed: object | undefined;
  return () => {
    if (executed.length === 0) return;
    const { rights } = backend.names;
    if (rights === allowed) return;
    const denied = executed.find(([routine]) => !rights.has(routine, "execute"));
    if (denied) throw executeDenial(...denied);
    allowed = rights;
  };
}

/** The scope of a view's query, which reads relations with the rights of the view's owner. */
export function viewScope(outer: Scope, view: Table): Scope {
  const { rights } = outer.backend.names;
  if (outer.expanding.includes(view)) {
    throw new SqlError("42P17", `infinite recursion detected in rules for relation "${view.name}"`);
  }
  return new Scope(outer.analysis).with({
    stored: view.query,
    expanding: [...outer.expanding, view],
    owner: hasOption(view, "security_invoker") ? undefined : rights.ofOwner(view),
  });
}

export function hasOption({ options }: Table, name: string): boolean {
  return isOn(options?.[name] ?? "off", name);
}
