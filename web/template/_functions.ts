/** The functions every template has, and how values are looked at. */
import { tryCompileFunction } from "../../_internal/generated_code.ts";
import { plainJsonText } from "../response/json_text.ts";
import { escapeMarkup, queryEscape, toText } from "./_escape.ts";
import { print, printf, println } from "./_printf.ts";

/**
 * A function that templates can call. A piped value comes as the last argument.
 *
 * @category Templates
 */
// deno-lint-ignore no-explicit-any
export type TemplateFunction = (...args: any[]) => unknown;

const FORBIDDEN_NAMES = new Set(["__proto__", "constructor", "prototype"]);

/**
 * The value called `name` of `target`: a Map's entry, an own property, or a getter or method of the
 * target's class. What `Object.prototype` and `Function.prototype` have is not visible.
 */
export function lookUp(target: unknown, name: string | number): unknown {
  if (target === null || target === undefined) return undefined;
  if (target instanceof Map) {
    return target.has(name) ? target.get(name) : name === "size" ? target.size : undefined;
  }
  if (typeof target === "string") {
    return name === "length" || typeof name === "number" ? target[name as number] : undefined;
  }
  if (typeof target !== "object") return undefined;
  if (Object.hasOwn(target, name)) return (target as Record<string, unknown>)[name];
  if (typeof name === "string" && FORBIDDEN_NAMES.has(name)) return undefined;
  const value = (target as Record<string, unknown>)[name];
  return value !== undefined && value === Reflect.get(Object.prototype, name) ? undefined : value;
}

/**
 * Returns a value that enters a template. A promise or a query that has not run is refused, since it
 * would count as true, as an empty list, and as an object without members.
 */
export function refusePromise(value: unknown, label: string): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (typeof (value as Partial<PromiseLike<unknown>>).then !== "function") return value;
  throw new TypeError(`${label} is a promise or a query: await it`);
}

type MemberReader = (target: unknown) => unknown;

/** How often a name is looked up in one place before code is generated for it. */
export const READS_BEFORE_COMPILING = 1_000;

/** Returns {@linkcode lookUp} for one name in one place of a template. */
export function memberReader(name: string): MemberReader {
  let reads = 0;
  let compiled: MemberReader | undefined;
  return (target) => {
    if (compiled !== undefined) return compiled(target);
    if (++reads === READS_BEFORE_COMPILING) compiled = compileReader(name);
    return lookUp(target, name);
  };
}

/** The engine reads a name that stands in the code several times faster than one in a variable. */
function compileReader(name: string): MemberReader | undefined {
  if (FORBIDDEN_NAMES.has(name)) return undefined;

  const key = JSON.stringify(name);
  const source = `return (target) =>
    typeof target === "object" && target !== null && !(target instanceof Map) && !(${key} in hidden)
      ? target[${key}]
      : lookUp(target, ${key});`;
  const make = tryCompileFunction<MemberReader>(["lookUp", "Map", "hidden"], source);
  return make?.(lookUp, Map, Object.prototype);
}

/** Whether a value counts as true: not false, 0, NaN, empty text, null, or an empty collection. */
export function isTrue(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return Boolean(value);
  if (Array.isArray(value)) return value.length > 0;
  if (value instanceof Map || value instanceof Set) return value.size > 0;
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return true;
  for (const name in value) if (Object.hasOwn(value, name)) return true;
  return false;
}

function lengthOf(value: unknown): number {
  if (typeof value === "string" || Array.isArray(value)) return value.length;
  if (value instanceof Map || value instanceof Set) return value.size;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  if (typeof value === "object" && value !== null) return Object.keys(value).length;
  throw new TypeError(`a ${value === null ? "null" : typeof value} has no length`);
}

function compare(a: unknown, b: unknown): number {
  const isNumber = (value: unknown): value is number | bigint =>
    typeof value === "number" || typeof value === "bigint";
  if ((isNumber(a) && isNumber(b)) || (typeof a === "string" && typeof b === "string")) {
    return a < b ? -1 : a > b ? 1 : a == b ? 0 : NaN;
  }
  if (a instanceof Date && b instanceof Date) return a.getTime() - b.getTime();
  throw new TypeError(`a ${typeof a} and a ${typeof b} cannot be compared`);
}

function equals(a: unknown, b: unknown): boolean {
  if (a instanceof Date && b instanceof Date) return a.getTime() === b.getTime();
  if (typeof a === "bigint" || typeof b === "bigint") return a == b;
  return a === b || ((a ?? null) === null && (b ?? null) === null);
}

function slice(value: unknown, start = 0, end?: number): unknown {
  if (typeof value === "string" || Array.isArray(value)) return value.slice(start, end);
  throw new TypeError("only text and arrays can be sliced");
}

function index(value: unknown, ...keys: unknown[]): unknown {
  let found = value;
  for (const key of keys) {
    if (found instanceof Map) found = found.get(key);
    else if (typeof key === "number" || typeof key === "string") found = lookUp(found, key);
    else throw new TypeError("a key must be a number or text");
  }
  return found;
}

/** Escapes text for a string of JavaScript, as Go does. */
function escapeJs(...values: unknown[]): string {
  return print(...values).replace(/[\\'"<>&=\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (char) => {
    if (char === "\\" || char === "'" || char === '"') return `\\${char}`;
    const units = Array.from({ length: char.length }, (_, index) => char.charCodeAt(index));
    return units.map((unit) => `\\u${unit.toString(16).toUpperCase().padStart(4, "0")}`).join("");
  });
}

/**
 * The functions every template has; `and` and `or`, which stop early, and `call`, whose function must
 * not be called before, are the compiler's.
 */
export const BUILTINS: Readonly<Record<string, TemplateFunction>> = {
  not: (value: unknown) => !isTrue(value),
  eq: (first: unknown, ...others: unknown[]) => others.some((other) => equals(first, other)),
  ne: (a: unknown, b: unknown) => !equals(a, b),
  lt: (a: unknown, b: unknown) => compare(a, b) < 0,
  le: (a: unknown, b: unknown) => compare(a, b) <= 0,
  gt: (a: unknown, b: unknown) => compare(a, b) > 0,
  ge: (a: unknown, b: unknown) => compare(a, b) >= 0,
  len: lengthOf,
  index,
  slice,
  print,
  println,
  printf,
  // In HTML the escaper of the place does the work: escaping here too would show in the page.
  html: print,
  js: escapeJs,
  upper: (value: unknown) => toText(value).toUpperCase(),
  lower: (value: unknown) => toText(value).toLowerCase(),
  trim: (value: unknown) => toText(value).trim(),
  join: (separator: unknown, values: Iterable<unknown>) =>
    Array.from(values, toText).join(toText(separator)),
  default: (fallback: unknown, value: unknown) => isTrue(value) ? value : fallback,
  json: (value: unknown) => plainJsonText(value) ?? "null",
  urlquery: (...values: unknown[]) => queryEscape(print(...values)).replaceAll("%20", "+"),
};

/** The built-in functions that differ in text templates, which have no automatic escaping. */
export const TEXT_BUILTINS: Readonly<Record<string, TemplateFunction>> = {
  html: (...values: unknown[]) => escapeMarkup(print(...values)).replaceAll("&#96;", "`"),
};
