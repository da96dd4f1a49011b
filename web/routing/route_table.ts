/** The routes of an application, as its groups register them and it finds them. */
import type { Chain } from "./compose.ts";
import { normalizePath } from "./path.ts";
import { withUrl } from "../server/http1_request.ts";
import { compilerFor } from "./compiled_matcher.ts";
import type { Context, Middleware, RouteHandler } from "../context.ts";
import { RouteSet } from "./route_set.ts";
import type { RouteMatch } from "./route_tree.ts";

/** A route's value in the router. */
export interface Endpoint {
  readonly chain: Chain;
  /** The middleware around an automatic response (OPTIONS, 405) for the route's path. */
  readonly middleware: readonly Middleware[];
  readonly handler: RouteHandler;
}

/** The requests that a middleware runs for. */
export interface Scope {
  readonly pattern: string;
  /** `"*"` for all. */
  readonly method: string;
}

/** A route whose last function takes `next`. It is middleware, but may be all that answers for a path. */
export interface PassingRoute extends Scope {
  readonly matches: ReturnType<typeof pathMatcher>;
  /** The middleware that was in force, with the route's own at the end. */
  readonly middleware: readonly Middleware[];
}

/** A function that was registered as middleware, or that may have been meant as one. */
export interface UsedMiddleware extends Scope {
  readonly given: Middleware;
  /** What stands for it in the routes that follow. A route's handler has none. */
  readonly entry?: Middleware;
  /** How many routes came before it, if its pattern names a part of its group. */
  readonly routesBefore?: number;
}

/** Whether a scope includes a method; that of `GET` includes `HEAD`. */
export function includesMethod({ method }: Scope, asked: string): boolean {
  return method === "*" || method === asked || (method === "GET" && asked === "HEAD");
}

/**
 * The part of an application that groups register with.
 *
 * @internal
 */
export interface RouteTable {
  readonly router: RouteSet<Endpoint>;
  /** The groups, for requests below them that match no route. */
  readonly groups: { readonly prefix: string; readonly middleware: () => Middleware[] }[];
  readonly passing: PassingRoute[];
  /** The middleware that has not been compared with the routes yet. */
  readonly unchecked: UsedMiddleware[];
  /** The handlers that `mount()` was given. */
  readonly mounted: object[];
  onError?: (error: unknown, context: Context) => Response | Promise<Response>;
  /** Whether `route()` has copied the routes, so that a later change would be lost. */
  isJoined?: boolean;
}

/** The table of each application and group. */
export const tables: WeakMap<object, RouteTable> = new WeakMap();

/** The scope and the middleware behind each wrapper that runs for some paths only. */
export const scopes: WeakMap<Middleware, Scope & { inner: Middleware }> = new WeakMap();

/** The joined applications with an error handler that a request has entered, the innermost first. */
export const entered: WeakMap<Context, readonly RouteTable[]> = new WeakMap();

/** Throws if a change of the table would not reach the application that it is joined to. */
export function checkNotJoined(table: RouteTable, action: string): void {
  if (!table.isJoined) return;
  throw new TypeError(`Cannot ${action}: route() has joined this App already; call route() last`);
}

/**
 * A test for the paths that a pattern matches, where a trailing slash is ignored. An encoded slash
 * counts as a slash too: a handler may read it as one, and what the pattern guards stays guarded.
 */
export function pathMatcher(pattern: string): (path: string) => RouteMatch<true> | undefined {
  const router = new RouteSet<true>({ trailingSlash: "ignore" }, compilerFor());
  router.add("*", pattern, true);
  // A malformed path throws here, and is answered with 400.
  return (path) =>
    router.match("*", path) ??
      (path.includes("%") ? router.match("*", withSlashesDecoded(path)) : undefined);
}

/** A path as a handler sees it that takes encoded slashes for slashes. */
export function withSlashesDecoded(path: string): string {
  return normalizePath(path.replace(/%(?:2f|5c)/gi, "/"));
}

/** The same request for another path. */
export function withPath(request: Request, rawPath: string, path: string): Request {
  const { url } = request;
  const start = url.indexOf(rawPath, url.indexOf("://") + 3);
  return withUrl(request, url.slice(0, start) + path + url.slice(start + rawPath.length));
}
