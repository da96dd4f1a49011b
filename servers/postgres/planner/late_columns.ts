// PostgreSQL computes a column of a simple subquery where the outer query uses it, after the joins.
// That shows if a joined subquery calls `set_config()`, as schema tools do to get qualified names.
import { contains, type Expr, rewrite, type Slot } from "../plan/expr.ts";
import { expressionsOf, freeReferences, isVolatile, outputsOf, type Plan } from "../plan/plan.ts";
import { inlineCommonTables } from "./inlining.ts";
import type { Of } from "../syntax/ast.ts";

function changesSettings(plan: Plan): boolean {
  const isChange = (expr: Expr) => expr.kind === "call" && expr.id === "function set_config";
  return (plan.kind === "project" && plan.exprs.some((expr) => contains(expr, isChange))) ||
    plan.inputs.some(changesSettings);
}

function mayReadSettings(expr: Expr): boolean {
  return contains(
    expr,
    (part) => part.kind === "subquery" || (part.kind === "call" && part.volatility === "stable"),
  );
}

/** The columns that a subquery within an expression reads, which cannot be replaced there. */
function readBySubqueries(expr: Expr): Slot[] {
  return expr.kind === "subquery" ? freeReferences(expr) : expr.args.flatMap(readBySubqueries);
}

/** Takes columns out of the subqueries of a join, and adds them to `moved`. `needed` ones stay. */
function withoutColumns(plan: Plan, needed: readonly Slot[], moved: Map<number, Expr>): Plan {
  if (plan.kind === "join" || plan.kind === "filter") {
    const read = needed.concat([...plan.conditions, ...plan.inputs].flatMap(freeReferences));
    const isPreserved = (i: number) => i === 0 || (plan.kind === "join" && plan.type === "inner");
    const inputs = plan.inputs.map((input, i) =>
      isPreserved(i) ? withoutColumns(input, read, moved) : input
    );
    return { ...plan, inputs };
  }
  if (plan.kind !== "project" || expressionsOf(plan).some(isVolatile)) return plan;

  const merged = withColumnsOfInput(plan);
  const provided = outputsOf(merged.inputs[0]!);
  const columns = new Map<number, Expr>();
  for (const [i, expr] of merged.exprs.entries()) {
    const slot = merged.slots[i]!;
    if (!mayReadSettings(expr) || needed.some((read) => read.slot === slot)) {
      columns.set(slot, expr);
      continue;
    }
    moved.set(slot, expr);
    for (const operand of freeReferences(expr)) {
      if (provided.includes(operand.slot)) columns.set(operand.slot, operand);
    }
  }
  return { ...merged, slots: [...columns.keys()], exprs: [...columns.values()] };
}

function withColumnsOfInput(plan: Of<Plan, "project">): Of<Plan, "project"> {
  const moved = new Map<number, Expr>();
  const input = withoutColumns(plan.inputs[0]!, plan.exprs.flatMap(readBySubqueries), moved);
  const replace = (part: Expr) => part.kind === "slot" ? moved.get(part.slot) : undefined;
  return { ...plan, inputs: [input], exprs: plan.exprs.map((expr) => rewrite(expr, replace)) };
}

/** Moves the columns that may depend on settings above the joins that change those. */
export function withLateColumns(given: Plan): Plan {
  if (!changesSettings(given)) return given;
  const inlined = inlineCommonTables(given);
  const plan = { ...inlined, inputs: inlined.inputs.map(withLateColumns) };
  return plan.kind === "project" ? withColumnsOfInput(plan) : plan;
}
