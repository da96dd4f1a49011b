import { readsAny } from "./conditions.ts";
import type { Expr } from "../plan/expr.ts";
import {
  filter,
  isSecurityBarrier,
  type Plan,
  type Recheck,
  SINGLE_ROW,
  slotsWithin,
} from "../plan/plan.ts";

/**
 * Reduces a naive plan to the filters and projections above the scan that `tuple` comes from. The rows
 * that the scanned row was joined with stay in their slots.
 */
export function recheckOf(plan: Plan, tuple: Expr | undefined): Recheck | undefined {
  if (tuple?.kind !== "slot") return undefined;
  if (plan.kind === "scan" || plan.kind === "union") {
    return plan.slots.at(-1) === tuple.slot ? { slots: plan.slots, plan: SINGLE_ROW } : undefined;
  }
  const isComputed = plan.kind === "project" &&
    (!plan.keepsInput || plan.slots.includes(tuple.slot));
  const source = isComputed ? plan.exprs[plan.slots.indexOf(tuple.slot)] : tuple;
  const [first, second] = plan.inputs.map((input) => recheckOf(input, source));
  const below = first ?? second;
  if (!below || plan.kind === "sort" || plan.kind === "lock" || isSecurityBarrier(plan)) {
    return below;
  }
  if (plan.kind === "project") return { ...below, plan: { ...plan, inputs: [below.plan] } };
  if (plan.kind !== "filter" && plan.kind !== "join") return undefined;
  // The new version may have another partner, or none, on the nullable side.
  if (plan.kind === "join" && plan.type === "left" && first) return undefined;
  const changed = below.slots.concat(slotsWithin(below.plan));
  const conditions = plan.conditions.filter((one) => readsAny(one, changed));
  return { ...below, plan: filter(below.plan, conditions) };
}
