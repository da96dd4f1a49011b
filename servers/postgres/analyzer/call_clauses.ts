// The clauses shared by calls of aggregates and window functions.
import { inOrderOf } from "./collations.ts";
import { sameExprs } from "../plan/expr.ts";
import { keyExprs, type SortKey } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import type { SortItem } from "../syntax/ast.ts";
import { comparable } from "./coercion.ts";
import type { Construct, Scope } from "./scope.ts";

const MISPLACED = { aggregate: "42803", window: "42P20", "set-returning": "0A000" };

export function checkAllowed(scope: Scope, construct: Construct, position: number): void {
  if (!scope.allowed.includes(construct)) {
    throw new SqlError(
      MISPLACED[construct],
      `${construct} functions are not allowed in ${scope.clause}`,
      {
        position,
        hint: ["CASE", "COALESCE"].includes(scope.clause) && construct === "set-returning"
          ? "Call the function in FROM instead."
          : undefined,
      },
    );
  }
}

export function sortKeys(scope: Scope, items: SortItem[] = []): SortKey[] {
  return items.map((item) => ({
    ...item,
    expr: inOrderOf(scope, item, comparable(scope, scope.analyzeExpr(item.expr), "ordering")),
  }));
}

export function sameKeys(a: SortKey[], b: SortKey[]): boolean {
  return sameExprs(keyExprs(a), keyExprs(b)) &&
    a.every((key, i) => key.descending === b[i]!.descending && key.nullsFirst === b[i]!.nullsFirst);
}
