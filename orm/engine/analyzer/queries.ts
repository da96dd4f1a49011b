import { SqlError } from "../sql_error.ts";
import { type Of, type Query, startOf } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { withCommonTables } from "./common_tables.ts";
import { analyzeList } from "./expressions.ts";
import { analyzeFrom, derivedTable } from "./from.ts";
import { combine, type Relation, unifyRows } from "./relations.ts";
import type { Scope } from "./scope.ts";
import { analyzeSelect } from "./select.ts";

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
  const result = withCommonTables(outer.nested(), node.with, (scope) => {
    if (node.kind === "select") {
      scope.level.locking = node.locking;
      const { plan, entries } = analyzeFrom(scope, node.from);
      return analyzeSelect(scope, node, { plan: scope.driven(node, plan), entries }, keepUnknown);
    }
    const relation = node.kind === "values" ? values(scope, node) : setOperation(scope, node);
    relation.plan = scope.driven(node, relation.plan);
    if (!node.order && !node.limit && !node.offset) return relation;
    const select: Query = {
      ...node,
      kind: "select",
      from: [],
      targets: [{ expr: { kind: "column", pos: 0, names: [], star: true } }],
    };
    return analyzeSelect(scope, select, derivedTable(scope, relation, { name: undefined }), false);
  });
  outer.trace?.results.set(node, result.columns);
  return result;
}
