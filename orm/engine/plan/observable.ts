// The calls whose number a user can tell, by their results, writes or notices.
import { taskOf } from "../state/wait.ts";
import { contains, type Expr } from "./expr.ts";
import { expressionsOf, type Plan, type SetCall } from "./plan.ts";

/** Whether an expression has a volatile call outside the plans of its subqueries. */
export function callsVolatile(expr: Expr): boolean {
  return contains(expr, (part) => part.kind === "call" && part.volatility === "volatile");
}

function isObservablePart(expr: Expr): boolean {
  if (expr.kind === "subquery") return isObservable(expr.plan);
  if (expr.kind !== "call") return false;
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
