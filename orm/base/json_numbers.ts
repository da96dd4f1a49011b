/**
 * Integers in JSON that a number cannot hold, such as 64-bit ids. From 2^53 on, plain digits are a
 * `bigint`, and a number is written with `.0`. An exponent could not mark it: `jsonb` spells that out,
 * but keeps the zeros of a fraction.
 *
 * From 1e21 on, the spelled-out exponent of any program's number stays a number. A `bigint` that has
 * just those digits is written with `.00`.
 *
 * @module
 */
import { reviseLongNumbers } from "../../_internal/exact_integer.ts";
import { writeDecimal } from "./decimal.ts";

const LONG_DIGITS = /\d{16}/;
const LONG_INTEGER = /(?:^|[^\d."])\d{16}/;
/** Matches what `JSON.stringify()` writes for a number from 2^53 on. */
const LARGE_NUMBER = /(?:^|[:,[])-?(?:\d{16}|[\d.]+e\+)/;

function isLarge(value: unknown): value is number {
  return typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER;
}

/** The text of a finite number from 2^53 on. */
export function writeLargeNumber(value: number): string {
  return `${writeDecimal(String(value))}.0`;
}

function isSpelledExponent(digits: string): boolean {
  const value = Number(digits);
  return Math.abs(value) >= 1e21 && Number.isFinite(value) &&
    writeDecimal(String(value)) === digits;
}

/** Parses JSON. Plain digits beyond the safe integers become a `bigint`. */
export function parseExactly(text: string): unknown {
  const value = JSON.parse(text);
  if (!LONG_DIGITS.test(text) || !LONG_INTEGER.test(text)) return value;

  return reviseLongNumbers(value, text, (source, rounded) => {
    if (/^-?\d+\.00$/.test(source)) return BigInt(source.slice(0, -3));
    return /^-?\d+$/.test(source) && !isSpelledExponent(source) ? BigInt(source) : rounded;
  });
}

/**
 * Writes JSON for {@linkcode parseExactly}.
 *
 * @throws {TypeError} For a cycle.
 */
export function stringifyExactly(content: unknown): string | undefined {
  try {
    const text = JSON.stringify(content);
    if (text === undefined || !LARGE_NUMBER.test(text)) return text;
  } catch {
    // The way with a replacer is slower, and only a bigint or a large number needs it.
  }

  // Node.js 20 has no `JSON.rawJSON()`, so the digits pass through a string that no user can have.
  const mark = crypto.randomUUID();
  const marked = JSON.stringify(content, (_key, value) => {
    if (typeof value === "bigint") {
      return mark + (isSpelledExponent(String(value)) ? `${value}.00` : value);
    }
    return isLarge(value) && Number.isFinite(value) ? mark + writeLargeNumber(value) : value;
  });
  return marked.replaceAll(new RegExp(`"${mark}(.+?)"`, "g"), "$1");
}

/** Whether a value holds a number that may be a rounded 64-bit integer. */
export function hasRoundedInteger(content: unknown): boolean {
  const open = [content];
  while (open.length > 0) {
    const value = open.pop();
    const size = typeof value === "number" ? Math.abs(value) : 0;
    if (size > Number.MAX_SAFE_INTEGER && size <= 2 ** 64) return true;
    if (typeof value !== "object" || value === null) continue;
    for (const part of Object.values(value)) open.push(part);
  }
  return false;
}
