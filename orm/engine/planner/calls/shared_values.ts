// Values that a naive plan uses several times, although they are written once.
import { withoutDefaultOrder } from "../../analyzer/collations.ts";
import { isRowConstructor } from "../../analyzer/operators.ts";
import { contains, type Expr, rewrite, sameExpr, type Slot, TRUE } from "../../plan/expr.ts";
import { isObservable } from "../../plan/observable.ts";
import {
  type Action,
  type AggregateCall,
  filter,
  gate,
  keyExprs,
  type Plan,
  sort,
  type SortKey,
} from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import type { Planner } from "../planner.ts";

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

/** Adds the observable keys to the rows of `input`, for a sort and the node above it. */
function precomputed(planner: Planner, input: Plan, keys: Expr[]) {
  const exprs = keys.filter(isObservable);
  const slots = exprs.map(({ type }) => planner.newSlot(type));
  const rows: Plan = exprs.length === 0 ? input : {
    kind: "project",
    inputs: [input],
    slots: slots.map(({ slot }) => slot),
    exprs,
    keepsInput: true,
  };
  return { rows, read: (key: Expr): Expr => slots[exprs.indexOf(key)] ?? key };
}

function windowKeys(planner: Planner, plan: Of<Plan, "window">): Plan {
  const keys = keyExprs([...plan.partition, ...plan.order]);
  if (!keys.some(isObservable)) return plan;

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
    case "aggregate": {
      const { rows, read } = precomputed(planner, plan.inputs[0]!, plan.keys);
      const calls = plan.calls.map((call) => aggregateInputs(planner, call));
      return { ...plan, inputs: [rows], keys: plan.keys.map(read), calls };
    }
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
