// PostgreSQL puts the expressions of a simple subquery in FROM in the place of its columns. These
// rules do the same where that spares calls.
import { contains, type Expr, hasSubquery } from "../../plan/expr.ts";
import { isObservable } from "../../plan/observable.ts";
import { freeReferences, freeSlots, isVolatile, type Plan } from "../../plan/plan.ts";
import type { Of } from "../../syntax/ast.ts";
import { readsAny } from "../conditions.ts";
import { inlined, isMerged } from "./merging.ts";

type Project = Of<Plan, "project">;
type Column = { slot: number; expr: Expr };

/** The columns of a subquery that only joins and filters, apart from those with subqueries. */
function simpleColumns(plan: Plan): Column[] {
  if (plan.kind !== "project" || !isMerged(plan)) return [];

  const input = plan.inputs[0]!;
  if (input.kind === "project") {
    return simpleColumns(input).flatMap(({ slot, expr }) => {
      const at = plan.exprs.findIndex((column) => column.kind === "slot" && column.slot === slot);
      return at < 0 ? [] : { slot: plan.slots[at]!, expr };
    });
  }

  if (!["scan", "filter", "join"].includes(input.kind)) return [];
  return plan.exprs.flatMap((expr, i) => hasSubquery(expr) ? [] : { slot: plan.slots[i]!, expr });
}

/** The columns that have one value for all rows. */
function invariantColumns(rows: Plan): Column[] {
  if (rows.kind === "join" && rows.type === "inner") return rows.inputs.flatMap(invariantColumns);

  const passesRows = ["join", "filter", "sort"].includes(rows.kind) ||
    (rows.kind === "project" && rows.keepsInput);
  if (passesRows) return invariantColumns(rows.inputs[0]!);
  return simpleColumns(rows).filter(({ expr }) => freeSlots(expr).length === 0);
}

function withColumns(reader: Expr, columns: Column[]): Expr {
  const slots = columns.map(({ slot }) => slot);
  if (!readsAny(reader, slots)) return reader;
  return inlined(reader, { slots, exprs: columns.map(({ expr }) => expr) });
}

function keepingInputs(plan: Plan): Plan {
  if (plan.kind !== "project") return plan;
  return { ...plan, inputs: plan.inputs.map(keepingInputs), keepsInput: true };
}

/** A column whose only use is in CASE or COALESCE is computed there, and so perhaps never. */
function withLazyColumns(plan: Project): Project {
  const input = plan.inputs[0]!;
  const isChoice = ({ kind }: Expr) => kind === "case" || kind === "coalesce";
  const choices = plan.exprs.filter((expr) => contains(expr, isChoice) && !hasSubquery(expr));
  if (input.kind !== "project" || choices.length === 0) return plan;

  const uses = plan.exprs.flatMap(freeReferences);
  const lazy = simpleColumns(input).filter(({ slot, expr }) =>
    isObservable(expr) && uses.filter((use) => use.slot === slot).length === 1 &&
    choices.some((choice) => readsAny(choice, [slot]))
  );
  if (lazy.length === 0) return plan;

  const exprs = plan.exprs.map((expr) => withColumns(expr, lazy));
  return { ...plan, exprs, inputs: [keepingInputs(input)] };
}

/** Replaces columns by their expressions in a select list or in the keys of a grouping. */
export function withPulledColumns(plan: Plan): Plan {
  if (plan.kind === "aggregate" && plan.sets.length === 1) {
    const calls = invariantColumns(plan.inputs[0]!).filter(({ expr }) => isObservable(expr));
    return { ...plan, keys: plan.keys.map((key) => withColumns(key, calls)) };
  }
  if (plan.kind !== "project") return plan;

  // A subquery that reads only such columns runs once.
  const invariants = invariantColumns(plan.inputs[0]!);
  const isCalling = (part: Expr) => part.kind === "subquery" && isVolatile(part.plan);
  const exprs = plan.exprs.map((expr) =>
    contains(expr, isCalling) ? withColumns(expr, invariants) : expr
  );
  return withLazyColumns({ ...plan, exprs });
}
