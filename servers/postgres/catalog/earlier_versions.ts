// Plans hold as long as they find the very same definitions. Many suites switch triggers off and on again between
// tests, so a definition that returns to its previous form becomes the previous object again.
import type { CatalogObject } from "./objects.ts";

/** Reaches the members of a table's columns. Anything deeper, such as a syntax tree, must be the same object. */
const MAX_DEPTH = 3;

/** The version that each definition has replaced. */
const previous = new WeakMap<CatalogObject, CatalogObject>();

function isPlain(value: unknown): value is Record<string, unknown> {
  return Array.isArray(value) ||
    (value instanceof Object && Object.getPrototypeOf(value) === Object.prototype);
}

function isEqual(a: unknown, b: unknown, depth: number): boolean {
  if (Object.is(a, b)) return true;
  if (depth === 0 || !isPlain(a) || !isPlain(b) || Array.isArray(a) !== Array.isArray(b)) {
    return false;
  }

  // The order of keys can matter, as that of a table's options does.
  const [keys, otherKeys] = [Object.keys(a), Object.keys(b)];
  return keys.length === otherKeys.length &&
    keys.every((key, i) => key === otherKeys[i] && isEqual(a[key], b[key], depth - 1));
}

/** Returns the object to store in the place of `old`: `next`, or an earlier one that equals it. */
export function successorOf<T extends CatalogObject>(old: CatalogObject, next: T): T {
  if (isEqual(old, next, MAX_DEPTH)) return old as T;

  const earlier = previous.get(old);
  const successor = isEqual(earlier, next, MAX_DEPTH) ? earlier as T : next;
  // Otherwise each version would keep all earlier ones alive.
  previous.delete(old);
  previous.set(successor, old);
  return successor;
}
