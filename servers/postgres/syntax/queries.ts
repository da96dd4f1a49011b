import { SqlError } from "../sql_error.ts";
import type {
  Alias,
  AliasColumn,
  CommonTable,
  Expression,
  FromItem,
  GroupBy,
  GroupingElement,
  Locking,
  Name,
  Of,
  Query,
  TableSample,
  Target,
  With,
} from "./ast.ts";
import { orderBy, specialFunction, windowDefinition } from "./calls.ts";

import {
  identifier,
  label,
  optionalColumns,
  type Parser,
  qualifiedName,
  syntaxError,
  words,
} from "./parser.ts";
import { expression, operand, plannable, primary } from "./recursion.ts";
import { sourced } from "./table_elements.ts";
import { typeName } from "./type_names.ts";
import { xmlTable } from "./xml.ts";
import { jsonTable } from "./sql_json.ts";

const MAX_GROUPING_SETS = 4096;
const QUERY_TAILS = words("union intersect except order limit offset fetch for )");
const AFTER_TARGETS = words("from where group having window into on returning");
const NEEDS_AS = words(
  `array as char character create day except fetch filter for from grant group having
  hour intersect into isnull limit minute month notnull offset on order over overlaps precision
  returning second to union varying where window with within without year`,
);

export function atQuery(p: Parser): boolean {
  return p.at("select") || p.at("with") || p.at("values (") || p.at("table");
}

export function atQueryTail(p: Parser): boolean {
  return QUERY_TAILS.has(p.keyword());
}

function commonTable(p: Parser): CommonTable {
  const head = { pos: p.pos, name: identifier(p), columns: optionalColumns(p) };
  p.expect("as");
  const materialized = p.choose("materialized", "not materialized");
  const query = p.parenthesized(plannable);
  const tracking = (pos: number) => ({
    pos,
    columns: p.list(identifier),
    set: p.required("set", identifier),
  });
  const mark = () => sourced(p, operand).sql;
  const searchAt = p.pos;
  const order = p.choose("search depth first by", "search breadth first by");
  const search = order && { depthFirst: order.includes("depth"), ...tracking(searchAt) };
  const cycleAt = p.pos;
  const cycle = p.optional(
    "cycle",
    () => ({
      ...tracking(cycleAt),
      marks: p.accept("to") ? [mark(), p.required("default", mark)] : ["true", "false"],
      path: p.required("using", identifier),
    }),
  );
  return { ...head, materialized, query, search, cycle };
}

export function withClause(p: Parser): With | undefined {
  return p.optional(
    "with",
    () => ({ recursive: p.accept("recursive"), tables: p.list(commonTable) }),
  );
}

export function query(p: Parser, ctes = withClause(p)): Query {
  const result = queryTail(p, simpleQuery(p));
  if (ctes && result.with) throw syntaxError("multiple WITH clauses not allowed");
  result.with ??= ctes;
  return result;
}

function setOperations(p: Parser, left: Query, intersectOnly = false): Query {
  for (
    let operator;
    (operator = intersectOnly ? p.choose("intersect") : p.choose("union", "except", "intersect"));
  ) {
    const all = p.choose("all", "distinct") === "all";
    const right = operator === "intersect"
      ? simpleQuery(p)
      : setOperations(p, simpleQuery(p), true);
    left = { kind: "setOperation", operator, all, left, right };
  }
  return left;
}

function locking(p: Parser): Locking {
  return {
    mode: p.choose("update", "no key update", "share", "key share") ?? p.fail(),
    tables: p.optional("of", () => p.list(qualifiedName)),
    wait: p.choose("nowait", "skip locked"),
  };
}

function fetchFirst(p: Parser, result: Query): void {
  result.limit = p.at("row") || p.at("rows")
    ? { kind: "literal", pos: p.pos, type: "number", text: "1" }
    : expression(p);
  if (!p.choose("row", "rows")) p.fail();
  result.withTies = (p.choose("only", "with ties") ?? p.fail()) === "with ties";
  if (result.withTies && result.limit.kind === "literal" && result.limit.type === "null") {
    throw new SqlError("2201W", "row count cannot be null in FETCH FIRST ... WITH TIES clause");
  }
  if (result.withTies && !result.order) {
    throw syntaxError("WITH TIES cannot be specified without ORDER BY clause");
  }
}

