// The columns that EXPLAIN VERBOSE lists for each node: those that the nodes above it read.
import type { Expr, Slot } from "../plan/expr.ts";
import { expressionsOf, freeReferences, type Plan, slotsWithin } from "../plan/plan.ts";

function distinct(slots: Slot[]): Slot[] {
  return [...new Map(slots.map((slot) => [slot.slot, slot])).values()];
}

/** The columns that a node needs from its inputs in order to produce `outputs`. */
function neededBy(plan: Plan, outputs: readonly Expr[]): Slot[] {
  const passed = outputs.flatMap(freeReferences);
  if (plan.kind === "project") {
    return passed.flatMap((slot) =>
      freeReferences(plan.exprs[plan.slots.indexOf(slot.slot)] ?? slot)
    );
  }
  // The second input of a join reads the first.
  return passed.concat([...expressionsOf(plan), ...plan.inputs.slice(1)].flatMap(freeReferences));
}

/** Adds the outputs of a plan, and of all nodes below it, to `found`. */
export function collectOutputs(
  plan: Plan,
  outputs: readonly Expr[],
  found: Map<Plan, readonly Expr[]>,
): void {
  // A hash table passes on its keys too.
  if (plan.kind === "hash") outputs = distinct([...outputs, ...plan.keys].flatMap(freeReferences));
  found.set(plan, outputs);
  const needed = distinct(neededBy(plan, outputs));
  for (const [i, input] of plan.inputs.entries()) {
    const provided = new Set(slotsWithin(input));
    const isBody = plan.kind === "with" && i === 0;
    collectOutputs(
      input,
      isBody ? outputs : needed.filter(({ slot }) => provided.has(slot)),
      found,
    );
  }
}
