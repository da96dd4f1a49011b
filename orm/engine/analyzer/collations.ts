// The database's default collation. It is applied where strings are ordered, and not to columns, so
// that stored indexes never depend on it.
import { withCollation } from "../catalog/collations.ts";
import { call, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { SortItem } from "../syntax/ast.ts";
import { bringsCollation, isCollatable, withDefaultOrder } from "../types/collation.ts";
import type { Type } from "../types/mod.ts";
import type { Scope } from "./scope.ts";

const ID = "default collation";

/** Gives the strings in a value the database's collation, unless they have one. */
export function inDefaultOrder(scope: Pick<Scope, "backend">, expr: Expr): Expr {
  const type = withDefaultOrder(expr.type, scope.backend.names.shared.defaultOrder);
  return type === expr.type ? expr : withOrder(expr, type, ID);
}

function withOrder(expr: Expr, type: Type, id: string): Expr {
  const marked = call(type, [expr], {
    id,
    strict: true,
    run: (value) => value,
    print: ([text]) => text!,
  });
  return { ...marked, type, typmod: expr.typmod };
}

/** A value as an item of ORDER BY compares it. */
export function inOrderOf(scope: Scope, item: SortItem | undefined, expr: Expr): Expr {
  const operator = item?.patternOperator;
  if (!operator) return inDefaultOrder(scope, expr);
  if (expr.type.element || !isCollatable(expr.type)) {
    const { sqlName } = expr.type;
    throw new SqlError("42883", `operator does not exist: ${sqlName} ${operator} ${sqlName}`, {
      hint: "Check the operator and the types on both sides; a cast may be missing.",
    });
  }
  return withOrder(expr, withCollation(scope.backend, expr.type, "C", true), "byte order");
}

/** Like {@linkcode inDefaultOrder}, for values that are compared with each other. */
export function allInDefaultOrder(scope: Scope, exprs: Expr[]): Expr[] {
  return exprs.some(bringsCollation) && exprs.every(({ type }) => isCollatable(type))
    ? exprs
    : exprs.map((expr) => inDefaultOrder(scope, expr));
}

export function withoutDefaultOrder(expr: Expr): Expr {
  return expr.kind === "call" && expr.id === ID ? expr.args[0]! : expr;
}
