// The rule that turns subqueries in conditions into joins.
import type { Of } from "../syntax/ast.ts";
import { hashKeys } from "./conditions.ts";
import type { Expr } from "../plan/expr.ts";
import { filter, isCorrelated, isVolatile, join, outputsOf, type Plan } from "../plan/plan.ts";

/** A correlated EXISTS, NOT EXISTS or ANY as the inner side of a join. NOT IN differs on NULL. */
export function asSemiJoin(condition: Expr): { type: "semi" | "anti"; inner: Plan } | undefined {
  const isNegated = condition.kind === "call" && condition.id === "not";
  const test = isNegated ? condition.args[0]! : condition;
  if (test.kind !== "subquery" || !isCorrelated(test.plan) || isVolatile(test)) return undefined;
  if (test.mode === "exists") return { type: isNegated ? "anti" : "semi", inner: test.plan };
  return test.mode === "any" && !isNegated
    ? { type: "semi", inner: filter(test.plan, [...test.args]) }
    : undefined;
}

/**
 * Replaces `a IN (SELECT b …)` by an inner join with the distinct values of `b`, from which the rows of
 * `a` can then be looked up. `accept` returns the subquery's plan if that is worthwhile for a comparison.
 */
export function joinLists(
  plan: Of<Plan, "filter">,
  accept: (subquery: Plan, comparison: Expr) => Plan | undefined,
): Plan {
  let input = plan.inputs[0]!;
  const rest = plan.conditions.filter((condition) => {
    if (condition.kind !== "subquery" || condition.mode !== "any") return true;
    const { keys } = hashKeys(condition.args, outputsOf(condition.plan));
    const list = keys.length > 0 && !isCorrelated(condition.plan) && !isCorrelated(plan) &&
      accept(condition.plan, condition.args[0]!);
    if (!list) return true;
    const unsorted = list.kind === "sort" ? list.inputs : [list];
    input = join("inner", input, { kind: "distinct", inputs: unsorted, slots: [], keys }, [
      ...condition.args,
    ]);
    return false;
  });
  return filter(input, rest);
}
