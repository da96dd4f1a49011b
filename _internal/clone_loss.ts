/** The one rule for values that V8's serializer accepts but does not keep. */

/** Objects that `structuredClone` copies whole. */
function isCloned(value: object): boolean {
  return value instanceof Map || value instanceof Set || value instanceof ArrayBuffer ||
    ArrayBuffer.isView(value) || value instanceof RegExp || value instanceof Date ||
    value instanceof Error || value instanceof Boolean || value instanceof Number ||
    value instanceof String;
}

/** Returns the class name of a part that would come back as `{}`, such as a `URL`. */
export function findCloneLoss(value: unknown): string | undefined {
  const seen = new Set<object>();
  const pending = [value];
  while (pending.length > 0) {
    const next = pending.pop();
    if (typeof next !== "object" || next === null || seen.has(next)) continue;
    seen.add(next);

    const prototype = Object.getPrototypeOf(next);
    const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null ||
      Array.isArray(next);
    if (!isCloned(next) && !isPlain && Object.keys(next).length === 0) return next.constructor.name;
    if (ArrayBuffer.isView(next)) continue;

    // One by one, since a long list would overflow the stack as arguments.
    const isCollection = next instanceof Map || next instanceof Set;
    for (const part of isCollection ? next : Object.values(next)) pending.push(part);
  }
  return undefined;
}
