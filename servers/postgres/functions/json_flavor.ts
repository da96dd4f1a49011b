/** One view of `json` and `jsonb`, for the functions that exist for both. */
import {
  formatJsonb,
  json,
  JSON_NULL,
  type Jsonb,
  jsonb,
  type JsonKind,
  kindOf,
  parseJsonb,
} from "../types/json.ts";
import { JsonParser } from "../types/json_parser.ts";
import type { Type, Value } from "../types/type.ts";

export interface JsonFlavor<T extends Value = Value> {
  readonly type: Type;
  kind(value: T): JsonKind;
  /** The elements of an array. */
  items(value: T): readonly T[];
  /** The members of an object. In `json`, keys may repeat. */
  entries(value: T): Iterable<[string, T]>;
  /** An element, counted from the end if negative, or a member. */
  get(value: T, key: string | number): T | undefined;
  /** The value as `->>` gives it. */
  text(value: T): string | null;
  toSource(value: T): string;
  fromSource(source: string): T;
}

export const BINARY: JsonFlavor<Jsonb> = {
  type: jsonb,
  kind: kindOf,
  items: (value) => value as Jsonb[],
  entries: (value) => value as Map<string, Jsonb>,
  get(value, key) {
    if (typeof key === "string") return value instanceof Map ? value.get(key) : undefined;
    // A scalar acts as an array of itself.
    return value instanceof Map ? undefined : (Array.isArray(value) ? value : [value]).at(key);
  },
  text: (value) =>
    value === JSON_NULL ? null : typeof value === "string" ? value : formatJsonb(value),
  toSource: (value) => formatJsonb(value),
  fromSource: parseJsonb,
};

/** The source texts of the members of the outermost value, which is the last to be built. */
function membersOf<Member>(text: string): Member[] {
  let last: unknown[] = [];
  const container = (members: unknown[], source: string) => {
    last = members;
    return source;
  };
  new JsonParser<string>(text, {
    string: (_, source) => source,
    literal: (source) => source,
    array: container,
    object: container,
  }).parse();
  return last as Member[];
}

const KIND_BY_START: Record<string, JsonKind> = {
  "{": "object",
  "[": "array",
  '"': "string",
  t: "boolean",
  f: "boolean",
  n: "null",
};

export const TEXTUAL: JsonFlavor<string> = {
  type: json,
  kind: (value) => KIND_BY_START[value.trimStart()[0]!] ?? "number",
  items: membersOf,
  entries: membersOf,
  get(value, key) {
    if (TEXTUAL.kind(value) !== (typeof key === "string" ? "object" : "array")) return undefined;
    return typeof key === "string"
      ? new Map(TEXTUAL.entries(value)).get(key)
      : TEXTUAL.items(value).at(key);
  },
  text: (value) => /^\s*["n]/.test(value) ? BINARY.text(parseJsonb(value)) : value.trim(),
  toSource: (value) => value,
  fromSource: (source) => source,
};

export const FLAVORS: readonly JsonFlavor[] = [TEXTUAL, BINARY];

/** The array index that a step of a path stands for. */
export function indexOfStep(step: string): number | undefined {
  return /^\s*[+-]?\d+$/.test(step) && (Number(step) | 0) === Number(step)
    ? Number(step)
    : undefined;
}

export function followPath(flavor: JsonFlavor, value: Value, path: readonly Value[]): Value {
  for (const step of path) {
    if (step === null || value === null) return null;
    const key = flavor.kind(value) === "array" ? indexOfStep(String(step)) : String(step);
    value = key === undefined ? null : flavor.get(value, key) ?? null;
  }
  return value;
}
