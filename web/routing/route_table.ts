/** The routes of an application, as its groups register them and it finds them. */
import type { Endpoint } from "./endpoint.ts";
import type { Layer } from "./layers.ts";
import { normalizePath } from "./path.ts";
import { withUrl } from "../server/http1_request.ts";
import { compilerFor } from "./compiled_matcher.ts";
import type { Context, Middleware } from "../context.ts";
import { RouteSet } from "./route_set.ts";
import type { RouteMatch } from "./route_tree.ts";

/** The requests that a middleware runs for. */
export interface Scope {
  readonly pattern: string;
  /** `"*"` for all. */
  readonly method: string;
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
  /** All middleware but that which routes list, in the order of registration. */
  readonly layers: Layer[];
  /** The number of layers that have been compared with the routes. */
  checkedLayers: number;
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
