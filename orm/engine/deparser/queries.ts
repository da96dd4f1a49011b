// Queries in the layout of `pg_get_viewdef`.
import {
  type CommonTable,
  type Expression,
  hasClauses,
  type Of,
  type Optional,
  type Query,
  type Target,
  type With,
} from "../syntax/ast.ts";
import { expression } from "../syntax/expressions.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { FromPrinter } from "./from.ts";
import { identifiers, type Printer, QUERY_INDENT } from "./printer.ts";
import { clauses } from "./text.ts";
import { type Expr, sameExpr } from "../plan/expr.ts";

/** The names that a query's columns must have, and the types of its untyped literals. */
type Shape = Optional<{ names: string[]; types: (t.Type | undefined)[]; anonymous: boolean }>;

function commonTableText(
  p: Printer,
  { name, columns, query, search, cycle, materialized }: CommonTable,
): string {
  const marks = cycle?.marks.map((sql) =>
    p.value(p.scope.analyzeExpr(parseWhole(sql, expression)), t.text)
  );
  return clauses(
    quoteIdentifier(name) + (columns ? `(${identifiers(columns)})` : ""),
    "AS",
    materialized?.toUpperCase(),
    `(${p.newline()}${p.statement(query)}${p.newline()})`,
    search &&
      `SEARCH ${search.depthFirst ? "DEPTH" : "BREADTH"} FIRST BY ${
        identifiers(search.columns)
      } SET ${quoteIdentifier(search.set)}`,
    cycle && `CYCLE ${identifiers(cycle.columns)} SET ${quoteIdentifier(cycle.set)}`,
    marks && marks.join() !== "true,false" && `TO ${marks.join(" DEFAULT ")}`,
    cycle && `USING ${quoteIdentifier(cycle.path)}`,
  );
}

export function withText(p: Printer, clause: With | undefined): string {
  if (!clause) return "";
  for (const { name } of clause.tables) p.commonTables.add(name);
  const tables = p.indented(
    QUERY_INDENT,
    () => clause.tables.map((one) => commonTableText(p, one)),
  );
  return ` WITH ${clause.recursive ? "RECURSIVE " : ""}${tables.join(", ")}${p.newline()}`;
}

export function targetsText(
  p: Printer,
  targets: Target[],
  { names, types, anonymous }: Shape = {},
): string {
  return p.lines(
    targets.flatMap((target) => p.trace.targets.get(target)!).map((column, i) => {
      const name = names?.[i] ?? column.name;
      const implied = p.nameOf(column.expr) ?? (anonymous ? "?column?" : undefined);
      return clauses(
        p.value(column.expr, types ? types[i] : t.text),
        name !== implied && `AS ${quoteIdentifier(name)}`,
      );
    }),
  );
}

export function valuesText(
  p: Printer,
  rows: Expression[][],
  types: Shape["types"],
  separator = ",",
): string {
  return rows.map((row) =>
    `(${
      p.trace.rows.get(row)!.map((expr, i) => expr ? p.value(expr, types?.[i]) : "DEFAULT").join(
        separator,
      )
    })`
  ).join(", ");
}

function groupingText(p: Printer, sets: Expression[][]): string {
  const lists = sets.map((set) => set.map((key) => p.key(key)).join(", "));
  return lists.length === 1 && lists[0] ||
    `GROUPING SETS (${lists.map((list) => `(${list})`).join(", ")})`;
}

function limitText(p: Printer, { limit, offset, withTies }: Query): string {
  const count = limit && p.node(limit, t.int8);
  return p.clause(" OFFSET", offset && p.node(offset, t.int8)) +
    (withTies
      ? p.clause(" FETCH FIRST", `(${count}) ROWS WITH TIES`)
      : p.clause(" LIMIT", count === "NULL::bigint" ? "ALL" : count));
}

