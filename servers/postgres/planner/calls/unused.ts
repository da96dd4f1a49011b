// The parts of a plan that nothing reads are not run, unless they are volatile columns.
import { constant, type Expr, sameExpr } from "../../plan/expr.ts";
import {
  expressionsOf,
  freeSlots,
  isSecurityBarrier,
  isVolatile,
  keyExprs,
  outputsOf,
  type Plan,
  SlotUsage,
  type WindowCall,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { hashKeys, partition, readsAny } from "../conditions.ts";
import { usableIndexes } from "../indexes.ts";
import type { Planner } from "../planner.ts";
import { inlined, isMerged } from "./merging.ts";
import { ownsIndex } from "../../catalog/objects.ts";

/** Whether a left join can neither add a row nor supply a value. */
function isIdle(planner: Planner, plan: Of<Plan, "join">, read: Set<number>): boolean {
  if (plan.type !== "left" || outputsOf(plan.inputs[1]!).some((slot) => read.has(slot))) {
    return false;
  }

  let source = plan.inputs[1]!;
  let { keys } = hashKeys(plan.conditions, outputsOf(source));
  for (
    ;
    source.kind === "filter" || isSecurityBarrier(source) || isMerged(source);
    source = source.inputs[0]!
  ) {
    const node = source;
    if (node.kind === "project") keys = keys.map((key) => inlined(key, node));
    if (node.kind === "filter") keys.push(...hashKeys(node.conditions, outputsOf(node)).keys);
  }
  if (source.kind !== "scan") return false;

  const constraints = planner.backend.catalog.children(source.table.oid, "constraint");
  return usableIndexes(planner, source, []).some(({ index, keys: indexed }) =>
    index.unique &&
    !constraints.some((constraint) =>
      constraint.deferrable && ownsIndex(constraint) && constraint.index === index.oid
    ) &&
    indexed.every((column) => keys.some((key) => sameExpr(key, column)))
  );
}

function nullFor({ type }: Expr): Expr {
  return constant(type, null);
}

function pruned(plan: Plan, read: Set<number>, lateral: number[]): Plan {
  // Even an unused column makes a lateral subquery run for each row.
  const isKept = (expr: Expr) => isVolatile(expr) || readsAny(expr, lateral);
  const isUsed = (call: Pick<WindowCall, "slot" | "args" | "filter">, more: Expr[] = []) =>
    read.has(call.slot.slot) || call.args.concat(call.filter ?? [], more).some(isVolatile);
  const used = (exprs: Expr[]) =>
    exprs.map((expr, i) => read.has(plan.slots[i]!) || isKept(expr) ? expr : nullFor(expr));

  switch (plan.kind) {
    case "project":
      return { ...plan, exprs: used(plan.exprs) };
    case "union":
      return plan.all ? { ...plan, columns: plan.columns.map(used) } : plan;
    case "aggregate": {
      const [calls, unused] = partition(
        plan.calls,
        (call) => isUsed(call, [...call.directArgs, ...keyExprs(call.order)]),
      );
      const slots = plan.slots.filter((slot) => !unused.some((call) => call.slot.slot === slot));
      return { ...plan, calls, slots };
    }
    case "window": {
      const calls = plan.calls.filter((call) => isUsed(call));
      return { ...plan, calls, slots: calls.map(({ slot }) => slot.slot) };
    }
    default:
      return plan;
  }
}

function scansOf(table: number, plan: Plan): Plan[] {
  if (plan.kind === "cteScan" && plan.source.slot === table) return [plan];
  return plan.inputs.flatMap((input) => scansOf(table, input));
}

/** The columns of a common table, with NULL for those that no scan in `body` is asked for. */
function usedColumns({ slots, columns }: Of<Plan, "with">, body: Plan, read: Set<number>): Expr[] {
  const scans = scansOf(slots[0]!, body);
  const references = new SlotUsage().add(body).commonTables.filter((slot) => slot === slots[0]);
  if (scans.length < references.length) return columns;

  return columns.map((column, i) =>
    scans.some((scan) => read.has(scan.slots[i]!)) ? column : nullFor(column)
  );
}

/** `read` has the slots that the nodes above read, and gets those that this plan reads. */
export function withoutUnused(
  planner: Planner,
  given: Plan,
  read: Set<number>,
  lateral: number[] = [],
): Plan {
  if (given.kind === "join" && isIdle(planner, given, read)) {
    return withoutUnused(planner, given.inputs[0]!, read, lateral);
  }

  if (given.kind === "with" && given.mayInline && given.isNotMaterialized) {
    const body = withoutUnused(planner, given.inputs[0]!, read, lateral);
    const columns = isVolatile(given.inputs[1]!) ? given.columns : usedColumns(given, body, read);
    for (const slot of columns.flatMap(freeSlots)) read.add(slot);
    const table = withoutUnused(planner, given.inputs[1]!, read, lateral);
    return { ...given, columns, inputs: [body, table] };
  }

  const plan = pruned(given, read, lateral);
  const ties = plan.kind === "limit" ? keyExprs(plan.ties ?? []) : [];
  for (const slot of expressionsOf(plan).concat(ties).flatMap(freeSlots)) read.add(slot);

  // A lateral operand reads those before it.
  const visible = plan.kind === "join" ? lateral.concat(outputsOf(plan.inputs[0]!)) : lateral;
  const inputs = plan.inputs.toReversed().map((input) =>
    withoutUnused(planner, input, read, input === plan.inputs[0] ? lateral : visible)
  );
  return { ...plan, inputs: inputs.reverse() };
}
