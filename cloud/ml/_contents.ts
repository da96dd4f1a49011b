/** The search for tensors and layers within ordinary containers. */

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

function entriesOf(value: object): Iterable<[unknown, unknown]> {
  if (Array.isArray(value) || value instanceof Map) return value.entries();
  return value instanceof Set ? [...value].entries() : Object.entries(value);
}

/** Whether a value is an array, a map, a set or a plain object. */
export function isContainer(value: object): boolean {
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null || Array.isArray(value) ||
    value instanceof Map || value instanceof Set;
}

/**
 * Returns the objects that `root` holds, with paths such as `heads.0`. Those that `isOpened` accepts
 * are searched in turn, once each, and are not returned themselves.
 */
export function contentsOf(
  root: object,
  isOpened: (value: object) => boolean,
): [path: string, value: object][] {
  const found: [string, object][] = [], seen = new Set([root]);
  const stack = [{ prefix: "", entries: entriesOf(root)[Symbol.iterator]() }];
  while (stack.length > 0) {
    const { prefix, entries } = stack.at(-1)!, next = entries.next();
    if (next.done) {
      stack.pop();
      continue;
    }
    const [key, value] = next.value;
    if (!isObject(value)) continue;
    const path = prefix + String(key);
    if (!isOpened(value)) found.push([path, value]);
    else if (!seen.has(value)) {
      seen.add(value);
      stack.push({ prefix: `${path}.`, entries: entriesOf(value)[Symbol.iterator]() });
    }
  }
  return found;
}
