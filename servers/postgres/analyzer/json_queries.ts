// JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE (PostgreSQL 18, sections 9.16.3 and 9.16.4).
import {
  dependsOnZone,
  documentText,
  type Fallback,
  isJsonType,
  JsonQuery,
  type PathInputs,
  type QueryRules,
  type RowSource,
  tableRows,
  variableItem,
} from "../functions/sql_json.ts";
import { baseType, type Expr, hasSubquery } from "../plan/expr.ts";
import { freeReferences } from "../plan/plan.ts";
import { BREAK } from "../plan/print.ts";
import { SqlError } from "../sql_error.ts";
import type {
  Call,
  Expression,
  JsonBehavior,
  JsonClauses,
  JsonColumn,
  JsonOutput,
  JsonRows,
} from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { type Jsonb, parseJsonb } from "../types/json.ts";
import type { JsonPath } from "../types/jsonpath_syntax.ts";
import * as t from "../types/mod.ts";
import { recordOf } from "./rows.ts";
import { constrain, tryCoerce } from "./coercion.ts";
import type { ResolvedCall } from "./functions.ts";
import {
  formatText,
  isStableInJson,
  jsonOperand,
  type Operand,
  outputField,
  resolvedForm,
  returningText,
} from "./json_constructors.ts";
import type { Scope } from "./scope.ts";
import type { Domain } from "../catalog/objects.ts";

type Kind = QueryRules["kind"];

/** For each kind of query: its behaviors, the first being the default, and their names and its own in messages. */
const BEHAVIORS: Record<
  Kind,
  { allowed: JsonBehavior["kind"][]; listed: string; columns: string }
> = {
  exists: {
    allowed: ["false", "true", "unknown", "error"],
    listed: "TRUE, FALSE, UNKNOWN or ERROR",
    columns: "EXISTS",
  },
  value: {
    allowed: ["null", "error", "default"],
    listed: "NULL, ERROR or a DEFAULT",
    columns: "scalar",
  },
  query: {
    allowed: ["null", "error", "default", "empty array", "empty object"],
    listed: "NULL, ERROR, EMPTY ARRAY, EMPTY OBJECT or a DEFAULT",
    columns: "formatted",
  },
};
const INDENT = "    ";

function pathExpr(scope: Scope, node: Expression): Expr {
  const given = scope.analyzeExpr(node);
  const path = tryCoerce(scope, given, t.jsonpath, "explicit");
  if (path) return path;
  throw new SqlError(
    "42804",
    `JSON path expression must be of type jsonpath, not of type ${given.type.sqlName}`,
    { position: given.pos },
  );
}

/** Why the value of a DEFAULT clause is not self-contained, if it is not. */
function dependenceOf(node: Expression, expr: Expr): string | undefined {
  const wrongForm =
    "can only specify a constant, non-aggregate function, or operator expression for DEFAULT";
  switch (node.kind === "column" || hasSubquery(expr) ? "outside" : expr.kind) {
    case "slot":
      return node.kind === "call" && node.over
        ? wrongForm
        : "DEFAULT expression must not return a set";
    case "outside":
    case "param":
      return wrongForm;
    default:
      return freeReferences(expr)[0] && "DEFAULT expression must not contain column references";
  }
}

/** A `jsonb` value is converted when it is used, like the items of the document. */
function asResult(scope: Scope, expr: Expr, { type, typmod }: t.Field): Expr | undefined {
  if (expr.type.oid === t.jsonb.oid) return expr;
  const base = baseType(type);
  // An explicit cast would cut a string that is too long.
  const context = t.inCategory(base, "string", "bit string") ? "assignment" : "explicit";
  return tryCoerce(
    scope,
    expr,
    base,
    context,
    type.base ? scope.backend.catalog.get<Domain>(type.oid).value.typmod : typmod,
  );
}

function defaultExpr(scope: Scope, node: Expression, field: t.Field): Expr {
  const given = scope.analyzeExpr(node);
  const result = asResult(scope, given, field);
  const dependence = dependenceOf(node, given);
  if (result && !dependence) return result;

  const position = given.pos;
  const { sqlName } = field.type;
  throw dependence ? new SqlError("42804", dependence, { position }) : new SqlError(
    "42846",
    `cannot cast behavior expression of type ${given.type.sqlName} to ${sqlName}`,
    { position, hint: `Cast it to ${sqlName}.` },
  );
}

/** A part of a form, with a function that writes it as SQL, given the arguments of the call as SQL. */
type Printable<T> = T & { print(texts: string[]): string };

/** The analysis of one call, whose arguments are the document, the variables, and then paths and defaults. */
class QueryForm {
  readonly exprs: Expr[];
  readonly document: Operand;
  readonly variables: (Operand & { name: string })[];

  constructor(readonly scope: Scope, node: Call, names: string[]) {
    const first = node.args.length - names.length;
    this.document = jsonOperand(scope, node, 0, true);
    this.variables = names.map((name, i) => ({ name, ...jsonOperand(scope, node, first + i) }));
    this.exprs = [this.document, ...this.variables].map(({ expr }) => expr);
  }

