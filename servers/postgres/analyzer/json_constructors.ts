// The constructors and aggregates of SQL/JSON, and IS JSON (PostgreSQL 18, section 9.16.1).
import { arrayAggregate, memberWriter, objectAggregate, toJson } from "../functions/json_build.ts";
import { BINARY, type JsonFlavor, TEXTUAL } from "../functions/json_flavor.ts";
import { suppressing } from "../functions/jsonpath_items.ts";
import type { Accumulator, CallSite, Implementation } from "../functions/registry.ts";
import { documentText, hasUniqueKeys, isJsonType } from "../functions/sql_json.ts";
import { baseType, call, constant, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Call, JsonClauses, JsonFormat, JsonOutput } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import { encodeUtf8 } from "../types/binary.ts";
import * as t from "../types/mod.ts";
import { joinText } from "../functions/sequence.ts";
import { constrain, parseValue, resolveUnknown } from "./coercion.ts";
import type { Callable, ResolvedCall } from "./functions.ts";
import type { Scope } from "./scope.ts";

/** An argument. `read` gives its value as one of `type`, which is `json` if it has FORMAT JSON. */
export interface Operand {
  expr: Expr;
  type: t.Type;
  read(value: t.Value): t.Value;
  /** The FORMAT clause as SQL. */
  suffix: string;
}

function holdsText(type: t.Type): boolean {
  return type.category === "S" || type.oid === t.bytea.oid;
}

export function formatText(format: JsonFormat | undefined): string {
  if (!format) return "";
  return ` FORMAT JSON${format.encoding ? ` ENCODING ${format.encoding.toUpperCase()}` : ""}`;
}

/** With `isDocument`, a string is JSON text even without a FORMAT clause. */
export function jsonOperand(scope: Scope, node: Call, index: number, isDocument = false): Operand {
  const given = scope.analyzeExpr(node.args[index]!);
  const format = node.json!.formats?.[index];
  // JSON_OBJECT takes values of any type, and so gives a parameter none.
  const takesAny = node.name.name === "json_object" && !format;
  const expr = takesAny && given.kind === "param" ? given : resolveUnknown(scope, given);
  const type = baseType(expr.type);
  if (format?.encoding && type.oid !== t.bytea.oid) {
    throw new SqlError("42804", "JSON ENCODING clause is only allowed for bytea input type", {
      position: format.pos,
    });
  }
  if (isJsonType(type) || (!format && !isDocument)) {
    return {
      expr,
      type,
      read: (value) => value,
      suffix: "",
    };
  }
  if (!holdsText(type)) {
    const target = node.json!.passing ? "jsonb" : "json";
    throw format
      ? new SqlError("42804", "cannot use non-string types with explicit FORMAT JSON clause", {
        position: format.pos,
      })
      : new SqlError("42846", `cannot cast type ${type.sqlName} to ${target}`, {
        position: expr.pos,
      });
  }
  const read = (value: t.Value) =>
    value === null ? null : t.json.parse(documentText(type, value), scope.backend);
  return { expr, type: t.json, read, suffix: formatText(format) };
}

/** How much of `RETURNING type FORMAT JSON ENCODING name` a type allows, and the error for more. */
function outputLimit(
  type: t.Type,
): { exceeds(format: JsonFormat | undefined): unknown; message: string; hint?: string } {
  if (type.oid === t.bytea.oid) {
    return {
      exceeds: (format) => (format?.encoding ?? "utf8") !== "utf8",
      message: "unsupported JSON encoding",
      hint: "Encode JSON as UTF8.",
    };
  }
  if (holdsText(type) || isJsonType(type)) {
    return {
      exceeds: (format) => format?.encoding,
      message: "cannot set JSON encoding for non-bytea output types",
    };
  }
  return type.category === "P"
    ? {
      exceeds: () => true,
      message: "returning pseudo-types is not supported in SQL/JSON functions",
    }
    : { exceeds: Boolean, message: "cannot use JSON format with non-string output types" };
}

