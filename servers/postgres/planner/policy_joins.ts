// What a join can conclude from the policies of one table before it reads another, whose own
// policies may fail.
import { constant, type Expr } from "../plan/expr.ts";
import {
  filter,
  freeSlots,
  gate,
  isCorrelated,
  isPartitionScan,
  isSecurityBarrier,
  isVolatile,
  outputsOf,
  type Plan,
} from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { bool, int8 } from "../types/mod.ts";
import { withMatchesOnly } from "./calls/mod.ts";
import { hashKeys, isNeverTrue, isPolicyWithValue, readsAny } from "./conditions.ts";
import { isFoldable } from "./folding.ts";
import { bestPath, findsOneRow } from "./indexes.ts";
import type { Planner } from "./planner.ts";
import { partitionKeys } from "./pruning.ts";
import { pushThrough } from "./pushdown.ts";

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

/** Whether a plan tests a policy. */
export function hasPolicy(plan: Plan): boolean {
  const tests = plan.kind === "filter" ? plan.conditions : [];
  return tests.some(({ policyLevel }) => policyLevel !== undefined) || plan.inputs.some(hasPolicy);
}

/** The conditions on parameters alone, which PostgreSQL decides before it tests any policy. */
export function parameterGuards(plan: Of<Plan, "filter">): Expr[] {
  const { conditions } = plan;
  const guards = conditions.filter((test) =>
    test.policyLevel === undefined && test.kind !== "const" && isFoldable(test, "param") &&
    freeSlots(test).length === 0
  );
  return guards.length > 0 && !conditions.some(isNeverTrue) && hasPolicy(plan) ? guards : [];
}

/** The policies that read no column, which PostgreSQL tests before it scans a partition. */
export function partitionGuards(planner: Planner, plan: Plan, conditions: Expr[]): Expr[] {
  if (!isPartitionScan(plan) || plan.inputs.length === 0 || conditions.some(isNeverTrue)) return [];

  const guards = conditions.filter((test) =>
    test.policyLevel !== undefined && freeSlots(test).length === 0 && !isVolatile(test)
  );
  // A value that chooses the partition is computed even earlier.
  const keys = partitionKeys(planner, plan).flatMap(freeSlots);
  const choosesPartition = (test: Expr) => isPolicyWithValue(test) && readsAny(test, keys);
  return conditions.some(choosesPartition) ? [] : guards;
}

/** Whether a policy in a plan has a value that is computed only at its first use. */
export function hasLazyValue(plan: Plan): boolean {
  const isLazy = (test: Expr) =>
    isPolicyWithValue(test) ||
    (isList(test) && test.policyLevel === undefined && hasLazyValue(test.plan));
  return plan.inputs.some(hasLazyValue) || (plan.kind === "filter" && plan.conditions.some(isLazy));
}

function readsByKey(planner: Planner, plan: Plan, tests: Expr[] = []): boolean {
  if (plan.kind === "scan") return findsOneRow(bestPath(planner, plan, tests));
  if (plan.inputs.length !== 1 || plan.kind === "functions") return false;

  const below = plan.kind === "filter"
    ? tests.concat(plan.conditions)
    : pushThrough(plan, tests).pushed[0];
  return readsByKey(planner, plan.inputs[0]!, below);
}

/** Of two joined tables, PostgreSQL starts with one that its policies limit to a single row. */
export function startingOperand(planner: Planner, operands: Plan[]): Plan | undefined {
  if (operands.length !== 2 || !operands.some(hasLazyValue)) return undefined;
  if (operands.some((operand) => isCorrelated(operand) || isVolatile(operand))) return undefined;
  return operands.find((operand) => readsByKey(planner, operand));
}

function firstRow(rows: Plan): Plan {
  const bounds = { count: constant(int8, 1), offset: constant(int8, 0), ties: undefined };
  return { kind: "limit", inputs: [rows], slots: [], ...bounds };
}

/**
 * If both sides of `a IN (SELECT b …)` must equal one value, the list is read only once a row has
 * that value, and only up to its first match. `rewrite` gets the rest of the filter.
 */
export function withFixedLists(
  plan: Of<Plan, "filter">,
  rewrite: (rest: Of<Plan, "filter">) => Plan,
): Plan {
  const lists: Expr[] = [];
  const conditions = plan.conditions.map((test) => {
    if (!isList(test) || !test.onlyMatch || isVolatile(test)) return test;

    const { keys: [key], probes: [probe] } = hashKeys(test.args, outputsOf(test.plan));
    if (!key || !probe) return test;

    const hasValue = (side: Expr) => ({ ...test.args[0]!, args: [side, test.onlyMatch!] });
    lists.push({
      ...test,
      onlyMatch: undefined,
      plan: firstRow(filter(test.plan, [hasValue(key)])),
    });
    return hasValue(probe);
  });
  return filter(rewrite({ ...plan, conditions }), lists);
}