/** The set operations, order, limits and locking clauses that follow a query's first operand. */
export function queryTail(p: Parser, first: Query): Query {
  const result = setOperations(p, first);
  result.order ??= orderBy(p);
  while (true) {
    if (!result.limit && p.accept("limit")) {
      result.limit = p.accept("all")
        ? { kind: "literal", pos: p.pos, type: "null", text: "null" }
        : expression(p);
    } else if (!result.limit && p.choose("fetch first", "fetch next")) fetchFirst(p, result);
    else if (!result.offset && p.accept("offset")) {
      result.offset = expression(p);
      p.choose("row", "rows");
    } else if (p.accept("for")) {
      if (!p.accept("read only")) (result.locking ??= []).push(locking(p));
    } else if (result.withTies && result.locking?.some(({ wait }) => wait === "skip locked")) {
      throw syntaxError("SKIP LOCKED and WITH TIES options cannot be used together");
    } else return result;
  }
}

/** `SELECT columns FROM name`, or all columns. */
export function tableQuery(name: Name, columns?: string[]): Query {
  const column = (names: string[]): Target => ({
    expr: { kind: "column", pos: 0, names, star: !columns },
  });
  return {
    kind: "select",
    targets: columns?.map((one) => column([one])) ?? [column([])],
    from: [{ kind: "table", name }],
  };
}

function simpleQuery(p: Parser): Query {
  if (p.at("(")) return p.parenthesized(query);
  if (p.accept("values")) return { kind: "values", rows: p.list(() => p.tuple(expression)) };
  return p.accept("table") ? tableQuery(tableName(p)) : p.required("select", select);
}

export function target(p: Parser): Target {
  const { pos } = p;
  if (p.accept("*")) return { expr: { kind: "column", pos, names: [], star: true } };
  const expr = expression(p);
  const { kind, text } = p.peek();
  const hasAlias = p.accept("as") || kind === "quoted" || (kind === "word" && !NEEDS_AS.has(text));
  return { expr, alias: hasAlias ? label(p) : undefined };
}

export function persistence(p: Parser): { temporary: boolean; unlogged: boolean } {
  if (p.at("temp", 1) || p.at("temporary", 1)) p.choose("global", "local");
  const word = p.choose("temp", "temporary", "unlogged");
  return { temporary: word === "temp" || word === "temporary", unlogged: word === "unlogged" };
}

function into(p: Parser): { name: Name; temporary: boolean } {
  const kind = persistence(p);
  p.accept("table");
  return { ...kind, name: qualifiedName(p) };
}

function select(p: Parser): Query {
  const distinct = p.choose("distinct", "all") === "distinct"
    ? !p.accept("on") || p.tuple(expression)
    : undefined;
  const isEmpty = !distinct &&
    (p.atStatementEnd() || atQueryTail(p) || AFTER_TARGETS.has(p.keyword()));
  return {
    kind: "select",
    distinct,
    targets: isEmpty ? [] : p.list(target),
    into: p.optional("into", into),
    from: p.accept("from") ? p.list(fromItem) : [],
    where: p.optional("where", expression),
    ...p.optional("group by", groupBy),
    having: p.optional("having", expression),
    windows: p.optional(
      "window",
      () => p.list(() => [identifier(p), p.required("as", windowDefinition)]),
    ),
  };
}

function crossProduct(left: Expression[][], right: Expression[][]): Expression[][] {
  if (left.length * right.length > MAX_GROUPING_SETS) {
    throw new SqlError("54001", `too many grouping sets present (maximum ${MAX_GROUPING_SETS})`);
  }
  return left.flatMap((a) => right.map((b) => [...a, ...b]));
}

function setsOf(element: GroupingElement): Expression[][] {
  if (element.kind === "list") return [element.keys];
  if (element.kind === "sets") return element.elements.flatMap(setsOf);
  const { kind, items } = element;
  if (kind === "cube") return items.map((item) => [item, []]).reduce(crossProduct);
  return [...items.map((_, i) => items.slice(0, items.length - i).flat()), []];
}

function groupBy(p: Parser): { groupBy: GroupBy; groupingSets: Expression[][] } {
  const distinct = p.choose("distinct", "all") === "distinct";
  const elements = p.list(groupingElement);
  const sets = elements.map(setsOf).reduce(crossProduct);
  const textOf = (expr: Expression) =>
    JSON.stringify(expr, (key, value) => key === "pos" ? undefined : value);
  const groupingSets = distinct
    ? [...new Map(sets.map((set) => [[...new Set(set.map(textOf))].sort().join(), set])).values()]
    : sets;
  return { groupBy: { distinct, elements }, groupingSets };
}

function groupingColumns(p: Parser): Expression[] {
  const isList = p.at("(");
  const expr = expression(p);
  return isList && expr.kind === "row" ? expr.args : [expr];
}

function groupingElement(p: Parser): GroupingElement {
  if (p.accept("( )")) return { kind: "list", keys: [] };
  if (p.accept("grouping sets")) return { kind: "sets", elements: p.tuple(groupingElement) };
  const kind = p.at("(", 1) && p.choose("rollup", "cube");
  if (!kind) return { kind: "list", keys: groupingColumns(p) };
  return { kind, items: p.tuple(groupingColumns) };
}

