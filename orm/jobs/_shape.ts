/**
 * The properties of a schema's output. A job keeps them, so that a worker can tell whether its own
 * schema loses one.
 *
 * A shape is a list of places, each after its parent. The items of a list share the key `*`, so
 * `{ lines: [{ id: 1 }, { id: 2 }] }` has this one:
 *
 *     [[-1, "lines", 1], [0, "*", 2], [1, "id", 2]]
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/** The index of the parent, a key, and the number of values there. */
type Place = [parent: number, key: string, count: number];
export type Shape = readonly Place[];

const ROOT = -1;

function entriesOf(value: object): Iterable<readonly [unknown, unknown]> {
  if (value instanceof Map) return value;
  if (Array.isArray(value) || value instanceof Set) return Array.from(value, (item) => ["*", item]);
  return ArrayBuffer.isView(value) ? [] : Object.entries(value);
}

/** Returns the shape of a value. It begins with the places of `known`, so that the two can be compared. */
export function shapeOf(value: unknown, known: Shape = []): Shape {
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
      if (child === undefined) continue;
      const key = Object(name) === name ? "*" : String(name);
      const at = getOrInsert(indexes, `${parent} ${key}`, () => places.push([parent, key, 0]) - 1);
      places[at]![2]++;
      if (typeof child === "object") stack.push([child, at]);
    }
  }
  return places;
}

/** Returns the path of a place at which a value has less than a shape, such as `order.note`. */
export function findMissing(shape: Shape, value: unknown): string | undefined {
  const actual = shapeOf(value, shape);
  const paths: string[] = [];
  for (const [at, [parent, key, count]] of shape.entries()) {
    paths.push(parent === ROOT ? key : `${paths[parent]}.${key}`);
    if (actual[at]![2] < count) return paths[at];
  }
  return undefined;
}
