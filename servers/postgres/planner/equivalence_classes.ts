// From `a = b` and `b = c` follows `a = c`. A class has the columns and values that are all equal.
import { comparisons, type Expr, familyOf, hasSubquery, sameExpr } from "../plan/expr.ts";
import { freeSlots, isVolatile } from "../plan/plan.ts";
import { taskOf } from "../state/wait.ts";
import { hasOwnOrder } from "../types/mod.ts";
import { isFoldable } from "./folding.ts";
import { KEY_FAMILIES } from "./pushdown.ts";

export interface EquivalenceClass {
  /** In the order in which PostgreSQL meets them. */
  members: Expr[];
  /** The conditions that have made them equal. */
  equalities: Expr[];
}

function isMember(expr: Expr): boolean {
  return KEY_FAMILIES.has(familyOf(expr.type)) && !hasOwnOrder(expr) &&
    (expr.kind === "slot" || (freeSlots(expr).length === 0 && !isVolatile(expr)));
}

/** Two subqueries are different values, even if they are written alike. */
export function isSameMember(a: Expr, b: Expr): boolean {
  return hasSubquery(a) ? a === b : sameExpr(a, b);
}

/** The sides of a leakproof equality between columns or values, or else nothing. */
export function equatedBy(test: Expr): Expr[] {
  const [found] = comparisons(test);
  if (!found || test.kind !== "call" || test.id !== "=" || taskOf(test.run)) return [];

  const sides = [found.left, found.right];
  return sides.every(isMember) ? sides : [];
}

/** The classes that follow from conditions which all hold. */
export function equivalenceClasses(tests: readonly Expr[]): EquivalenceClass[] {
  let classes: EquivalenceClass[] = [];
  for (const test of tests) {
    const [left, right] = equatedBy(test).map((side) =>
      classes.find(({ members }) => members.some((member) => isSameMember(member, side))) ??
        { members: [side], equalities: [] }
    );
    if (!left || !right) continue;

    left.equalities.push(test);
    if (left === right) continue;

    left.members.push(...right.members);
    left.equalities.push(...right.equalities);
    classes = classes.filter((other) => other !== right);
    if (!classes.includes(left)) classes.push(left);
  }
  return classes;
}

export function valuesOf({ members }: EquivalenceClass): Expr[] {
  return members.filter(({ kind }) => kind !== "slot");
}

/** The value with which PostgreSQL compares the other members: a constant, or else the last. */
export function pivotOf(equals: EquivalenceClass): Expr | undefined {
  const values = valuesOf(equals);
  return values.find((value) => isFoldable(value, "param")) ?? values.at(-1);
}

/** The condition that a member equals the pivot of its class. */
export function equalsPivot(equals: EquivalenceClass, member: Expr): Expr {
  return { ...equals.equalities[0]!, policyLevel: undefined, args: [member, pivotOf(equals)!] };
}
