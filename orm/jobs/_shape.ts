/**
 * The properties that a schema has read in an input, and those of its output. A job keeps both, so
 * that a worker can tell whether its own schema loses one.
 *
 * A shape is a list of places, each after its parent. The items of a list share the key `*`, so
 * `{ lines: [{ id: 1 }, { id: 2 }] }` has this one:
 *
 *     [[-1, "lines", 1], [0, "*", 2], [1, "id", 2]]
 *
 * The column `shape` has a `Shapes` object as JSON.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { defineMember } from "../../_internal/records.ts";
import type { Declarations } from "./_declarations.ts";

/** The index of the parent, a key, and the number of values there. */
type Place = [parent: number, key: string, count: number];
export type Shape = readonly Place[];

/** The record of a schema's run where a job was queued. */
export interface Shapes {
  readonly output: Shape;
  readonly reads: Shape;
  /** The reads without those that a loose object has only copied, if there are any. */
  readonly declared?: Shape | undefined;
}

const ROOT = -1;

/**
 * Returns a copy of parsed JSON that gains each property when it is first read in the original. Only
 * this shows what a transform has folded into another value. It uses getters that replace themselves,
 * since a proxy would reach the handler, and `structuredClone()` refuses one.
 */
export function watchReads(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(watchReads);

  const read: Record<string, unknown> = Object.create(null);
  for (const [key, child] of Object.entries(value)) {
    const plain = { writable: true, enumerable: true, configurable: true };
    Object.defineProperty(value, key, {
      get() {
        read[key] ??= watchReads(child);
        // This fails, harmlessly, if the schema has frozen the object.
        Reflect.defineProperty(this, key, { ...plain, value: child });
        return child;
      },
      set(next) {
        Object.defineProperty(this, key, { ...plain, value: next });
      },
    });
  }
  return read;
}

/** Returns the part of some reads that is declared, or that an output has in the same place. */
export function declaredPart(read: unknown, output: unknown, declared: Declarations): unknown {
  if (!isContainer(read) || !declared.isKnown) return read;
  if (Array.isArray(read)) {
    return read.map((item, at) => declaredPart(item, memberOf(output, `${at}`), declared.child()));
  }

  const selected: Record<string, unknown> = Object.create(null);
  for (const key of Object.keys(read)) {
    const kept = memberOf(output, key);
    if (kept === undefined && declared.omits(key)) continue;
    selected[key] = declaredPart(read[key], kept, declared.child(key));
  }
  return selected;
}

/** Whether an output has each value of parsed JSON in the same place, so that none was folded away. */
export function isKeptIn(input: unknown, output: unknown): boolean {
  if (typeof input !== "object" || input === null) return input === undefined || input === output;
  if (typeof output !== "object" || output === null) return false;

  return Object.entries(input).every(([key, child]) =>
    isKeptIn(child, Object.getOwnPropertyDescriptor(output, key)?.value)
  );
}

/** A default that an output has where its input has no value. */
export interface Addition {
  /** Begins with `input`, so that the whole input can be added too. */
  readonly path: readonly string[];
  readonly value: unknown;
}

function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

function memberOf(value: unknown, key: string): unknown {
  return isContainer(value) && Object.hasOwn(value, key) ? value[key] : undefined;
}

/** Lists the defaults that an output adds to parsed JSON. */
export function additionsOf(input: unknown, output: unknown, root: Declarations): Addition[] {
  const additions: Addition[] = [];
  const path: string[] = [];
  const visit = (key: string, given: unknown, value: unknown, declared: Declarations) => {
    if (given === undefined && value !== undefined && declared.addsDefault) {
      const kept = declared.defaultFor(value);
      if (kept !== undefined) additions.push({ path: [...path, key], value: kept });
    }
    if (!isContainer(given) || !isContainer(value)) return;
    if (Array.isArray(given) !== Array.isArray(value)) return;

    path.push(key);
    for (const name of Object.keys(value)) {
      visit(name, memberOf(given, name), value[name], declared.child(name));
    }
    path.pop();
  };
  visit("input", input, output, root);
  return additions;
}

/** Puts additions into parsed JSON, which keeps the values that it has, and returns the result. */
export function addTo(input: unknown, additions: readonly Addition[]): unknown {
  const holder = { input };
  for (const { path, value } of additions) {
    const parent = path.slice(0, -1).reduce(memberOf, holder) as object;
    if (memberOf(parent, path.at(-1)!) === undefined) defineMember(parent, path.at(-1)!, value);
  }
  return holder.input;
}

/** Returns the value in the place of an addition. */
export function valueAt(root: unknown, { path }: Addition): unknown {
  return path.reduce(memberOf, { input: root });
}

/** Whether an output has the value of an addition in its place, perhaps with further properties. */
export function hasAddition(output: unknown, addition: Addition): boolean {
  const contains = (found: unknown, value: unknown): boolean =>
    isContainer(value) && Object.getPrototypeOf(value) === Object.prototype
      ? Object.keys(value).every((key) => contains(memberOf(found, key), value[key]))
      : isSame(value, found, value);
  return contains(valueAt(output, addition), addition.value);
}

