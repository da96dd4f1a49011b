/** The values in a document. */
import type { CustomRule } from "../../_internal/options.ts";
import { isContainer } from "./_exact_json.ts";

/** Tells plain objects and instances of a program's classes from `Map`, `Promise`, `Error` and the like. */
export function isRecord(value: unknown): boolean {
  // By tag, since Jest runs tests in a realm with classes of its own.
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** The rule of an object whose properties are read by name, where a `Map` would count as empty. */
export const RECORD: CustomRule = { expected: "a plain object", test: isRecord };

/** Lists the values at a path as text, in the order in which they were indexed. Keys may have dots. */
export function textsAt(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => textsAt(item, path));
  if (value === null || value === undefined) return [];
  if (!isContainer(value)) return path === "" ? [String(value)] : [];
  return Object.entries(value).flatMap(([key, inner]) =>
    path === key || path.startsWith(`${key}.`) ? textsAt(inner, path.slice(key.length + 1)) : []
  );
}
