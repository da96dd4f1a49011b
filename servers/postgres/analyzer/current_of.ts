// WHERE CURRENT OF. A cursor keeps the ids of its tables' rows in columns after those that it returns.
import { homeOf } from "../catalog/inherited_tuples.ts";
import { call, constant, type Expr } from "../plan/expr.ts";
import { unsupported } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import type { LockedTuple, RangeEntry, Scope } from "./scope.ts";

export function rowIdOf({ table, expr }: LockedTuple): Expr {
  return call(t.int8, [expr], {
    id: "row id",
    strict: true,
    run: (tuple) => homeOf(table, tuple).tuple.rowId,
    print: () => "ctid",
  });
}

export function currentOf(scope: Scope, { table, presence }: RangeEntry, name: string): Expr {
  if (scope.recording || table!.kind === "view") {
    throw unsupported("WHERE CURRENT OF on a view or in a definition");
  }
  const variable = scope.analysis.parameters.variable?.(name);
  const cursor = variable?.type === t.refcursor ? variable : constant(t.text, name);
  return call(t.bool, [cursor, rowIdOf({ table: table!, expr: presence! })], {
    id: "current of",
    strict: false,
    volatility: "stable",
    run: (portal, rowId) =>
      scope.backend.cursors.require(portal).currentRowId(portal, table!) === rowId,
    print: () => `CURRENT OF ${name}`,
  });
}
