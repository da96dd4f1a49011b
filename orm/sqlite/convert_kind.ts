/**
 * Converts the values of a SQLite column to another kind, by the rules of a migration on PostgreSQL:
 * numbers and booleans convert among themselves, and everything else by way of its text.
 *
 * @module
 */
import { roundDecimal, writeDecimal } from "../base/decimal.ts";
import { check, elementOf, safeInteger } from "../values/encode.ts";
import { quote, quoteText } from "../sql_text/sql_tokens.ts";
import {
  MOMENTS,
  readBoolean,
  readDay,
  readInstant,
  readMoment,
  writeMoment,
} from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { type SizedKind, writeLabel } from "./sqlite_sizes.ts";

type Stored = number | bigint | string | Uint8Array;

const NUMBERS: readonly ValueKind[] = ["integer", "bigint", "real", "numeric"];
const EPOCHS: readonly ValueKind[] = ["seconds", "milliseconds"];

/** Kinds of which each holds all values of those before it. */
const WIDENING: readonly (readonly ValueKind[])[] = [
  ["boolean", "integer", "bigint", "numeric"],
  ["date", "seconds", "milliseconds", "timestamp", "datetime", "offset", "instant"],
  ["offset", "datetime", "timestamp", "milliseconds"],
];

/** Whether every value of one kind is also a value of another. */
export function isWiderKind(from: ValueKind, to: ValueKind): boolean {
  if (from === to || to === "text" || to === "dynamic") return true;
  const [one, other] = [elementOf(from), elementOf(to)];
  if (one !== undefined && other !== undefined) return isWiderKind(one, other);
  return WIDENING.some((list) => list.includes(from) && list.indexOf(from) < list.indexOf(to));
}

/**
 * Our functions must not throw, and RAISE() needs a trigger. An invalid JSON path is quoted in its
 * error, and a path that is NULL, as it is for a NULL in the column, gives NULL.
 */
function failureSql(table: string, column: string, to: string): string {
  const message = quoteText(`Cannot convert ${table}.${column} to ${to}: it holds `);
  return `json_extract('0', ${message} || substr(CAST(${quote(column)} AS TEXT), 1, 60))`;
}

/** The expression that brings a column's `value` to a size, and fails at one that does not fit. */
export function fittingSql(
  table: string,
  column: string,
  value: string,
  to: SizedKind,
  mayCut: boolean,
): string {
  const label = writeLabel(to);
  const fitted = `fit_size(${value}, '${label}', ${Number(mayCut)})`;
  return `coalesce(${fitted}, ${failureSql(table, column, label)})`;
}

/** The expression that converts a column, and fails at a value that has no counterpart. */
export function conversionSql(
  table: string,
  column: string,
  from: ValueKind,
  to: ValueKind,
): string {
  const name = quote(column);
  if (from === to || to === "dynamic") return name;
  const failure = failureSql(table, column, to);
  const converted = `coalesce(convert_kind(${name}, '${from}', '${to}'), ${failure})`;
  // On Node.js 22, SQLite receives NULL from a function that returns an empty blob.
  return to === "blob" ? `CASE WHEN length(${name}) = 0 THEN x'' ELSE ${converted} END` : converted;
}

/** A stored value as another kind stores it; `null` if that kind has no such value. */
export function convertKind(value: Stored, from: ValueKind, to: ValueKind): Stored | null {
  try {
    return convert(value, from, to) ?? null;
  } catch {
    // Validation throws, and a function that SQLite calls must not.
    return null;
  }
}