function selectText(
  p: Printer,
  node: Of<Query, "select">,
  from: FromPrinter,
  shape: Shape,
): string {
  const { distinct, where, groupingSets, having, order } = node;
  const sources = from.print();
  // A window that no call uses has not been analyzed, and has no effect.
  const windows = node.windows?.filter(([, { partition, order, frame }]) =>
    [...partition, ...order.map(({ expr }) => expr), frame?.start.offset, frame?.end.offset].every((
      one,
    ) => !one || p.trace.exprs.has(one))
  );
  return [
    clauses(
      " SELECT",
      distinct && "DISTINCT",
      Array.isArray(distinct) && `ON (${distinct.map((key) => p.key(key)).join(", ")})`,
      targetsText(p, node.targets, shape),
    ),
    p.clause("   FROM", sources),
    p.clause("  WHERE", where && p.node(where)),
    p.clause("  GROUP BY", groupingSets && groupingText(p, groupingSets)),
    p.clause(" HAVING", having && p.node(having)),
    p.clause(
      "  WINDOW",
      windows?.map(([name, window]) => `${quoteIdentifier(name)} AS ${p.window(window)}`).join(
        ", ",
      ),
    ),
    p.clause("  ORDER BY", order && p.order(order)),
    limitText(p, node),
    ...node.locking?.map((locking) => from.locking(locking)) ?? [],
  ].join("");
}

function setOperationText(
  p: Printer,
  { left, right, operator, all }: Of<Query, "setOperation">,
  shape: Shape,
): string {
  const print = (side: Query) =>
    printQuery(p, side, { ...shape, anonymous: shape.anonymous || side === right });
  const plain = (side: Query) => hasClauses(side) ? `(${print(side)})` : print(side);
  const block = (side: Query) =>
    `(${p.indented(QUERY_INDENT, () => p.newline() + print(side))}${p.newline()})`;
  const isMixed = left.kind === "setOperation" && !hasClauses(left) &&
    (left.operator !== operator || left.all !== all);
  return (isMixed ? `${block(left)} ` : plain(left) + p.newline()) +
    clauses(
      operator.toUpperCase(),
      all && "ALL",
      right.kind === "setOperation" && !hasClauses(right)
        ? block(right)
        : p.newline() + plain(right),
    );
}

/** VALUES or a set operation, whose ORDER BY refers to the columns of its result. */
function compoundText(p: Printer, node: Exclude<Query, { kind: "select" }>, shape: Shape): string {
  const columns = p.trace.results.get(node) ?? [];
  const types = columns.map(({ expr }) => expr.type);
  const position = (key: Expression) =>
    key.kind === "literal"
      ? key.text
      : key.kind === "column"
      ? String(columns.findIndex(({ name }) => name === key.names[0]) + 1)
      : p.key(key);
  const tail = p.clause("  ORDER BY", node.order && p.order(node.order, position)) +
    limitText(p, node);
  if (node.kind === "setOperation") return setOperationText(p, node, { ...shape, types }) + tail;
  const values = `VALUES ${p.indented(QUERY_INDENT, () => valuesText(p, node.rows, types))}${tail}`;
  if (!shape.names || columns.every(({ name }, i) => name === shape.names![i])) return ` ${values}`;
  return p.indented(
    QUERY_INDENT,
    () =>
      ` SELECT ${
        p.lines(
          columns.map(({ name }, i) =>
            `"*VALUES*".${name} AS ${quoteIdentifier(shape.names![i]!)}`
          ),
        )
      }${p.clause("   FROM", `(${values}) "*VALUES*"`)}`,
  );
}

/** Since version 16, such a query is printed without the name of its FROM item before each column. */
function hasOneSource(p: Printer, node: Query, { names }: Shape): boolean {
  if (p.backend.version < 16 || node.kind !== "select") return false;
  if (node.from.length !== 1 || node.from[0]!.kind === "join") return false;
  if (!node.order && !Array.isArray(node.distinct)) return true;
  // A bare name in ORDER BY or DISTINCT ON means a column of the result, if there is one of that name.
  const { table, columns } = p.trace.entries.get(node.from[0]!)!;
  const sourceName = (expr: Expr) =>
    expr.kind === "slot" && table && expr.origin
      ? table.columns[expr.origin[1]]?.name
      : columns.find((one) => sameExpr(one.expr, expr))?.name;
  const taken = columns.map(({ expr }) => sourceName(expr));
  return node.targets.flatMap((target) => p.trace.targets.get(target)!).every((column, i) => {
    const name = names?.[i] ?? column.name;
    return !taken.includes(name) || sourceName(column.expr) === name;
  });
}

export function printQuery(p: Printer, node: Query, shape: Shape = {}): string {
  return p.nested(() => {
    if (node.kind !== "select") return withText(p, node.with) + compoundText(p, node, shape);
    const from = new FromPrinter(p, node.from);
    return withText(p, node.with) +
      p.indented(QUERY_INDENT, () => selectText(p, node, from, shape));
  }, hasOneSource(p, node, shape));
}
