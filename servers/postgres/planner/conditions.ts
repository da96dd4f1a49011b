// Rules that concern the conditions of filters and joins.
import {
  comparisons,
  conjuncts,
  contains,
  type Expr,
  junction,
  sameExpr,
  withoutRelabeling,
} from "../plan/expr.ts";
import { freeSlots, isCorrelated, isVolatile, outerSlots, type Plan } from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";

export function partition<T>(items: readonly T[], test: (item: T) => boolean): [T[], T[]] {
  const parts: [T[], T[]] = [[], []];
  for (const item of items) parts[test(item) ? 0 : 1].push(item);
  return parts;
}

export function isNeverTrue(condition: Expr): boolean {
  return condition.kind === "const" && condition.value !== true;
}

/** Whether it is NULL, or a strict call with such an operand. */
export function isAlwaysNull(expr: Expr): boolean {
  if (expr.kind === "const") return expr.value === null;
  return expr.kind === "call" && expr.strict && expr.args.some(isAlwaysNull);
}

/** Whether a NULL keeps a condition from being true for any row, as in `id IN (NULL)`. */
export function isRuledOutByNull(condition: Expr): boolean {
  if (condition.kind === "and") return condition.args.some(isRuledOutByNull);
  if (condition.kind === "or") return condition.args.every(isRuledOutByNull);
  return isAlwaysNull(condition);
}

export function readsAny(expr: Expr, slots: readonly number[]): boolean {
  return freeSlots(expr).some((slot) => slots.includes(slot));
}

export function readsOnly(expr: Expr, slots: readonly number[]): boolean {
  return outerSlots(expr).every((slot) => slots.includes(slot));
}

/**
 * Whether it has a subquery other than one whose single value is the same for all rows. The plan
 * alone does not tell: in `(a, b) > (SELECT …)`, the subquery's argument reads `a` and `b`.
 */
export function runsSubquery(expr: Expr): boolean {
  return contains(
    expr,
    (part) =>
      part.kind === "subquery" &&
      (part.mode === "any" || part.mode === "all" || freeSlots(part).length > 0),
  );
}

/** Whether a condition runs a subquery for each row. */
export function isCostly(condition: Expr): boolean {
  return contains(condition, (part) => part.kind === "subquery" && isCorrelated(part.plan));
}

/** Whether a policy has a value such as `(SELECT auth.uid())`, which may fail at its first use. */
export function isPolicyWithValue(condition: Expr): boolean {
  return condition.policyLevel !== undefined && !isCostly(condition) &&
    contains(
      condition,
      (part) => part.kind === "subquery" && ["scalar", "exists"].includes(part.mode),
    );
}

/** `(a AND b) OR (a AND c)` becomes `a` and `b OR c`. */
export function factor(condition: Expr): Expr[] {
  if (condition.kind !== "or" || isVolatile(condition)) return [condition];
  const arms = condition.args.map(conjuncts);
  const has = (list: Expr[], expr: Expr) => list.some((other) => sameExpr(other, expr));
  const common = arms[0]!.filter((expr) => arms.every((arm) => has(arm, expr)));
  if (common.length === 0) return [condition];
  if (arms.some((arm) => arm.every((expr) => has(common, expr)))) return common;
  return [
    ...common,
    junction("or", arms.map((arm) => junction("and", arm.filter((expr) => !has(common, expr))))),
  ];
}

/** From `(a AND x) OR (b AND y)` follows `a OR b`, where those read only `slots`. */
export function impliedBy(condition: Expr, slots: readonly number[]): Expr[] {
  if (condition.kind !== "or") return [];
  // A comparison of plain values cannot fail on the rows that the whole condition never sees.
  const isSafe = (one: Expr) =>
    one.kind === "call" && /^[<>=]/.test(one.id) && readsOnly(one, slots) &&
    one.args.every((arg) => withoutRelabeling(arg).args.length === 0);
  const arms = condition.args.map((arm) => conjuncts(arm).filter(isSafe));
  return arms.some((arm) => arm.length === 0)
    ? []
    : [junction("or", arms.map((arm) => junction("and", arm)))];
}

/** Whether an expression is NULL whenever all of `slots` are. */
export function rejectsNulls(expr: Expr, slots: readonly number[]): boolean {
  if (expr.kind === "slot") return slots.includes(expr.slot);
  return expr.kind === "call" && expr.strict && expr.args.some((arg) => rejectsNulls(arg, slots));
}

/** Splits off the equalities between an expression over `slots` and one that does not use them. */
export function hashKeys(
  conditions: readonly Expr[],
  slots: readonly number[],
): { keys: Expr[]; probes: Expr[]; rest: Expr[] } {
  const result: ReturnType<typeof hashKeys> = { keys: [], probes: [], rest: [] };
  for (const condition of conditions) {
    const found = comparisons(condition).find(({ left, operator, right }) =>
      operator === "=" && readsAny(left, slots) && readsOnly(left, slots) && !readsAny(right, slots)
    );
    if (found && !isVolatile(condition)) {
      result.keys.push(found.left);
      result.probes.push(found.right);
    } else result.rest.push(condition);
  }
  return result;
}

/** Whether a filter must stay where it is, since that decides how often a function runs. */
export function isPinned({ isGate, conditions }: Of<Plan, "filter">): boolean {
  return isGate === true || conditions.some(isVolatile);
}