  documentOf([value]: t.Value[]): Jsonb {
    const { type } = this.document.expr;
    return baseType(type).oid === t.jsonb.oid
      ? value as Jsonb
      : parseJsonb(documentText(baseType(type), value!));
  }

  inputsOf(args: t.Value[]): PathInputs {
    const items = this.variables.map(({ name, type, read }, i) =>
      [name, variableItem(type, read(args[i + 1]!), this.scope.backend)] as const
    );
    // The first of equal names counts.
    return { args, variables: new Map(items.reverse()) };
  }

  variableTexts(texts: string[]): string[] {
    return this.variables.map(({ name, suffix }, i) =>
      `${texts[i + 1]}${suffix} AS ${quoteIdentifier(name)}`
    );
  }

  query(kind: Kind, output: JsonOutput, result: t.Field): Printable<{ query: JsonQuery }> {
    const { wrapper = "without", quotes = "keep" } = output;
    const onEmpty = this.#fallback(kind, "ON EMPTY", output.onEmpty, result);
    const onError = this.#fallback(kind, "ON ERROR", output.onError, result);
    const shape = kind === "query" ? ` ${wrapper} wrapper ${quotes} quotes`.toUpperCase() : "";
    return {
      query: new JsonQuery({ kind, result, wrapper, quotes, onEmpty, onError }, this.scope.backend),
      print: (texts) => shape + onEmpty.print(texts) + onError.print(texts),
    };
  }

  #fallback(
    of: Kind,
    clause: string,
    behavior: JsonBehavior | undefined,
    result: t.Field,
  ): Printable<Fallback> {
    const { allowed, listed, columns } = BEHAVIORS[of];
    const kind = behavior?.kind ?? allowed[0]!;
    if (!allowed.includes(kind)) {
      const place = result.name ? `${columns} columns` : `JSON_${of.toUpperCase()}()`;
      throw new SqlError(
        "42601",
        `invalid ${clause} behavior${result.name && ` for column "${result.name}"`}`,
        {
          position: behavior!.pos,
          detail: `For ${place}, ${clause} takes ${listed}.`,
        },
      );
    }
    if (!behavior?.value) {
      return {
        kind,
        print: () => kind === allowed[0] ? "" : ` ${kind.toUpperCase()} ${clause}`,
      };
    }
    const expr = defaultExpr(this.scope, behavior.value, result);
    const at = this.exprs.push(expr) - 1;
    const isJsonb = expr.type.oid === t.jsonb.oid && baseType(result.type).oid !== t.jsonb.oid;
    return { kind, at, isJsonb, print: (texts) => ` DEFAULT ${texts[at]} ${clause}` };
  }
}

function checkQuotes({ wrapper = "without", quotes }: JsonOutput, position: number): void {
  if (wrapper !== "without" && quotes === "omit") {
    throw syntaxError(
      "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used",
      position,
    );
  }
}

/** The columns and paths of one JSON_TABLE. */
class TableForm {
  readonly fields: t.Field[] = [];
  readonly #names = new Set<string>();
  #unnamedPaths = 0;

  constructor(readonly form: QueryForm) {}

  /** `head` is the path with its name, and `print` writes the COLUMNS clause. */
  source(rows: JsonRows, indent: string): Printable<RowSource & { head: string }> {
    const name = rows.name ?? `json_table_path_${this.#unnamedPaths++}`;
    this.#claim(name, rows.path.pos);
    const { path, text } = this.#path(rows.path);
    const inner = indent + INDENT;
    const columns = rows.columns.map((column) => this.#column(column));
    const nested = rows.nested.map((one) => this.source(one, inner));
    const print = (texts: string[]) => {
      const lines = [
        ...columns.map((column) => column.print(texts)),
        ...nested.map((one) => `NESTED PATH ${one.head}${one.print(texts)}`),
      ];
      return `${indent}COLUMNS (${lines.map((line) => inner + line).join(",")}${indent})`;
    };
    return { path, columns, nested, head: `${text} AS ${quoteIdentifier(name)}`, print };
  }

  #claim(name: string, position: number): void {
    if (this.#names.has(name)) {
      throw new SqlError("42712", `duplicate JSON_TABLE column or path name: ${name}`, {
        position,
      });
    }
    this.#names.add(name);
  }

