/**
 * The values of a script, and Java's rules for them. An integer is a bigint of 64 bits, and a `double`
 * or a `float` is a number, so that `7 / 2` is 3 and `7 / 2.0` is 3.5.
 */
import { isIntegerText, JsonNumber } from "../_exact_json.ts";
import { requireRoom } from "../_room.ts";
import { SearchError } from "../errors.ts";

export type Value =
  | null
  | boolean
  | bigint
  | number
  | string
  | Value[]
  | Map<Value, Value>
  | Set<Value>
  | HostObject
  | Lambda;

export type Lambda = (...parameters: Value[]) => Value;

/** An object with methods of its own, such as a date. */
export abstract class HostObject {
  abstract readonly className: string;
  /** Returns undefined for a method that it lacks. */
  abstract call(method: string, parameters: Value[]): Value | undefined;
  /** Returns `object[key]`, if it has such members. */
  member?(key: Value): Value;
}

/** An exception that a script has made or caught. `type` is as in {@linkcode ScriptError}. */
export class Exception extends HostObject {
  readonly className = "Exception";

  constructor(readonly type: string, readonly message: Value) {
    super();
  }

  call(method: string): Value | undefined {
    return method === "getMessage" || method === "getLocalizedMessage" ? this.message : undefined;
  }
}

/** A script that does not compile, or that fails. `exception` is the name of Java's exception. */
export class ScriptError extends SearchError {
  phase: "compile" | "runtime" = "runtime";
  source = "";
  readonly exception: string;

  constructor(message: string, exception = "illegal_argument_exception") {
    super("invalid_argument", message);
    this.exception = exception;
  }
}

/** Painless' limit on the turns of loops. Calls and the items that a method visits count too. */
export const MAX_STEPS = 1_000_000;
/** All that one run allocates, whether or not it is kept. */
export const MAX_ALLOCATED_BYTES = 2 ** 26;
export const ITEM_BYTES = 32;
const MAX_VALUE_DEPTH = 200;
const CHARACTERS_PER_STEP = 256;

/** The work that one run of a script has done. */
export class Budget {
  steps = 0;
  #bytes = 0;

  step(count = 1): void {
    if ((this.steps += count) <= MAX_STEPS) return;
    throw new ScriptError(
      "The maximum number of statements that can be executed in a loop has been reached.",
      "painless_error",
    );
  }

