/** Refuses a route that is written in the pattern syntax of another program, and so misses its requests. */
import { normalizePath } from "../internal.ts";
import type { RouteSettings } from "./_settings.ts";

const PATH_PATTERNS: readonly (readonly [syntax: string, pattern: RegExp])[] = [
  ["a parameter", /\/:/],
  ["a regular expression", /\$$|\/\(|\.\+/],
  ["a list", /[,;]\//],
];
/** OData has segments such as `$metadata`, so only a guard is suspect. */
const VARIABLE = /\/\$/;

function pathProblem({ path, basicAuth, rateLimit, respond }: RouteSettings): string | undefined {
  const isGuard = basicAuth || rateLimit || (respond !== undefined && respond.status >= 400);
  const [syntax] = PATH_PATTERNS.find(([, pattern]) => pattern.test(path)) ??
    (isGuard && VARIABLE.test(path) ? ["a variable"] : []);
  if (syntax !== undefined) {
    return `its path looks like ${syntax}, but is a literal prefix. Write a route for each prefix`;
  }

  const normal = normalizePath(path || "/");
  if (normal === (path || "/")) return undefined;
  return `the paths of requests are normalized before they are compared. Write ${normal}`;
}

function hostProblem({ hosts }: RouteSettings): string | undefined {
  if (hosts.includes("_")) return 'the host "_" is a literal name. Leave it out to take every host';
  const dotted = hosts.find((host) => host.startsWith("."));
  return dotted && `"${dotted}" is a literal name. Write ["${dotted.slice(1)}", "*${dotted}"]`;
}

/** @throws {TypeError} If the route will not get the requests that it seems to name. */
export function refuseIdleRoute(settings: RouteSettings): void {
  const problem = pathProblem(settings) ?? hostProblem(settings);
  if (problem === undefined) return;
  throw new TypeError(`Cannot use the route ${settings.name}: ${problem}`);
}