/** The type of RETURNING, or of a column of JSON_TABLE. */
export function outputField(
  scope: Scope,
  { type: name, format }: JsonOutput,
  otherwise: t.Type,
): t.Field {
  if (!name) return { name: "", type: otherwise, typmod: -1 };
  const field = { name: "", ...scope.type(name) };
  const { exceeds, message, hint } = outputLimit(baseType(field.type));
  if (exceeds(format)) throw new SqlError("0A000", message, { position: format?.pos, hint });
  return field;
}

export function returningText(
  scope: Scope,
  { type, typmod }: t.Field,
  format: JsonFormat | undefined,
): string {
  return `RETURNING ${scope.backend.names.printType(type, typmod)}${
    isJsonType(type) ? "" : formatText(format)
  }`;
}

/** Whether the JSON text of its values depends on settings. */
export function isStableInJson(type: t.Type): boolean {
  return t.inCategory(
    baseType(baseType(type).element ?? type),
    "composite",
    "datetime",
    "enum",
    "timespan",
  );
}

/** A form as a function. Its last argument has its clauses, so that only calls that agree in them are equal. */
export function resolvedForm(
  { backend }: Scope,
  node: Call,
  exprs: Expr[],
  { type: result, typmod }: Omit<t.Field, "name">,
  traits: Pick<Callable, "kind" | "print"> & { isStable: boolean; bind(): unknown },
): ResolvedCall {
  const clauses = JSON.stringify(node.json, (key, value) => key === "pos" ? undefined : value);
  const args = [...exprs, constant(t.text, clauses)];
  const types = args.map(({ type }) => type);
  const volatility = traits.isStable ? "stable" : undefined;
  const fn = {
    ...traits,
    name: node.name.name,
    args: types,
    result,
    typmod,
    strict: false,
    volatility,
  };
  return { fn: fn as Callable, args, site: { args: types, result, context: backend } };
}

function checkConstructor(
  scope: Scope,
  node: Call,
  { uniqueKeys, ofQuery }: JsonClauses,
  operands: Operand[],
  result: t.Type,
): void {
  const { name } = node.name;
  const base = baseType(result);
  if (ofQuery && scope.entries[0]!.columns.length > 1) {
    throw syntaxError("subquery must return only one column", node.pos);
  }
  if (name === "json" && uniqueKeys && isJsonType(operands[0]!.expr.type)) {
    throw new SqlError("42804", "cannot use non-string types with WITH UNIQUE KEYS clause", {
      position: node.pos,
    });
  }
  if (name === "json_serialize" && !holdsText(base)) {
    throw new SqlError(
      "42804",
      `cannot use type ${result.sqlName} in RETURNING clause of JSON_SERIALIZE()`,
      {
        hint: "Give RETURNING a text type or bytea.",
      },
    );
  }
  if (!holdsText(base) && !isJsonType(base)) {
    throw new SqlError("42846", `cannot cast type json to ${result.sqlName}`, {
      position: node.pos,
    });
  }
}

/** Returns a function from the arguments of a scalar form to its JSON text. */
function textBuilder(
  name: string,
  json: JsonClauses,
  flavor: JsonFlavor,
  site: CallSite,
): (values: t.Value[]) => string | null {
  const { args, context } = site;
  if (name === "json_array") {
    return (values) => {
      const items = values.flatMap((value, i) =>
        value === null && json.absentOnNull ? [] : toJson(args[i]!, value, context)
      );
      return `[${joinText(items, ", ")}]`;
    };
  }
  if (name === "json_object") {
    return (values) => {
      const write = memberWriter(flavor, site, json);
      const members = values.flatMap((key, i) =>
        i % 2 === 0 && write(key, values[i + 1]!, i) || []
      );
      return `{${joinText(members, ", ")}}`;
    };
  }
  return ([value = null]) => {
    const text = value === null ? null : toJson(args[0]!, value, context);
    if (text === null || !json.uniqueKeys || hasUniqueKeys(text)) return text;
    throw new SqlError("22030", "duplicate JSON object key value");
  };
}

