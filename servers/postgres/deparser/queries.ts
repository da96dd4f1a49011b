// Queries in the layout of `pg_get_viewdef`.
import {
  type CommonTable,
  type Expression,
  type GroupBy,
  type GroupingElement,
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

function groupingElementText(p: Printer, element: GroupingElement): string {
  const list = (keys: Expression[]) => `(${keys.map((key) => p.key(key)).join(", ")})`;
  if (element.kind === "list") return list(element.keys);
  if (element.kind === "sets") {
    return `GROUPING SETS (${
      element.elements.map((one) => groupingElementText(p, one)).join(", ")
    })`;
  }
  const items = element.items.map((keys) => keys.length === 1 ? p.key(keys[0]!) : list(keys));
  return `${element.kind.toUpperCase()}(${items.join(", ")})`;
}

function groupingText(p: Printer, { distinct, elements }: GroupBy): string {
  const texts = elements.flatMap((given) => {
    const [only, second] = given.kind === "sets" ? given.elements : [];
    const element = only?.kind === "list" && only.keys.length > 0 && !second ? only : given;
    if (element.kind !== "list") return groupingElementText(p, element);
    return element.keys.map((key) => p.key(key));
  });
  return clauses(distinct && "DISTINCT", texts.join(", ") || "()");
}

/** Prints keys of ORDER BY and DISTINCT ON, in which a bare name means a column of the result if there is one. */
function sortKeyPrinter(
  p: Printer,
  { targets }: Of<Query, "select">,
  { names }: Shape,
): (key: Expression) => string {
  const outputs = targets.flatMap((target) => p.trace.targets.get(target)!);
  return (key) => {
    const name = p.nameOf(p.trace.exprs.get(key)!);
    const { qualifies } = p;
    p.qualifies ||= outputs.some((output, i) =>
      (names?.[i] ?? output.name) === name && p.nameOf(output.expr) !== name
    );
    const text = p.key(key);
    p.qualifies = qualifies;
    return text;
  };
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
  const { distinct, where, groupBy, having, windows, order } = node;
  const sources = from.print();
  const sortKey = sortKeyPrinter(p, node, shape);
  return [
    clauses(
      " SELECT",
      distinct && "DISTINCT",
      Array.isArray(distinct) && `ON (${distinct.map(sortKey).join(", ")})`,
      targetsText(p, node.targets, shape),
    ),
    p.clause("   FROM", sources),
    p.clause("  WHERE", where && p.node(where)),
    p.clause("  GROUP BY", groupBy && groupingText(p, groupBy)),
    p.clause(" HAVING", having && p.node(having)),
    p.clause(
      "  WINDOW",
      windows?.map(([name, window]) => `${quoteIdentifier(name)} AS ${p.window(window)}`).join(
        ", ",
      ),
    ),
    p.clause("  ORDER BY", order && p.order(order, sortKey)),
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
function hasOneSource(p: Printer, node: Query): boolean {
  return p.backend.version >= 16 && node.kind === "select" && node.from.length === 1 &&
    node.from[0]!.kind !== "join";
}

export function printQuery(p: Printer, node: Query, shape: Shape = {}): string {
  return p.nested(() => {
    if (node.kind !== "select") return withText(p, node.with) + compoundText(p, node, shape);
    const from = new FromPrinter(p, node.from);
    return withText(p, node.with) +
      p.indented(QUERY_INDENT, () => selectText(p, node, from, shape));
  }, hasOneSource(p, node));
}
