// PostgreSQL's costs of the three ways to join, each with a plan that gives its order of rows.
import { type Expr, rewrite, sameExpr } from "../../plan/expr.ts";
import {
  filter,
  isVolatile,
  join,
  keyExprs,
  materialize,
  outputsOf,
  type Plan,
  type SortKey,
} from "../../plan/plan.ts";
import { hashKeys } from "../conditions.ts";
import { ascending } from "../ordering.ts";
import { type Candidate, OPERATOR_COST, ROW_COST, type Search, wholeRows } from "./candidates.ts";
import { type Guesses, operatorCount } from "./guesses.ts";
import { isObservable, precomputed } from "../../plan/observable.ts";

const MIN_BUCKETS = 1024;

/** A join of two sets of tables, seen from the one that is read first. */
export interface Pairing {
  /** With `right`, the inner side keeps its rows without a match. */
  type: "inner" | "left" | "right" | "full";
  /** All that the plan must test. */
  conditions: Expr[];
  /** The equalities that PostgreSQL would join by, inner and outer side, and the other conditions that it would test. */
  keys: Expr[];
  probes: Expr[];
  rest: Expr[];
  /** The share of all pairs that match. */
  share: number;
  rows: number;
  /** Whether an outer row has at most one match. */
  isUnique: boolean;
}

/** The cost of comparing the keys of two rows, which computes them anew. */
function comparisonCost({ keys, probes }: Pairing): number {
  return OPERATOR_COST * (keys.length + operatorCount([...keys, ...probes].filter(isObservable)));
}

function runCost({ startup, total }: Candidate): number {
  return total - startup;
}

/** The matches of each outer row come in the order of `inner`, or from a table with `buckets` in the opposite one. */
export function lookUp(
  { type, conditions }: Pick<Pairing, "type" | "conditions">,
  outer: Plan,
  inner: Plan,
  buckets?: number,
): Plan {
  const { keys, probes, rest } = hashKeys(conditions, outputsOf(inner));
  if (type === "right" || type === "full") {
    const sides = { inputs: [outer, inner], slots: [], keys, probes, conditions: rest };
    return { kind: "fullJoin", ...sides, buckets, dropsOuter: type === "right" };
  }
  return join(type, outer, filter({ ...materialize(inner), keys, probes, buckets }, rest));
}

/** How a nested loop gets the matches of an outer row. */
export type InnerAccess =
  /** It reads the inner side again, or a stored copy of its rows. */
  | "plain"
  | "stored"
  /**
   * The inner side finds them itself. A cache may answer all but the share `misses` of its runs.
   */
  | { isIndexed: boolean; misses?: number };

/**
 * The costs of the inner side's runs: before the first row and after it, for the first run and for
 * each other.
 */
function costsOfRuns(
  inner: Candidate,
  how: InnerAccess,
): Record<"first" | "again", [number, number]> {
  const run = runCost(inner);
  if (how === "stored") {
    const reading = OPERATOR_COST * inner.rows;
    return { first: [inner.startup, run + 2 * reading], again: [0, reading] };
  }
  if (how === "plain" || how.misses === undefined) {
    return { first: [inner.startup, run], again: [inner.startup - (inner.setup ?? 0), run] };
  }
  return {
    first: [inner.startup + ROW_COST, run],
    again: [
      inner.startup * how.misses + ROW_COST,
      run * how.misses + OPERATOR_COST * (1 + inner.rows),
    ],
  };
}

export function nestedLoop(
  pairing: Pairing,
  outer: Candidate,
  inner: Candidate,
  how: InnerAccess,
): Candidate {
  const { first, again } = costsOfRuns(inner, how);
  const isLookup = typeof how === "object";

  let innerCost = first[1] + (outer.rows - 1) * again[1];
  let pairs = outer.rows * inner.rows;
  if (pairing.isUnique && isLookup && how.isIndexed && pairing.rest.length === 0) {
    innerCost = outer.rows * again[1] / inner.rows;
    pairs = 0;
  }
  const tests = isLookup ? 0 : pairing.keys.length + operatorCount(pairing.rest);
  const startup = outer.startup + first[0];
  return {
    startup,
    total: startup + runCost(outer) + (outer.rows - 1) * again[0] + innerCost +
      pairs * (ROW_COST + OPERATOR_COST * tests),
    rows: pairing.rows,
    order: outer.order,
    build: () =>
      isLookup
        ? join(pairing.type === "left" ? "left" : "inner", outer.build(), inner.build())
        : lookUp(pairing, outer.build(), inner.build()),
  };
}

