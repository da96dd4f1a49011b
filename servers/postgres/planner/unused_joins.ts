// PostgreSQL drops a LEFT JOIN on a unique key if nothing reads its table. The policies of that
// table are then never tested, and so cannot fail.
import type { Index, Table } from "../catalog/objects.ts";
import { comparisons, conjuncts, constant, type Expr } from "../plan/expr.ts";
import {
  expressionsOf,
  filter,
  freeSlots,
  isPartitionScan,
  isSecurityBarrier,
  isVolatile,
  join,
  type Plan,
  slotsWithin,
} from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import { bool, hasOwnOrder } from "../types/mod.ts";
import { inlined, isJoined, isMerged } from "./calls/mod.ts";
import { factor, isNeverTrue, readsAny } from "./conditions.ts";
import type { Planner } from "./planner.ts";

/** The condition on the right side of a join that has been dropped. */
const DROPPED = constant(bool, false);

/** The inputs of a node, without the right side of a join that has been dropped. */
export function remainingInputs({ inputs }: Plan): Plan[] {
  return inputs.filter((input) => input.kind !== "filter" || input.conditions[0] !== DROPPED);
}

export function scannedTable(plan: Plan): Table | undefined {
  if (plan.kind === "scan") return plan.table;
  return isPartitionScan(plan) ? plan.partitions.table : undefined;
}

/** Whether PostgreSQL plans a node as a part of the query around it. */
export function isFlattened(plan: Plan): boolean {
  // The barrier of a view that is read stands above its select list.
  if (isSecurityBarrier(plan)) return plan.inputs[0]!.kind === "filter";
  return ["filter", "join", "fullJoin"].includes(plan.kind) || isMerged(plan);
}

/** Whether a query has a join of its own, or a subquery that becomes one. */
export function joinsTables(plan: Plan): boolean {
  if (!isFlattened(plan)) return false;

  const inputs = remainingInputs(plan);
  const tests = plan.kind === "filter" ? plan.conditions : [];
  return inputs.length > 1 || inputs.some(joinsTables) ||
    tests.some((test) => test.policyLevel === undefined && isJoined(test));
}

/** Whether no two rows ever have equal values in the columns of a unique index. */
function isEnforced({ backend: { catalog } }: Planner, index: Index): boolean {
  const isDeferrable = catalog.children(index.parent, "constraint").some((constraint) =>
    constraint.deferrable && "index" in constraint && constraint.index === index.oid
  );
  return !isDeferrable && !index.where && !index.incomplete && !index.unbuilt &&
    index.keys.every(({ operatorClass }) => operatorClass === undefined);
}

/** Whether `test` equates a column of a scan with a value from elsewhere. */
function fixesColumn(test: Expr, scan: Plan, column: number): boolean {
  return comparisons(test).some(({ left, operator, right }) =>
    operator === "=" && left.kind === "slot" && left.slot === scan.slots[column] &&
    !readsAny(right, scan.slots) && (left.type === right.type || ![left, right].some(hasOwnOrder))
  );
}

/** The fate of a LEFT JOIN whose right side is unused. */
export function fateIfUnused(
  planner: Planner,
  plan: Of<Plan, "join">,
): "dropped" | "kept" | "unknown" {
  let source = plan.inputs[1]!;
  // FALSE leaves nothing of the conditions beside it.
  const isFalse = plan.conditions.some((test) => isNeverTrue(planner.foldStored(test)));
  let conditions = isFalse ? [] : plan.conditions;
  let isSubquery = false;
  while (source.kind === "project" || source.kind === "filter" || isSecurityBarrier(source)) {
    const node = source;
    if (node.kind === "project") conditions = conditions.map((test) => inlined(test, node));
    if (node.kind === "filter") conditions = conditions.concat(node.conditions);
    isSubquery ||= !isFlattened(node);
    source = node.inputs[0]!;
  }

  if (conditions.includes(DROPPED)) return "dropped";

  const table = scannedTable(source);
  if (table === undefined || conditions.some(isVolatile)) return "unknown";
  if (isSubquery || (table.partitionKey && planner.backend.version < 16)) return "kept";

  const tests = conditions.flatMap((test) => conjuncts(planner.foldStored(test))).flatMap(factor)
    .filter((test) => test.kind === "call" && test.id.startsWith("="));
  const isFixed = ({ source: key }: Index["keys"][number]) =>
    typeof key === "number" && tests.some((test) => fixesColumn(test, source, key));
  const mayBeFixed = ({ source: key }: Index["keys"][number]) =>
    typeof key !== "number" || tests.some((test) => readsAny(test, [source.slots[key]!]));

  const indexes = planner.backend.catalog.children(table.oid, "index")
    .filter(({ unique, keys }) => unique && keys.every(mayBeFixed));
  if (indexes.length === 0) return "kept";
  const isUnique = indexes.some((index) => isEnforced(planner, index) && index.keys.every(isFixed));
  return isUnique ? "dropped" : "unknown";
}

/** Empties the right side of each such join. `wanted` are the slots that are read above `plan`. */
export function withoutUnusedJoins(planner: Planner, plan: Plan, wanted: number[]): Plan {
  if (plan.inputs.length === 0) return plan;

  if (plan.kind === "join" && plan.type === "left") {
    const [left, right] = plan.inputs as [Plan, Plan];
    const isUnused = !slotsWithin(right).some((slot) => wanted.includes(slot));
    if (isUnused && fateIfUnused(planner, plan) === "dropped") {
      return join("left", withoutUnusedJoins(planner, left, wanted), filter(right, [DROPPED]));
    }
  }

  const computed = expressionsOf(plan).filter((expr, i) =>
    plan.kind !== "project" || wanted.includes(plan.slots[i]!) || isVolatile(expr)
  );
  // A lateral input reads the columns of the one before it.
  const read = wanted.concat([...computed, ...plan.inputs.slice(1)].flatMap(freeSlots));
  return { ...plan, inputs: plan.inputs.map((input) => withoutUnusedJoins(planner, input, read)) };
}
