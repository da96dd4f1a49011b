import { isNumeric } from "./_decimal.ts";
import { withoutRaw } from "./_raw_json.ts";
import { refuseOpaque } from "./_written_form.ts";
import { JsonNumber, RepeatedMembers } from "./value.ts";

/**
 * Tells whether two JSON values are the same: members in any order, items in order, numbers by their mathematical value
 * (so -0 equals 0, 1n equals 1 and a `JsonNumber` of 1.0 equals one of 1e0). Levels are limited by memory only.
 *
 * @throws {JsonValueError} With the code `not-json`, if the result depends on what a `Map`, a `Set`, a
 * promise or the like holds.
 *
 * @example
 * ```ts
 * import { equal } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(equal({ a: 1, b: [2] }, { b: [2], a: 1 }), true);
 * assertEquals(equal([1, 2], [2, 1]), false);
 * ```
 *
 * @category JSON queries and patches
 */
export function equal(left: unknown, right: unknown): boolean {
  const pending: unknown[] = [left, right];
  while (pending.length > 0) {
    const b = withoutRaw(pending.pop());
    const a = withoutRaw(pending.pop());
    if (a === b) continue;
    if (isNumeric(a) && isNumeric(b)) {
      if (!sameNumber(a, b)) return false;
      continue;
    }
    if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
    if (a instanceof RepeatedMembers || b instanceof RepeatedMembers) {
      if (!(a instanceof RepeatedMembers && b instanceof RepeatedMembers)) return false;
      pending.push(a.values, b.values);
      continue;
    }
    if (isNumeric(a) || isNumeric(b)) return false;
    if (Array.isArray(a)) {
      if (!Array.isArray(b) || a.length !== b.length) return false;
      for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) pending.push(a[i], b[i]);
      continue;
    }
    if (Array.isArray(b)) return false;
    const keys = Object.keys(a);
    const otherKeys = Object.keys(b);
    if (keys.length !== otherKeys.length) return false;
    // A `Date` or a value of Temporal's has its content in no member.
    if (keys.length === 0 && (hasJson(a) || hasJson(b))) {
      if (JSON.stringify(a) !== JSON.stringify(b)) return false;
      continue;
    }
    if (keys.length === 0) {
      refuseHidden(a);
      refuseHidden(b);
    }
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]!;
      if (key !== otherKeys[i] && !Object.hasOwn(b, key)) return false;
      const part = (a as Record<string, unknown>)[key];
      const other = (b as Record<string, unknown>)[key];
      if (part !== other) pending.push(part, other);
    }
  }
  return true;
}

/** The items of a typed array are members, so one without members is empty. */
function refuseHidden(value: object): void {
  if (!ArrayBuffer.isView(value) || value instanceof DataView) refuseOpaque(value, "compare");
}

function hasJson(value: object): value is { toJSON(): unknown } {
  return typeof (value as { toJSON?: unknown }).toJSON === "function";
}

type AnyNumber = number | bigint | JsonNumber;

function sameNumber(a: AnyNumber, b: AnyNumber): boolean {
  if (!(a instanceof JsonNumber) && !(b instanceof JsonNumber)) {
    return a == b || (a !== a && b !== b);
  }
  return decimal(a) === decimal(b);
}

/** One text for each mathematical value. */
function decimal(value: AnyNumber): string {
  const text = String(value);
  const match = /^([+-]?)(?:([0-9]*)(?:\.([0-9]*))?(?:[eE]([+-]?[0-9]+))?)$/.exec(text);
  if (match === null) return String(Number(value)); // hexadecimal, Infinity, NaN
  const [, sign, whole = "", fraction = "", exponent = "0"] = match;
  const digits = (whole + fraction).replace(/^0+/, "");
  let end = digits.length;
  while (end > 0 && digits.charCodeAt(end - 1) === 48) end--;
  if (end === 0) return "0";
  const power = BigInt(exponent) - BigInt(fraction.length) + BigInt(digits.length - end);
  return `${sign === "-" ? "-" : ""}${digits.slice(0, end)}e${power}`;
}
