// From `a = b` and `a = 1` follows `b = 1`, which spares the other table's rows their calls.
import {
  baseType,
  comparisons,
  type Expr,
  familyOf,
  hasSubquery,
  sameExpr,
  withoutRelabeling,
} from "../../plan/expr.ts";
import { int8 } from "../../types/mod.ts";
import { hasOwnOrder } from "../../types/collation.ts";
import { freeSlots, isVolatile, type Plan, slotsWithin } from "../../plan/plan.ts";
import { callsVolatile } from "../../plan/observable.ts";
import { readsAny } from "../conditions.ts";
import { inlined } from "./merging.ts";

function isWidened(expr: Expr): boolean {
  return expr.kind === "call" && expr.cast !== undefined && expr.args[0]!.kind === "slot" &&
    familyOf(expr.type) === int8 && expr.type !== baseType(expr.args[0]!.type);
}

function equalSides(condition: Expr): { left: Expr; right: Expr }[] {
  // To PostgreSQL, an integer that is cast to a wider type is not the column itself.
  if (condition.args.some(isWidened)) return [];
  return comparisons(condition).filter(({ left, operator }) =>
    operator === "=" && left.kind === "slot" && !hasOwnOrder(left)
  );
}

/** Whether it has one value in a whole statement, as a parameter or a stable function's result does. */
function isInvariant(expr: Expr): boolean {
  return freeSlots(expr).length === 0 && !hasSubquery(expr) && !callsVolatile(expr);
}

/** The invariant value that one of the conditions says a column equals. */
function knownValue(column: Expr, conditions: Expr[]): Expr | undefined {
  return conditions.flatMap(equalSides).find(({ left, right }) =>
    sameExpr(left, column) && isInvariant(right)
  )?.right;
}

/** Puts the value of a column into an equality, given conditions that hold. */
export function withKnownValue(condition: Expr, known: Expr[]): Expr {
  for (const { left } of equalSides(condition)) {
    const value = knownValue(left, known);
    if (!value || isVolatile(condition)) continue;
    const args = condition.args.map((arg) => withoutRelabeling(arg) === left ? value : arg);
    return { ...condition, args };
  }
  return condition;
}

/** The same for conditions that all hold. */
export function withKnownValues(given: Expr[]): Expr[] {
  const conditions = [...given];
  for (let i = conditions.length - 1; i >= 0; i--) {
    conditions[i] = withKnownValue(conditions[i]!, conditions.toSpliced(i, 1));
  }
  return conditions;
}

/**
 * Whether an expression has one value for all rows of a plan, so that sorting by it does nothing.
 *
 * @param isSource Whether the rows come from FROM, where a subquery with a volatile column hides its constants.
 */
export function isFixed(expr: Expr, rows: Plan, isSource = false): boolean {
  if (callsVolatile(expr)) return false;
  if (!readsAny(expr, slotsWithin(rows))) return true;
  if (rows.kind === "project") {
    if (isSource && rows.exprs.some(callsVolatile)) return false;

    const below = inlined(expr, rows);
    return !readsAny(below, rows.slots) && isFixed(below, rows.inputs[0]!, true);
  }
  return rows.kind === "filter" &&
    (knownValue(expr, rows.conditions) !== undefined || isFixed(expr, rows.inputs[0]!, true));
}

/** Two columns among `slots` that equal the same column of another table equal each other. */
export function withLocalEqualities(conditions: Expr[], slots: number[]): Expr[] {
  const links = conditions.map((condition) =>
    equalSides(condition).find(({ left, right }) =>
      right.kind === "slot" && readsAny(right, slots) && !readsAny(left, slots)
    )
  );
  return conditions.map((condition, i) => {
    const other = links[i]?.left;
    const first = other && links.slice(0, i).find((link) => sameExpr(link?.left, other));
    if (!first) return condition;
    return {
      ...condition,
      args: condition.args.map((arg) => withoutRelabeling(arg) === other ? first.right : arg),
    };
  });
}
