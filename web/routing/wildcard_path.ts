/** The part of a path that a wildcard matched, which is the path that a mounted handler sees. */

const rests = new WeakMap<object, string>();
const readers = new WeakSet<object>();

/** Marks a middleware that asks {@linkcode restOf} when it is called. */
export function markReadsRest<Middleware extends object>(middleware: Middleware): Middleware {
  readers.add(middleware);
  return middleware;
}

/** Whether a middleware was marked. */
export function readsRest(middleware: object): boolean {
  return readers.has(middleware);
}

/** Calls `run`, which may ask what the wildcard took before it first awaits. */
export function withRest<Result>(
  context: object,
  rest: string | undefined,
  run: () => Result,
): Result {
  const before = rests.get(context);
  if (rest !== undefined) rests.set(context, rest);
  try {
    return run();
  } finally {
    if (before === undefined) rests.delete(context);
    else rests.set(context, before);
  }
}

/** Returns the raw path that the wildcard of the current middleware's pattern matched. */
export function restOf(context: object): string | undefined {
  return rests.get(context);
}

/**
 * The end of a raw path that the wildcard of a pattern took, with its slash; `undefined` where the
 * pattern has no wildcard.
 */
export function restOfPath(
  path: string,
  pattern: string,
  params: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const last = pattern.slice(pattern.lastIndexOf("/") + 1);
  if (!last.startsWith("*")) return undefined;
  const value = params[last === "*" ? "*" : last.slice(1)];
  if (value === undefined) return undefined;
  if (value === "") return path.endsWith("/") ? "/" : "";
  // The value has as many segments as the path's end: an encoded slash stays encoded in it.
  let start = path.length;
  for (let count = value.split("/").length; count > 0; count--) {
    start = path.lastIndexOf("/", start - 1);
  }
  return path.slice(start);
}
