// What a join can conclude from the policies of one table before it reads another, whose own
// policies may fail.
import { comparisons, constant, contains, type Expr, sameExpr } from "../plan/expr.ts";
import {
  expressionsOf,
  filter,
  freeSlots,
  gate,
  isSecurityBarrier,
  isVolatile,
  outputsOf,
  type Plan,
} from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { bool, hasOwnOrder } from "../types/mod.ts";
import { inlined, isJoined, withMatchesOnly } from "./calls/mod.ts";
import { hashKeys, isNeverTrue, isPolicyWithValue, partition } from "./conditions.ts";
import { subqueriesOf } from "./removable.ts";

const FALSE = constant(bool, false);

function isList(test: Expr): test is Of<Expr, "subquery"> {
  return test.kind === "subquery" && test.mode === "any";
}

function deniesAll(test: Expr): boolean {
  if (test.policyLevel !== undefined) return isNeverTrue(test);
  return isList(test) && !isVolatile(test) && isDenied(test.plan);
}

/** Whether a plan has no rows, because it needs those of a table whose policies admit none. */
export function isDenied(plan: Plan): boolean {
  if (plan.kind === "filter" && plan.conditions.some(deniesAll)) return true;
  if (plan.kind === "join" && plan.type === "inner") return plan.inputs.some(isDenied);

  const needsFirst = plan.kind === "filter" || plan.kind === "project" || plan.kind === "join" ||
    isSecurityBarrier(plan);
  return needsFirst && isDenied(plan.inputs[0]!);
}

/** A join, IN or MERGE that reads nothing, if its policies leave it without rows. */
export function skippedIfDenied(plan: Plan): Plan | undefined {
  if (plan.kind === "modify" && plan.merge && isDenied(withMatchesOnly(plan).inputs[0]!)) {
    return { ...plan, inputs: [gate(plan.inputs[0]!, [FALSE])] };
  }

  const isJoin = plan.kind === "join" || (plan.kind === "filter" && plan.conditions.some(isList));
  return isJoin && isDenied(plan) ? gate(plan, [FALSE]) : undefined;
}

function isPolicyWithoutColumns(test: Expr): boolean {
  return test.policyLevel !== undefined && test.kind !== "const" &&
    !contains(test, ({ kind }) => kind === "slot" || kind === "subquery");
}

/**
 * PostgreSQL may test a policy first if it reads no row and two tables of an inner join share it.
 * This takes such conditions out of the order of policies, in place.
 */
export function hoistSharedPolicies(given: Plan, earlier: Expr[] = []): void {
  const plan = given.kind === "modify" ? withMatchesOnly(given) : given;
  const policies = plan.kind === "filter" ? plan.conditions.filter(isPolicyWithoutColumns) : [];
  for (const policy of policies) {
    const twin = earlier.find((other) => sameExpr(other, policy));
    if (twin === undefined) continue;
    twin.policyLevel = undefined;
    policy.policyLevel = undefined;
  }
  earlier.push(...policies);

  for (const [i, input] of plan.inputs.entries()) {
    const isNullable = plan.kind === "fullJoin" ||
      (plan.kind === "join" && plan.type === "left" && i > 0);
    hoistSharedPolicies(input, isNullable ? [] : earlier);
  }
  for (const expr of expressionsOf(plan)) {
    for (const subquery of subqueriesOf(expr)) {
      hoistSharedPolicies(
        subquery,
        expr.policyLevel === undefined && isJoined(expr) ? earlier : [],
      );
    }
  }
}

function isComputedOnce(value: Expr): boolean {
  return (value.kind === "const" || value.kind === "subquery") && !isVolatile(value) &&
    freeSlots(value).length === 0;
}

/** The value that one policy demands of a column, if a second policy may fail. */
function demandedValue(rows: Plan, column: Expr): Expr | undefined {
  const input = rows.inputs[0]!;
  if (column.kind !== "slot" || hasOwnOrder(column)) return undefined;
  if (rows.kind === "project") return demandedValue(input, inlined(column, rows));
  if (isSecurityBarrier(rows) && input.kind === "filter") return demandedValue(input, column);
  if (rows.kind !== "filter") return undefined;

  for (const test of rows.conditions) {
    if (!rows.conditions.some((other) => other !== test && isPolicyWithValue(other))) continue;

    const equality = comparisons(test).find(({ left, operator, right }) =>
      operator === "=" && sameExpr(left, column) && isComputedOnce(right) && !hasOwnOrder(right)
    );
    if (equality && test.args.every(({ type }) => type === column.type)) return equality.right;
  }
  return demandedValue(input, column);
}

/** From `a IN (SELECT b …)` and the policy `b = value` follows `a = value`. */
function impliedEquality(test: Expr): Expr | undefined {
  if (!isList(test) || test.policyLevel !== undefined) return undefined;

  const comparison = test.args[0]!;
  if (comparison.args.some((arg) => arg.kind !== "slot" || hasOwnOrder(arg))) return undefined;

  const [key] = hashKeys([comparison], outputsOf(test.plan)).keys;
  const value = key && demandedValue(test.plan, key);
  if (!value || value.type !== key.type) return undefined;
  return { ...comparison, args: comparison.args.map((arg) => arg === key ? value : arg) };
}

/** Reads such a list only once a row has the value. `rewrite` gets the rest of the filter. */
export function withImpliedEqualities(
  plan: Of<Plan, "filter">,
  rewrite: (rest: Of<Plan, "filter">) => Plan,
): Plan {
  const [lists, rest] = partition(plan.conditions, (test) => impliedEquality(test) !== undefined);
  if (lists.length === 0) return rewrite(plan);

  const conditions = rest.concat(lists.map((list) => impliedEquality(list)!));
  return filter(rewrite({ ...plan, conditions }), lists);
}
