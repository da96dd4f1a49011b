// The order of a filter's conditions, which decides how many rows each one sees.
import type { Routine } from "../../catalog/objects.ts";
import { comparisons, type Expr } from "../../plan/expr.ts";
import { callsVolatile } from "../../plan/observable.ts";
import {
  expressionsOf,
  isCorrelated,
  isSecurityBarrier,
  outputsOf,
  type Plan,
} from "../../plan/plan.ts";
import { readsOnly } from "../conditions.ts";
import type { Planner } from "../planner.ts";
import { operatorCount } from "../small/guesses.ts";

// Costs are in operators, as the COST of CREATE FUNCTION is.
const ROUTINE_COST = 100;
const ROW_COST = 4;
const TABLE_COST = 10_000;

function planCost(planner: Planner, plan: Plan): number {
  if (plan.kind === "scan") return TABLE_COST;
  if (plan.inputs.length === 0) return ROW_COST;

  const costs = expressionsOf(plan).map((expr) => costOf(planner, expr));
  costs.push(...plan.inputs.map((input) => planCost(planner, input)));
  return costs.reduce((sum, cost) => sum + cost);
}

/** What routines and subqueries cost beyond an operator. */
function surcharge(planner: Planner, expr: Expr): number {
  const ofArgs = expr.args.reduce((sum, arg) => sum + surcharge(planner, arg), 0);
  if (expr.kind === "subquery" && (expr.mode === "all" || isCorrelated(expr.plan))) {
    return ofArgs + planCost(planner, expr.plan);
  }
  if (expr.kind === "call" && expr.id === "IS DISTINCT") return ofArgs + 1;
  if (expr.kind === "call" && / A(?:NY|LL)$/.test(expr.id)) {
    return ofArgs + operatorCount(expr.args);
  }
  if (expr.kind !== "call" || expr.routine === undefined) return ofArgs;
  return ofArgs + (planner.backend.catalog.get<Routine>(expr.routine).cost ?? ROUTINE_COST) - 1;
}

/** The cost of one evaluation, in operators. */
export function costOf(planner: Planner, expr: Expr): number {
  return operatorCount([expr]) + surcharge(planner, expr);
}

/** Whether PostgreSQL's EXPLAIN shows an IN as a join, which follows all filters. */
function isJoinedList(condition: Expr): boolean {
  const test = condition.kind === "let" ? condition.args[1]! : condition;
  return test.kind === "subquery" && test.mode === "any" && !callsVolatile(condition) &&
    !readsOnly(test.args[0]!, outputsOf(test.plan));
}

function hasPolicies(rows: Plan): boolean {
  if (rows.kind === "scan") return Boolean(rows.table.rowSecurity);
  return (rows.kind === "filter" || isSecurityBarrier(rows)) && hasPolicies(rows.inputs[0]!);
}

/**
 * Sorts conditions by cost. Among equals, equalities without a volatile call come last, unless the
 * `rows` are under policies.
 */
export function inTestOrder(planner: Planner, conditions: Expr[], rows?: Plan): Expr[] {
  if (conditions.length < 2) return conditions;

  const ranked = conditions.map((condition) => ({
    condition,
    cost: isJoinedList(condition) ? Number.MAX_VALUE : costOf(planner, condition),
    isLate: comparisons(condition)[0]?.operator === "=" && !callsVolatile(condition) &&
      !(rows && hasPolicies(rows)),
  }));
  ranked.sort((a, b) => a.cost - b.cost || Number(a.isLate) - Number(b.isLate));
  return ranked.map(({ condition }) => condition);
}