export function hashJoin(
  guesses: Guesses,
  pairing: Pairing,
  outer: Candidate,
  inner: Candidate,
): Candidate {
  const { keys, share } = pairing;
  const keyCost = OPERATOR_COST * keys.length;
  const buckets = Math.max(MIN_BUCKETS, 2 ** Math.ceil(Math.log2(inner.rows)));
  const bucketShare = Math.min(...keys.map((key) => {
    if (guesses.isUnknown(key)) return 0.1;
    const distinct = guesses.distinct(key) * (guesses.columnOf(key)?.source.share ?? 1);
    return 1 / Math.min(buckets, wholeRows(distinct));
  }));

  const matched = Math.round(outer.rows * share);
  const comparisons = pairing.isUnique
    ? 0.5 * matched * wholeRows(inner.rows * bucketShare * 2 / (inner.rows + 1)) +
      0.05 * (outer.rows - matched) * wholeRows(inner.rows / buckets)
    : 0.5 * outer.rows * wholeRows(inner.rows * bucketShare);
  const pairs = pairing.isUnique ? matched : wholeRows(outer.rows * inner.rows * share);

  const startup = outer.startup + inner.total + (keyCost + ROW_COST) * inner.rows;
  return {
    startup,
    total: startup + runCost(outer) + keyCost * outer.rows + comparisonCost(pairing) * comparisons +
      pairs * (ROW_COST + OPERATOR_COST * operatorCount(pairing.rest)),
    rows: pairing.rows,
    order: [],
    setup: startup,
    // A bucket is a list that grows at its head.
    build: () => lookUp(pairing, outer.build(), inner.build(), buckets),
  };
}

/** The keys of a merge join, in the direction of an order that the outer side has or the query wants. */
export function mergeOrder(exprs: Expr[], like: SortKey | undefined): SortKey[] {
  return ascending(exprs).map((key) => ({ ...key, ...like, expr: key.expr }));
}

/** Lets a join's conditions read the keys of a sorted side, instead of calling their functions again. */
function withStoredKeys(
  { planner }: Search,
  side: Plan,
  conditions: Expr[],
): { plan: Plan; conditions: Expr[] } {
  if (side.kind !== "sort") return { plan: side, conditions };
  const calls = keyExprs(side.keys).filter((key) => isObservable(key) && !isVolatile(key));
  if (calls.length === 0) return { plan: side, conditions };

  const { rows, read } = precomputed(planner, side.inputs[0]!, calls);
  const stored = (expr: Expr) => {
    const call = calls.find((key) => sameExpr(key, expr));
    return call && read(call);
  };
  const keys = side.keys.map((key) => ({ ...key, expr: read(key.expr) }));
  return {
    plan: { ...side, inputs: [rows], keys },
    conditions: conditions.map((condition) => rewrite(condition, stored)),
  };
}

export function mergeJoin(
  search: Search,
  pairing: Pairing,
  outer: Candidate,
  inner: Candidate,
  like?: SortKey,
): Candidate {
  const inOrder = (side: Candidate, exprs: Expr[]) => {
    const keys = mergeOrder(exprs, like);
    return search.values.satisfies(side.order, keys) ? side : search.sorted(side, keys);
  };
  const [left, right] = [inOrder(outer, pairing.probes), inOrder(inner, pairing.keys)];

  const pairs = wholeRows(left.rows * right.rows * pairing.share);
  const reads = pairing.isUnique ? right.rows : Math.max(pairs, right.rows);
  const innerCost = Math.min(
    runCost(right) * reads / right.rows,
    runCost(right) + OPERATOR_COST * reads,
  );
  const startup = left.startup + right.startup;
  return {
    startup,
    total: startup + runCost(left) + innerCost +
      comparisonCost(pairing) * (left.rows + reads) +
      pairs * (ROW_COST + OPERATOR_COST * operatorCount(pairing.rest)),
    rows: pairing.rows,
    order: pairing.type === "inner" || pairing.type === "left" ? left.order : [],
    build() {
      const first = withStoredKeys(search, left.build(), pairing.conditions);
      const { plan, conditions } = withStoredKeys(search, right.build(), first.conditions);
      return pairing.type === "right"
        ? lookUp({ type: "left", conditions }, plan, first.plan)
        : lookUp({ type: pairing.type, conditions }, first.plan, plan);
    },
  };
}
