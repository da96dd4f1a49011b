import type { Expr } from "./expr.ts";
import { isVolatile, type Plan, sort, type SortKey } from "./plan.ts";

function ascending(exprs: readonly Expr[]): SortKey[] {
  return exprs.map((expr) => ({ expr, descending: false, nullsFirst: false }));
}

/** The same node finding its groups by sorting instead of hashing, where it can. */
export function groupBySorting(plan: Plan): Plan {
  const input = plan.inputs[0]!;
  if (plan.kind === "distinct") {
    const [source, order] = input.kind === "sort" ? [input.inputs[0]!, input.keys] : [input, []];
    return { ...plan, sorted: true, inputs: [sort(source, [...order, ...ascending(plan.keys)])] };
  }
  const isPlain = plan.kind === "aggregate" && plan.sets.length === 1 && plan.keys.length > 0 &&
    plan.keys.every((key) => key.type.compare && !isVolatile(key));
  return isPlain ? { ...plan, sorted: true, inputs: [sort(input, ascending(plan.keys))] } : plan;
}
