// The forms of SQL/JSON (PostgreSQL 18, section 9.16). Each becomes a call with its clauses in `json`.
import { SqlError } from "../sql_error.ts";
import type {
  Call,
  Expression,
  JsonBehavior,
  JsonClauses,
  JsonColumn,
  JsonFormat,
  JsonOutput,
  JsonRows,
  Query,
  SortItem,
} from "./ast.ts";
import { identifier, label, type Parser, syntaxError } from "./parser.ts";
import { expression, plannable } from "./recursion.ts";
import { typeName } from "./type_names.ts";

type JsonCall = Call & { json: JsonClauses };

/** The forms, and the versions from which their names are key words. */
export const JSON_FORM_VERSIONS: ReadonlyMap<string, number> = new Map(Object.entries({
  json_array: 16,
  json_arrayagg: 16,
  json_object: 16,
  json_objectagg: 16,
  json: 17,
  json_exists: 17,
  json_query: 17,
  json_scalar: 17,
  json_serialize: 17,
  json_table: 17,
  json_value: 17,
}));

function jsonCall(name: string, pos: number): JsonCall {
  return {
    kind: "call",
    pos,
    name: { schema: "pg_catalog", name },
    args: [],
    standard: true,
    json: {},
  };
}

function format(p: Parser): JsonFormat | undefined {
  const { pos } = p;
  if (!p.accept("format json")) return undefined;
  const encoding = p.optional("encoding", identifier)?.toLowerCase();
  if (encoding === undefined || /^utf(?:8|16|32)$/.test(encoding)) return { pos, encoding };
  throw new SqlError("22023", `unrecognized JSON encoding: ${encoding}`, {
    position: p.peek(-1).start + 1,
  });
}

/** Adds an argument that may have a FORMAT clause. */
function addValue(p: Parser, { args, json }: JsonCall): void {
  args.push(expression(p));
  (json.formats ??= [])[args.length - 1] = format(p);
}

function addMember(p: Parser, call: JsonCall, key = expression(p)): void {
  call.args.push(key);
  if (!p.choose(":", "value")) p.fail();
  addValue(p, call);
}

function absentOnNull(p: Parser, otherwise: boolean): boolean {
  const clause = p.choose("null on null", "absent on null");
  return clause ? clause === "absent on null" : otherwise;
}

function uniqueKeys(p: Parser): boolean {
  const clause = p.choose("with unique", "without unique");
  if (clause) p.accept("keys");
  return clause === "with unique";
}

function returning(p: Parser): JsonOutput {
  return p.accept("returning") ? { type: typeName(p), format: format(p) } : {};
}

function behavior(p: Parser): JsonBehavior | undefined {
  const { pos } = p;
  if (p.accept("default")) return { kind: "default", pos, value: expression(p) };
  const kind = p.choose(
    "error",
    "null",
    "true",
    "false",
    "unknown",
    "empty array",
    "empty object",
    "empty",
  );
  return kind && { kind: kind === "empty" ? "empty array" : kind, pos };
}

function onError(p: Parser): JsonOutput {
  const found = behavior(p);
  if (found) p.expect("on error");
  return { onError: found };
}

function onEmptyAndError(p: Parser): JsonOutput {
  const first = behavior(p);
  if (!first) return {};
  if (p.accept("on empty")) return { onEmpty: first, ...onError(p) };
  p.expect("on error");
  return { onError: first };
}

function wrapperAndQuotes(p: Parser): JsonOutput {
  const wrapper = p.choose("without", "with conditional", "with unconditional", "with");
  if (wrapper) {
    p.accept("array");
    p.expect("wrapper");
  }
  const quotes = p.choose("keep", "omit");
  if (quotes) {
    p.expect("quotes");
    p.accept("on scalar string");
  }
  return { wrapper: wrapper === "with" ? "with unconditional" : wrapper, quotes };
}

function passing(p: Parser, call: JsonCall): string[] {
  if (!p.accept("passing")) return [];
  return p.list(() => {
    addValue(p, call);
    return p.required("as", label);
  });
}

function addPath(p: Parser, call: JsonCall): void {
  addValue(p, call);
  call.args.push(p.required(",", expression));
  call.json.passing = passing(p, call);
}

function objectClauses(p: Parser): JsonClauses {
  return { absentOnNull: absentOnNull(p, false), uniqueKeys: uniqueKeys(p), ...returning(p) };
}

/** Without pairs of keys and values, it is the older function that takes arrays. */
function object(p: Parser, call: JsonCall): Expression | JsonClauses {
  if (p.at(")") || p.at("returning")) return returning(p);
  const first = expression(p);
  if (p.at(",") || p.at(")")) {
    const args = [first, ...p.accept(",") ? p.list(expression) : []];
    return { kind: "call", pos: call.pos, name: { name: "json_object" }, args };
  }
  addMember(p, call, first);
  while (p.accept(",")) addMember(p, call);
  return objectClauses(p);
}

