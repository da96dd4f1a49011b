// A subquery that only joins and filters is a part of the query around it. Its conditions join
// those of that query, and its columns are computed after the joins.
import { type Expr, rewrite } from "../../plan/expr.ts";
import { mapExpressions } from "../../plan/map_expressions.ts";
import { filter, freeSlots, isVolatile, outputsOf, type Plan } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { partition, readsAny, rejectsNulls } from "../conditions.ts";
import { callsVolatile } from "../../plan/observable.ts";

type Columns = Pick<Of<Plan, "project">, "slots" | "exprs">;

export function isMerged(plan: Plan): boolean {
  if (plan.kind !== "project" || plan.exprs.some(isVolatile)) return false;

  let source = plan.inputs[0]!;
  while (source.kind === "filter") source = source.inputs[0]!;
  if (source.kind === "functions") return !source.inSelectList;
  return source.kind !== "aggregate" && source.kind !== "window";
}

function reads(plan: Plan, { slots }: Columns): boolean {
  return freeSlots(plan).some((slot) => slots.includes(slot));
}

function inlinedIn(plan: Plan, columns: Columns): Plan {
  if (!reads(plan, columns)) return plan;
  const inputs = plan.inputs.map((input) => inlinedIn(input, columns));
  return mapExpressions({ ...plan, inputs }, (expr) => inlined(expr, columns));
}

/** Replaces columns by their expressions. Some clauses of a subquery, such as LIMIT, keep theirs. */
export function inlined(expr: Expr, columns: Columns): Expr {
  return rewrite(expr, (part) => {
    if (part.kind === "slot") return columns.exprs[columns.slots.indexOf(part.slot)];
    if (part.kind !== "subquery") return undefined;
    const args = part.args.map((arg) => inlined(arg, columns));
    return { ...part, args, plan: inlinedIn(part.plan, columns) };
  });
}

/** Moves the top node of an operand above the join, if that gives the same rows. */
function lifted(
  plan: Of<Plan, "join">,
  side: number,
  isTarget: (scan: Plan) => boolean,
): Plan | undefined {
  const top = plan.inputs[side]!;
  const inputs = plan.inputs.with(side, top.inputs[0]!);
  const isNullable = side === 1 && plan.type === "left";
  if (top.kind === "filter" && !top.isGate) {
    // In a list, a volatile condition without columns stays with its own table.
    const [kept, moved] = partition(
      top.conditions,
      (test) => plan.isOfList === true && callsVolatile(test) && !readsAny(test, outputsOf(plan)),
    );
    if (moved.length === 0 || isTarget(top.inputs[0]!)) return undefined;

    inputs[side] = filter(inputs[side]!, kept);
    return isNullable || plan.type === "inner"
      ? merged({ ...plan, inputs, conditions: [...moved, ...plan.conditions] }, isTarget)
      : filter(merged({ ...plan, inputs }, isTarget), moved);
  }

  if (side === 1 && top.kind === "join" && top.type === "inner") {
    const [moved, kept] = partition(
      top.conditions,
      (test) => readsAny(test, outputsOf(inputs[0]!)),
    );
    if (moved.length === 0) return undefined;
    inputs[1] = { ...top, conditions: kept };
    return { ...plan, inputs, conditions: [...moved, ...plan.conditions] };
  }

  if (top.kind !== "project" || top.isEarly || !isMerged(top)) return undefined;
  if (isNullable && !top.exprs.every((expr) => isNullWithout(top.inputs[0]!, expr))) {
    return undefined;
  }

  const conditions = plan.conditions.map((condition) => inlined(condition, top));
  const right = inlinedIn(inputs[1]!, top);
  if (reads(right, top) || conditions.some((test) => readsAny(test, top.slots))) return undefined;
  const below = merged({ ...plan, inputs: [inputs[0]!, right], conditions }, isTarget);
  return { ...top, inputs: [below], keepsInput: true };
}

function isNullWithout(rows: Plan, expr: Expr): boolean {
  return expr.kind === "const" ? expr.value === null : rejectsNulls(expr, outputsOf(rows));
}

/** Lifted conditions go before those of the join, so the left ones, which are tested first, come last. */
function liftsRightFirst({ type, inputs }: Of<Plan, "join">): boolean {
  const [left, right] = inputs as [Plan, Plan];
  return type === "inner" && left.kind === "filter" && left.inputs[0]!.kind !== "project" &&
    right.kind !== "join";
}

/** Merges the subqueries in a tree of joins. A view that the statement changes keeps its filter. */
export function merged(plan: Plan, isTarget: (scan: Plan) => boolean): Plan {
  if (plan.kind !== "join") return plan;
  const joined = { ...plan, inputs: plan.inputs.map((input) => merged(input, isTarget)) };
  const [first, second] = liftsRightFirst(joined) ? [1, 0] : [0, 1];
  return lifted(joined, first, isTarget) ?? lifted(joined, second, isTarget) ?? joined;
}
