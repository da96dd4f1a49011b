/** Finds the part of a path that follows the prefix of `group()` or `route()`. */
import { pathMatcher } from "../routing/route_table.ts";
import { restOfPath } from "../routing/wildcard_path.ts";

/** Returns a function that removes a prefix from a path, or gives `undefined` for a path outside it. */
export function prefixRemover(prefix: string): (path: string) => string | undefined {
  if (prefix === "") return (path) => path;

  const pattern = `${prefix}/*`;
  let matches: ReturnType<typeof pathMatcher> | undefined;
  return (path) => {
    const match = (matches ??= pathMatcher(pattern))(path);
    return match && restOfPath(path, pattern, match.params);
  };
}
