// The parts of a statement that PostgreSQL may leave out of its plan. An error that comes from such a
// part is not certain there, and so is not raised here.
import type { Table } from "../catalog/objects.ts";
import { comparisons, contains, type Expr, hasSubquery } from "../plan/expr.ts";
import {
  expressionsOf,
  freeSlots,
  isPartitionScan,
  type PartitionScan,
  pathConditions,
  type Plan,
  slotsWithin,
  SlotUsage,
} from "../plan/plan.ts";
import { bool } from "../types/mod.ts";
import { readsAny, readsOnly } from "./conditions.ts";
import { isFoldable } from "./folding.ts";
import type { Planner } from "./planner.ts";
import { partitionKeys } from "./pruning.ts";

/** Whether PostgreSQL may know a value while it plans that is not known here. */
function isKnownThere(part: Expr, hasClientParameters: boolean): boolean {
  if (part.kind === "param") return hasClientParameters;
  return part.kind === "call" && part.routine !== undefined && !part.volatility &&
    !contains(part, ({ kind }) => kind === "slot");
}

/** Whether a condition may be constant in PostgreSQL's plan, or may have a constant part. */
export function mayBeConstant(condition: Expr, hasClientParameters: boolean): boolean {
  if (condition.kind === "const") return condition.value !== true;
  return contains(condition, (part) => isKnownThere(part, hasClientParameters));
}

/** Whether the body of a `with` node reads its common table. */
export function readsCommonTable({ inputs, slots }: Plan): boolean {
  return new SlotUsage().add(inputs[0]!).commonTables.includes(slots[0]!);
}

/** The columns that subqueries fill with constants, which PostgreSQL puts in their place. */
export function constantSlots(plan: Plan): number[] {
  const below = plan.inputs.flatMap(constantSlots);
  if (plan.kind === "values" && plan.rows.length === 1) return plan.slots;
  if (plan.kind !== "project") return below;

  const isConstant = (expr: Expr) => isFoldable(expr, "param") || readsAny(expr, below);
  return below.concat(plan.slots.filter((_, i) => isConstant(plan.exprs[i]!)));
}

/** Whether constants may rule out some nodes or subqueries of a plan. */
export function mayLoseNodes(root: Plan, hasClientParameters: boolean): boolean {
  const constants = constantSlots(root);
  const mayDecide = (test: Expr) =>
    mayBeConstant(test, hasClientParameters) || readsAny(test, constants);
  const mayLoseBranch = (part: Expr) =>
    (part.kind === "case" || part.kind === "coalesce" || part.type === bool) &&
    hasSubquery(part) && mayDecide(part);

  const visit = (plan: Plan): boolean =>
    ("conditions" in plan && plan.conditions.some(mayDecide)) ||
    expressionsOf(plan).some((expr) => contains(expr, mayLoseBranch)) ||
    plan.inputs.some(visit);
  return visit(root);
}

export function hasPartitionScan(plan: Plan): boolean {
  return isPartitionScan(plan) || plan.inputs.some(hasPartitionScan);
}

/**
 * Whether a query's conditions may contradict each other or a NOT NULL constraint, for which
 * PostgreSQL leaves out a partition. Single comparisons of different columns cannot.
 */
export function mayExcludePartitions({ slots }: PartitionScan, conditions: Expr[]): boolean {
  const local = conditions.filter((test) =>
    test.policyLevel === undefined && readsAny(test, slots) && readsOnly(test, slots) &&
    !contains(
      test,
      (part) => part.kind === "subquery" || (part.kind === "call" && !!part.volatility),
    )
  );
  const columns = local.flatMap(freeSlots);
  return new Set(columns).size < columns.length ||
    local.some((test) => comparisons(test).length === 0);
}

/** Whether a partition key equals a column of another table, and so any value that this one has. */
export function isJoinedByKey(planner: Planner, scan: PartitionScan, conditions: Expr[]): boolean {
  const keys = partitionKeys(planner, scan).flatMap(freeSlots);
  return conditions.flatMap(comparisons).some(({ left, operator, right }) =>
    operator === "=" && readsAny(left, keys) && !readsOnly(right, scan.slots)
  );
}

export function subqueriesOf(expr: Expr): Plan[] {
  const below = expr.args.flatMap(subqueriesOf);
  return expr.kind === "subquery" ? [expr.plan, ...below] : below;
}

function hasConditions(plan: Plan): boolean {
  const own = plan.kind === "scan" ? pathConditions(plan) : "conditions" in plan && plan.conditions;
  return Boolean(own && own.length > 0) || plan.inputs.some(hasConditions);
}

/** The inputs that no plan can do without, if `wanted` is computed from the node's rows. */
export function neededInputs(plan: Plan, wanted: readonly Expr[], isFiltered: boolean): Plan[] {
  const [first, second] = plan.inputs as [Plan, Plan];
  const isWanted = (side: Plan) => wanted.some((expr) => readsAny(expr, slotsWithin(side)));
  switch (plan.kind) {
    case "join":
    case "mergeJoin":
      return plan.type !== "left" || isWanted(second) ? plan.inputs : [first];
    case "fullJoin":
      return !plan.dropsOuter || isWanted(first) ? plan.inputs : [second];
    case "with":
      return readsCommonTable(plan) ? plan.inputs : [first];
    case "union":
      // A condition may contradict the constraints of a partition or a child.
      return isFiltered ? [] : plan.inputs;
    case "limit":
      return plan.count.kind === "const" && plan.count.value === 0 ? [] : plan.inputs;
    default:
      return plan.inputs;
  }
}

/** The tables that any plan of PostgreSQL for a query scans. `outputs` are the query's columns. */
export function tablesSurelyRead(
  root: Plan,
  outputs: readonly Expr[],
  hasClientParameters: boolean,
): Table[] {
  if (mayLoseNodes(root, hasClientParameters)) return [];
  const isFiltered = hasConditions(root);

  const visit = (plan: Plan, above: readonly Expr[]): Table[] => {
    if (plan.kind === "scan") return [plan.table];

    const isWanted = (slot: number) => above.some((expr) => readsAny(expr, [slot]));
    const computed = plan.kind === "project"
      ? plan.exprs.filter((_, i) => isWanted(plan.slots[i]!))
      : plan.kind === "filter"
      ? plan.conditions
      : [];
    const wanted = [...above, ...computed];
    return [
      ...neededInputs(plan, wanted, isFiltered).flatMap((input) => visit(input, wanted)),
      ...computed.flatMap(subqueriesOf).flatMap((query) =>
        tablesSurelyRead(query, [], hasClientParameters)
      ),
    ];
  };
  return visit(root, outputs);
}
