/** Values as fields index them: numbers for numbers, dates and booleans, and terms for the rest. */
import { parseIp } from "../../_internal/net/parse_ip.ts";
import { dateParser } from "./_dates.ts";
import { isContainer, JsonNumber } from "./_exact_json.ts";
import type { FieldInfo } from "./_field_info.ts";
import { integersAround, isRounded, type Long, longBounds } from "./_longs.ts";
import type { FieldType, FieldValue } from "./schema.ts";

const INTEGER_BOUNDS: Partial<Record<FieldType, readonly [number, number]>> = {
  integer: [-(2 ** 31), 2 ** 31 - 1],
  short: [-(2 ** 15), 2 ** 15 - 1],
  byte: [-(2 ** 7), 2 ** 7 - 1],
};
const HALF_OVERFLOW = 65_520;
const DECIMAL = /^\s*[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?\s*$/;
const BOOLEANS = new Map<unknown, number>([[true, 1], ["true", 1], [false, 0], ["false", 0], [
  "",
  0,
]]);

type DateParser = ReturnType<typeof dateParser>;
/** The reading of a date in a query. */
export type DateOptions = NonNullable<Parameters<DateParser>[1]> & { format?: string };

const dateParsers = new WeakMap<FieldInfo, DateParser>();

export function isInteger(type: FieldType): boolean {
  return type === "long" || type in INTEGER_BOUNDS;
}

/** Tells whether a field's column holds numbers, and not the ordinals of terms. */
export function isNumeric(type: FieldType): boolean {
  return isInteger(type) || type === "double" || type === "float" || type === "date" ||
    type === "boolean";
}

/** Reads a value for a numeric field, without rounding it to an integer; NaN if it is not one. */
export function toNumber(field: FieldInfo, given: unknown, dates?: DateOptions): number {
  const value = given instanceof JsonNumber || typeof given === "bigint" ? Number(given) : given;
  if (field.type === "boolean") return BOOLEANS.get(value) ?? NaN;
  if (typeof value !== "number" && typeof value !== "string") return NaN;
  if (field.type === "date") {
    if (dates?.format !== undefined) return dateParser(dates.format)(value, dates);
    let parse = dateParsers.get(field);
    if (parse === undefined) dateParsers.set(field, parse = dateParser(field.definition.format));
    return parse(value, dates);
  }
  const number = typeof value === "number" ? value : DECIMAL.test(value) ? Number(value) : NaN;
  if (field.type !== "float") return number;
  return field.definition.half ? toHalf(Math.fround(number)) : Math.fround(number);
}

/** Rounds to IEEE 754's binary16, ties to even. Node.js 22 has no `Math.f16round()`. */
function toHalf(number: number): number {
  const size = Math.abs(number);
  if (size >= HALF_OVERFLOW) return number * Infinity;
  const step = 2 ** (Math.max(Math.floor(Math.log2(size)), -14) - 10);
  // Beside a number whose last bit is worth one step, the addition itself rounds.
  const shift = step * 2 ** 52;
  return Math.sign(number) * (size + shift - shift);
}

/** Rounds a number as a field with a `scalingFactor` does. */
export function toScaled({ definition: { scalingFactor } }: FieldInfo, number: number): number {
  if (scalingFactor === undefined) return number;
  return Math.round(number * scalingFactor) / scalingFactor + 0;
}

/**
 * Reads a value for a numeric field without the rounding of a double, given its {@linkcode toNumber}.
 * Beyond 2^53 a `long` loses its fraction.
 */
export function toExact(field: FieldInfo, value: unknown, nearest: number): Long {
  if (field.type !== "long" || !isRounded(nearest)) return nearest;
  const [floor, ceiling] = integersAround(String(value));
  return nearest < 0 ? ceiling : floor;
}

/** An address as 32 hexadecimal digits, which sort as addresses do. */
export function ipTerm(address: bigint): string {
  return address.toString(16).padStart(32, "0");
}

/** Reads a value for a field with terms; undefined if it is not one. Text is not analyzed. */
export function toTerm(field: FieldInfo, value: unknown): string | undefined {
  if (isContainer(value) || value === null || value === undefined) return undefined;
  if (field.type === "boolean") return BOOLEANS.get(value)?.toString();
  const text = String(value);
  if (field.type === "ip") {
    const address = parseIp(text);
    return address === undefined ? undefined : ipTerm(address);
  }
  if (field.type === "text") return text;
  return field.analyzer?.normalize(text.toWellFormed()) ?? text.toWellFormed();
}

/** Reads a value of a document; undefined if it does not fit the field. */
export function toIndexed(field: FieldInfo, value: unknown): string | Long | undefined {
  const { type, definition: { coerce = true, unsigned } } = field;
  if (!isNumeric(type)) return toTerm(field, value);
  const number = toNumber(field, value);
  if (!Number.isFinite(number)) return undefined;
  if (type === "date" || type === "boolean") return number;
  if (!coerce && typeof value === "string") return undefined;
  if (!isInteger(type)) return toScaled(field, number);
  const whole = toExact(field, value, Math.trunc(number) + 0);
  const [least, most] = INTEGER_BOUNDS[type] ?? longBounds(unsigned);
  const fits = whole >= least && whole <= most;
  return fits && (coerce || Number.isInteger(number)) ? whole : undefined;
}

/** Writes the term of an address as that address. */
export function formatIp(term: string): string {
  if (term.startsWith("00000000000000000000ffff")) {
    return term.slice(24).match(/../g)!.map((part) => parseInt(part, 16)).join(".");
  }
  return new URL(`http://[${term.match(/..../g)!.join(":")}]`).hostname.slice(1, -1);
}

/** Turns an indexed value into the one that results show. */
export function fromIndexed({ type }: FieldInfo, value: string | Long): FieldValue {
  if (typeof value === "bigint") return String(value);
  if (type === "boolean") return Number(value) === 1;
  return type === "ip" ? formatIp(value as string) : value;
}
