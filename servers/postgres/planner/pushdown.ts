// The rule that moves conditions towards the scans.
import { taskOf } from "../state/wait.ts";
import { partition, readsAny, runsSubquery } from "./conditions.ts";
import {
  comparisons,
  type Expr,
  familyOf,
  hasSubquery,
  isNativelyOrdered,
  rewrite,
  sameExpr,
  TRUE,
  withoutRelabeling,
} from "../plan/expr.ts";
import { isObservable } from "../plan/observable.ts";
import {
  expressionsOf,
  freeSlots,
  isPartitionScan,
  isSecurityBarrier,
  isVolatile,
  keyExprs,
  outputsOf,
  type Plan,
} from "../plan/plan.ts";
import * as t from "../types/mod.ts";

/** The usual types of keys. PostgreSQL marks their comparisons as leakproof. */
export const KEY_FAMILIES: ReadonlySet<t.Type> = new Set<t.Type>([
  t.int8,
  t.text,
  t.uuid,
  t.date,
  t.timestamp,
  t.timestamptz,
]);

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
  const [kept, moved] = partition(conditions, (one) => runsSubquery(one) || readsAny(one, opaque));
  // All inputs share a subquery, which then runs once.
  const inline = (condition: Expr, list: Expr[]) =>
    rewrite(condition, (part) => {
      if (part.kind === "subquery") return part;
      return part.kind === "slot" ? list[slots.indexOf(part.slot)] : undefined;
    });
  return { kept, pushed: exprs.map((list) => moved.map((one) => inline(one, list))) };
}

function isPlainValue({ kind }: Expr): boolean {
  return kind === "slot" || kind === "const" || kind === "param";
}

/** Whether an operand only picks among plain values, or is a built-in computation without columns. */
function isSafeOperand(expr: Expr): boolean {
  if (isPlainValue(expr)) return true;
  if (expr.kind === "subquery") return !runsSubquery(expr);

  // Nested arrays fail if their sizes differ.
  const isFlatArray = expr.kind === "call" && expr.id === "array" && !expr.args[0]?.type.element;
  const isElement = expr.kind === "call" && expr.id.startsWith("[") &&
    expr.args[0]!.type.element === expr.type;
  if (isFlatArray || isElement) return expr.args.every(isSafeOperand);
  return !isObservable(expr) && !hasSubquery(expr) && freeSlots(expr).length === 0;
}

/** Whether it is the greatest or least of plain values whose comparison cannot fail. */
function isPlainExtreme(expr: Expr): boolean {
  return expr.kind === "call" && (expr.id === "GREATEST" || expr.id === "LEAST") &&
    expr.args.every((arg) => isPlainValue(arg) && !arg.type.base && isNativelyOrdered(arg.type));
}

/** Whether a condition can reveal nothing about the rows that it is tried on, not even by an error. */
export function isLeakproof(condition: Expr): boolean {
  if (condition.kind !== "call") return false;
  if (condition.id === "IS NULL" || condition.id === "IS NOT NULL") {
    return condition.args[0]!.kind === "slot" || isPlainExtreme(condition.args[0]!);
  }
  if (condition.id === "IS DISTINCT") {
    return condition.args.every((arg) =>
      isPlainValue(arg) && !arg.type.base && isNativelyOrdered(arg.type) &&
      familyOf(arg.type) === familyOf(condition.args[0]!.type)
    );
  }
  if (condition.id === "not") return isLeakproof(condition.args[0]!);

  const [found] = comparisons(
    condition.operator === "<>" ? { ...condition, operator: "=" } : condition,
  );
  return found !== undefined && !taskOf(condition.run) &&
    [found.left, found.right].every(isSafeOperand);
}

/** Whether it looks for a key in a list, as `id IN (1, 2)` does. */
function isKeyList(condition: Expr): boolean {
  if (condition.kind !== "call" || condition.id !== "= ANY") return false;

  const [key, list] = condition.args as [Expr, Expr];
  const family = familyOf(key.type);
  return KEY_FAMILIES.has(family) && family === familyOf(list.type.element!) &&
    isSafeOperand(withoutRelabeling(key)) && isSafeOperand(list);
}

/** Within OR, no operand may be computed: its error would show the result of the test before it. */
export function comparesPlainKeys(condition: Expr): boolean {
  const { kind, args } = condition;
  if (kind === "and" || kind === "or") return args.every(comparesPlainKeys);

  return isLeakproof(condition) &&
    args.every((arg) =>
      isPlainValue(withoutRelabeling(arg)) && KEY_FAMILIES.has(familyOf(arg.type))
    );
}

/** A condition that enters such a plan may compute a column for a hidden row, and fail. */
function computesColumns(plan: Plan): boolean {
  if (isPartitionScan(plan)) return false;

  const exprs = "conditions" in plan ? [] : expressionsOf(plan);
  return !exprs.every(isPlainValue) || plan.inputs.some(computesColumns);
}

/** Whether a condition may see the rows that a policy or a view hides, and so use an index. */
function passesBarrier(barrier: Plan, condition: Expr): boolean {
  if (isLeakproof(condition)) return true;
  return (isKeyList(condition) || comparesPlainKeys(condition)) && !computesColumns(barrier);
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

/** Whether a condition gets past the nodes that belong to the select list over `input`, if any. */
export function passesSelectList(input: Plan, condition: Expr): boolean {
  if (input.kind === "window" && !readsAny(condition, outputsOf(input))) return false;
  const isOfList = input.kind === "window" || input.kind === "distinct" ||
    (input.kind === "functions" && input.inSelectList);
  return !isOfList || (!isVolatile(condition) && pushThrough(input, [condition]).kept.length === 0);
}

/** Splits conditions on the rows of a node that is neither a filter nor a join. */
export function pushThrough(plan: Plan, conditions: Expr[]): Split {
  const nothing = { kept: conditions, pushed: [] };
  if (conditions.length === 0) return nothing;
  switch (plan.kind) {
    case "project": {
      const hasCalls = plan.inputs[0]!.kind === "window"
        ? isVolatile(plan)
        : plan.exprs.some(isVolatile);
      if (!hasCalls) return substituting(plan, [plan.exprs], conditions);
      const [moved, kept] = partition(conditions, (condition) => {
        const [below] = substituting(plan, [plan.exprs], [condition]).pushed[0]!;
        return below !== undefined && passesSelectList(plan.inputs[0]!, below);
      });
      return { kept, pushed: substituting(plan, [plan.exprs], moved).pushed };
    }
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

      const [kept, moved] = partition(conditions, (one) => readsAny(one, plan.slots));
      return { kept, pushed: [moved] };
    }
    case "sort":
      return { kept: [], pushed: [conditions] };
    case "limit": {
      if (!isSecurityBarrier(plan)) break;
      const [moved, kept] = partition(conditions, (test) => passesBarrier(plan, test));
      return { kept, pushed: [moved] };
    }
  }
  return nothing;
}