function convert(value: Stored, from: ValueKind, to: ValueKind): Stored | undefined {
  if (elementOf(to) !== undefined) return toList(value, from, elementOf(to)!);
  if (to === "blob" && value instanceof Uint8Array) return value;
  if (EPOCHS.includes(from) && NUMBERS.includes(to)) return convert(value, "bigint", to);
  if (typeof value === "number" && (to === "integer" || to === "bigint")) {
    return toNumber(String(roundHalfEven(value)), true, to);
  }
  const text = textOf(value, from);
  if (text === undefined) return undefined;
  const isNumber = NUMBERS.includes(from) || (from === "dynamic" && typeof value !== "string");
  if (NUMBERS.includes(to)) {
    return toNumber(from === "boolean" ? String(Number(text === "true")) : text, isNumber, to);
  }
  if (MOMENTS.includes(to)) {
    // Only the unit of the new kind can say which moment a plain number is.
    if (NUMBERS.includes(from)) return EPOCHS.includes(to) ? toEpoch(text, to) : undefined;
    const moment = from === "dynamic" ? value : text;
    if (to === "instant") return readInstant(moment);
    const date = readMoment(moment);
    return date && writeMoment(check("timestamp", date) as Date, to);
  }
  switch (to) {
    case "boolean": {
      const truth = readBoolean(isNumber && writeDecimal(text) ? Number(text) : text.trim());
      return truth === undefined ? undefined : BigInt(truth);
    }
    case "date":
      if (from === "dynamic") return readDay(value);
      return /^\d{4}-/.test(text) && readMoment(text) ? text.slice(0, 10) : undefined;
    case "time":
      return check(to, MOMENTS.includes(from) ? text.slice(11, -1) : text) as string;
    case "blob":
      return text.startsWith("\\x")
        ? Uint8Array.fromHex(text.slice(2))
        : new TextEncoder().encode(text);
    case "json":
      // Parsed only to validate it: the text keeps every digit.
      JSON.parse(text);
      return text;
    default:
      return check(to, text) as string;
  }
}

function textOf(value: Stored, kind: ValueKind): string | undefined {
  if (value instanceof Uint8Array) return `\\x${value.toHex()}`;
  if (kind === "boolean") return readBoolean(value)?.toString();
  if (kind === "instant") return readInstant(value);
  if (kind === "date") return readDay(value);
  return MOMENTS.includes(kind) ? readMoment(value, kind)?.toISOString() : String(value);
}

/** Rounds a double as PostgreSQL does. */
function roundHalfEven(value: number): bigint {
  const nearest = Math.round(value);
  return BigInt(nearest - value === 0.5 && nearest % 2 !== 0 ? nearest - 1 : nearest);
}

function toEpoch(text: string, unit: ValueKind): Stored | undefined {
  const date = readMoment(Number(text), unit);
  return date && writeMoment(date, unit);
}

/** A number is rounded to an integer; a text must spell one. */
function toNumber(text: string, rounds: boolean, to: ValueKind): Stored | undefined {
  if (to === "real" && /^-?Infinity$/.test(text)) return Number(text);
  const decimal = writeDecimal(text.trim());
  if (decimal === undefined || to === "numeric") return decimal;
  if (to === "real") return Number.isFinite(Number(decimal)) ? Number(decimal) : undefined;
  if (!rounds && decimal.includes(".")) return undefined;
  const whole = check("bigint", BigInt(roundDecimal(decimal, 0))) as bigint;
  if (to === "integer") safeInteger(whole);
  return whole;
}

/** The strings, punctuation and other values of a JSON text. */
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},]|[^"[\]{},]+/g;

/** The items of a JSON array as they are written, so that numbers keep their digits. */
function itemTexts(array: string): string[] {
  const items = [""];
  let depth = 0;
  for (const [token] of array.trim().slice(1, -1).matchAll(JSON_TOKEN)) {
    if (token === "[" || token === "{") depth++;
    if (token === "]" || token === "}") depth--;
    if (token === "," && depth === 0) items.push("");
    else items[items.length - 1] += token;
  }
  return items.map((item) => item.trim()).filter((item) => item !== "");
}

/** Arrays are stored as JSON. A single value does not become an array, as on PostgreSQL. */
function toList(value: Stored, from: ValueKind, to: ValueKind): string | undefined {
  if (typeof value !== "string" || !Array.isArray(JSON.parse(value))) return undefined;
  const kind = elementOf(from) ?? to;
  const items = itemTexts(value).map((item) => {
    if (item === "null") return item;
    const converted = convert(readItem(item, kind), kind, to);
    if (converted === undefined || to === "json") return converted;
    if (converted instanceof Uint8Array) return `"${converted.toHex()}"`;
    return typeof converted === "string"
      ? JSON.stringify(converted)
      : String(converted).replace("Infinity", "9e999");
  });
  return items.includes(undefined) ? undefined : `[${items.join(",")}]`;
}

function readItem(item: string, kind: ValueKind): Stored {
  if (kind === "json") return item;
  if (item.startsWith('"')) {
    const text = JSON.parse(item) as string;
    return kind === "blob" ? Uint8Array.fromHex(text) : text;
  }
  if (kind === "real") return Number(item);
  return /^-?\d+$/.test(item) ? BigInt(item) : item;
}