function constructorText(
  name: string,
  json: JsonClauses,
  texts: string[],
  order: string | undefined,
  returning: string,
): string {
  const isObject = name.startsWith("json_object");
  const parts = [
    texts.map((text, i) => i === 0 ? text : (isObject && i % 2 === 1 ? " : " : ", ") + text).join(
      "",
    ),
    order,
    isObject
      ? json.absentOnNull && "ABSENT ON NULL"
      : json.absentOnNull === false && "NULL ON NULL",
    json.uniqueKeys && "WITH UNIQUE KEYS",
    name !== "json" && name !== "json_scalar" && returning,
  ];
  return `${name.toUpperCase()}(${parts.filter(Boolean).join(" ")})`;
}

export function resolveJsonConstructor(scope: Scope, node: Call, json: JsonClauses): ResolvedCall {
  const { backend } = scope;
  const { name } = node.name;
  const takesDocument = name === "json" || name === "json_serialize";
  const operands = node.args.map((_, i) => jsonOperand(scope, node, i, takesDocument));
  const types = operands.map(({ type }) => type);
  const hasJsonb = /^json_(?:array|object)/.test(name) &&
    types.some(({ oid }) => oid === t.jsonb.oid);
  const field = outputField(
    scope,
    json,
    name === "json_serialize" ? t.text : hasJsonb ? t.jsonb : t.json,
  );
  checkConstructor(scope, node, json, operands, field.type);

  const flavor: JsonFlavor = field.type.oid === t.jsonb.oid ? BINARY : TEXTUAL;
  const site = { args: types, result: field.type, context: backend };
  const read = (values: t.Value[]) => operands.map((operand, i) => operand.read(values[i]!));
  const finish = (value: t.Value) => {
    if (value === null || field.type.oid === flavor.type.oid) return value;
    if (baseType(field.type).oid !== t.bytea.oid) {
      return parseValue(backend, field.type, value as string, field.typmod);
    }
    return constrain(backend, field.type, encodeUtf8(value as string));
  };
  const scalar = (): Implementation => {
    const build = textBuilder(name, json, flavor, site);
    return (...values) => {
      const text = build(read(values));
      return finish(text === null ? null : flavor.fromSource(text));
    };
  };
  const aggregate = () => (): Accumulator => {
    const state = (name === "json_arrayagg" ? arrayAggregate : objectAggregate)(
      flavor,
      site,
      json,
    )();
    return { add: (...values) => state.add(...read(values)), result: () => finish(state.result()) };
  };
  const isAggregate = name.endsWith("agg");
  return resolvedForm(scope, node, operands.map(({ expr }) => expr), field, {
    kind: isAggregate ? "aggregate" : "scalar",
    bind: isAggregate ? aggregate : scalar,
    isStable: types.some(isStableInJson),
    print(texts, order) {
      const isKey = (i: number) => name.startsWith("json_object") && i % 2 === 0;
      const written = operands.map(({ suffix }, i) =>
        isKey(i) && node.args[i]!.kind === "literal"
          ? texts[i]!.replace(/::text$/, "")
          : texts[i] + suffix
      );
      return constructorText(name, json, written, order, returningText(scope, field, json.format));
    },
  });
}

export function jsonPredicate(scope: Scope, node: Call, { item, uniqueKeys }: JsonClauses): Expr {
  const { expr, type } = jsonOperand(scope, node, 0);
  if (!holdsText(type) && !isJsonType(type)) {
    throw new SqlError("42804", `cannot use type ${type.sqlName} in IS JSON predicate`);
  }
  const id = ["IS JSON", item?.toUpperCase(), uniqueKeys && "WITH UNIQUE KEYS"].filter(Boolean)
    .join(" ");
  const run = (value: t.Value) => {
    const text = documentText(type, value);
    const isUnique = suppressing(() => hasUniqueKeys(text));
    if (isUnique === null || (uniqueKeys && !isUnique)) return false;
    const kind = TEXTUAL.kind(text);
    return !item || item === (kind === "array" || kind === "object" ? kind : "scalar");
  };
  return call(t.bool, [expr], { id, run, strict: true, print: ([text]) => `(${text} ${id})` });
}
