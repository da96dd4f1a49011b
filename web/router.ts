import { checkOptions } from "../_internal/options.ts";
import { compilerFor, MATCHER } from "./routing/compiled_matcher.ts";
import { PATH_RULES } from "./_options.ts";
import { type RouterOptions, RouteSet } from "./routing/route_set.ts";
import type { Route, RouteMatch } from "./routing/route_tree.ts";

export type { RouterOptions } from "./routing/route_set.ts";

export { MalformedPathError } from "./routing/path.ts";
export { RoutePatternError } from "./routing/pattern.ts";
export type { Params, Route, RouteMatch } from "./routing/route_tree.ts";

/**
 * Finds the value that was registered for a method and a path.
 *
 * A pattern's segments are literals, parameters (`:id`, with a constraint `:id{[0-9]+}`, optional
 * `:id?`, behind literal text `@:user` or `v:n`, without a name `*`) or, at the end, a wildcard (`*path`, or `*`
 * and `text*` under the name `"*"`) that takes the rest of the path, which may be empty. `/a/*` also
 * matches `/a` if nothing else does.
 *
 * Text may also follow a parameter or separate several: `:id.json`, `:from-:to`. Such a segment is cut
 * from the right. A colon after two or more letters or digits is text, as in `jobs:purge`, unless its
 * name has a constraint.
 *
 * At each segment a literal is tried first, then a parameter beside text (the longest text first),
 * a constrained parameter (in order of registration), a parameter, a constrained parameter over
 * several segments (as many as possible), and a wildcard. If a branch does not match, the next one
 * is tried. Two patterns that match the same paths under the same method are refused.
 *
 * The path is split while it is raw and each segment is decoded once: `a%2Fb` is one segment and
 * gives the parameter `a/b`. A wildcard's value is decoded in the same way.
 *
 * A constraint is an ordinary regular expression that must match the whole value, slashes included.
 * It runs on untrusted input, and JavaScript's engine backtracks: write expressions that are linear
 * (no nested quantifiers such as `(a+)+`). A value never satisfies a constraint if it has over
 * 2,048 UTF-16 units, over 64 segments, or a segment of over 256 units, which bounds the damage but
 * does not remove it.
 *
 * Registering costs time linear in the pattern; the first match after it builds the trees of all
 * routes. A match costs time linear in the path, and with backtracking at most in the routes too.
 *
 * @example Usage
 * ```ts
 * import { Router } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const router = new Router<string>();
 * router.add("GET", "/users/:id{[0-9]+}", "user");
 * router.add("GET", "/static/*path", "file");
 *
 * const match = router.match("GET", "/users/42");
 * assertEquals(match?.route.value, "user");
 * assertEquals(match?.params, { id: "42" });
 * assertEquals(router.match("GET", "/static/css/a%20b.css")?.params, { path: "css/a b.css" });
 * assertEquals(router.match("GET", "/users/me"), undefined);
 * assertEquals(router.allowedMethods("/users/42"), ["GET", "HEAD", "OPTIONS"]);
 * ```
 *
 * @category Routing
 */
export class Router<T> {
  readonly #routes: RouteSet<T>;

  /** Makes an empty router. */
  constructor(options: RouterOptions = {}) {
    options = checkOptions("Router", options, { ...PATH_RULES, matcher: MATCHER });
    this.#routes = new RouteSet(options, compilerFor(options.matcher));
  }

  /** The routes in the order of registration. */
  get routes(): readonly Route<T>[] {
    return this.#routes.routes;
  }

  /**
   * Registers a value for a method (case-sensitive; `"*"` for every method that has no route of
   * its own with the same pattern) and a pattern.
   *
   * @throws {RoutePatternError} If the pattern is malformed, or matches the same paths as an
   * earlier one of the same method; the message names both.
   * @throws {TypeError} If the method is not a token of at most 32 characters.
   */
  add(method: string, pattern: string, value: T): this {
    this.#routes.add(method, pattern, value);
    return this;
  }

  /**
   * Finds the route for a method and a raw path (it starts with a slash and has no query).
   * `HEAD` falls back to the routes of `GET`. Returns `undefined` where nothing matches.
   *
   * @throws {MalformedPathError} If the path is not valid percent-encoded UTF-8.
   */
  match(method: string, path: string): RouteMatch<T> | undefined {
    return this.#routes.match(method, path);
  }

  /**
   * The methods that a raw path has routes for, as an `Allow` header lists them: with `HEAD` where
   * there is `GET`, and with `OPTIONS`. Empty where there are none. Costs a match for each method.
   *
   * @throws {MalformedPathError} If the path is not valid percent-encoded UTF-8.
   */
  allowedMethods(path: string): string[] {
    const allowed = new Set<string>();
    for (const method of this.candidateMethods()) {
      if (allowed.has(method) || this.match(method, path) === undefined) continue;
      allowed.add(method);
    }
    if (allowed.size > 0) allowed.add("OPTIONS");
    return [...allowed];
  }

  /** The methods that have routes at all, `GET` with `HEAD`; a `"*"` route counts as the usual ones. */
  candidateMethods(): readonly string[] {
    return this.#routes.candidateMethods();
  }
}