/**
 * Compares two outputs. `repeated` is from the same input as `first`, and where those two differ, as
 * in a time or a random value, `second` may differ too.
 */
export function isSame(first: unknown, second: unknown, repeated: unknown): boolean {
  if (Object.is(first, second)) return true;

  const [left, right, again] = [first, second, repeated].map((value) => {
    if (value instanceof Map || value instanceof Set) return [...value];
    return isContainer(value) && typeof value.toJSON === "function" ? value.toJSON() : value;
  });
  const isUnstable = () => !isSame(first, repeated, first);
  const [kind, otherKind] = [first, second].map((value) => Object.prototype.toString.call(value));
  if (kind !== otherKind) return isUnstable();
  if (!isContainer(left) || !isContainer(right)) return left === right || isUnstable();

  return Object.keys({ ...left, ...right })
    .every((key) => isSame(memberOf(left, key), memberOf(right, key), memberOf(again, key)));
}

/** Returns parsed JSON in which JSON text is parsed too, where an output has an object for it. */
export function parseInnerJson(input: unknown, output: unknown): unknown {
  if (!isContainer(output)) return input;
  if (Array.isArray(input)) return input.map((item, at) => parseInnerJson(item, output[at]));
  if (isContainer(input)) {
    const parse = (key: string) => [key, parseInnerJson(input[key], memberOf(output, key))];
    return Object.fromEntries(Object.keys(input).map(parse));
  }

  try {
    return typeof input === "string" ? JSON.parse(input) : input;
  } catch {
    return input;
  }
}

function entriesOf(value: object): Iterable<readonly [unknown, unknown]> {
  if (value instanceof Map) return value;
  if (Array.isArray(value) || value instanceof Set) return Array.from(value, (item) => ["*", item]);
  return ArrayBuffer.isView(value) ? [] : Object.entries(value);
}

/** Returns the shape of a value. */
export function shapeOf(value: unknown): Shape {
  return survey(value, []).places;
}

/**
 * Finds a value's places, beginning with those of `known`, so that the two can be compared. `blanks`
 * has the known ones that are set to `undefined`.
 */
function survey(value: unknown, known: Shape): { places: Shape; blanks: Set<number | undefined> } {
  const blanks = new Set<number | undefined>();
  const places = known.map(([parent, key]): Place => [parent, key, 0]);
  const indexes = new Map(places.map(([parent, key], at) => [`${parent} ${key}`, at]));
  // A transform may return a cycle.
  const seen = new Set<object>();
  const stack: [container: unknown, place: number][] = [[value, ROOT]];
  while (stack.length > 0) {
    const [container, parent] = stack.pop()!;
    if (typeof container !== "object" || container === null || seen.has(container)) continue;

    seen.add(container);
    for (const [name, child] of entriesOf(container)) {
      const key = Object(name) === name ? "*" : String(name);
      if (child === undefined) {
        blanks.add(indexes.get(`${parent} ${key}`));
        continue;
      }

      const at = getOrInsert(indexes, `${parent} ${key}`, () => places.push([parent, key, 0]) - 1);
      places[at]![2]++;
      if (typeof child === "object") stack.push([child, at]);
    }
  }
  return { places, blanks };
}

/** The number of values in a shape. */
export function sizeOf(shape: Shape): number {
  return shape.reduce((size, place) => size + place[2], 0);
}

/** The number of values directly below each parent. */
function totalsOf(shape: Shape): Map<number, number> {
  const totals = new Map<number, number>();
  for (const [parent, , count] of shape) totals.set(parent, (totals.get(parent) ?? 0) + count);
  return totals;
}

/**
 * Returns the path of a place at which `found` has less than a shape, such as `order.note`. A place
 * that is set to `undefined` in `cleared` does not count, and neither do items that a transform may
 * have filtered out.
 */
export function findMissing(
  shape: Shape,
  found: unknown,
  input: unknown,
  cleared: unknown,
  root: Declarations,
): string | undefined {
  const { places } = survey(found, shape);
  if (shape.every(([, , count], at) => places[at]![2] >= count)) return undefined;

  const { blanks } = survey(cleared, shape);
  const given = survey(input, shape).places;
  const [before, after] = [totalsOf(shape), totalsOf(places)];
  const paths: (string | undefined)[] = [];
  const declarations: Declarations[] = [];
  for (const [at, [parent, key, count]] of shape.entries()) {
    if (blanks.has(at) || (parent !== ROOT && paths[parent] === undefined)) continue;

    const declared = parent === ROOT ? root : declarations[parent]!;
    declarations[at] = declared.child(key);

    const path = parent === ROOT ? key : `${paths[parent]}.${key}`;
    const isRenamed = given[at]![2] === 0 && (after.get(parent) ?? 0) >= before.get(parent)!;
    if (places[at]![2] >= count) paths[at] = path;
    // A transform may make up new keys in each run.
    else if (!isRenamed && !declared.mayFilter(key)) return path;
  }
  return undefined;
}
