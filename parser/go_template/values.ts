/** Go's values in templates, and how its package `fmt` prints them. */
import { Buffer } from "node:buffer";
import { compareText, formatDecimal, formatGeneral, quote } from "../../_internal/go_text.ts";

/** A fault in a template, or in what it is given. */
export class TemplateError extends Error {
  override readonly name = "TemplateError";
}

export function fail(reason: string): never {
  throw new TemplateError(reason);
}

/** A `number` is a float64, a `bigint` an int, and `undefined` is nil. */
export type Value =
  | string
  | number
  | bigint
  | boolean
  | undefined
  | Value[]
  | Map<string, Value>
  | Struct;

export type Method = (...args: Value[]) => Value;

/** A value with fields and methods. */
export class Struct {
  constructor(
    readonly type: string,
    readonly members: Readonly<Record<string, Value | Method>>,
    readonly text: () => string,
  ) {}
}

/** The most characters of a template's result, and of any string on the way to it. */
export const MAX_TEXT_LENGTH = 1 << 20;

export function checkLength(length: number): void {
  if (length > MAX_TEXT_LENGTH) throw new TemplateError("the result is longer than 1 MiB");
}

export function sortedEntries(map: Map<string, Value>): [string, Value][] {
  return [...map].sort(([a], [b]) => compareText(a, b));
}

export function typeOf(value: Value): string {
  if (value instanceof Struct) return value.type;
  if (typeof value === "object") return Array.isArray(value) ? "slice" : "map";
  const names = { string: "string", number: "float64", bigint: "int", boolean: "bool" };
  return value === undefined ? "nil" : names[typeof value as keyof typeof names];
}

export function isTrue(value: Value): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return value instanceof Map ? value.size > 0 : Boolean(value) || Number.isNaN(value);
}

/** The format `%v`. */
export function print(value: Value): string {
  if (typeof value === "number") return formatGeneral(value);
  if (typeof value !== "object") return String(value ?? "<nil>");
  if (value instanceof Struct) return value.text();
  let length = 0;
  const item = (text: string) => (checkLength(length += text.length + 1), text);
  if (Array.isArray(value)) return `[${value.map((it) => item(print(it))).join(" ")}]`;
  return `map[${sortedEntries(value).map(([key, it]) => item(`${key}:${print(it)}`)).join(" ")}]`;
}

/** The digits of a magnitude times `10 ** scale`. Unlike `toFixed()`, Go rounds ties to even. */
function scaled(magnitude: number, scale: number): string {
  let doublings = 0n;
  for (; !Number.isInteger(magnitude); doublings++) magnitude *= 2;
  const power = 10n ** BigInt(Math.abs(scale));
  const top = BigInt(magnitude) * (scale > 0 ? power : 1n);
  const bottom = (scale > 0 ? 1n : power) << doublings;
  const whole = top / bottom, twiceRest = 2n * (top % bottom);
  return String(whole + (twiceRest > bottom ? 1n : twiceRest === bottom ? whole % 2n : 0n));
}

function fixed(magnitude: number, decimals: number): string {
  const digits = scaled(magnitude, decimals).padStart(decimals + 1, "0");
  return decimals === 0 ? digits : `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}`;
}

function scientific(magnitude: number, decimals: number): [mantissa: string, exponent: number] {
  let exponent = Number(magnitude.toExponential().split("e")[1]);
  let digits = scaled(magnitude, decimals - exponent).padEnd(decimals + 1, "0");
  if (digits.length > decimals + 1) [digits, exponent] = [digits.slice(0, -1), exponent + 1];
  return [decimals === 0 ? digits : `${digits[0]}.${digits.slice(1)}`, exponent];
}

/** The formats `%e`, `%f` and `%g`. */
export function formatFloat(value: number, verb: string, precision: number | undefined): string {
  if (!Number.isFinite(value)) return formatDecimal(value);
  const sign = value < 0 || Object.is(value, -0) ? "-" : "", magnitude = Math.abs(value);
  if (verb === "f") return sign + fixed(magnitude, precision ?? 6);
  const suffix = (exponent: number) =>
    `e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
  if (verb === "e") {
    const [mantissa, exponent] = scientific(magnitude, precision ?? 6);
    return sign + mantissa + suffix(exponent);
  }
  if (precision === undefined) return formatGeneral(value);
  const digits = Math.max(precision, 1), [mantissa, exponent] = scientific(magnitude, digits - 1);
  const trim = (text: string) => text.includes(".") ? text.replace(/\.?0*$/, "") : text;
  if (exponent < -4 || exponent >= digits) return sign + trim(mantissa) + suffix(exponent);
  return sign + trim(fixed(magnitude, digits - 1 - exponent));
}

const RADIXES: Readonly<Record<string, number>> = { v: 10, d: 10, x: 16, o: 8, b: 2 };

function convert(value: Value, verb: string, precision: number | undefined): string | undefined {
  if (/[XEG]/.test(verb)) {
    const text = convert(value, verb.toLowerCase(), precision);
    return text && /^(?:NaN|.Inf)$/.test(text) ? text : text?.toUpperCase();
  }
  if (verb === "T") return typeOf(value);
  if (typeof value === "number") {
    if (!/[efFgv]/.test(verb)) return undefined;
    return formatFloat(value, verb === "v" ? "g" : verb.toLowerCase(), precision);
  }
  if (typeof value === "bigint") {
    if (!RADIXES[verb]) return undefined;
    return value.toString(RADIXES[verb]).replace(/\w+/, (it) => it.padStart(precision ?? 0, "0"));
  }
  if (typeof value === "boolean") return verb === "t" || verb === "v" ? String(value) : undefined;
  const text = precision === undefined
    ? print(value)
    : [...print(value)].slice(0, precision).join("");
  if (verb === "q") return quote(text);
  if (verb === "x") return Buffer.from(text).toString("hex");
  return verb === "s" || verb === "v" ? text : undefined;
}

/** Go's `Sprintf`, with its notes about wrong verbs and missing arguments. */
export function printf(format: string, args: readonly Value[]): string {
  let next = 0, length = 0, isIndexed = false;
  const described = (value: Value) => `${typeOf(value)}=${print(value)}`;
  const text = format.replace(
    /%([-+ 0]*)(\d{0,4})(?:\.(\d{0,3}))?(?:\[(\d+)\])?([^]?)/gu,
    (_, flags: string, width: string, digits?: string, index?: string, verb: string = "") => {
      if (verb === "%" || verb === "") return verb || "%!(NOVERB)";
      if (index !== undefined) [next, isIndexed] = [Number(index) - 1, true];
      if (next >= args.length) return `%!${verb}(MISSING)`;
      const value = args[next++];
      let field = convert(value, verb, digits === undefined ? undefined : Number(digits));
      if (field === undefined) field = `%!${verb}(${described(value)})`;
      else if (/^(?:number|bigint)$/.test(typeof value) && /^\d/.test(field) && verb !== "v") {
        field = (flags.includes("+") ? "+" : flags.includes(" ") ? " " : "") + field;
      }
      checkLength(length += field.length + Number(width));
      const missing = Math.max(Number(width) - [...field].length, 0);
      if (flags.includes("-")) return field + " ".repeat(missing);
      if (!flags.includes("0") || /^(?:NaN|.Inf)$/.test(field)) return " ".repeat(missing) + field;
      return field.replace(/^[-+ ]?/, (sign) => sign + "0".repeat(missing));
    },
  );
  if (isIndexed || next >= args.length) return text;
  return `${text}%!(EXTRA ${args.slice(next).map(described).join(", ")})`;
}