/** A table's name. With ONLY it excludes the tables that inherit. */
export function tableName(p: Parser): Name {
  const only = p.accept("only");
  const name = only && p.at("(") ? p.parenthesized(qualifiedName) : qualifiedName(p);
  if (only && p.at("*")) p.failUnlessStored();
  p.accept("*");
  return { ...name, only };
}

function definedColumn(p: Parser, name = identifier(p)): AliasColumn {
  return {
    name,
    type: typeName(p),
    collation: p.optional("collate", qualifiedName),
  };
}

/** Only a function's alias can have types, and can then do without a name. */
function alias(p: Parser, isOfFunction = false): Alias | undefined {
  if (!p.accept("as") && !p.atIdentifier()) return undefined;
  if (!isOfFunction && p.at("(")) p.failUnlessStored();
  const name = p.at("(") ? undefined : identifier(p);
  const column = () => {
    const name = identifier(p);
    if (p.at(",") || p.at(")")) return { name, type: undefined };
    if (!isOfFunction) p.failUnlessStored();
    return definedColumn(p, name);
  };
  return { name, columns: p.at("(") ? p.tuple(column) : [] };
}

function parenthesizedItem(p: Parser, lateral: boolean): FromItem {
  if (atQuery(p)) return { kind: "subquery", query: query(p), lateral };
  const item = fromItem(p, true);
  if (item.kind === "subquery" && !item.alias) {
    return { ...item, query: queryTail(p, item.query), lateral };
  }
  return item.kind === "join" ? item : p.fail();
}

function rowsFrom(p: Parser): { calls: Expression[]; definitions: AliasColumn[][] } {
  const items = p.tuple(() => ({
    call: primary(p),
    columns: p.accept("as") ? p.tuple(definedColumn) : [],
  }));
  return { calls: items.map(({ call }) => call), definitions: items.map(({ columns }) => columns) };
}

function sample(p: Parser): TableSample {
  const { schema, name: method } = qualifiedName(p);
  const args = p.tuple(expression);
  if (args.length > 1) {
    throw new SqlError(
      "2202H",
      `tablesample method ${method} requires 1 argument, not ${args.length}`,
    );
  }
  return {
    schema,
    method,
    percent: args[0]!,
    seed: p.optional("repeatable", () => p.parenthesized(expression)),
  };
}

function tablePrimary(p: Parser, nested = false): FromItem {
  const lateral = p.accept("lateral");
  const position = p.pos;
  if (p.at("(")) {
    const item = { ...p.parenthesized(() => parenthesizedItem(p, lateral)), alias: alias(p) };
    const needsAlias = item.kind === "subquery" && !item.alias && p.version < 16;
    if (!needsAlias || (nested && atQueryTail(p))) return item;
    throw new SqlError("42601", "subquery in FROM must have an alias", {
      position,
      hint: "Add a name after the closing parenthesis, as in FROM (SELECT 1) AS t.",
    });
  }
  if (p.at("xmltable (")) return xmlTable(p, alias);
  let nameLength = 1;
  while (p.at(".", nameLength)) nameLength += 2;
  const isCall = !p.at("only") && p.at("(", nameLength);
  const call = isCall ? jsonTable(p) ?? primary(p) : specialFunction(p);
  const functions = call ? { calls: [call] } : p.optional("rows from", rowsFrom);
  if (functions) {
    return {
      kind: "functions",
      ...functions,
      ordinality: p.accept("with ordinality"),
      alias: alias(p, true),
    };
  }
  const name = tableName(p);
  if (lateral) p.failUnlessStored();
  return {
    kind: "table",
    name,
    alias: alias(p),
    sample: p.optional("tablesample", sample),
  };
}

function join(p: Parser, left: FromItem): Of<FromItem, "join"> | undefined {
  const natural = p.accept("natural");
  if (natural && p.at("cross")) p.failUnlessStored();
  const word = p.choose("cross", "inner", "left", "right", "full");
  if (!natural && !word && !p.at("join")) return undefined;
  const type = word === "cross" ? "inner" : word ?? "inner";
  if (type !== "inner") p.accept("outer");
  p.expect("join");
  const common = { kind: "join", type, left, natural } as const;
  if (natural || word === "cross") return { ...common, right: tablePrimary(p) };
  const right = fromItem(p);
  if (!p.accept("using")) return { ...common, right, on: p.required("on", expression) };
  return { ...common, right, using: p.tuple(identifier), usingAlias: p.optional("as", identifier) };
}

export function fromItem(p: Parser, nested = false): FromItem {
  let item = tablePrimary(p, nested);
  for (let joined; (joined = join(p, item));) item = joined;
  return item;
}
