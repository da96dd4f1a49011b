// Under grouping sets, PostgreSQL computes a column of a simple subquery in FROM as soon as it has
// the tables that the column reads, and so before it joins the others.
import { type Expr, hasSubquery } from "../../plan/expr.ts";
import { isObservable } from "../../plan/observable.ts";
import { outputsOf, type Plan } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { readsAny } from "../conditions.ts";
import type { Planner } from "../planner.ts";
import { inlined, isMerged } from "./merging.ts";

/** Whether a plan computes a column before a join. */
export function hasEarlyColumn(plan: Plan): boolean {
  return (plan.kind === "project" && plan.isEarly === true) || plan.inputs.some(hasEarlyColumn);
}

/** The operand of a join that has all columns of an expression, unless NULLs may replace it. */
function sideOf({ inputs, type }: Of<Plan, "join">, expr: Expr): number | undefined {
  const [readsLeft, readsRight] = inputs.map((input) => readsAny(expr, outputsOf(input)));
  if (readsLeft === readsRight) return undefined;
  if (readsLeft) return 0;
  return type === "inner" ? 1 : undefined;
}

/** Computes `expr` into `slot` at the lowest node that can, if that is below a join. */
function computing(rows: Plan, slot: number, expr: Expr, isJoined: boolean): Plan | undefined {
  if (rows.kind === "project" && isMerged(rows)) {
    const input = computing(rows.inputs[0]!, slot, inlined(expr, rows), isJoined);
    return input && { ...rows, inputs: [input], keepsInput: true };
  }
  if (rows.kind === "filter" && rows.inputs[0]!.kind !== "scan") {
    const input = computing(rows.inputs[0]!, slot, expr, isJoined);
    return input && { ...rows, inputs: [input] };
  }

  if (rows.kind === "join") {
    const side = sideOf(rows, expr);
    if (side !== undefined) {
      const input = computing(rows.inputs[side]!, slot, expr, true);
      return input && { ...rows, inputs: rows.inputs.with(side, input) };
    }
    // Tables without a condition between them may never be joined directly.
    if (rows.conditions.length === 0) return undefined;
  }

  if (!isJoined || hasSubquery(expr)) return undefined;
  const column = { slots: [slot], exprs: [expr] };
  return { kind: "project", inputs: [rows], ...column, keepsInput: true, isEarly: true };
}

function inSubqueries(planner: Planner, plan: Plan, isJoined: boolean): Plan {
  if (plan.kind === "filter" || plan.kind === "join") {
    const isOperand = isJoined || plan.kind === "join";
    return { ...plan, inputs: plan.inputs.map((input) => inSubqueries(planner, input, isOperand)) };
  }
  if (plan.kind !== "project" || !isMerged(plan)) return plan;

  let rows = inSubqueries(planner, plan.inputs[0]!, isJoined);
  const exprs = plan.exprs.map((expr) => {
    if (!isObservable(expr)) return expr;

    const column = planner.newSlot(expr.type);
    const withColumn = computing(rows, column.slot, expr, isJoined);
    rows = withColumn ?? rows;
    return withColumn ? column : expr;
  });
  return { ...plan, inputs: [rows], exprs };
}

/** Moves the stable calls of the subqueries under grouping sets below their joins. */
export function withEarlyColumns(planner: Planner, plan: Plan): Plan {
  if (plan.kind !== "aggregate" || !plan.hasGroupingSets) return plan;
  return { ...plan, inputs: [inSubqueries(planner, plan.inputs[0]!, false)] };
}
