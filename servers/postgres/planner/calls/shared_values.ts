// Values that a naive plan uses several times, although they are written once.
import { withoutDefaultOrder } from "../../analyzer/collations.ts";
import { isRowConstructor } from "../../analyzer/operators.ts";
import { contains, type Expr, rewrite, sameExpr, type Slot, TRUE } from "../../plan/expr.ts";
import { callsVolatile, isObservable, precomputed } from "../../plan/observable.ts";
import {
  type Action,
  type AggregateCall,
  filter,
  gate,
  keyExprs,
  outputsOf,
  type Plan,
  sort,
  type SortKey,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import type { Planner } from "../planner.ts";
import { partition, readsAny } from "../conditions.ts";

function storing(slot: Slot, value: Expr, result: Expr): Expr {
  return { kind: "let", type: result.type, slot: slot.slot, args: [value, result] };
}

/** Returns a rewrite of expressions that run in turn: the first match stores its value for the rest. */
function sharer(planner: Planner, matches: (part: Expr) => boolean): (expr: Expr) => Expr {
  const slots = new Map<Expr, Slot>();
  return (expr) =>
    rewrite(expr, (part) => {
      if (!matches(part)) return undefined;
      if (slots.has(part)) return slots.get(part);

      const slot = { ...planner.newSlot(part.type), boundTo: part };
      slots.set(part, slot);
      return storing(slot, part, slot);
    });
}

/** Columns are computed in the table's order, and the query of `SET (a, b) = (SELECT …)` once. */
function assignments(planner: Planner, action: Action): Action {
  const values = [...action.values.values()];
  if (action.kind !== "update" || !values.some(isObservable)) return action;

  const share = sharer(
    planner,
    (part) =>
      part.kind === "subquery" && isRowConstructor(part.args[0]!) &&
      values.filter((value) => contains(value, (other) => other === part)).length > 1,
  );
  const inOrder = [...action.values].sort(([a], [b]) => a - b);
  return { ...action, values: new Map(inOrder.map(([column, value]) => [column, share(value)])) };
}

/** A sort key that repeats an argument, as those of WITHIN GROUP do, takes the argument's value. */
function aggregateInputs(planner: Planner, call: AggregateCall): AggregateCall {
  const args = [...call.args];
  const order = call.order.map((key) => {
    const value = withoutDefaultOrder(key.expr);
    const isValue = (expr: Expr): boolean =>
      sameExpr(withoutDefaultOrder(expr), value) ||
      (expr.kind === "call" && expr.cast === "implicit" && isValue(expr.args[0]!));
    const at = isObservable(value) ? args.findIndex(isValue) : -1;
    if (at < 0) return key;

    const slot = { ...planner.newSlot(value.type), boundTo: value };
    const read = (expr: Expr) => rewrite(expr, (part) => sameExpr(part, value) ? slot : undefined);
    args[at] = storing(slot, value, read(args[at]!));
    return { ...key, expr: read(key.expr) };
  });
  return { ...call, args, order };
}

/** Groups by a table's primary key alone, if the keys have it. That decides which group comes first. */
function byPrimaryKey({ backend }: Planner, plan: Of<Plan, "aggregate">): Of<Plan, "aggregate"> {
  const input = plan.inputs[0]!;
  const scan = input.kind === "filter" ? input.inputs[0]! : input;
  if (scan.kind !== "scan" || plan.sets.length > 1) return plan;

  const primary = backend.catalog.children(scan.table.oid, "constraint").find((
    { type, deferrable },
  ) => type === "primary" && !deferrable);
  const columns = plan.keys.map((key) => key.kind === "slot" ? scan.slots.indexOf(key.slot) : -1);
  if (columns.includes(-1) || !primary?.columns.every((column) => columns.includes(column))) {
    return plan;
  }

  const [leading, rest] = partition(
    [...columns.keys()],
    (i) => primary.columns.includes(columns[i]!),
  );
  const order = [...leading, ...rest];
  return {
    ...plan,
    keys: order.map((i) => plan.keys[i]!),
    slots: plan.slots.map((_, i) => plan.slots[order[i] ?? i]!),
    sets: [[...leading.keys()]],
  };
}

/** A key that reads no column is computed for each group, and a sort key of that kind never. */
function groupKeys(planner: Planner, plan: Of<Plan, "aggregate">): Plan {
  const input = plan.inputs[0]!;
  const isIdle = (key: Expr) =>
    isObservable(key) && !callsVolatile(key) && !readsAny(key, outputsOf(input));
  const calls = plan.calls.map((call) =>
    aggregateInputs(planner, { ...call, order: call.order.filter(({ expr }) => !isIdle(expr)) })
  );

  const exprs = plan.sets.length === 1 ? plan.keys.filter(isIdle) : [];
  const late = exprs.map((key) => plan.slots[plan.keys.indexOf(key)]!);
  const keys = plan.keys.map((key) => exprs.includes(key) ? TRUE : key);
  const slots = plan.slots.map((slot) =>
    late.includes(slot) ? planner.newSlot(TRUE.type).slot : slot
  );

  const { rows, read } = precomputed(planner, input, keys);
  const groups = { ...plan, inputs: [rows], keys: keys.map(read), slots, calls };
  return exprs.length === 0
    ? groups
    : { kind: "project", inputs: [groups], slots: late, exprs, keepsInput: true };
}

function windowKeys(planner: Planner, plan: Of<Plan, "window">): Plan {
  const keys = keyExprs([...plan.partition, ...plan.order]);
  if (!keys.some(isObservable) || plan.inputs[0]!.kind !== "sort") return plan;

  const unsorted = plan.inputs[0]!.inputs[0]!;
  const { rows, read } = precomputed(planner, unsorted, keys);
  const readKey = (key: SortKey) => ({ ...key, expr: read(key.expr) });
  const partition = plan.partition.map(readKey);
  const order = plan.order.map(readKey);
  return { ...plan, partition, order, inputs: [sort(rows, [...partition, ...order])] };
}

/** The arguments of TABLESAMPLE are computed when the scan starts. */
function sampleArguments(planner: Planner, plan: Of<Plan, "filter">): Plan {
  const [test] = plan.conditions;
  if (test?.kind !== "call" || test.id !== "sample") return plan;

  const steps: Expr[] = [];
  const args = test.args.map((arg) => {
    if (!isObservable(arg)) return arg;
    const slot = { ...planner.newSlot(arg.type), boundTo: arg };
    steps.push(storing(slot, arg, TRUE));
    return slot;
  });
  return gate(filter(plan.inputs[0]!, [{ ...test, args }]), steps);
}

/** Makes a node compute such values once. */
export function withSharedValues(planner: Planner, plan: Plan): Plan {
  switch (plan.kind) {
    case "filter":
      return sampleArguments(planner, plan);
    case "window":
      return windowKeys(planner, plan);
    case "aggregate":
      return groupKeys(planner, byPrimaryKey(planner, plan));
    case "modify": {
      const actions = plan.actions.map((action) => assignments(planner, action));
      const conflict = plan.conflict?.update
        ? { ...plan.conflict, update: assignments(planner, plan.conflict.update) }
        : plan.conflict;
      return { ...plan, actions, conflict };
    }
    default:
      return plan;
  }
}