function arrayOfQuery(p: Parser, pos: number): Expression {
  const query = plannable(p);
  if ("table" in query) p.fail();
  const aggregate: Call = {
    ...jsonCall("json_arrayagg", pos),
    args: [{ kind: "column", pos, names: ["q", "a"], star: false }],
    json: { formats: [format(p)], absentOnNull: true, ofQuery: true, ...returning(p) },
  };
  const alias = { name: "q", columns: [{ name: "a", type: undefined }] };
  const outer: Query = {
    kind: "select",
    targets: [{ expr: aggregate }],
    from: [{ kind: "subquery", query, lateral: false, alias }],
  };
  return { kind: "subquery", pos, mode: "scalar", query: outer, name: "json_array" };
}

function array(p: Parser, call: JsonCall): Expression | JsonClauses {
  if (["select", "with", "values (", "table"].some((word) => p.at(word))) {
    return arrayOfQuery(p, call.pos);
  }
  if (!p.at(")") && !p.at("returning")) p.list(() => addValue(p, call));
  return { absentOnNull: absentOnNull(p, true), ...returning(p) };
}

function pathConstant(p: Parser): Expression {
  const path = expression(p);
  if (path.kind === "literal" && path.type === "string") return path;
  throw new SqlError(
    "0A000",
    "only string constants are supported in JSON_TABLE path specification",
    {
      position: path.pos,
    },
  );
}

function column(p: Parser): JsonColumn {
  const { pos } = p;
  const name = identifier(p);
  const implied: Expression = {
    kind: "literal",
    pos,
    type: "string",
    text: `$.${JSON.stringify(name)}`,
  };
  if (p.accept("for ordinality")) return { kind: "ordinality", name, pos, path: implied };
  const head = { name, pos, type: typeName(p) };
  const path = () => p.optional("path", pathConstant) ?? implied;
  if (p.accept("exists")) return { kind: "exists", ...head, path: path(), ...onError(p) };
  return {
    kind: "value",
    ...head,
    format: format(p),
    path: path(),
    ...wrapperAndQuotes(p),
    ...onEmptyAndError(p),
  };
}

function namedPath(p: Parser): JsonRows {
  return { path: pathConstant(p), name: p.optional("as", identifier), columns: [], nested: [] };
}

function withColumns(p: Parser, rows: JsonRows): JsonRows {
  p.expect("columns");
  p.tuple(() => {
    const isNested = p.accept("nested path") || (p.peek(1).kind === "string" && p.accept("nested"));
    if (isNested) return rows.nested.push(withColumns(p, namedPath(p)));
    const found = column(p);
    if (found.kind === "ordinality" && rows.columns.some(({ kind }) => kind === found.kind)) {
      throw syntaxError("only one FOR ORDINALITY column is allowed", found.pos);
    }
    return rows.columns.push(found);
  });
  return rows;
}

type Form = (p: Parser, call: JsonCall, orderBy: OrderBy) => Expression | JsonClauses;
type OrderBy = (p: Parser) => SortItem[] | undefined;

/** Each adds the arguments to the call, and returns the other clauses or an expression to take its place. */
const FORMS: Record<string, Form> = {
  json(p, call) {
    addValue(p, call);
    return { uniqueKeys: uniqueKeys(p) };
  },
  json_scalar(p, call) {
    call.args.push(expression(p));
    return {};
  },
  json_serialize(p, call) {
    addValue(p, call);
    return returning(p);
  },
  json_object: object,
  json_array: array,
  json_objectagg(p, call) {
    addMember(p, call);
    return objectClauses(p);
  },
  json_arrayagg(p, call, orderBy) {
    addValue(p, call);
    call.order = orderBy(p);
    return { absentOnNull: absentOnNull(p, true), ...returning(p) };
  },
  json_exists(p, call) {
    addPath(p, call);
    return onError(p);
  },
  json_value(p, call) {
    addPath(p, call);
    return { ...returning(p), ...onEmptyAndError(p) };
  },
  json_query(p, call) {
    addPath(p, call);
    return { ...returning(p), ...wrapperAndQuotes(p), ...onEmptyAndError(p) };
  },
};

/** One of the forms, if it comes next. The caller parses what follows an aggregate. */
export function jsonFunction(p: Parser, orderBy: OrderBy): Expression | undefined {
  const name = p.keyword();
  const call = jsonCall(name, p.pos);
  if (!p.acceptSince(JSON_FORM_VERSIONS.get(name) ?? Infinity, name)) return undefined;
  const form = FORMS[name] ?? p.fail();
  const parsed = p.parenthesized(() => form(p, call, orderBy));
  return "kind" in parsed ? parsed : { ...call, json: { ...call.json, ...parsed } };
}

/** JSON_TABLE, if it comes next. */
export function jsonTable(p: Parser): Call | undefined {
  const call = jsonCall("json_table", p.pos);
  if (!p.acceptSince(17, "json_table (")) return undefined;
  addValue(p, call);
  const rows = p.required(",", namedPath);
  Object.assign(call.json, { passing: passing(p, call), rows: withColumns(p, rows) }, onError(p));
  p.expect(")");
  return call;
}

/** The rest of `IS JSON`, if that comes next. */
export function jsonPredicate(p: Parser, arg: Expression, pos: number): Call | undefined {
  if (!p.acceptSince(16, "json")) return undefined;
  const item = p.accept("value") ? undefined : p.choose("scalar", "array", "object");
  return { ...jsonCall("is_json", pos), args: [arg], json: { item, uniqueKeys: uniqueKeys(p) } };
}
