import type { Expr, Slot } from "../plan/expr.ts";
import { type Plan, SINGLE_ROW } from "../plan/plan.ts";
import type { Of, Query } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { comparable, unify } from "./coercion.ts";
import type { LockedTuple, NamedExpr, Scope } from "./scope.ts";

/** A plan and the columns of its result. */
export interface Relation {
  plan: Plan;
  columns: NamedExpr[];
  tuples?: LockedTuple[] | undefined;
  /** For a cursor, the id of the row of each table. */
  rowIds?: LockedTuple[];
}

export function slotNumbers(slots: readonly Slot[]): number[] {
  return slots.map(({ slot }) => slot);
}

/** Computes columns into new slots. An untyped literal stays as it is, for its consumer to type. */
export function project(scope: Scope, input: Plan, items: readonly NamedExpr[]): Relation {
  const slots = items.map(({ name, expr }) => {
    const slot = scope.newSlot(expr.type, name, expr.typmod);
    slot.origin = expr.kind === "slot" ? expr.origin : undefined;
    slot.pos = expr.pos;
    return slot;
  });
  return {
    plan: {
      kind: "project",
      inputs: [input],
      slots: slotNumbers(slots),
      exprs: items.map(({ expr }) => expr),
    },
    columns: items.map(({ name, expr }, i) => ({
      name,
      expr: expr.type === t.unknown && expr.args.length === 0 ? expr : slots[i]!,
    })),
  };
}

/** Gives each column of some rows one type and a new slot. */
export function unifyRows(scope: Scope, rows: Expr[][], names: string[], construct: string) {
  const unified = names.map((_, i) => unify(scope, rows.map((row) => row[i]!), construct));
  const { plan: { slots }, columns } = project(
    scope,
    SINGLE_ROW,
    unified.map(({ type, typmod, args }, i) => ({
      name: names[i]!,
      expr: { kind: "const", value: null, args: [], type, typmod, pos: args[0]!.pos },
    })),
  );
  return { slots, columns, rows: rows.map((_, row) => unified.map(({ args }) => args[row]!)) };
}

export function combine(
  scope: Scope,
  node: Of<Query, "setOperation">,
  left: Relation,
  right: Relation,
): Relation & { plan: Of<Plan, "union" | "intersect" | "except"> } {
  const { operator, all } = node;
  const construct = operator.toUpperCase();
  if (left.columns.length !== right.columns.length) {
    throw syntaxError(
      `each ${construct} query must have the same number of columns`,
      right.columns[0]?.expr.pos,
    );
  }
  const { slots, columns, rows } = unifyRows(
    scope,
    [left, right].map((side) => side.columns.map(({ expr }) => expr)),
    left.columns.map(({ name }) => name),
    construct,
  );
  scope.trace?.results.set(node, columns);
  if (!all || operator !== "union") {
    for (const { expr } of columns) comparable(scope, expr, "equality");
  }
  return {
    plan: { kind: operator, all, inputs: [left.plan, right.plan], slots, columns: rows },
    columns,
  };
}
