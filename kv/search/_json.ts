/** The values in a document, and checks for those that would lose their contents as JSON. */
import { type CustomRule, describeValue } from "../../_internal/options.ts";
import { isContainer } from "./_exact_json.ts";

/** Tells plain objects and instances of a program's classes from `Map`, `Promise`, `Error` and the like. */
export function isRecord(value: unknown): boolean {
  // By tag, since Jest runs tests in a realm with classes of its own.
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** The rule of an object whose properties are read by name, where a `Map` would count as empty. */
export const RECORD: CustomRule = { expected: "a plain object", test: isRecord };

const OPAQUE =
  /^\[object (?:(?:Weak)?(?:Map|Set)|Promise|Error|RegExp|Blob|File|Headers|\w*Buffer|\w+Array)\]$/;

function isLost(value: object): boolean {
  return OPAQUE.test(Object.prototype.toString.call(value));
}

/** Describes a part of a document that JSON would turn into `{}` or `null`. The document must have no cycle. */
export function findLoss(document: object): string | undefined {
  const open: [name: string, value: unknown][] = [["", document]];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const [name, value] = next as [string, Record<string, unknown>];
    const subject = name === "" ? "it" : `"${name}"`;
    if (typeof value === "number") return `${subject} is ${value}`;
    if (typeof value.toJSON === "function") {
      if (value instanceof Date && Number.isNaN(+value)) return `${subject} is an invalid date`;
      continue;
    }
    const isList = Array.isArray(value);
    if (!isList && isLost(value)) return `${subject} is ${describeValue(value)}`;
    for (const key of isList ? value.keys() : Object.keys(value)) {
      const part = value[key];
      const isSuspect = typeof part === "number"
        ? !Number.isFinite(part)
        : typeof part === "object" && part !== null;
      if (isSuspect) open.push([isList ? name : name === "" ? `${key}` : `${name}.${key}`, part]);
    }
  }
  return undefined;
}

/** Lists the values at a path as text, in the order in which they were indexed. Keys may have dots. */
export function textsAt(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => textsAt(item, path));
  if (value === null || value === undefined) return [];
  if (!isContainer(value)) return path === "" ? [String(value)] : [];
  return Object.entries(value).flatMap(([key, inner]) =>
    path === key || path.startsWith(`${key}.`) ? textsAt(inner, path.slice(key.length + 1)) : []
  );
}
