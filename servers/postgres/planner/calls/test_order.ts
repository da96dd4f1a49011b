// The order of a filter's conditions, which decides how many rows each one sees. PostgreSQL tests the
// cheapest first. Where its costs are not known here, the written order stands.
import {
  comparisons,
  constant,
  contains,
  type Expr,
  hasSubquery,
  unchanged,
} from "../../plan/expr.ts";
import { callsVolatile, isObservable } from "../../plan/observable.ts";
import { isSecurityBarrier, outerSlots, outputsOf, type Plan } from "../../plan/plan.ts";
import { taskOf } from "../../state/wait.ts";
import { bool } from "../../types/mod.ts";
import { readsOnly } from "../conditions.ts";
import { asSemiJoin } from "../decorrelation.ts";
import { isFoldable } from "../folding.ts";
import type { Planner } from "../planner.ts";
import { comparesPlainKeys, isLeakproof } from "../pushdown.ts";
import { type CostRange, costRangeOf } from "./call_costs.ts";
import { isMerged } from "./merging.ts";

/** The stages of a filter. Between the first and the last, each policy has one, and then the query. */
const BEFORE_ROWS = -1;
const AFTER_POLICIES = Number.MAX_SAFE_INTEGER;
const WITHIN_VIEW = AFTER_POLICIES - 1;
const AS_JOIN = Infinity;

/**
 * In `testdata/cases/cost_cutoffs.17.cases`, a condition that costs 9.9 operators overtakes a policy, and
 * one that costs 10.1 does not. At exactly this cost, PostgreSQL does either.
 */
const WAITING_COST = 10;

const HARMLESS_OPERATIONS =
  /^(?:(?:[<>]=?|=|<>|!?~~\*?)(?: ANY| ALL)?$|IS |not$|array$|row$|function (?:lower|upper)$)/;

interface RankedCondition {
  condition: Expr;
  stage: number;
  cost: CostRange;
  /** Whether it follows the other conditions of its cost, as an equality does. */
  isLate: boolean;
  /** Whether it can neither write, lock nor fail. */
  isHarmless: boolean;
  hasParameter: boolean;
}

/** Whether it matters which rows a condition sees, since it may write, lock or fail for some. */
export function needsGuard(condition: Expr): boolean {
  const mayFail = (part: Expr) =>
    part.kind === "call" && part.run !== unchanged &&
    (!HARMLESS_OPERATIONS.test(part.id) || taskOf(part.run) !== undefined) &&
    contains(part, ({ kind }) => kind === "slot");
  return contains(condition, mayFail) || isObservable(condition);
}

/** Whether PostgreSQL's EXPLAIN shows an IN or EXISTS as a join, which follows all filters. */
export function isJoined(condition: Expr): boolean {
  const test = condition.kind === "let" ? condition.args[1]! : condition;
  const isList = test.kind === "subquery" && test.mode === "any" && !callsVolatile(condition) &&
    !readsOnly(test.args[0]!, outputsOf(test.plan));
  return isList || asSemiJoin(condition) !== undefined;
}

function hasPolicies(rows: Plan): boolean {
  if (rows.kind === "scan") return Boolean(rows.table.rowSecurity);
  return (rows.kind === "filter" || isSecurityBarrier(rows)) && hasPolicies(rows.inputs[0]!);
}

/** Whether each part of a policy is leakproof or reads no column. */
function revealsNothing(test: Expr): boolean {
  if (test.kind === "and" || test.kind === "or") return test.args.every(revealsNothing);
  return isLeakproof(test) || (!callsVolatile(test) && outerSlots(test).length === 0);
}

/**
 * Whether PostgreSQL tests a volatile condition within a view with a security barrier, since its
 * calls get no column. Here it stays outside, but precedes the other conditions.
 */
function entersView(condition: Expr, rows: Plan): boolean {
  if (!isSecurityBarrier(rows) || !isMerged(rows.inputs[0]!)) return false;
  if (!callsVolatile(condition) || hasSubquery(condition)) return false;

  const args = condition.args.map((arg) => readsOnly(arg, []) ? constant(arg.type, null) : arg);
  return isLeakproof({ ...condition, args });
}

/** Whether a policy, or a condition of the query, is tested before the policies that precede it. */
function overtakesPolicies(planner: Planner, condition: Expr): boolean {
  if (isLeakproof(condition)) return true;
  if (costRangeOf(planner, condition).max >= WAITING_COST) return false;
  return condition.policyLevel ? revealsNothing(condition) : comparesPlainKeys(condition);
}

function stageOf(planner: Planner, condition: Expr, isUnderPolicies: boolean): number {
  const isSemiJoin = condition.kind === "subquery" && condition.isSemiJoin;
  if (isSemiJoin && condition.policyLevel === undefined) return AS_JOIN;

  if (!callsVolatile(condition) && outerSlots(condition).length === 0) {
    // A policy is tested for each row, even if it reads none of its columns.
    return condition.policyLevel === undefined ? BEFORE_ROWS : 0;
  }
  if (isUnderPolicies && overtakesPolicies(planner, condition)) return 0;
  return condition.policyLevel ?? (isJoined(condition) ? AS_JOIN : AFTER_POLICIES);
}

function isEquality(condition: Expr): boolean {
  const [found] = comparisons(condition);
  if (found?.operator !== "=" || callsVolatile(condition)) return false;
  return found.left.type !== bool || !condition.args.some((arg) => isFoldable(arg, "param"));
}

/** Whether `a` is tested before `b`, wherever they are written. */
function precedes(a: RankedCondition, b: RankedCondition): boolean {
  if (a.stage !== b.stage) return a.stage < b.stage;
  if (a.stage === AS_JOIN || a.stage === BEFORE_ROWS) return false;

  // Where a parameter's value decides, a harmless condition goes first, which can only spare calls.
  if (a.isHarmless && !b.isHarmless && a.cost.min < b.cost.min && a.hasParameter) return true;
  return a.cost.max < b.cost.min || (a.cost.max === b.cost.min && b.isLate && !a.isLate);
}

/** Moves a condition ahead of another only where PostgreSQL does. `rows` are those that it tests. */
export function inTestOrder(planner: Planner, conditions: Expr[], rows?: Plan): Expr[] {
  if (conditions.length < 2) return conditions;

  const isUnderPolicies = conditions.some(({ policyLevel }) => policyLevel !== undefined);
  const followsPolicies = !isUnderPolicies && rows !== undefined && hasPolicies(rows);
  const waiting = new Set(conditions.map((condition): RankedCondition => ({
    condition,
    stage: rows && entersView(condition, rows)
      ? WITHIN_VIEW
      : stageOf(planner, condition, isUnderPolicies),
    cost: costRangeOf(planner, condition),
    isHarmless: !needsGuard(condition) && !hasSubquery(condition),
    hasParameter: planner.hasClientParameters &&
      contains(condition, ({ kind }) => kind === "param"),
    isLate: isEquality(condition) && !followsPolicies &&
      (!condition.policyLevel || isLeakproof(condition)),
  })));

  const ordered: Expr[] = [];
  const place = (next: RankedCondition): void => {
    waiting.delete(next);
    for (const other of waiting) if (precedes(other, next)) place(other);
    ordered.push(next.condition);
  };
  for (const next of waiting) place(next);
  return ordered;
}
