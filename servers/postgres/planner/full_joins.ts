// PostgreSQL has no plan for a full join without an equality between its sides, unless a condition
// above makes it a one-sided join. Where that cannot be ruled out, the join is allowed.
import { contains, type Expr } from "../plan/expr.ts";
import { outputsOf, type Plan } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import { readsAny } from "./conditions.ts";
import { readsCommonTable } from "./removable.ts";

type Slots = readonly number[];

function isEquality(expr: Expr): boolean {
  return expr.kind === "call" && expr.id === "=";
}

/** Whether a condition is an equality between the sides, or may be simplified to one. */
function mayBeKey(test: Expr, left: Slots, right: Slots): boolean {
  if (test.kind === "let") return contains(test, isEquality);
  if (test.kind !== "call") return false;

  // A user's function may be inlined, and a user's operator may be an equality.
  if (test.routine !== undefined || test.id.startsWith("operator ")) return true;
  if (test.id === "not") return contains(test, (part) => part.kind === "call" && part.id === "<>");
  if (!isEquality(test)) return false;

  const hasOperandOf = (side: Slots, other: Slots) =>
    test.args.some((arg) => readsAny(arg, side) && !readsAny(arg, other));
  return (hasOperandOf(left, right) && hasOperandOf(right, left)) ||
    test.args.some((arg) => isEquality(arg) && mayBeKey(arg, left, right));
}

/** Whether a node is a full join whose simplified conditions offer nothing to hash or to merge. */
export function isKeylessFullJoin(plan: Plan): boolean {
  if (plan.kind !== "fullJoin" || plan.conditions.length === 0) return false;

  const left = outputsOf(plan.inputs[0]!);
  const right = outputsOf(plan.inputs[1]!);
  return plan.conditions.every((test) =>
    readsAny(test, [...left, ...right]) && !mayBeKey(test, left, right)
  );
}

function mayRejectNulls(test: Expr, slots: Slots): boolean {
  if (test.kind === "coalesce") return false;
  if (test.kind === "or") return test.args.every((arg) => mayRejectNulls(arg, slots));
  if (test.kind !== "call" || test.id === "not") return readsAny(test, slots);
  return test.id !== "IS NULL" && test.args.some((arg) => mayRejectNulls(arg, slots));
}

/** The inputs of a node, without a common table that nothing reads. */
function plannedInputs(plan: Plan): Plan[] {
  return plan.kind === "with" && !readsCommonTable(plan) ? plan.inputs.slice(0, 1) : plan.inputs;
}

/** Throws if PostgreSQL could not plan a full join. `above` has the conditions on the plan's rows. */
export function checkFullJoins(plan: Plan, above: readonly Expr[] = []): void {
  const passesRowsOn = plan.kind === "filter" || plan.kind === "join";
  if (!passesRowsOn && above.some((test) => mayRejectNulls(test, outputsOf(plan)))) return;

  if (isKeylessFullJoin(plan)) {
    throw new SqlError(
      "0A000",
      "FULL JOIN is only supported with merge-joinable or hash-joinable join conditions",
    );
  }
  const conditions = passesRowsOn ? [...above, ...plan.conditions] : above;
  for (const input of plannedInputs(plan)) checkFullJoins(input, conditions);
}
