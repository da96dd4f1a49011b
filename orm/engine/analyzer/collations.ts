// The database's default collation. It is applied where strings are ordered, and not to columns, so
// that stored indexes never depend on it.
import { call, type Expr } from "../plan/expr.ts";
import { collated, isCollatable } from "../types/collation.ts";
import { CODE_POINT_ORDER } from "../types/locale.ts";
import * as t from "../types/mod.ts";
import type { Scope } from "./scope.ts";

/** Gives a string without a collation the database's. */
export function inDefaultOrder(scope: Scope, expr: Expr): Expr {
  const { type } = expr;
  if (type.category !== "S" || type.collation) return expr;
  const order = scope.backend.names.shared.defaultOrder;
  if (order === CODE_POINT_ORDER || !isCollatable(type) || type.oid === t.name.oid) return expr;
  const marked = call(type, [expr], {
    id: "default collation",
    strict: true,
    run: (text) => text,
    print: ([text]) => text!,
  });
  return { ...marked, type: collated(type, "default", order, false), typmod: expr.typmod };
}
