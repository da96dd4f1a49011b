// The rule that moves conditions towards the scans.
import { taskOf } from "../state/wait.ts";
import { partition, readsAny } from "./conditions.ts";
import { comparisons, type Expr, hasSubquery, rewrite, sameExpr, TRUE } from "../plan/expr.ts";
import { isSecurityBarrier, isVolatile, keyExprs, outputsOf, type Plan } from "../plan/plan.ts";

/** The conditions that stay above a node, and those for each of its inputs. */
export interface Split {
  kept: Expr[];
  pushed: Expr[][];
}

/** For a node that computes its first slots by `exprs`, a list for each input. */
function substituting({ slots }: Plan, exprs: Expr[][], conditions: Expr[]): Split {
  const opaque = slots.filter((_, i) =>
    exprs.some((list) => !list[i] || hasSubquery(list[i]) || isVolatile(list[i]))
  );
  const [kept, moved] = partition(conditions, (one) => hasSubquery(one) || readsAny(one, opaque));
  const inline = (condition: Expr, list: Expr[]) =>
    rewrite(condition, (part) => part.kind === "slot" ? list[slots.indexOf(part.slot)] : undefined);
  return { kept, pushed: exprs.map((list) => moved.map((one) => inline(one, list))) };
}

/** Whether a condition can reveal nothing about the rows that it is tried on, not even by an error. */
export function isLeakproof(condition: Expr): boolean {
  const [found] = comparisons(condition);
  return found !== undefined && condition.kind === "call" && !taskOf(condition.run) &&
    [found.left, found.right].every(({ kind }) => ["slot", "const", "param"].includes(kind));
}

/** For a node that treats each group of equal `keys` alone: a condition on the keys removes whole groups. */
function byGroup(plan: Plan, keys: Expr[], conditions: Expr[]): Split {
  const outputs = outputsOf(plan), stable = keys.filter((key) => !isVolatile(key));
  const masked = (condition: Expr) =>
    rewrite(condition, (part) => stable.some((key) => sameExpr(key, part)) ? TRUE : undefined);
  const [moved, kept] = partition(
    conditions,
    (one) => isLeakproof(one) && !readsAny(masked(one), outputs),
  );
  return { kept, pushed: [moved] };
}

/** Splits conditions on the rows of a node that is neither a filter nor a join. */
export function pushThrough(plan: Plan, conditions: Expr[]): Split {
  const nothing = { kept: conditions, pushed: [] };
  if (conditions.length === 0) return nothing;
  switch (plan.kind) {
    case "project":
      return substituting(plan, [plan.exprs], conditions);
    case "union":
      return plan.all ? substituting(plan, plan.columns, conditions) : nothing;
    case "aggregate":
      return plan.sets.length === 1 && plan.sets[0]!.length > 0
        ? substituting(plan, [plan.keys], conditions)
        : nothing;
    case "window":
      return byGroup(plan, keyExprs(plan.partition), conditions);
    case "distinct":
      return byGroup(plan, plan.keys, conditions);
    case "functions": {
      // In FROM, such a condition decides whether the function is called at all.
      if (plan.inSelectList && plan.calls.some(({ volatile }) => volatile)) break;
      const [kept, moved] = partition(conditions, (one) => readsAny(one, plan.slots));
      return { kept, pushed: [moved] };
    }
    case "sort":
      return { kept: [], pushed: [conditions] };
    case "limit": {
      if (!isSecurityBarrier(plan)) break;
      const [moved, kept] = partition(conditions, isLeakproof);
      return { kept, pushed: [moved] };
    }
  }
  return nothing;
}
