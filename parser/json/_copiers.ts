/**
 * Generated functions that copy the objects with one list of keys. An object literal is filled several
 * times faster than an object whose keys are variables, and keeps the layout that
 * `JSON.stringify()` writes fastest.
 */
import { tryCompileFunction } from "../../_internal/generated_code.ts";

/** Returns what stands for a member in the copy, unless {@linkcode isCopiedAsItIs} accepts it. */
export interface MemberReader {
  read(value: unknown, key: string, depth: number): unknown;
}

/** Copies an object. It reads each member once, and only after it has finished with the one before. */
export type Copier = (
  object: object,
  reader: MemberReader,
  depth: number,
) => Record<string, unknown>;

interface Shape {
  readonly keys: readonly string[];
  uses: number;
  copier: Copier | undefined;
}

/** Compiling costs about as much as writing this many objects without a copier. */
export const USES_BEFORE_COMPILING = 256;

// Keys can come from users, so everything that is kept of them has a limit.
const MAX_KEYS = 100;
const MAX_KEY_LENGTH = 100;
const MAX_SHAPES = 1_000;
const MAX_SHAPES_PER_KEY = 16;

/** By their last keys, which differ more often than the first. */
const shapes = new Map<string, Shape[]>();
let shapeCount = 0;

/** Returns the copier for a list of keys, once that list is common. The list must not be empty. */
export function copierOf(keys: readonly string[]): Copier | undefined {
  const candidates = shapes.get(keys[keys.length - 1]!);
  for (let at = 0; candidates !== undefined && at < candidates.length; at++) {
    const shape = candidates[at]!;
    if (isSameList(shape.keys, keys)) return shape.copier ?? countUse(shape);
  }

  if (keys.length <= MAX_KEYS && keys.every(fitsLiteral)) remember(keys);
  return undefined;
}

function isSameList(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}

/** A literal would move a key such as "10" to the front, and take `__proto__` as its prototype. */
function fitsLiteral(key: string): boolean {
  const startsWithDigit = key >= "0" && key < ":";
  return !startsWithDigit && key !== "__proto__" && key.length <= MAX_KEY_LENGTH;
}

function remember(keys: readonly string[]): void {
  if (shapeCount === MAX_SHAPES) {
    shapes.clear();
    shapeCount = 0;
  }
  shapeCount++;

  const lastKey = keys[keys.length - 1]!;
  const candidates = shapes.get(lastKey) ?? [];
  if (candidates.length === MAX_SHAPES_PER_KEY) candidates.shift();
  candidates.push({ keys, uses: 1, copier: undefined });
  shapes.set(lastKey, candidates);
}

function countUse(shape: Shape): Copier | undefined {
  if (++shape.uses === USES_BEFORE_COMPILING) shape.copier = compile(shape.keys);
  return shape.copier;
}

function compile(keys: readonly string[]): Copier | undefined {
  const members = keys.map((key) => JSON.stringify(key)).map((literal) =>
    `${literal}: isCopiedAsItIs(member = object[${literal}])
      ? member
      : reader.read(member, ${literal}, depth)`
  );
  const source = `return (object, reader, depth) => {
    let member;
    return { ${members.join(",\n")} };
  };`;
  return tryCompileFunction<Copier>(["isCopiedAsItIs"], source)?.(isCopiedAsItIs);
}

/** Whether a value is a scalar that `JSON.stringify()` writes as `stringify()` does. */
export function isCopiedAsItIs(value: unknown): boolean {
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  return typeof value === "string" || typeof value === "boolean" || value === null;
}
