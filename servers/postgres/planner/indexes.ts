// The choice of an index. A range may be wider than the conditions, which are checked again.
import { indexExprs, rootScope } from "../analyzer/stored.ts";
import { type Index, isUsable } from "../catalog/objects.ts";
import { termsOf } from "../storage/index_terms.ts";
import type { Of } from "../syntax/ast.ts";
import {
  baseType,
  conjuncts,
  type Expr,
  rewrite,
  sameExpr,
  withoutRelabeling,
} from "../plan/expr.ts";
import { hasOwnOrder } from "../types/collation.ts";
import { followsBounds } from "./pruning.ts";
import { type Restriction, restrictions } from "./restrictions.ts";
import { indexCost } from "./costs.ts";
import type { Planner } from "./planner.ts";
import {
  freeSlots,
  type IndexRange,
  isPartitionScan,
  isVolatile,
  type KeyLookup,
  NULL_KEY,
  type PartitionScan,
  pathConditions,
  type Plan,
  type ScanPath,
  sort,
  type SortKey,
} from "../plan/plan.ts";

/** A smaller table is read by any index that applies, which keeps serializable reads narrow. */
const MIN_SEQUENTIAL_ROWS = 1000;

type Scan = Of<Plan, "scan">;

/** The restrictions whose bounds are known before the scan starts. */
function boundsFor(scan: Scan, conditions: Expr[]): Restriction[] {
  return conditions.flatMap(restrictions).filter(({ right }) =>
    !isVolatile(right) && !freeSlots(right).some((slot) => scan.slots.includes(slot))
  );
}

/** The indexes of each scan, by its slots, with their expressions over those. */
const analyzed = new WeakMap<number[], ReturnType<typeof indexesOf>>();

function indexesOf(planner: Planner, { table, slots }: Scan) {
  const { backend, backend: { catalog } } = planner;
  const indexes = catalog.children(table.oid, "index").filter((index) => isUsable(index, backend));
  const columns = indexes.length === 0 ? [] : table.columns.map((column, i): Expr => (
    { kind: "slot", slot: slots[i]!, args: [], ...catalog.field(column) }
  ));
  return indexes.map((index) => {
    const { keys, where } = indexExprs(rootScope(backend), index, table, columns);
    const bare = keys.map((key) => withoutRelabeling(planner.foldStored(key)));
    // A partial index applies only to conditions with the same constants.
    if (where) planner.needsValues = true;
    const hasTerms = termsOf(index, keys) !== undefined;
    if (bare[0]!.kind !== "slot" && !where && !hasTerms) {
      planner.estimates.registerKey(index, bare[0]!);
    }
    return {
      index,
      keys: bare,
      hasTerms,
      where: conjuncts(where && planner.foldStored(where)),
    };
  });
}

export function usableIndexes(planner: Planner, scan: Scan, conditions: Expr[]) {
  if (!planner.enabled("indexscan")) return [];
  if (!analyzed.has(scan.slots)) analyzed.set(scan.slots, indexesOf(planner, scan));
  return analyzed.get(scan.slots)!.filter(({ where }) =>
    where.every((needed) => conditions.some((known) => sameExpr(known, needed)))
  );
}

function rangeOf(index: Index, keys: Expr[], available: Restriction[]): IndexRange {
  const range: IndexRange = { index, conditions: [], equal: [] };
  for (const key of keys) {
    const take = (prefix: string) => {
      const found = available.find(({ left, operator }) =>
        operator.startsWith(prefix) && sameExpr(left, key)
      );
      if (found && !range.conditions.includes(found.condition)) {
        range.conditions.push(found.condition);
      }
      return found?.right;
    };
    const value = take("=");
    if (!value) {
      const anyOf = take("any");
      return anyOf ? { ...range, anyOf } : { ...range, lower: take(">"), upper: take("<") };
    }
    range.equal.push(value);
  }
  return range;
}

