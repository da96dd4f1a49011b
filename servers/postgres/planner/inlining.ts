// The rule that turns a common table with a single reference into a subquery, so that conditions reach it.
import type { Of } from "../syntax/ast.ts";
import { isVolatile, type Plan, SlotUsage } from "../plan/plan.ts";

function mustRunOnce(plan: Plan): boolean {
  return plan.kind === "lock" || plan.kind === "recursive" || plan.inputs.some(mustRunOnce);
}

/** Returns nothing if the reference is not among the inputs, or is in a recursion that would repeat it. */
function replaceScan(plan: Plan, table: Of<Plan, "with">): Plan | undefined {
  if (plan.kind === "cteScan" && plan.source.slot === table.slots[0]) {
    return { kind: "project", inputs: [table.inputs[1]!], slots: plan.slots, exprs: table.columns };
  }
  if (plan.kind === "recursive") return undefined;
  for (const [i, input] of plan.inputs.entries()) {
    const replaced = replaceScan(input, table);
    if (replaced) return { ...plan, inputs: plan.inputs.with(i, replaced) };
  }
}

/** Inlines the common tables at the top of a plan, up to the first that must be stored. */
export function inlineCommonTables(plan: Plan): Plan {
  if (plan.kind !== "with" || !plan.mayInline) return plan;
  const [body, table] = plan.inputs as [Plan, Plan];
  const references = new SlotUsage().add(body).commonTables.filter((slot) =>
    slot === plan.slots[0]
  );
  if (references.length !== 1 || mustRunOnce(table) || isVolatile(table)) return plan;
  const inlined = replaceScan(body, plan);
  return inlined ? inlineCommonTables(inlined) : plan;
}
