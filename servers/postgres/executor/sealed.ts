import { isRowConstructor } from "../analyzer/operators.ts";
import type { Scope } from "../analyzer/scope.ts";
import { contains, type Expr, rewrite, type Slot } from "../plan/expr.ts";
import { freeReferences, isVolatile } from "../plan/plan.ts";
import { printExpr } from "../plan/print.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";

/** Turns a deep expression into one call on its columns and parameters, so that nothing has to walk it again. */
export function sealExpr(scope: Scope<ExecutorContext>, expr: Expr): Expr {
  const needsQuery = (part: Expr) =>
    part.kind === "subquery" || (part.kind === "call" && part.id === "grouping");
  if (scope.analysis.isDefinition || isRowConstructor(expr) || contains(expr, needsQuery)) {
    return expr;
  }
  const columns = [...new Map(freeReferences(expr).map((one) => [one.slot, one])).values()];
  const params = new Map<number, [Expr, Slot]>();
  const body = rewrite(expr, (part) => {
    if (part.kind !== "param") return undefined;
    if (!params.has(part.index)) params.set(part.index, [part, scope.newSlot(part.type)]);
    return params.get(part.index)![1];
  });
  const bound = [...params.values()];
  const evaluate = rowFunction(scope, [...columns, ...bound.map(([, slot]) => slot)], [body]);
  return {
    kind: "call",
    id: `sealed ${scope.newSlot(expr.type).slot}`,
    type: expr.type,
    typmod: expr.typmod,
    pos: expr.pos,
    args: [...columns, ...bound.map(([param]) => param)],
    strict: false,
    volatility: isVolatile(expr) ? "volatile" : "stable",
    run: (...values) => evaluate(values)[0]!,
    print: () => printExpr(expr, scope.backend),
  };
}
