// Conversion between JavaScript values and SQL values, for queries within the process.
import { parseValue } from "../analyzer/coercion.ts";
import type { AnalyzerContext } from "../analyzer/context.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { Decimal } from "../types/decimal.ts";
import { type JsonBuilder, JsonParser } from "../types/json_parser.ts";
import * as t from "../types/mod.ts";

const PRIMITIVES = new Set<t.Type>([
  t.bool,
  t.int2,
  t.int4,
  t.int8,
  t.oid,
  t.float4,
  t.float8,
  t.text,
  t.varchar,
]);

/** A double holds any 15 digits. */
const LONG_INTEGER = /(?<![.\d])\d{16}/;

function isJson(type: t.Type): boolean {
  return type === t.json || type === t.jsonb;
}

function arrayLiteral(values: unknown[], element: t.Type): string {
  const item = (value: unknown) =>
    value === null
      ? "NULL"
      : Array.isArray(value) && !isJson(element)
      ? arrayLiteral(value, element)
      // floor-ignore: it quotes an array's element
      : `"${textOf(value, element).replace(/["\\]/g, "\\$&")}"`;
  return `{${Array.from(values, item)}}`;
}

/** Like `JSON.stringify()`, but writes a `bigint` as a number with all its digits. */
function jsonText(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  const mark = crypto.randomUUID();
  try {
    return JSON.stringify(value, (_, part) => typeof part === "bigint" ? mark + part : part)
      .replace(new RegExp(`"${mark}(-?\\d+)"`, "g"), "$1");
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new SqlError("22023", `cannot pass this JavaScript object as JSON: ${error.message}`);
  }
}

function textOf(value: unknown, type: t.Type): string {
  if (typeof value === "string") {
    if (value.includes("\0") || !value.isWellFormed()) {
      throw new SqlError("22021", 'invalid byte sequence for encoding "UTF8"');
    }
    return value;
  }
  if (typeof value === "number" || typeof value === "bigint" || typeof value === "boolean") {
    return String(value);
  }
  if (typeof value === "object" && isJson(baseType(type))) return jsonText(value);
  if (value instanceof Date) return value.toJSON() ?? String(value);
  if (value instanceof Uint8Array) return `\\x${value.toHex()}`;
  if (Array.isArray(value) && type.element) return arrayLiteral(value, type.element);
  throw new SqlError("22023", `cannot pass a JavaScript ${typeof value} as type ${type.sqlName}`);
}

export function fromJs(backend: AnalyzerContext, type: t.Type, value: unknown): t.Value {
  if ((type === t.int4 || type === t.int8) && typeof value === "number" && (value | 0) === value) {
    return value | 0;
  }
  return parseValue(backend, type, value === null ? null : textOf(value, type));
}

/** An integer that a `number` would print with other digits is a `bigint`. */
function numberOf(source: string): number | bigint {
  const number = Number(source);
  if (Number.isSafeInteger(number) || !/^-?\d+$/.test(source)) return number;
  const printed = Decimal.parse(String(number));
  return Number.isFinite(number) && printed!.compare(Decimal.parse(source)!) === 0
    ? number
    : BigInt(source);
}

const EXACT_JSON: JsonBuilder<unknown> = {
  lenient: true,
  string: (value) => value,
  literal: (source) => /^[-\d]/.test(source) ? numberOf(source) : JSON.parse(source),
  array: (items) => items,
  object: Object.fromEntries,
};

function parseJson(text: string): unknown {
  return LONG_INTEGER.test(text) ? new JsonParser(text, EXACT_JSON).parse() : JSON.parse(text);
}

function nest(values: unknown[], [length, ...inner]: readonly number[]): unknown[] {
  if (!length || inner.length === 0) return values;
  const size = values.length / length;
  return Array.from({ length }, (_, i) => nest(values.slice(i * size, (i + 1) * size), inner));
}

export function toJs(backend: AnalyzerContext, type: t.Type, value: t.Value): unknown {
  if (value === null || PRIMITIVES.has(type)) return value;
  if (type.base) return toJs(backend, type.base, value);
  if (type === t.bytea) return new Uint8Array(value as Uint8Array);
  if (value instanceof t.SqlArray) {
    return nest(value.values.map((one) => toJs(backend, type.element!, one)), value.lengths);
  }
  if (type !== t.timestamptz) {
    return isJson(type) ? parseJson(type.format(value, backend)) : type.format(value, backend);
  }
  const text = backend.settings.withDefaults(() => type.format(value, backend));
  return /^\d{4}-.*\+00$/.test(text) ? new Date(`${text.replace(" ", "T")}:00`) : text;
}
