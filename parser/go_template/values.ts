/** Go's values in templates, and how its package `fmt` prints them. */
import { Buffer } from "node:buffer";
import { printExponent, printFixed, printGeneral } from "../../_internal/float_text.ts";
import { compareText, formatDecimal, formatGeneral, quote } from "../../_internal/go_text.ts";

/** A fault in a template, or in what it is given. */
export class TemplateError extends Error {
  override readonly name = "TemplateError";

  /** With the code `bad_data`, the same template may work for other values. */
  constructor(reason: string, readonly code: "bad_template" | "bad_data" = "bad_template") {
    super(reason);
  }
}

export function fail(reason: string, code?: TemplateError["code"]): never {
  throw new TemplateError(reason, code);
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
  /** `integer` is the value of a type that is defined as one, such as a duration. */
  constructor(
    readonly type: string,
    readonly members: Readonly<Record<string, Value | Method>>,
    readonly text: () => string,
    readonly integer?: bigint,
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
  if (value instanceof Struct) return value.integer !== 0n;
  return value instanceof Map ? value.size > 0 : Boolean(value) || Number.isNaN(value);
}

/** The format `%v`. */
export function print(value: Value): string {
  if (typeof value === "number") return formatGeneral(value);
  if (typeof value !== "object") return String(value ?? "<nil>");
  if (value instanceof Struct) return value.text();
  let length = 0;
  const item = (text: string) => {
    length += text.length + 1;
    checkLength(length);
    return text;
  };
  if (Array.isArray(value)) return `[${value.map((it) => item(print(it))).join(" ")}]`;
  return `map[${sortedEntries(value).map(([key, it]) => item(`${key}:${print(it)}`)).join(" ")}]`;
}

/** The formats `%e`, `%f` and `%g`. */
export function formatFloat(value: number, verb: string, precision: number | undefined): string {
  if (!Number.isFinite(value)) return formatDecimal(value);
  if (verb === "f") return printFixed(value, precision ?? 6);
  if (verb === "e") return printExponent(value, precision ?? 6);
  return precision === undefined ? formatGeneral(value) : printGeneral(value, precision);
}

const RADIXES: Readonly<Record<string, number>> = { v: 10, d: 10, x: 16, o: 8, b: 2 };

function convert(value: Value, verb: string, precision: number | undefined): string | undefined {
  if (/[XEG]/.test(verb)) {
    const text = convert(value, verb.toLowerCase(), precision);
    return text && /^(?:NaN|.Inf)$/.test(text) ? text : text?.toUpperCase();
  }
  if (verb === "T") return typeOf(value);
  if (value instanceof Struct && /[dob]/.test(verb)) value = value.integer ?? value;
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
