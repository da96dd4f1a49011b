/** Finds the objects that a codec must not write as their own fields. */
import { isPlainObject } from "../../_internal/records.ts";
import { CodecError } from "../codec_error.ts";
import { RpcTarget } from "../rpc_target.ts";

const { hasOwnProperty, toString } = Object.prototype;

/** Whether an object is of a built-in class, such as `Promise` or `Blob`, whose content is not in its fields. */
export function isOpaque(value: object): boolean {
  return toString.call(value) !== "[object Object]" || Symbol.asyncIterator in value ||
    typeof (value as { then?: unknown }).then === "function";
}

/** Whether an instance has methods or getters but no fields: its state is private. */
function hasOnlyBehavior(value: object): boolean {
  const keys = Object.keys(value);
  if (keys.some((key) => typeof Reflect.get(value, key) !== "function")) return false;
  return keys.length > 0 || Symbol.dispose in value ||
    Object.getOwnPropertyNames(Object.getPrototypeOf(value)).some((name) => name !== "constructor");
}

/**
 * Checks an instance for which a format has no form of its own.
 *
 * @throws {CodecError} If writing its fields would lose its content, or disclose those of an `RpcTarget`.
 */
export function checkInstance(value: object, format: string): void {
  const isTarget = value instanceof RpcTarget;
  if (!isTarget && !isOpaque(value) && !hasOnlyBehavior(value)) return;
  const reason = isTarget
    ? "an RpcTarget must be the whole result of a method"
    : value instanceof Blob || isFormData(value)
    ? "only an HttpRpcClient's arguments can hold files and forms, in arrays and plain objects"
    : "convert it to plain data first";
  const name = value.constructor?.name || "this class";
  throw new CodecError(
    "unsupported",
    `Cannot write an instance of ${name} in ${format}: ${reason}`,
  );
}

/** The name of a built-in class, such as `URL` or `Temporal.Instant`. */
export function builtInNameOf(value: object): string | undefined {
  return (value as { [Symbol.toStringTag]?: string })[Symbol.toStringTag];
}

/** Whether an object is a `FormData`. Reading that global would make Node.js load its HTTP client. */
export function isFormData(value: object): value is FormData {
  return builtInNameOf(value) === "FormData";
}

/** Makes a `FormData` of its entries. */
export function createFormData(entries: Iterable<[string, string | Blob]>): FormData {
  const form = new FormData();
  for (const [name, value] of entries) form.append(name, value);
  return form;
}

/** The last built-in class, apart from `Date`, whose instance a codec has written as something else. */
export const replaced: { className: string | undefined } = { className: undefined };

/** Returns the bytes of an `ArrayBuffer`, which arrive as a `Uint8Array`. */
export function bytesOf(buffer: ArrayBuffer): Uint8Array {
  replaced.className = "ArrayBuffer";
  return new Uint8Array(buffer);
}

/** Calls an instance's `toJSON()`. */
export function jsonOf(value: object): unknown {
  replaced.className = builtInNameOf(value) ?? replaced.className;
  return (value as { toJSON(): unknown }).toJSON();
}

/** Whether an object chooses its own data. */
export function hasToJson(value: object): boolean {
  return typeof (value as { toJSON?: unknown }).toJSON === "function";
}

/** Calls a plain object's `toJSON()`. A copy that it returns may have the method too, which is dropped. */
export function callOwnToJson(value: object): unknown {
  const json = jsonOf(value);
  return isPlainObject(json) && hasToJson(json) ? { ...json, toJSON: undefined } : json;
}

/** Whether a member is a method that holds no data. A `then()` stands for a value that would be lost. */
export function isMethod(key: string, member: unknown): boolean {
  return typeof member === "function" && key !== "then";
}

/**
 * Returns the scalar that a result of `JSON.rawJSON()` holds. An unsafe integer is a `bigint`.
 *
 * @throws {CodecError} If a double would not have the same digits.
 */
export function fromRawJson(text: string): unknown {
  const value = JSON.parse(text);
  if (typeof value !== "number") return value;
  if (/^-?\d+$/.test(text)) return Number.isSafeInteger(value) ? value : BigInt(text);

  const digitsOf = (number: string) => number.replace(/e.*|\D/gi, "").replace(/^0+|(?<!0)0+$/g, "");
  if (digitsOf(String(value)) === digitsOf(text)) return value;
  throw new CodecError("unsupported", `Cannot write ${text} without losing digits`);
}

/** The deepest value that a codec writes. */
const MAX_DEPTH = 512;
const EXACT_CLASSES = new Set<unknown>([Date.prototype, Map.prototype, Set.prototype]);

/** @throws {CodecError} If a value holds a function, a symbol or an instance that would arrive as something else. */
export function checkExact(value: unknown, isJson: boolean, depth = 0): void {
  const refuse = (kind: string) => {
    throw new CodecError("unsupported", `Cannot write ${kind} with a strict codec`);
  };
  if (typeof value === "function" || typeof value === "symbol") refuse(`a ${typeof value}`);
  if (typeof value !== "object" || value === null) return;
  if (depth > MAX_DEPTH) refuse(`more than ${MAX_DEPTH} levels`);
  if (value instanceof Uint8Array && !isJson) return;
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === Object.prototype || prototype === null;
  if (!isPlain && prototype !== Array.prototype && (isJson || !EXACT_CLASSES.has(prototype))) {
    refuse(`an instance of ${value.constructor?.name || "this class"}`);
  }
  if (value instanceof Date) return;
  for (const member of isPlain ? Object.values(value) : value as Iterable<unknown>) {
    checkExact(member, isJson, depth + 1);
  }
}

/** @throws {CodecError} If JSON would write a number as `null`. */
export function checkJsonNumber(value: number): void {
  if (!Number.isFinite(value)) throw new CodecError("unsupported", `Cannot write ${value} in JSON`);
}

/**
 * Checks all numbers and instances in an object that `JSON.stringify()` has accepted, which therefore has no cycle. Plain data takes one pass over
 * its members, without the costlier `Object.getPrototypeOf()`. Searching the text for `{}` instead would miss a `Map` or an `Error`
 * that has a field.
 */
export function checkJsonInstances(value: object): void {
  if (typeof (value as { toJSON?: unknown }).toJSON === "function") {
    if (value instanceof Date) return checkJsonNumber(value.getTime());
    // A `Buffer` has a `toJSON()`, but is bytes like any `Uint8Array`.
    if (value instanceof Uint8Array) return checkInstance(value, "JSON");
    value = jsonOf(value) as object;
    if (typeof value !== "object" || value === null) return;
  }
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const item = value[i];
      if (typeof item === "object" && item !== null) checkJsonInstances(item);
      else if (typeof item === "number") checkJsonNumber(item);
    }
    return;
  }
  const seemsPlain = value.constructor === Object;
  if (!seemsPlain) checkUnlessPlain(value);
  let isEmpty = true;
  for (const key in value) {
    isEmpty = false;
    const member = (value as Record<string, unknown>)[key];
    if (typeof member === "number") checkJsonNumber(member);
    else if (typeof member === "object" && member !== null && hasOwnProperty.call(value, key)) {
      checkJsonInstances(member);
    }
  }
  // Built-in iterators can inherit the constructor of `Object`.
  if (seemsPlain && isEmpty) checkUnlessPlain(value);
}

function checkUnlessPlain(value: object): void {
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) checkInstance(value, "JSON");
}