  #path(node: Expression): { path: JsonPath; text: string } {
    const { scope } = this.form;
    const path = (pathExpr(scope, node) as Expr & { kind: "const" }).value as JsonPath;
    return { path, text: `'${t.jsonpath.format(path, scope.backend).replaceAll("'", "''")}'` };
  }

  #column(column: JsonColumn): Printable<RowSource["columns"][number]> {
    const { scope } = this.form;
    const { name, pos, format } = column;
    this.#claim(name, pos);
    checkQuotes(column, pos);
    const field = { ...outputField(scope, column, t.int4), name };
    const at = this.fields.push(field) - 1;
    const { path, text } = this.#path(column.path);
    if (column.kind === "ordinality") {
      return { at, path, query: undefined, print: () => `${quoteIdentifier(name)} FOR ORDINALITY` };
    }
    const base = baseType(field.type);
    const isFormatted = isJsonType(base) ||
      (format ?? column.wrapper ?? column.quotes ?? base.element ?? base.fields);
    const kind = column.kind === "exists" ? "exists" : isFormatted ? "query" : "value";
    const { query, print } = this.form.query(kind, column, field);
    const marker = kind === "exists" ? " EXISTS" : isJsonType(base) ? "" : formatText(format);
    const typeText = () => scope.backend.names.printType(field.type, field.typmod);
    return {
      at,
      path,
      query,
      print: (texts) =>
        `${quoteIdentifier(name)} ${typeText()}${marker} PATH ${text}${print(texts)}`,
    };
  }
}

function resolveTable(
  form: QueryForm,
  node: Call,
  rows: JsonRows,
  onError: JsonBehavior | undefined,
): ResolvedCall {
  const raises = onError?.kind === "error";
  if (onError && !raises && onError.kind !== "empty array") {
    throw new SqlError("42601", "invalid ON ERROR behavior", {
      position: onError.pos,
      detail: "The outermost ON ERROR takes ERROR, EMPTY or EMPTY ARRAY.",
    });
  }
  const { scope } = form;
  const table = new TableForm(form);
  const indent = BREAK + INDENT;
  const source = table.source(rows, indent);
  const type = recordOf(table.fields);
  function* run(...args: t.Value[]): Iterable<t.Value> {
    if (args[0] === null) return;
    const inputs = { ...form.inputsOf(args), context: scope.backend, raises };
    for (
      const row of tableRows(
        source,
        form.documentOf(args),
        table.fields.map(() => null),
        inputs,
      )
    ) {
      yield new t.SqlRow(type.fields!, row);
    }
  }
  return resolvedForm(scope, node, form.exprs, { type, typmod: -1 }, {
    kind: "set",
    isStable: true,
    bind: () => run,
    print(texts) {
      const variables = form.variableTexts(texts).map((text) => indent + INDENT + text).join(",");
      const head = `${texts[0]}${form.document.suffix}, ${source.head}${
        variables && `${indent}PASSING${variables}`
      }`;
      return `JSON_TABLE(${indent}${head}${source.print(texts)}${
        raises ? " ERROR ON ERROR" : ""
      }${BREAK})`;
    },
  });
}

/** The three functions, with the type that each returns by default and the clauses that can change it. */
const QUERY_FUNCTIONS: Record<
  string,
  { kind: Kind; result: t.Type; clauses: ("returning" | "format")[] }
> = {
  json_exists: { kind: "exists", result: t.bool, clauses: [] },
  json_query: { kind: "query", result: t.jsonb, clauses: ["returning", "format"] },
  json_value: { kind: "value", result: t.text, clauses: ["returning"] },
};

export function resolveJsonQuery(scope: Scope, node: Call, json: JsonClauses): ResolvedCall {
  const form = new QueryForm(scope, node, json.passing!);
  if (json.rows) return resolveTable(form, node, json.rows, json.onError);

  // The clauses are analyzed as they are written: path, RETURNING, FORMAT, QUOTES and the behaviors.
  const { kind, result, clauses } = QUERY_FUNCTIONS[node.name.name]!;
  const name = node.name.name.toUpperCase();
  const path = pathExpr(scope, node.args[1]!);
  const at = form.exprs.push(path) - 1;
  if (json.format && !clauses.includes("format")) {
    throw syntaxError(
      `cannot specify FORMAT JSON in RETURNING clause of ${name}()`,
      json.format.pos,
    );
  }
  const field = outputField(scope, json, result);
  checkQuotes(json, node.pos);

  const { query, print } = form.query(kind, json, field);
  const types = new Map(form.variables.map(({ name, type }) => [name, type]));
  return resolvedForm(scope, node, form.exprs, field, {
    kind: "scalar",
    isStable: path.kind !== "const" || isStableInJson(field.type) ||
      (path.value !== null && dependsOnZone(path.value as JsonPath, types)),
    bind: () => (...args: t.Value[]) =>
      args[0] === null || args[at] === null
        ? constrain(scope.backend, field.type, null)
        : query.run(form.documentOf(args), args[at] as JsonPath, form.inputsOf(args)),
    print(texts) {
      const variables = form.variableTexts(texts).join(", ");
      const parts = [
        `${texts[0]}${form.document.suffix}, ${texts[at]!.replace(/(?<=')::jsonpath$/, "")}`,
        variables && ` PASSING ${variables}`,
        clauses.includes("returning") ? ` ${returningText(scope, field, json.format)}` : "",
        print(texts),
      ];
      return `${name}(${parts.join("")})`;
    },
  });
}
