import type { Plan } from "../../plan/plan.ts";
import { isConstant, tryEvaluate } from "../folding.ts";

/** The FROM and WHERE clauses of a query, if they alone decide whether it has a row. */
function sourceOf(plan: Plan, isBelowList: boolean): Plan | undefined {
  const input = plan.inputs[0]!;
  switch (plan.kind) {
    case "project":
      return isBelowList ? plan : sourceOf(input, true);
    case "sort": {
      const computesKeys = isBelowList && input.kind === "project" && input.keepsInput;
      return sourceOf(computesKeys ? input.inputs[0]! : input, isBelowList);
    }
    case "distinct":
      return sourceOf(input, isBelowList);
    case "limit": {
      if (isBelowList) return plan;
      const hasOffset = plan.offset.kind !== "const" || plan.offset.value !== null;
      const count = isConstant(plan.count) ? tryEvaluate(plan.count) : undefined;
      return !hasOffset && (count === null || Number(count) > 0)
        ? sourceOf(input, false)
        : undefined;
    }
    case "with": {
      const body = sourceOf(input, isBelowList);
      return body && { ...plan, inputs: plan.inputs.with(0, body) };
    }
    case "aggregate":
      return plan.calls.length === 0 && plan.sets.length === 1 ? input : undefined;
    case "filter":
      return input.kind === "aggregate" ? undefined : plan;
    case "functions":
      return plan.inSelectList ? undefined : plan;
    case "window":
      return undefined;
    default:
      return isBelowList ? plan : undefined;
  }
}

/** The query of EXISTS without its select list and order, if it needs neither. */
export function forExistence(plan: Plan): Plan | undefined {
  return sourceOf(plan, false);
}
