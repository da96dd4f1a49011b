// The choices that concern order: sorting or an index, top-N, and grouping by sorting or by hashing.
import type { Of } from "../syntax/ast.ts";
import { hasOwnOrder } from "../types/collation.ts";
import { indexCost, ROW_BYTES, sortCost } from "./costs.ts";
import { constant, type Expr, sameExpr, withoutRelabeling } from "../plan/expr.ts";
import { callsVolatile, isObservable } from "../plan/observable.ts";
import { runsSubquery } from "./conditions.ts";
import { isRoutine } from "../catalog/objects.ts";
import { int8 } from "../types/mod.ts";
import { MAX_SMALL_ROWS } from "./statistics.ts";
import { isComputable } from "./folding.ts";
import { inIndexOrder } from "./indexes.ts";
import type { Planner } from "./planner.ts";
import {
  groupingKeys,
  isPartitionScan,
  isVolatile,
  keyExprs,
  NULL_KEY,
  type Plan,
  sort,
  type SortKey,
} from "../plan/plan.ts";
import { sizeInBytes } from "../state/planner_settings.ts";

/** Fewer rows are sorted even if an index has their order. */
const MIN_INDEX_ORDER_ROWS = 1000;

export function ascending(exprs: readonly Expr[]): SortKey[] {
  return exprs.map((expr) => ({ expr, descending: false, nullsFirst: false }));
}

/** The rows that the leftmost scan of a plan reads, in all partitions. */
function scannedRows(planner: Planner, plan: Plan): number {
  if (isPartitionScan(plan)) {
    return plan.inputs.reduce((sum, input) => sum + scannedRows(planner, input), 0);
  }
  return plan.inputs[0] ? scannedRows(planner, plan.inputs[0]) : planner.estimates.rows(plan);
}

/** The rows of a plan in order, of which only the first `wanted` may be read. */
export function ordered(planner: Planner, input: Plan, keys: SortKey[], wanted = Infinity): Plan {
  const indexed = inIndexOrder(planner, input, keys);
  if (!indexed) return sort(input, keys);
  if (!planner.enabled("sort") || !planner.enabled("seqscan")) return indexed;
  const rows = planner.estimates.rows(input), scanned = scannedRows(planner, input);
  const read = scanned * Math.min(1, wanted / rows);
  return (wanted < Infinity || rows >= MIN_INDEX_ORDER_ROWS) &&
      indexCost(scanned, read) < scanned + sortCost(rows)
    ? indexed
    : sort(input, keys);
}

/** Tells the sort below a limit how few rows are needed. `replan` may replace that sort first. */
export function boundedBy(
  limit: Of<Plan, "limit">,
  replan = (sort: Of<Plan, "sort">): Plan => sort,
): Plan {
  const amounts = [limit.count, limit.offset];
  const visit = (plan: Plan, isExact: boolean): Plan => {
    if (plan.kind === "lock" || plan.kind === "project") {
      return { ...plan, inputs: [visit(plan.inputs[0]!, isExact && plan.kind === "project")] };
    }
    if (plan.kind !== "sort") return plan;
    const result = replan(plan);
    return result.kind === "sort" && isExact ? { ...result, bound: amounts } : result;
  };
  const isExact = !limit.ties && amounts.every((one) => isComputable(one, "param"));
  return { ...limit, inputs: [visit(limit.inputs[0]!, isExact)] };
}

export function limited(planner: Planner, limit: Of<Plan, "limit">): Plan {
  return boundedBy(
    limit,
    ({ inputs, keys }) => ordered(planner, inputs[0]!, keys, planner.estimates.rows(limit)),
  );
}

/** Sorting is better than a hash table that has no room for most of the groups. */
function prefersHashing(planner: Planner, plan: Plan): boolean {
  const room = sizeInBytes(planner.backend.setting("work_mem"));
  return planner.enabled("hashagg") &&
    (!planner.enabled("sort") || planner.estimates.rows(plan) * ROW_BYTES < 2 * room);
}

/** Makes a plan that reads one table in order by `expr` give no NULL before a value. */
function withoutLeadingNulls(plan: Plan, expr: Expr): Plan | undefined {
  const nullsLast = (keys: SortKey[]) => keys.map((key) => ({ ...key, nullsFirst: false }));
  if (plan.kind === "sort") return { ...plan, keys: nullsLast(plan.keys) };
  if (plan.kind === "scan") {
    const upper = plan.range!.upper ?? constant(expr.type, NULL_KEY);
    return { ...plan, range: { ...plan.range!, upper } };
  }
  if (plan.kind !== "filter" && plan.kind !== "union") return undefined;

  const inputs = plan.inputs.flatMap((input) => withoutLeadingNulls(input, expr) ?? []);
  if (inputs.length < plan.inputs.length) return undefined;
  if (plan.kind === "filter") return { ...plan, inputs };
  const partitions = plan.partitions!;
  const order = { ...partitions.order!, keys: nullsLast(partitions.order!.keys) };
  return { ...plan, inputs, partitions: { ...partitions, order } };
}

