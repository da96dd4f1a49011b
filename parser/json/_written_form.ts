/** The rules for writing one value, which both writers of `stringify()` follow. */
import { quote } from "./_quote.ts";
import { withoutRaw } from "./_raw_json.ts";
import { JSON_NUMBER, JsonNumber } from "./value.ts";
import { JsonValueError } from "./_value_error.ts";

/** The output for NaN and the infinities. */
export type NonFinite = "null" | "error" | "literal";

/** Returns what is written in a value's place, or `undefined` if it is left out. */
export function prepare(value: unknown, key: string | number): unknown {
  return unwrap(hasToJson(value) ? callToJson(value, key) : value);
}

interface Convertible {
  toJSON(key: string): unknown;
}

function hasToJson(value: unknown): value is Convertible {
  return ((typeof value === "object" && value !== null) || typeof value === "bigint") &&
    typeof (value as Partial<Convertible>).toJSON === "function";
}

export function callToJson(value: Convertible, key: string | number): unknown {
  return value instanceof JsonNumber ? value : value.toJSON(String(key));
}

/** Takes a scalar out of its box. Returns `undefined` for a value that is left out. */
export function unwrap(value: unknown): unknown {
  if (typeof value === "function" || typeof value === "symbol") return undefined;
  if (typeof value !== "object" || value === null) return value;

  const isBoxed = value instanceof Number || value instanceof String || value instanceof Boolean;
  return isBoxed ? value.valueOf() : withoutRaw(value);
}

/** As {@linkcode prepare}, for the whole value, which cannot be left out. */
export function prepareRoot(value: unknown): unknown {
  const converted = hasToJson(value) ? callToJson(value, "") : value;
  const type = typeof converted;
  if (type === "undefined" || type === "function" || type === "symbol") {
    throw new JsonValueError("not-json", `Cannot write the value as JSON: it is ${type}`);
  }
  return unwrap(converted);
}

/** Whether a prepared value is written as an array or an object. */
export function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null && !(value instanceof JsonNumber);
}

/** Throws for an object whose contents are not members, so that nothing of them would be written. */
export function refuseOpaque(value: object, action = "write"): void {
  const isOpaque = value instanceof ArrayBuffer ||
    ArrayBuffer.isView(value) || value instanceof RegExp || value instanceof Promise ||
    value instanceof Error || Symbol.iterator in value;
  if (!isOpaque) return;
  const name = value.constructor?.name || "collection";
  throw new JsonValueError(
    "not-json",
    `Cannot ${action} the value as JSON: it would lose what a ${name} holds`,
  );
}

/** Returns the text of a prepared value that is not a container. */
export function scalar(value: unknown, nonFinite: NonFinite): string {
  if (value instanceof JsonNumber && !JSON_NUMBER.test(value.source)) {
    return scalar(value.valueOf(), nonFinite); // a notation of JSON5, such as 0x1F
  }
  switch (typeof value) {
    case "string":
      return quote(value);
    case "number":
      if (Number.isFinite(value)) return Object.is(value, -0) ? "-0" : String(value);
      if (nonFinite === "literal") return String(value);
      if (nonFinite === "error") {
        throw new JsonValueError(
          "non-finite",
          `Cannot write ${value} as JSON: it is not finite. To write null, set nonFinite: "null"`,
        );
      }
      return "null";
    default:
      return String(value); // boolean, bigint, null, JsonNumber
  }
}
