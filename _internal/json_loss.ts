/** The one rule for values that `JSON.stringify()` accepts but does not keep. */
import { describeValue } from "./options.ts";

/** A part of a value, with the way to it. */
interface Part {
  readonly value: unknown;
  readonly key: string | undefined;
  readonly parent: Part | undefined;
}

/** Options of {@linkcode findJsonLoss}. */
export interface JsonLossOptions {
  /** Whether a `Date`, a `URL` or another built-in that JSON writes as text is a loss too. */
  readonly refusesText?: boolean;
  /** A class that the caller's own writer keeps exactly, so that its `toJSON()` does not count. */
  readonly exactClass?: new (...parameters: never[]) => object;
}

const MAX_PLAIN_DEPTH = 64;
const BOXED = /^\[object (?:String|Number|Boolean)\]$/;

/** The class by its tag, since Jest runs tests in a realm with classes of its own. */
function tagOf(value: object): string {
  return Object.prototype.toString.call(value);
}

/** Whether an object's content is not in its fields, as with a `Map`, or a class with private state. */
function isOpaque(value: object): boolean {
  const tag = tagOf(value);
  if (tag !== "[object Object]") return !BOXED.test(tag);

  const prototype = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  return Object.keys(value).length === 0 &&
    Object.getOwnPropertyNames(prototype).some((name) => name !== "constructor");
}

function isSuspect(value: unknown): boolean {
  if (typeof value === "number") return !Number.isFinite(value);
  if (typeof value === "object") return value !== null;
  return typeof value === "function" || typeof value === "symbol";
}

/** Recognises plain data without allocating. `false` only means that the full search must decide. */
function isPlainData(value: unknown, depth: number, takesDates: boolean): boolean {
  if (typeof value !== "object" || value === null) return !isSuspect(value);
  if (depth > MAX_PLAIN_DEPTH) return false;

  const members = value as Record<PropertyKey, unknown>;
  if (members["toJSON"] !== undefined) {
    return takesDates && members["toJSON"] === Date.prototype.toJSON && value instanceof Date &&
      !Number.isNaN(value.getTime());
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      if (!isPlainData(value[index], depth + 1, takesDates)) return false;
    }
    return true;
  }

  // Namespaces such as `Math`, and `arguments`, have this prototype too.
  const isRecord = Object.getPrototypeOf(value) === Object.prototype &&
    members[Symbol.toStringTag] === undefined && members[Symbol.iterator] === undefined;
  if (!isRecord) return false;
  for (const key in members) {
    const member = members[key];
    if (isSuspect(member) && !isPlainData(member, depth + 1, takesDates)) return false;
  }
  return true;
}

function describe(part: Part, what: string = describeValue(part.value)): string {
  const keys: string[] = [];
  for (let step: Part | undefined = part; step !== undefined; step = step.parent) {
    if (step.key !== undefined) keys.push(step.key);
  }
  return `${keys.length === 0 ? "it" : `"${keys.reverse().join(".")}"`} is ${what}`;
}

/**
 * Describes a part of a value that JSON would drop, or turn into `{}`, `null` or numbered bytes. An
 * `undefined` is not a loss, and an object with `toJSON()` counts as what that returns.
 *
 * @param value A value that `JSON.stringify()` has accepted, and which therefore has no cycle.
 */
export function findJsonLoss(value: unknown, options: JsonLossOptions = {}): string | undefined {
  if (isPlainData(value, 0, !options.refusesText)) return undefined;

  const open: Part[] = [{ value, key: undefined, parent: undefined }];
  for (let part = open.pop(); part !== undefined; part = open.pop()) {
    if (typeof part.value !== "object" || ArrayBuffer.isView(part.value)) return describe(part);
    if (options.exactClass && part.value instanceof options.exactClass) continue;

    let members = part.value as Record<string, unknown>;
    if (typeof members["toJSON"] === "function") {
      const tag = tagOf(members);
      const written = members["toJSON"]();
      if (tag === "[object Date]" && written === null) return describe(part, "an invalid date");
      if (options.refusesText && tag !== "[object Object]") return describe(part);
      if (!isSuspect(written)) continue;
      if (typeof written !== "object") return describe(part, describeValue(written));
      members = written;
    }

    if (Array.isArray(members)) {
      for (const item of members) {
        if (isSuspect(item)) open.push({ value: item, key: undefined, parent: part });
      }
      continue;
    }
    if (isOpaque(members)) return describe(part, describeValue(members));
    for (const key of Object.keys(members)) {
      if (isSuspect(members[key])) open.push({ value: members[key], key, parent: part });
    }
  }
  return undefined;
}

/**
 * Writes JSON that loses nothing, by the rule of {@linkcode findJsonLoss}.
 *
 * @param action Completes the error's "Cannot …".
 * @throws {TypeError} For a loss, a cycle, or a `bigint` that no replacer converts.
 */
export function stringifyWhole(
  action: string,
  value: unknown,
  options?: JsonLossOptions & { readonly replacer?: (key: string, value: unknown) => unknown },
): string {
  const text = JSON.stringify(value, options?.replacer);
  const loss = findJsonLoss(value, options);
  if (loss !== undefined) throw new TypeError(`Cannot ${action}: ${loss}, which JSON cannot hold`);
  return text;
}
