// To estimate a condition such as `org = current_setting('app.org')::uuid`, PostgreSQL computes its
// stable operand while it plans. An error there fails the statement whether or not a row is tested.
import { conjuncts, contains, type Expr, hasSubquery, sameExpr, type Slot } from "../plan/expr.ts";
import { expressionsOf, isVolatile, outputsOf, type Plan } from "../plan/plan.ts";
import { bool } from "../types/mod.ts";
import { factor, readsAny } from "./conditions.ts";
import type { Planner } from "./planner.ts";
import { constantSlots, neededInputs, subqueriesOf } from "./removable.ts";

const COMPARISON = /^(?:=|<>|[<>]=?|IS DISTINCT)(?: ANY| ALL)?$/;

function slotsOf(expr: Expr): Slot[] {
  if (expr.kind === "slot") return [expr];
  const slots = expr.args.flatMap(slotsOf);
  return expr.kind === "let" ? slots.filter(({ slot }) => slot !== expr.slot) : slots;
}

function hasStableCall(expr: Expr): boolean {
  return contains(expr, (part) => part.kind === "call" && part.volatility === "stable");
}

function isStableValue(expr: Expr): boolean {
  return hasStableCall(expr) && slotsOf(expr).length === 0 && !hasSubquery(expr) &&
    !isVolatile(expr);
}

/** The stable values that a condition compares with one of the `columns` of a table. */
function operandsIn(test: Expr, columns: readonly number[]): Expr[] {
  const isNegation = test.kind === "call" && test.id === "not";
  if (test.kind === "and" || test.kind === "or" || isNegation) {
    return test.args.flatMap((arg) => operandsIn(arg, columns));
  }
  if (test.kind !== "call" || test.routine !== undefined || !COMPARISON.test(test.id)) return [];

  const [column, ...others] = slotsOf(test);
  const isOfTable = column?.origin && others.length === 0 && columns.includes(column.slot);
  return isOfTable && !hasSubquery(test) ? test.args.filter(isStableValue) : [];
}

/** Whether a column is also equated with another value. PostgreSQL estimates only one of them. */
function hasRival(test: Expr, tests: readonly Expr[]): boolean {
  const columnOf = (expr: Expr) =>
    expr.kind === "call" && expr.id === "=" ? slotsOf(expr)[0]?.slot : undefined;
  const column = columnOf(test);
  return column !== undefined &&
    tests.some((other) => columnOf(other) === column && !sameExpr(other, test));
}

/** Whether a condition, or a part of it, may be decided before PostgreSQL estimates anything. */
function mayBeDecided(test: Expr, constants: readonly number[]): boolean {
  if (test.kind === "const") return test.value !== true;
  if (test.kind === "subquery" || isStableValue(test)) return false;

  const isNull = (arg: Expr) => arg.kind === "const" && arg.value === null;
  if (test.kind === "call" && test.strict && test.args.some(isNull)) return true;
  if (!hasSubquery(test) && slotsOf(test).every(({ slot }) => constants.includes(slot))) {
    return true;
  }
  return test.args.some((arg) => arg.type === bool && mayBeDecided(arg, constants));
}

/** The operands that any plan of PostgreSQL computes, if no parameter is NULL. */
export function estimatedOperands(planner: Planner, root: Plan, outputs: readonly Expr[]): Expr[] {
  const constants = constantSlots(root);

  const mayBeEmpty = (plan: Plan): boolean => {
    // Version 15 still estimates the other policies of a table for which one is false.
    const goesOn = planner.backend.version < 16 && plan.inputs[0]?.kind === "scan";
    return "conditions" in plan &&
      plan.conditions.some((test) =>
        !(goesOn && test.kind === "const" && test.policyLevel !== undefined) &&
        mayBeDecided(planner.foldStored(test), constants)
      );
  };
  const hasEmptyPart = (plan: Plan): boolean => mayBeEmpty(plan) || plan.inputs.some(hasEmptyPart);

  const visit = (plan: Plan, above: readonly Expr[]): Expr[] => {
    const isWanted = (slot: number) => above.some((expr) => readsAny(expr, [slot]));
    const computed = expressionsOf(plan)
      .filter((_, i) => plan.kind !== "project" || isWanted(plan.slots[i]!))
      .map((expr) => planner.foldStored(expr));
    const isOuterJoin = plan.kind === "join" && plan.type === "left";
    if (mayBeEmpty(plan)) {
      return isOuterJoin ? visit(plan.inputs[0]!, above) : [];
    }

    // The conditions of an outer join do not keep its nullable side in the plan.
    const inputs = plan.kind === "with" && plan.writes
      ? plan.inputs
      : neededInputs(plan, above, true);
    const tests = plan.kind === "filter" && !hasEmptyPart(plan)
      ? computed.flatMap(conjuncts).flatMap(factor)
      : [];
    return [
      ...tests.filter((test) => !hasRival(test, tests)).flatMap((test) =>
        operandsIn(test, outputsOf(plan))
      ),
      ...tests.flatMap(subqueriesOf).flatMap((query) => estimatedOperands(planner, query, [])),
      ...inputs.flatMap((input) => visit(input, [...above, ...computed])),
    ];
  };
  return visit(root, outputs);
}