/** For a lone `min` or `max`, the one row that decides it, from the end of an index. */
function extremeRow(
  planner: Planner,
  { keys, calls, inputs }: Of<Plan, "aggregate">,
): Plan | undefined {
  const [only] = calls, input = inputs[0]!;
  if (keys.length > 0 || calls.length !== 1 || only!.filter) return undefined;
  const { name, args } = only!, descending = name === "max";
  if (!descending && name !== "min") return undefined;
  if (planner.backend.catalog.named(name).some(isRoutine) || hasOwnOrder(args[0]!)) {
    return undefined;
  }
  // The built-in aggregates do not follow the operator class of the index.
  if (args[0]!.type.withoutClass) return undefined;
  const expr = withoutRelabeling(args[0]!);
  const indexed = inIndexOrder(planner, input, [{ expr, descending, nullsFirst: descending }]);
  const values = indexed && withoutLeadingNulls(indexed, expr);
  if (!values) return undefined;
  const scanned = scannedRows(planner, input);
  if (indexCost(scanned, scanned / planner.estimates.rows(input)) > scanned) return undefined;
  const [count, offset] = [constant(int8, 1), constant(int8, 0)];
  return { kind: "limit", inputs: [values], slots: [], count, offset, ties: undefined };
}

/** PostgreSQL hashes no groups for an aggregate with DISTINCT or ORDER BY. */
function needsSorting({ calls }: Of<Plan, "aggregate">): boolean {
  return calls.some((call) => call.distinct || call.order.length > 0);
}

function hasVolatileInput({ calls }: Of<Plan, "aggregate">): boolean {
  return calls.some(({ args, order }) => args.concat(keyExprs(order)).some(isVolatile));
}

/**
 * Whether it is a ROLLUP that PostgreSQL cannot hash, and a reader that stops early could tell: by
 * the calls of later groups, or by the order of a few rows.
 */
function isStepwiseRollup(planner: Planner, plan: Of<Plan, "aggregate">): boolean {
  const { sets, keys } = plan;
  const isRollup = sets.length > 1 &&
    sets.every((set, i) => set.length === keys.length - i && set.every((key, at) => key === at));
  return isRollup && !keys.some((key) => callsVolatile(key) || runsSubquery(key)) &&
    needsSorting(plan) &&
    (hasVolatileInput(plan) ||
      planner.estimates.rows(plan.inputs[0]!) <= MAX_SMALL_ROWS);
}

export function grouped(planner: Planner, plan: Of<Plan, "aggregate">): Plan {
  const extreme = extremeRow(planner, plan);
  if (extreme) return { ...plan, inputs: [extreme] };
  const { sets, inputs } = plan, keys = groupingKeys(plan);
  const isSortable = sets.length === 1 && keys.length > 0 &&
    !keys.some(isVolatile);
  // A reader that stops early must not cause the calls of later groups. A sort computes keys twice.
  const isStepwise = needsSorting(plan) && hasVolatileInput(plan) && !keys.some(isObservable);
  const isSorted = (isSortable && (isStepwise || !prefersHashing(planner, plan))) ||
    isStepwiseRollup(planner, plan);
  if (!isSorted) return plan;

  const input = ordered(planner, inputs[0]!, ascending(keys));
  // An aggregate such as `array_agg` sees its rows in the same order either way.
  return {
    ...plan,
    sorted: true,
    inputs: [input.kind === "sort" ? { ...input, stable: true } : input],
  };
}

/** A hash table that spills loses the order of its input, so `order` is applied after it. */
export function deduplicated(
  planner: Planner,
  plan: Of<Plan, "distinct">,
  order: SortKey[],
): Plan {
  const isKey = ({ expr }: SortKey) => plan.keys.some((key) => sameExpr(key, expr));
  if (order.every(isKey) && prefersHashing(planner, plan)) return sort(plan, order);
  const rest = plan.keys.filter((key) => !order.some(({ expr }) => sameExpr(key, expr)));
  const input = ordered(planner, plan.inputs[0]!, [...order, ...ascending(rest)]);
  return { ...plan, sorted: true, inputs: [input] };
}
