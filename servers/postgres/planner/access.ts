// The ways to get the rows of a plan that match an outer row, and their costs.
import { hasOwnOrder } from "../types/collation.ts";
import { isObservable } from "../plan/observable.ts";
import { hashKeys, partition, readsOnly } from "./conditions.ts";
import {
  DISABLED_COST,
  hashCost,
  indexCost,
  PROBE_COST,
  ROW_BYTES,
  sortCost,
  SPILLED_ROW_COST,
  STORED_ROW_COST,
} from "./costs.ts";
import { contains, type Expr } from "../plan/expr.ts";
import { bestPath } from "./indexes.ts";
import type { Planner } from "./planner.ts";
import {
  isCorrelated,
  isPartitionScan,
  isVolatile,
  outputsOf,
  pathConditions,
  type Plan,
} from "../plan/plan.ts";
import { selectsOne } from "./pruning.ts";
import { pushThrough } from "./pushdown.ts";
import { factsOf } from "./small/catalog_facts.ts";
import { type PlannerSwitch, sizeInBytes } from "../state/planner_settings.ts";

/**
 * `rescan` runs the inner plan for each outer row, through an index if there is one. `hashOuter` swaps
 * the sides.
 */
export type JoinMethod = "rescan" | "materialize" | "hash" | "hashOuter" | "merge";

/** The cost of one run of a naive plan, if an index can answer some of the conditions. */
export function lookupCost(planner: Planner, plan: Plan, conditions: Expr[]): number {
  if (conditions.length === 0) return Infinity;
  if (plan.kind === "scan") {
    const path = bestPath(planner, plan, conditions);
    const size = planner.estimates.size(plan.table);
    return path
      ? indexCost(size, size * planner.estimates.selectivity(pathConditions(path)!))
      : Infinity;
  }
  if (!planner.enabled("pushdown")) return Infinity;
  if (plan.kind === "filter" || plan.kind === "join") {
    const inputs = plan.kind === "join" && plan.type === "inner" ? plan.inputs : [plan.inputs[0]!];
    return plan.inputs.length *
      Math.min(...inputs.map((one) => lookupCost(planner, one, conditions)));
  }
  const { pushed } = pushThrough(plan, conditions);
  const total = pushed.reduce(
    (sum, some, i) => sum + lookupCost(planner, plan.inputs[i]!, some),
    0,
  );
  const readsOne = isPartitionScan(plan) &&
    selectsOne(planner, plan, conditions);
  return total / (readsOne ? plan.inputs.length : 1) || Infinity;
}

/** Whether a join may look up rows in an operand. Volatile conditions then see only those rows. */
export function takesJoinConditions(plan: Plan): boolean {
  const passesRows = plan.kind === "filter" || plan.kind === "join" ||
    (plan.kind === "project" && !plan.exprs.some(isVolatile));
  return passesRows ? plan.inputs.every(takesJoinConditions) : !isVolatile(plan);
}

/** Outweighs the choice between join methods for a small table. */
const NEEDLESS_CALLS_COST = 1e5;

/** Whether it searches rows that it must compute anew each time, by calling a user's function. */
function isCostlySearch(expr: Expr): boolean {
  return expr.kind === "subquery" && (expr.mode === "any" || expr.mode === "all") &&
    isCorrelated(expr.plan) &&
    isObservable(expr.plan);
}

/** Whether a volatile condition in a plan has such a search. */
export function hasCostlySearch(plan: Plan): boolean {
  return plan.inputs.some(hasCostlySearch) ||
    (plan.kind === "filter" &&
      plan.conditions.some((test) => isVolatile(test) && contains(test, isCostlySearch)));
}

/** Whether a plan has a volatile condition or column. */
function callsForEachRow(plan: Plan): boolean {
  const exprs = plan.kind === "project"
    ? plan.exprs
    : plan.kind === "filter"
    ? plan.conditions
    : [];
  return exprs.some(isVolatile) || plan.inputs.some(callsForEachRow);
}

/**
 * Whether the start of a join decides its method, which is so for a cursor, and where a subquery for each
 * row outweighs the join itself. That matters only where it changes which rows a volatile call sees.
 */
function favorsFastStart(planner: Planner, plan: Plan): boolean {
  return planner.isOfCursor ? callsForEachRow(plan) : hasCostlySearch(plan);
}

/** The cost of reading all that is under a naive plan. */
function scanCost(planner: Planner, plan: Plan): number {
  return plan.inputs.reduce((sum, input) => sum + scanCost(planner, input), 0) ||
    planner.estimates.rows(plan);
}