/** An index of terms finds the values that contain a given one, or equal it. */
function termRangeOf(index: Index, key: Expr, available: Restriction[]): IndexRange {
  const found = available.find(({ left, operator, right }) =>
    (operator === "@>" || operator === "=") && sameExpr(left, key) &&
    baseType(right.type) === baseType(key.type) &&
    !(right.kind === "const" && right.value === NULL_KEY)
  );
  return { index, conditions: found ? [found.condition] : [], equal: [], contains: found?.right };
}

/** The range of an index that has the fewest rows, unless a sequential scan is cheaper. */
function bestRange(
  planner: Planner,
  scan: Scan,
  conditions: Expr[],
): IndexRange | undefined {
  const indexes = conditions.length > 0 ? usableIndexes(planner, scan, conditions) : [];
  if (indexes.length === 0) return undefined;
  const available = boundsFor(scan, conditions);
  const ranges = indexes.map(({ index, keys, hasTerms }) =>
    hasTerms ? termRangeOf(index, keys[0]!, available) : rangeOf(index, keys, available)
  )
    .filter((range) => range.conditions.length > 0);
  const unique = ranges.find((range) => findsOneRow({ range }));
  if (unique || ranges.length === 0) return unique;
  const { estimates } = planner;
  const size = estimates.size(scan.table);
  const { range, rows } = ranges
    .map((range) => ({ range, rows: size * estimates.selectivity(range.conditions) }))
    .reduce((best, other) => other.rows < best.rows ? other : best);
  // Bounds that are not known yet may be narrow, and then a sequential scan would be far worse.
  const isGuess = [range.lower, range.upper, range.anyOf, range.contains].some((one) =>
    one && one.kind !== "const"
  );
  return isGuess || size < MIN_SEQUENTIAL_ROWS || indexCost(size, rows) < 2 * size ||
      !planner.enabled("seqscan")
    ? range
    : undefined;
}

function bestLookup(planner: Planner, scan: Scan, conditions: Expr[]): KeyLookup | undefined {
  const lookups = boundsFor(scan, conditions).flatMap(({ left, operator, right, condition }) => {
    const column = left.kind === "slot" ? scan.slots.indexOf(left.slot) : -1;
    const isUsable = (operator === "=" || operator === "any") &&
      planner.estimates.isSystemKey(scan.table, column) &&
      !(right.kind === "const" && right.value === NULL_KEY) &&
      ![left, right].some(hasOwnOrder);
    return isUsable ? { column, condition, value: right, isList: operator === "any" } : [];
  });
  return lookups.find(({ isList }) => !isList) ?? lookups[0];
}

/** A range for each arm of an OR, if all have one and together they beat a sequential scan. */
function unionFor(planner: Planner, scan: Scan, condition: Expr): ScanPath | undefined {
  if (condition.kind !== "or") return undefined;
  const { estimates } = planner;
  const ranges: IndexRange[] = [];
  for (const arm of condition.args) {
    const path = bestPath(planner, scan, conjuncts(arm));
    if (!path) return undefined;
    ranges.push(...path.range ? [path.range] : path.union!.ranges);
  }
  const size = estimates.size(scan.table);
  const cost = ranges.reduce(
    (sum, { conditions }) => sum + indexCost(size, size * estimates.selectivity(conditions)),
    0,
  );
  const pays = size < MIN_SEQUENTIAL_ROWS || cost < 2 * size || !planner.enabled("seqscan");
  return pays ? { union: { condition, ranges } } : undefined;
}

