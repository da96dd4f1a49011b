/** The part of a path that a wildcard matched, which is the path that a mounted handler sees. */
import { MalformedPathError } from "./path.ts";
import type { RouteMatch } from "./route_tree.ts";

const PARENT_SEGMENT = /(?:^|[/\\])\.\.(?:[/\\]|$)/;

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

  // A segment of the path gives one of the value, and one more for each encoded slash.
  let start = path.length;
  for (let count = value.split("/").length; count > 0 && start > 0;) {
    const end = start;
    start = path.lastIndexOf("/", end - 1);
    count -= path.slice(start, end).split(/%2f/i).length;
  }
  return path.slice(start);
}

/**
 * A normalized path has no `..`, so handlers join a wildcard's value to a folder. If encoded slashes
 * have brought one back, reading the value throws. A route that does not read it is unaffected.
 */
export function guardWildcard(
  { route, params }: RouteMatch<{ readonly handler: object }>,
  path: string,
): void {
  const wildcard = /\*(?<name>\w*)$/.exec(route.pattern);
  if (wildcard === null || readsRest(route.value.handler)) return;

  const name = wildcard.groups!.name || "*";
  if (!PARENT_SEGMENT.test(params[name] ?? "")) return;
  Object.defineProperty(params, name, {
    get() {
      throw new MalformedPathError(path);
    },
  });
}
