/** The predefined functions of Go's templates, and the checks of arguments that others share. */
import { Buffer } from "node:buffer";
import { compareText, parseFloat64, quote } from "../../_internal/go_text.ts";
import { fail, isTrue, type Method, print, printf, Struct, typeOf, type Value } from "./values.ts";

export function wrongType(expected: string, value: Value): never {
  fail(`wrong type for value; expected ${expected}; got ${typeOf(value)}`);
}

export function text(value: Value): string {
  return typeof value === "string" ? value : wrongType("string", value);
}

export function list(value: Value): Value[] {
  return Array.isArray(value) ? value : wrongType("slice", value);
}

export function float(value: Value): number {
  if (typeof value === "number" || typeof value === "bigint") return Number(value);
  if (value instanceof Struct && value.type === "time.Duration") {
    return value.members.Seconds as number;
  }
  return parseFloat64(text(value)) ?? fail(`${quote(text(value))} is not a number`, "bad_data");
}

export function index(item: Value, key: Value): Value {
  if (item instanceof Map) return item.get(text(key)) ?? "";
  const items = typeof item === "string" ? Array.from(Buffer.from(item), BigInt) : list(item);
  if (typeof key !== "bigint") wrongType("int", key);
  return key >= 0 && key < items.length
    ? items[Number(key)]
    : fail(`index out of range: ${key}`, "bad_data");
}

function slice(item: Value, ...bounds: Value[]): Value {
  const items = typeof item === "string" ? Buffer.from(item) : list(item);
  const [start = 0, end = items.length] = bounds.map(float);
  if (!(start >= 0 && start <= end && end <= items.length)) {
    fail("slice index out of range", "bad_data");
  }
  return Array.isArray(items) ? items.slice(start, end) : items.toString("utf8", start, end);
}

/** NaN if the two are unordered. Go refuses to compare an int with a float; that is allowed here. */
export function compare(a: Value, b: Value): number {
  if (a instanceof Struct) a = a.integer ?? a;
  if (b instanceof Struct) b = b.integer ?? b;
  if (typeof a === "string" && typeof b === "string") return compareText(a, b);
  if (typeof a === "boolean" && typeof b === "boolean") return a === b ? 0 : NaN;
  if (a === undefined || b === undefined) return a === b ? 0 : NaN;
  if (![a, b].every((it) => typeof it === "number" || typeof it === "bigint")) {
    fail(`incompatible types for comparison: ${typeOf(a)} and ${typeOf(b)}`);
  }
  return Number(a) === Number(b) ? 0 : Number(a) - Number(b);
}

/** Go's `Sprint`, which puts a space between two values unless one is a string. */
function joined(args: Value[]): string {
  const isSpaced = (i: number) =>
    i > 0 && typeof args[i] !== "string" && typeof args[i - 1] !== "string";
  return args.map((arg, i) => (isSpaced(i) ? " " : "") + print(arg)).join("");
}

export function escapeQuery(plain: string): string {
  return encodeURIComponent(plain.toWellFormed()).replaceAll("%20", "+")
    .replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** Go's `strings.Title`. */
export function title(value: Value): string {
  return text(value).replace(/(?<![\p{L}\p{N}_])\p{Ll}/gu, (it) => it.toUpperCase());
}

const HTML: Readonly<Record<string, string>> = { "&": "amp", "<": "lt", ">": "gt" };

/** `and` and `or` stop at the first argument that decides, so each interpreter has its own. */
export const BUILT_IN_FUNCTIONS: Readonly<Record<string, Method>> = {
  not: (value) => !isTrue(value),
  eq: (...[first, ...rest]) =>
    rest.length > 0 ? rest.some((it) => compare(first, it) === 0) : fail("missing argument"),
  ne: (a, b) => compare(a, b) !== 0,
  lt: (a, b) => compare(a, b) < 0,
  le: (a, b) => compare(a, b) <= 0,
  gt: (a, b) => compare(a, b) > 0,
  ge: (a, b) => compare(a, b) >= 0,
  len(value) {
    if (typeof value === "string") return BigInt(Buffer.byteLength(value));
    return BigInt(value instanceof Map ? value.size : list(value).length);
  },
  index: (...[item, ...keys]) => keys.reduce(index, item),
  slice: (...[item, ...bounds]) => slice(item, ...bounds),
  print: (...args) => joined(args),
  println: (...args) => `${args.map(print).join(" ")}\n`,
  printf: (...[format, ...args]) => printf(text(format), args),
  html: (...args) =>
    joined(args).replace(/[&<>"']/g, (char) => `&${HTML[char] ?? `#${char.charCodeAt(0)}`};`),
  js: (...args) =>
    joined(args).replace(/[\\'"]/g, "\\$&").replace(
      /[<>&=\p{Cc}\p{Zl}\p{Zp}]/gu,
      (char) => `\\u${char.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`,
    ),
  urlquery: (...args) => escapeQuery(joined(args)),
};