/** The way through indexes that reads the fewest rows, unless a sequential scan is cheaper. */
export function bestPath(planner: Planner, scan: Scan, conditions: Expr[]): ScanPath | undefined {
  if (conditions.length === 0 || !planner.enabled("indexscan")) return undefined;
  if (planner.estimates.systemKeys(scan.table)) {
    const lookup = bestLookup(planner, scan, conditions);
    return lookup && { lookup };
  }
  const range = bestRange(planner, scan, conditions);
  if (range?.index.unique && range.equal.length === range.index.keys.length) return { range };
  const share = (path: ScanPath) => planner.estimates.selectivity(pathConditions(path)!);
  let best: ScanPath | undefined = range && { range };
  for (const condition of conditions) {
    if (range?.conditions.includes(condition)) continue;
    const path = unionFor(planner, scan, condition);
    if (path && (!best || share(path) < share(best))) best = path;
  }
  return best;
}

/** Reads each partition in order, by an index if it has one. At least one must. */
function partitionsInOrder(
  planner: Planner,
  union: PartitionScan,
  order: SortKey[],
): Plan | undefined {
  const { partitions, inputs, columns, slots } = union;
  if (partitions.order) return undefined;
  const orders = columns.map((own) => {
    const inInput = (part: Expr) =>
      part.kind === "slot" ? own[slots.indexOf(part.slot)] : undefined;
    return order.map((key) => ({ ...key, expr: rewrite(key.expr, inInput) }));
  });
  const indexed = inputs.map((input, i) => inIndexOrder(planner, input, orders[i]!));
  if (!indexed.some(Boolean)) return undefined;

  const merges = inputs.length > 1 && !followsBounds(planner, union, order);
  const inTurn = <T>(list: readonly T[]) =>
    !merges && order[0]?.descending ? list.toReversed() : [...list];
  return {
    ...union,
    inputs: inTurn(inputs.map((input, i) => indexed[i] ?? sort(input, orders[i]!))),
    columns: inTurn(columns),
    partitions: {
      ...partitions,
      members: inTurn(partitions.members),
      order: { keys: order, merges },
    },
  };
}

/** The same plan reading an index in the wanted order, if there is one. Indexes ascend with NULL last. */
export function inIndexOrder(
  planner: Planner,
  plan: Plan,
  order: SortKey[],
  known: Expr[] = [],
): Plan | undefined {
  if (plan.kind === "project" || plan.kind === "filter" || plan.kind === "join") {
    const below = order.map(({ expr, ...direction }) => ({
      ...direction,
      expr: (plan.kind === "project" && expr.kind === "slot" &&
        plan.exprs[plan.slots.indexOf(expr.slot)]) || expr,
    }));
    const input = inIndexOrder(
      planner,
      plan.inputs[0]!,
      below,
      plan.kind === "filter" ? plan.conditions : [],
    );
    return input && { ...plan, inputs: plan.inputs.with(0, input) };
  }
  if (isPartitionScan(plan)) return partitionsInOrder(planner, plan, order);
  const backward = order[0]?.descending;
  if (
    plan.kind !== "scan" || plan.range?.anyOf || plan.union ||
    order.some((key) => key.descending !== backward || key.nullsFirst !== backward)
  ) return undefined;
  // Among equal keys, an index of the engine has another order than PostgreSQL's.
  if (plan.order?.by === "index" && !plan.order.index.unique) return undefined;
  const { range } = plan;
  const found = usableIndexes(planner, plan, known).find(({ index, keys, hasTerms }) =>
    !hasTerms && (!range || range.index === index) &&
    order.every(({ expr }, i) => sameExpr(expr, keys[i + (range?.equal.length ?? 0)]))
  );
  if (!found) return undefined;
  const inequalities = () =>
    boundsFor(plan, known).filter(({ operator }) => /^[<>]/.test(operator));
  return {
    ...plan,
    order: undefined,
    range: { ...range ?? rangeOf(found.index, found.keys, inequalities()), backward },
  };
}

export function findsOneRow(path: ScanPath | undefined): boolean {
  const range = path?.range;
  return range !== undefined && range.index.unique &&
    range.equal.length === range.index.keys.length &&
    !range.equal.some((one) => one.kind === "const" && one.value === NULL_KEY);
}