  allocate(bytes: number): void {
    // What the runs for many documents leave in their shared parameters adds up.
    if ((this.#bytes += bytes) <= MAX_ALLOCATED_BYTES) return requireRoom(bytes);
    throw new ScriptError(
      `The script has allocated more than ${MAX_ALLOCATED_BYTES} bytes.`,
      "painless_error",
    );
  }

  /** Counts a pass over a value, if it is a text, and returns it. */
  scan<Given extends Value>(value: Given): Given {
    if (typeof value === "string") this.step(Math.floor(value.length / CHARACTERS_PER_STEP));
    return value;
  }

  /** Counts a value inside others. Lists and maps may contain themselves. */
  descend(depth: number): void {
    this.step();
    if (depth > MAX_VALUE_DEPTH) {
      throw new ScriptError("Iterable object is self-referencing itself");
    }
  }
}

export function classOf(value: Value): string {
  if (value === null) return "null";
  if (value instanceof HostObject) return value.className;
  if (Array.isArray(value)) return "ArrayList";
  if (typeof value === "object") return value instanceof Map ? "HashMap" : "HashSet";
  if (typeof value === "bigint") return BigInt.asIntN(32, value) === value ? "Integer" : "Long";
  if (typeof value === "number") return "Double";
  return typeof value === "string" ? "String" : typeof value === "boolean" ? "Boolean" : "Lambda";
}

export function cannotCast(value: Value | undefined, type: string): ScriptError {
  return (value ?? null) === null
    ? new ScriptError(`Cannot use null as [${type}]`, "null_pointer_exception")
    : new ScriptError(`Cannot cast [${classOf(value!)}] to [${type}]`, "class_cast_exception");
}

export function isNumber(value: Value | undefined): value is bigint | number {
  return typeof value === "bigint" || typeof value === "number";
}

export function asDouble(value: Value | undefined): number {
  if (isNumber(value)) return Number(value);
  throw cannotCast(value, "double");
}

export function asLong(value: Value | undefined): bigint {
  if (typeof value === "bigint") return value;
  throw cannotCast(value, "long");
}

export function asBoolean(value: Value | undefined): boolean {
  if (typeof value === "boolean") return value;
  throw cannotCast(value, "boolean");
}

export function asString(value: Value | undefined): string {
  if (typeof value === "string") return value;
  throw cannotCast(value, "String");
}

export function asLambda(value: Value | undefined): Lambda {
  if (typeof value === "function") return value;
  throw cannotCast(value, "Function");
}

/** Returns a copy of a collection's items. */
export function itemsOf(value: Value | undefined, budget: Budget): Value[] {
  if (!Array.isArray(value) && !(value instanceof Set)) throw cannotCast(value, "Collection");
  const items = [...value];
  budget.allocate(ITEM_BYTES * (1 + items.length));
  return items;
}

const INTEGER_BITS = new Map([["byte", 8], ["short", 16], ["int", 32], ["long", 64]]);

/** Narrows a number as Java does: towards zero, and at most to the bounds of an `int` or a `long`. */
function truncate(value: number, bits: number): bigint {
  const most = 2n ** BigInt(Math.max(32, bits) - 1);
  if (Number.isNaN(value)) return 0n;
  if (Math.abs(value) < most) return BigInt(Math.trunc(value));
  return value < 0 ? -most : most - 1n;
}

const INSTANCES: Readonly<Record<string, (value: Value) => boolean>> = {
  Object: (value) => value !== null,
  Number: isNumber,
  Long: (value) => typeof value === "bigint",
  Float: (value) => typeof value === "number",
  CharSequence: (value) => typeof value === "string",
  List: Array.isArray,
  Map: (value) => value instanceof Map,
  Set: (value) => value instanceof Set,
  Collection: (value) => Array.isArray(value) || value instanceof Set,
};

export function isInstance(value: Value, type: string): boolean {
  return Object.hasOwn(INSTANCES, type) ? INSTANCES[type]!(value) : classOf(value) === type;
}

/** Converts a value to a declared type. Only an explicit cast drops a fraction. */
export function cast(value: Value, type: string, isExplicit: boolean): Value {
  const bits = INTEGER_BITS.get(type);
  if (bits !== undefined) {
    const isNarrowed = isExplicit && typeof value === "number";
    return BigInt.asIntN(bits, isNarrowed ? truncate(value, bits) : asLong(value));
  }
  if (type === "double") return asDouble(value);
  if (type === "float") return Math.fround(asDouble(value));
  if (type === "boolean") return asBoolean(value);
  const isChecked = type === "String" || type === "List" || type === "Map";
  if (isChecked && value !== null && !isInstance(value, type)) throw cannotCast(value, type);
  return value;
}

/** Prints a number as Java prints a double. */
export function javaDouble(value: number): string {
  if (!Number.isFinite(value)) return `${value}`;
  const isPlain = value === 0 || (Math.abs(value) >= 1e-3 && Math.abs(value) < 1e7);
  const [digits, exponent] = isPlain ? [`${value}`] : value.toExponential().split("e");
  return (digits!.includes(".") ? digits : `${digits}.0`) + (exponent ? `E${+exponent}` : "");
}

export function toText(value: Value, budget: Budget, depth = 0): string {
  const inner = (item: Value): string => {
    budget.descend(depth);
    const text = toText(item, budget, depth + 1);
    budget.allocate(text.length);
    return text;
  };
  if (typeof value === "number") return javaDouble(value);
  if (value instanceof Map) {
    return `{${Array.from(value, (entry) => entry.map(inner).join("=")).join(", ")}}`;
  }
  if (Array.isArray(value) || value instanceof Set) {
    return `[${Array.from(value, inner).join(", ")}]`;
  }
  return typeof value === "function" ? "lambda" : String(value);
}

/** Java's `equals()`, for which 1 and 1.0 differ. */
export function equals(a: Value, b: Value, budget: Budget, depth = 0): boolean {
  if (budget.scan(a) === b) return true;
  const same = (one: Value, other: Value | undefined): boolean => {
    budget.descend(depth);
    return other !== undefined && equals(one, other, budget, depth + 1);
  };
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, at) => same(item, b[at]));
  }
  if (a instanceof Map && b instanceof Map) {
    return a.size === b.size && [...a].every(([key, item]) => same(item, b.get(key)));
  }
  if (a instanceof Set && b instanceof Set) {
    return a.size === b.size && [...a].every((item) => same(b.has(item), true));
  }
  return a instanceof HostObject && b instanceof HostObject && `${a}` === `${b}`;
}

/** Java's `compareTo()`. */
export function compare(a: Value, b: Value): number {
  if (a instanceof HostObject) return asDouble(a.call("compareTo", [b]));
  const [left, right] = isNumber(a) && isNumber(b) ? [a, b] : [asString(a), asString(b)];
  return left < right ? -1 : left > right ? 1 : 0;
}

/** Converts what `parseExact()` returns. */
export function fromJson(json: unknown, depth = 0): Value {
  if (depth > MAX_VALUE_DEPTH) throw new ScriptError("The document is nested too deeply");
  if (typeof json === "number" || json instanceof JsonNumber) {
    return isIntegerText(`${json}`) ? BigInt(`${json}`) : Number(json);
  }
  if (typeof json !== "object" || json === null) return (json ?? null) as Value;
  if (Array.isArray(json)) return json.map((item) => fromJson(item, depth + 1));
  return new Map(Object.entries(json).map(([key, item]) => [key, fromJson(item, depth + 1)]));
}

/** Converts a value for `stringifyExact()`. A whole double stays one, as `10.0`. */
export function toJson(value: Value, budget: Budget = new Budget(), depth = 0): unknown {
  const inner = (item: Value): unknown => {
    // A document may have more values than a script has steps, so only its size is bounded.
    if (depth > MAX_VALUE_DEPTH) budget.descend(depth);
    budget.allocate(typeof item === "string" ? 2 + item.length / 2 : 8);
    return toJson(item, budget, depth + 1);
  };
  if (typeof value === "bigint") {
    return Number.isSafeInteger(Number(value)) ? Number(value) : new JsonNumber(`${value}`);
  }
  if (typeof value === "number") {
    if (!Number.isFinite(value)) return `${value}`;
    return isIntegerText(`${value}`) ? new JsonNumber(javaDouble(value)) : value;
  }
  if (value instanceof Map) {
    return Object.fromEntries(
      Array.from(value, ([key, item]) => [inner(toText(key, budget)), inner(item)]),
    );
  }
  if (Array.isArray(value) || value instanceof Set) return Array.from(value, inner);
  if (typeof value === "function") throw cannotCast(value, "JSON");
  return value instanceof HostObject ? `${value}` : value;
}
