/** Numbers as the protocol writes them: strict int64, and doubles in shortest and in `%.17g` form. */
import { printGeneral } from "../../../_internal/float_text.ts";

/** Smallest int64. */
export const INT64_MIN = -(2n ** 63n);
/** Largest int64. */
export const INT64_MAX = 2n ** 63n - 1n;

/** Whether `text` is an int64 in canonical form: no plus sign, no leading zeros, no "-0". */
export function isInt64(text: string): boolean {
  const length = text.length;
  if (length === 0 || length > 20) return false;
  let at = 0;
  if (text.charCodeAt(0) === 45) {
    if (length === 1) return false;
    at = 1;
  }
  const first = text.charCodeAt(at);
  if (first === 48) return length === 1;
  for (let i = at; i < length; i++) {
    const code = text.charCodeAt(i);
    if (code < 48 || code > 57) return false;
  }
  if (length - at < 19) return true;
  const value = BigInt(text);
  return value >= INT64_MIN && value <= INT64_MAX;
}

/** The number that `text` stands for, rounded to a double past 2^53, or undefined when it is not an int64. */
export function parseInteger(text: string): number | undefined {
  const length = text.length;
  if (length === 0) return undefined;
  if (length < 16) {
    let at = 0;
    let negative = false;
    if (text.charCodeAt(0) === 45) {
      negative = true;
      at = 1;
      if (length === 1) return undefined;
    }
    let value = text.charCodeAt(at) - 48;
    if (value < 0 || value > 9 || (value === 0 && length > 1)) return undefined;
    for (let i = at + 1; i < length; i++) {
      const digit = text.charCodeAt(i) - 48;
      if (digit < 0 || digit > 9) return undefined;
      value = value * 10 + digit;
    }
    return negative ? -value : value;
  }
  return isInt64(text) ? Number(text) : undefined;
}

/** The exact int64 that `text` stands for, or undefined. */
export function parseBigInteger(text: string): bigint | undefined {
  return isInt64(text) ? BigInt(text) : undefined;
}

/** Returns a time for a reply or a file. As doubles, the latest times are rounded out of the int64 range. */
export function wireTime(time: number): number | bigint {
  if (Number.isSafeInteger(time)) return time;
  return time < INT64_MAX ? BigInt(time) : INT64_MAX;
}

/** An unsigned 64-bit integer in decimal, or undefined. */
export function parseUint64(text: string): bigint | undefined {
  if (text.length === 0 || text.length > 20 || !/^[0-9]+$/.test(text)) return undefined;
  const value = BigInt(text);
  return value < 2n ** 64n ? value : undefined;
}

/** A double as `strtod` reads it (decimal, exponent, hex and infinities), or undefined; NaN is refused. */
export function parseDouble(text: string): number | undefined {
  const length = text.length;
  if (length === 0 || length > 400) return undefined;
  if (length <= 15) {
    let value = 0;
    let at = 0;
    for (; at < length; at++) {
      const digit = text.charCodeAt(at) - 48;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    if (at === length) return value;
  }
  if (/^[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$/.test(text)) return Number(text);
  const infinity = /^([+-]?)inf(?:inity)?$/i.exec(text);
  if (infinity !== null) return infinity[1] === "-" ? -Infinity : Infinity;
  const hex = /^([+-]?)0x([0-9a-f]+)$/i.exec(text);
  if (hex !== null) return (hex[1] === "-" ? -1 : 1) * Number("0x" + hex[2]);
  return undefined;
}

/** Largest double that is written as an integer: half of the int64 range. */
const MAX_PLAIN_INTEGER = 2 ** 62;

/** A double in the shortest form that reads back equal, laid out as Redis does. */
export function formatDouble(value: number): string {
  if (Number.isInteger(value)) {
    if (Math.abs(value) < 1e15) return Object.is(value, -0) ? "-0" : "" + value;
    if (Math.abs(value) <= MAX_PLAIN_INTEGER) return BigInt(value).toString();
  }
  return formatShortest(value);
}

/** The same without the rule for integers, so that 100000000 is `1e+8`. Digests have scores so. */
export function formatShortest(value: number): string {
  if (Object.is(value, -0)) return "-0";
  if (value === Infinity) return "inf";
  if (value === -Infinity) return "-inf";
  if (Number.isNaN(value)) return "nan";
  const [mantissa, exponentText] = value.toExponential().split("e") as [string, string];
  const negative = mantissa.startsWith("-");
  const digits = mantissa.replace("-", "").replace(".", "");
  const exponent = Number(exponentText);
  const scale = exponent - (digits.length - 1);
  const sign = negative ? "-" : "";
  if (scale >= 0 && exponent < digits.length + 7) return sign + digits + "0".repeat(scale);
  if (scale < 0 && (scale > -7 || Math.abs(exponent) < 4)) {
    const point = digits.length + scale;
    if (point <= 0) return `${sign}0.${"0".repeat(-point)}${digits}`;
    return `${sign}${digits.slice(0, point)}.${digits.slice(point)}`;
  }
  const rest = digits.length > 1 ? "." + digits.slice(1) : "";
  return `${sign}${digits[0]}${rest}e${exponent < 0 ? "-" : "+"}${Math.abs(exponent)}`;
}

/** `printf("%.17g")`: what Redis 7.0 digests and stores scores with. */
export function formatG17(value: number): string {
  return Number.isFinite(value) ? printGeneral(value, 17) : formatDouble(value);
}
