/**
 * A promise in an element is awaited only when the renderer reaches it: late under an async
 * component, and never after a sibling has thrown. Its failure must not end the process meanwhile.
 */

/** The deepest nesting of elements, components and lists. The call stack has room for more. */
export const MAX_DEPTH = 1500;

function ignore(): void {}

/** Marks the promises in a value or its lists as handled. Awaiting one still gives its error. */
export function deferRejections<Value>(value: Value): Value {
  if (typeof value === "object") visit(value, 0);
  return value;
}

/** Returns `false` to end the search, in a list that contains itself. */
function visit(value: unknown, depth: number): boolean {
  if (Array.isArray(value)) {
    if (depth > MAX_DEPTH) return false;
    for (let index = 0; index < value.length; index++) {
      const item = value[index];
      if (typeof item === "object" && !visit(item, depth + 1)) return false;
    }
  } else if (value instanceof Promise) {
    // The `then()` of a subclass may start its work, as a lazy query's does.
    Promise.prototype.then.call(value, undefined, ignore);
  } else if (value instanceof Set) return visit([...value], depth);
  return true;
}