/** A naive plan with the conditions on its own columns. */
export class Operand {
  readonly rows: number;
  readonly cost: number;
  /** The part of `cost` that stands for the volatile calls which an index would spare. */
  readonly callsCost: number;
  readonly outputs: number[];
  readonly isCorrelated: boolean;

  constructor(readonly planner: Planner, readonly plan: Plan, readonly conditions: Expr[]) {
    this.rows = Math.max(
      1,
      planner.estimates.rows(plan) * planner.estimates.selectivity(conditions),
    );
    this.callsCost = favorsFastStart(planner, plan) ? NEEDLESS_CALLS_COST : 0;
    this.cost = this.callsCost +
      Math.min(scanCost(planner, plan), lookupCost(planner, plan, conditions));
    this.outputs = outputsOf(plan);
    this.isCorrelated = isCorrelated(plan);
  }

  /**
   * Whether it is a catalog of one page, such as that of schemas. PostgreSQL hashes those, so a join with one
   * keeps the order of the other side.
   */
  get isTinyCatalog(): boolean {
    const { plan, planner: { backend } } = this;
    return plan.kind === "scan" && factsOf(backend.catalog, plan.table)?.pages === 1;
  }
}

/** An operand with the conditions that relate it to outer rows. */
export class Access {
  /** The rows that match one outer row. */
  readonly matches: number;
  readonly equalities: ReturnType<typeof hashKeys>;
  readonly #rescanCost: number;

  constructor(readonly operand: Operand, readonly conditions: Expr[]) {
    const { planner, plan } = operand;
    this.matches = operand.rows * planner.estimates.selectivity(conditions);
    this.equalities = hashKeys(conditions, operand.outputs);
    // Only a table is rescanned whole: other plans may be costly or have effects.
    const lookup = conditions.length === 0 || !takesJoinConditions(plan)
      ? Infinity
      : lookupCost(planner, plan, [...conditions, ...operand.conditions]);
    this.#rescanCost = plan.kind === "scan" || operand.isCorrelated
      ? Math.min(lookup, 10 + operand.cost + (conditions.length > 0 ? hashCost(operand.rows) : 0))
      : lookup;
  }

  static of(planner: Planner, plan: Plan, conditions: Expr[]): Access {
    const outputs = outputsOf(plan);
    const [local, correlated] = partition(conditions, (one) => readsOnly(one, outputs));
    return new Access(new Operand(planner, plan, local), correlated);
  }

  /** The cheapest of the methods to find the matches of `outerRows` rows. */
  choose(outerRows: number, methods: readonly JoinMethod[]): { method: JoinMethod; cost: number } {
    let best = { method: "rescan" as JoinMethod, cost: this.#cost("rescan", outerRows) };
    for (const method of this.operand.isCorrelated ? [] : methods) {
      const cost = this.#cost(method, outerRows);
      if (cost < best.cost) best = { method, cost };
    }
    return best;
  }

  #penalty(name: PlannerSwitch): number {
    return this.operand.planner.enabled(name) ? 0 : DISABLED_COST;
  }

  #hashJoinCost(built: number, probes: number, results: number): number {
    const spills =
      built * ROW_BYTES > sizeInBytes(this.operand.planner.backend.setting("work_mem"));
    return this.#penalty("hashjoin") + hashCost(built) + probes * PROBE_COST +
      results * (spills ? SPILLED_ROW_COST : STORED_ROW_COST);
  }

  #cost(method: JoinMethod, outer: number): number {
    if (method === "rescan") return this.#penalty("nestloop") + outer * this.#rescanCost;

    // A side that is stored or sorted makes all its calls before a cursor has its first row.
    const { rows, callsCost, planner } = this.operand;
    const cost = this.operand.cost + (planner.isOfCursor && method !== "hashOuter" ? callsCost : 0);
    if (method === "materialize") {
      return this.#penalty("nestloop") + this.#penalty("material") + cost + hashCost(rows) +
        outer * (PROBE_COST + (rows + 1) * STORED_ROW_COST);
    }
    if (this.equalities.keys.length === 0) return Infinity;
    if (method === "hash") return cost + this.#hashJoinCost(rows, outer, outer * this.matches);
    if (method === "hashOuter") {
      return this.operand.isTinyCatalog
        ? Infinity
        : cost + this.#hashJoinCost(outer, rows, outer * this.matches);
    }
    // Both sides must sort alike.
    const { keys, probes } = this.equalities;
    if ([...keys, ...probes].some(hasOwnOrder)) return Infinity;
    return this.#penalty("mergejoin") + this.#penalty("sort") + cost + sortCost(rows) +
      sortCost(outer) + outer * this.matches * STORED_ROW_COST;
  }
}
