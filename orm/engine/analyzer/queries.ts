import type { Expr, Slot } from "../planner/expr.ts";
import { type Plan, SINGLE_ROW } from "../planner/plan.ts";
import { SqlError } from "../sql_error.ts";
import { type Of, type Query, startOf } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import * as t from "../types/mod.ts";
import { comparable, unify } from "./coercion.ts";
import { withCommonTables } from "./common_tables.ts";
import { analyzeList } from "./expressions.ts";
import { analyzeFrom, derivedTable } from "./from.ts";
import type { NamedExpr, Scope } from "./scope.ts";
import { analyzeSelect } from "./select.ts";

/** A plan and the columns of its result. */
export interface Relation {
  plan: Plan;
  columns: NamedExpr[];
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
function unifyRows(scope: Scope, rows: Expr[][], names: string[], construct: string) {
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

function values(scope: Scope, node: Of<Query, "values">): Relation {
  const inner = scope.in("VALUES");
  const given = node.rows.map((row) => analyzeList(inner, row));
  const odd = given.find((row) => row.length !== given[0]!.length);
  if (odd) throw syntaxError("VALUES lists must all be the same length", odd[0]?.pos);
  const { slots, columns, rows } = unifyRows(
    scope,
    given,
    given[0]!.map((_, i) => `column${i + 1}`),
    "VALUES",
  );
  return { plan: { kind: "values", inputs: [], slots, rows }, columns };
}

export function combine(
  scope: Scope,
  { operator, all }: Of<Query, "setOperation">,
  left: Relation,
  right: Relation,
): Relation & { plan: Of<Plan, "union" | "intersect" | "except"> } {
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
  if (!all || operator !== "union") {
    for (const { expr } of columns) comparable(scope, expr, "equality");
  }
  return {
    plan: { kind: operator, all, inputs: [left.plan, right.plan], slots, columns: rows },
    columns,
  };
}

function setOperation(scope: Scope, node: Of<Query, "setOperation">): Relation {
  if (node.locking) {
    throw new SqlError(
      "0A000",
      `FOR ${node.locking[0]!.mode.toUpperCase()} is not allowed with UNION/INTERSECT/EXCEPT`,
    );
  }
  const computed = node.order?.find(({ expr }) =>
    expr.kind !== "column" && expr.kind !== "literal"
  );
  if (computed) {
    throw new SqlError("0A000", "invalid UNION/INTERSECT/EXCEPT ORDER BY clause", {
      position: startOf(computed.expr),
      detail: "Only result column names can be used, not expressions or functions.",
    });
  }
  const rightScope = node.operator === "except" ? scope.with({ barrier: "EXCEPT" }) : scope;
  return combine(
    scope,
    node,
    analyzeQuery(scope, node.left, true),
    analyzeQuery(rightScope, node.right, true),
  );
}

/** With `keepUnknown`, untyped literals among the columns do not become text. */
export function analyzeQuery(outer: Scope, node: Query, keepUnknown = false): Relation {
  return withCommonTables(outer.nested(), node.with, (scope) => {
    if (node.kind === "select") {
      return analyzeSelect(scope, node, analyzeFrom(scope, node.from), keepUnknown);
    }
    const relation = node.kind === "values" ? values(scope, node) : setOperation(scope, node);
    if (!node.order && !node.limit && !node.offset) return relation;
    const select: Query = {
      ...node,
      kind: "select",
      from: [],
      targets: [{ expr: { kind: "column", pos: 0, names: [], star: true } }],
    };
    return analyzeSelect(scope, select, derivedTable(scope, relation, { name: undefined }), false);
  });
}
