import type { Plan } from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import { hasClauses, type Of, type Query, startOf } from "../syntax/ast.ts";
import { MAX_NESTING } from "../syntax/nesting.ts";
import { syntaxError } from "../syntax/parser.ts";
import { tooDeep } from "../types/errors.ts";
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

/** Makes one union of a union of a union, if the inner one's columns pass unchanged. */
function flattened({ plan, columns }: ReturnType<typeof combine>): Relation {
  const [inner, last] = plan.inputs as [Plan, Plan];
  if (
    plan.kind !== "union" || inner.kind !== "union" || (plan.all && !inner.all) ||
    plan.columns[0]!.some(({ kind }) => kind !== "slot")
  ) return { plan, columns };
  return {
    columns,
    plan: {
      ...plan,
      inputs: [...inner.inputs, last],
      columns: [...inner.columns, plan.columns[1]!],
    },
  };
}

function refuseLocking(node: Query): void {
  if (node.locking) {
    throw new SqlError(
      "0A000",
      `FOR ${node.locking[0]!.mode.toUpperCase()} is not allowed with UNION/INTERSECT/EXCEPT`,
    );
  }
}

function setOperation(scope: Scope, node: Of<Query, "setOperation">): Relation {
  refuseLocking(node);
  const computed = node.order?.find(({ expr }) =>
    expr.kind !== "column" && expr.kind !== "literal"
  );
  if (computed) {
    throw new SqlError("0A000", "invalid UNION/INTERSECT/EXCEPT ORDER BY clause", {
      position: startOf(computed.expr),
      detail:
        "After UNION, INTERSECT or EXCEPT, sort by the name or the number of a result column.",
    });
  }
  // A chain of operations leans to the left, and may be longer than the stack is deep.
  const chain = [node];
  for (let { left } = node; left.kind === "setOperation" && !hasClauses(left); { left } = left) {
    chain.push(left);
  }
  if (chain.length > MAX_NESTING) throw tooDeep();
  scope.level.sortsOperands = node.operator === "union"
    ? !node.all && scope.version >= 17
    : scope.version >= 18;
  return chain.reduceRight((left, step) => {
    if (!scope.stored) [step.left, step.right].forEach(refuseLocking);
    const right = analyzeQuery(
      step.operator === "except" ? scope.with({ barrier: "EXCEPT" }) : scope,
      step.right,
      true,
    );
    return flattened(combine(scope, step, left, right));
  }, analyzeQuery(scope, chain.at(-1)!.left, true));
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
