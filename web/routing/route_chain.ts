/** The chain of a route, without the middleware whose pattern cannot match any of its paths. */
import { type Chain, compose } from "./compose.ts";
import { scopes } from "./route_table.ts";
import type { Middleware, RouteHandler } from "../context.ts";

/** A segment that stands for itself, in its only spelling. */
const LITERAL = /^[\w.~-]*$/;
/** A parameter that takes exactly one segment. */
const PARAMETER = /^:\w+$/;
const ENCODED_SLASH = /%(?:2f|5c)/i;

/** Composes a route's chain, so that a request pays nothing for the guards of other routes. */
export function routeChain(
  pattern: string,
  middleware: readonly Middleware[],
  handler: RouteHandler,
): Chain {
  const relevant = middleware.filter((entry) => {
    const scope = scopes.get(entry);
    return scope === undefined || !areDisjoint(scope.pattern, pattern);
  });
  const short = compose(relevant, handler);
  if (relevant.length === middleware.length) return short;

  // Middleware reads an encoded slash as a slash too, and `/files/..%2Fadmin` may then be anywhere.
  let whole: Chain | undefined;
  return (context) => {
    const { path } = context;
    if (!path.includes("%") || !ENCODED_SLASH.test(path)) return short(context);
    return (whole ??= compose(middleware, handler))(context);
  };
}

/** Whether it is certain that no path matches both patterns, since they differ in a literal. */
function areDisjoint(first: string, second: string): boolean {
  const left = first.split("/");
  const right = second.split("/");
  for (let index = 1; index < Math.min(left.length, right.length); index++) {
    const pair = [left[index]!, right[index]!];
    if (pair.every((segment) => LITERAL.test(segment))) {
      if (pair[0] !== pair[1]) return true;
    } else if (!pair.every((segment) => LITERAL.test(segment) || PARAMETER.test(segment))) {
      return false;
    }
  }
  return false;
}
