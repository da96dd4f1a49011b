// The calls whose number a user can tell, by their results, writes or notices.
import { taskOf } from "../state/wait.ts";
import { contains, type Expr, type Slot } from "./expr.ts";
import { expressionsOf, type Plan, type SetCall } from "./plan.ts";
import { FIRST_USER_OID } from "../catalog/objects.ts";

/** Whether an expression may make a volatile call outside the plans of its subqueries. */
export function callsVolatile(expr: Expr): boolean {
  if (expr.kind === "call" && expr.volatility === "volatile") return true;
  for (const arg of expr.args) {
    if (callsVolatile(arg)) return true;
    if (expr.kind === "coalesce" && arg.kind === "const" && arg.value !== null) break;
  }
  return false;
}

/** Whether it is a cast to a user's domain, whose checks may call anything. */
export function isDomainCheck(expr: Expr): boolean {
  return expr.kind === "call" && expr.cast !== undefined && expr.type.base !== undefined &&
    expr.type.oid >= FIRST_USER_OID;
}

function isObservablePart(expr: Expr): boolean {
  if (expr.kind === "subquery") return isObservable(expr.plan);
  if (expr.kind !== "call") return false;
  if (isDomainCheck(expr)) return true;
  return expr.volatility === "volatile" ||
    (expr.volatility === "stable" && expr.routine !== undefined);
}

/** Whether the function itself, apart from its arguments, is volatile or user-defined. */
export function isObservableSet(call: SetCall): boolean {
  return call.volatile || taskOf(call.run) !== undefined;
}

/** Whether a node calls a volatile function or a user's stable function, at any depth. */
export function isObservable(node: Plan | Expr): boolean {
  if (!("inputs" in node)) return contains(node, isObservablePart);
  if (node.kind === "functions" && node.calls.some(isObservableSet)) return true;
  return node.inputs.some(isObservable) || expressionsOf(node).some(isObservable);
}

/** Adds the observable keys to the rows of `input`, for a sort and the node above it. */
export function precomputed(
  scope: { newSlot(type: Expr["type"]): Slot },
  input: Plan,
  keys: Expr[],
): { rows: Plan; read(key: Expr): Expr } {
  const exprs = keys.filter(isObservable);
  const slots = exprs.map(({ type }) => scope.newSlot(type));
  const rows: Plan = exprs.length === 0 ? input : {
    kind: "project",
    inputs: [input],
    slots: slots.map(({ slot }) => slot),
    exprs,
    keepsInput: true,
  };
  return { rows, read: (key: Expr): Expr => slots[exprs.indexOf(key)] ?? key };
}
