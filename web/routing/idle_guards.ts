/** Finds middleware that is accepted, but does not run for the routes that it seems to guard. */
import { type RouteTable, type Scope, scopes, type UsedMiddleware } from "./route_table.ts";
import { isMisspelled, repeatsPrefix, spellsOut } from "./near_misses.ts";
import { readsRest } from "./wildcard_path.ts";
import { effectsOf } from "../middleware/effects.ts";
import type { Middleware, RouteHandler } from "../context.ts";

type Route = RouteTable["router"]["routes"][number];

/** Parameters that `length` does not count: a rest parameter, or a default for the second. */
const HIDDEN_PARAMETER = /^[\w\s$]*\(\s*(?:(?:[\w$]+\s*,\s*)?\.\.\.|[\w$]+\s*,\s*[\w$]+\s*=)/;

/** Notes a middleware that was added below a prefix. */
export function noteUse(table: RouteTable, entry: Middleware, prefix: string): void {
  const { method = "*", pattern = `${prefix}/*`, inner = entry } = scopes.get(entry) ?? {};
  const routesBefore = pattern === `${prefix}/*` ? 0 : table.router.routes.length;
  table.unchecked.push({ method, pattern, given: inner, entry, routesBefore });
}

/** Throws if a route's list of functions, which ends with a middleware, has a handler before that. */
export function checkHandlerIsLast(route: Scope, list: readonly Middleware[]): void {
  const endsWithGuard = isGuard(list.at(-1)!);
  const isHandler = (given: Middleware) => readsRest(given) ? endsWithGuard : !takesNext(given);
  if (!list.slice(0, -1).some(isHandler)) return;
  throw new TypeError(
    `Cannot add the route ${
      nameOf(route)
    }: a middleware follows its handler; list the handler last`,
  );
}

/** Notes a route, whose handler may have been meant as middleware. */
export function noteRoute({ unchecked }: RouteTable, route: Scope, handler: RouteHandler): void {
  if (route.pattern.includes("*")) unchecked.push({ ...route, given: handler });
}

/**
 * Judges what was noted since the last call that passed. Called once the routes are complete.
 * `base` is the prefix that `route()` puts before them.
 *
 * @throws {TypeError} If a middleware misses its routes, and again at each call until it does not.
 */
export function checkGuards(table: RouteTable, base = ""): void {
  if (table.unchecked.length === 0) return;
  refuseIdleGuards(table.unchecked, table, base);
  table.unchecked.length = 0;
}

function refuseIdleGuards(used: readonly UsedMiddleware[], table: RouteTable, base: string): void {
  const { routes } = table.router;
  // Static files are served without a route, so the middleware before them needs none.
  const lastServing = used.findLastIndex(({ given, entry }) => entry && readsRest(given));

  for (const [index, use] of used.entries()) {
    const isPassingRoute = table.passing.some(({ pattern }) => pattern === use.pattern);
    let problem: string | undefined;
    if (use.entry === undefined) problem = takenForHandler(use, routes);
    else {
      if (!isPassingRoute) problem = missesRoutesBelow(use, routes);
      if (index > lastServing) problem ??= neverRuns(use, routes, isPassingRoute);
      if (!isPassingRoute) problem ??= hasWrongPattern(use, used, routes, base);
      if (!isPassingRoute || isGuard(use.given)) problem ??= missesEarlierRoute(use, routes);
      if (index > lastServing) problem ??= matchesNothing(use, used, table);
    }

    if (problem !== undefined) throw new TypeError(`Cannot use the App: ${problem}`);
  }
}

function takenForHandler(use: UsedMiddleware, routes: readonly Route[]): string | undefined {
  if (!HIDDEN_PARAMETER.test(String(use.given))) return undefined;

  // A fallback is usually registered after the routes that it overlaps, and a guard before them.
  const position = routes.findIndex(({ pattern }) => pattern === use.pattern);
  const missed = routes.slice(position + 1).find((route) => overlaps(use, route));
  return missed &&
    `the function for "${use.pattern}" does not declare (c, next), so it is a handler and ` +
      `does not run for ${nameOf(missed)}. If it is middleware, register it with use().`;
}

function missesRoutesBelow(use: UsedMiddleware, routes: readonly Route[]): string | undefined {
  if (use.pattern.includes("*")) return undefined;

  const prefix = use.pattern.replace(/\/?$/, "/");
  const below = routes.filter(({ pattern }) =>
    pattern !== prefix && withoutNames(pattern).startsWith(withoutNames(prefix))
  );
  const covers = (route: Route) => !route.pattern.includes("*") && runsFor(use, route);
  if (below.length === 0 || below.some((route) => covers(route) || isRepeatedBelow(use, route))) {
    return undefined;
  }

  return `the middleware for "${use.pattern}" does not run for ${nameOf(below[0]!)}. ` +
    `Write "${prefix}*" to include the paths below, or list the middleware in its one route.`;
}

/** Whether a route has the same middleware under a longer pattern, as `/a/*` is for `/a`. */
function isRepeatedBelow(use: UsedMiddleware, route: Route): boolean {
  const prefix = use.pattern.replace(/\/?$/, "/");
  return route.value.middleware.some((entry) => {
    const scope = scopes.get(entry);
    if (scope === undefined || scope.pattern === prefix) return false;
    // The source is compared, since two calls such as `cors()` give two functions.
    return scope.pattern.startsWith(prefix) && overlaps(scope, route) &&
      String(scope.inner) === String(use.given);
  });
}

function neverRuns(
  use: UsedMiddleware,
  routes: readonly Route[],
  isPassingRoute: boolean,
): string | undefined {
  // The same function may also guard other paths, which says nothing about these.
  const matching = routes.filter((route) => overlaps(use, route));
  if (matching.length === 0 && routes.some((route) => isRepeatedBelow(use, route))) {
    return undefined;
  }

  // A fallback for the whole site must not hide that a guard misses its own routes.
  const specific = matching.filter(({ pattern }) => pattern !== "/*" || use.pattern === "/*");
  const judged = [specific, matching].find((list) => list.length > 0) ?? routes;
  if (routes.length === 0 || judged.some((route) => runsFor(use, route))) return undefined;

  const earlier = specific[0] ?? matching[0];
  const seemsLate = earlier !== undefined && use.given.length >= 2 && !isPassingRoute;
  if (!seemsLate && !isGuard(use.given)) return undefined;

  const reason = earlier ? `register it before ${nameOf(earlier)}` : "none matches its pattern";
  return `the middleware for "${use.pattern}" runs for no route: ${reason}.`;
}

/** Finds a pattern that nearly names a route. A parameter or a fallback may hide that it misses. */
function hasWrongPattern(
  use: UsedMiddleware,
  used: readonly UsedMiddleware[],
  routes: readonly Route[],
  base: string,
): string | undefined {
  const { pattern } = use;
  if (routes.some((route) => spellsOut(pattern, route.pattern))) return undefined;

  const alongside = used.filter((other) => other.pattern === pattern).map(({ given }) => given);
  if (alongside.some(readsRest)) return undefined;

  const open = routes.filter((route) => !hasSameCode(use, route));
  const repeated = open.find((route) => repeatsPrefix(base + pattern, base + route.pattern));
  const misspelled = alongside.every(takesNext)
    ? open.find((route) => isMisspelled(pattern, route.pattern))
    : undefined;
  const missed = repeated ?? misspelled;
  return missed &&
    `the middleware for "${pattern}" does not run for ${nameOf(missed)}. ` +
      (repeated ? "Leave the prefix out" : "Correct its spelling") +
      ", or use all() if it is right.";
}

/**
 * A program's own guard looks like middleware that responds where no route does, such as another
 * library's file server. So that kind has to be registered as a route.
 */
function matchesNothing(
  use: UsedMiddleware,
  used: readonly UsedMiddleware[],
  { router: { routes }, passing }: RouteTable,
): string | undefined {
  if (routes.length === 0 || !takesNext(use.given)) return undefined;

  // In the group `/a`, the pattern "b" is registered both as `/ab` and as `/a/b`.
  const letters = use.pattern.replaceAll("/", "");
  const readings = used.filter(({ pattern }) => pattern.replaceAll("/", "") === letters);
  const targets = [...routes, ...passing, ...used.filter(({ given }) => !takesNext(given))];
  if (readings.some((reading) => targets.some((scope) => overlaps(reading, scope)))) {
    return undefined;
  }
  if (routes.some((route) => isRepeatedBelow(use, route))) return undefined;

  return `the middleware for "${use.pattern}" runs for no route. Correct its pattern, or register ` +
    "it with all() if it responds by itself.";
}

function missesEarlierRoute(use: UsedMiddleware, routes: readonly Route[]): string | undefined {
  if (!takesNext(use.given) || readsRest(use.given)) return undefined;

  const earlier = routes.slice(0, use.routesBefore);
  const missed = earlier.find((route) =>
    spellsOut(use.pattern, route.pattern) && overlaps(use, route) && !hasSameCode(use, route)
  );
  return missed &&
    `the middleware for "${use.pattern}" must come before ${nameOf(missed)}. ` +
      "Use except() to leave a route open.";
}

/** Whether a function can call `next()`. One that cannot always responds by itself. */
function takesNext(given: Middleware): boolean {
  const source = String(given);
  return given.length >= 2 || HIDDEN_PARAMETER.test(source) || source.includes("arguments");
}

/** Whether a route has the middleware, or another result of the function that made it. */
function hasSameCode({ given }: UsedMiddleware, route: Route): boolean {
  return middlewareOf(route).map(String).includes(String(given));
}

/** Whether a middleware is one of ours that refuses clients. */
function isGuard(middleware: object): boolean {
  const { statuses = [], every = [], some = [] } = effectsOf(middleware) ?? {};
  return statuses.some((status) => status === 401 || status === 403 || status === 429) ||
    [...every, ...some].some(isGuard);
}

/** Whether the function runs for some requests of a route, under this pattern or another. */
function runsFor({ given }: UsedMiddleware, route: Route): boolean {
  return middlewareOf(route).includes(given);
}

/** The functions that run for some requests of a route. */
function middlewareOf(route: Route): Middleware[] {
  return route.value.middleware.flatMap((entry) => {
    const scope = scopes.get(entry);
    if (scope === undefined) return entry;
    return overlaps(scope, route) ? scope.inner : [];
  });
}

/** Whether a request may match both. A segment with a parameter is taken to match any other. */
function overlaps(first: Scope, second: Scope): boolean {
  if (first.method !== second.method && first.method !== "*" && second.method !== "*") return false;

  const left = first.pattern.split("/").filter(Boolean);
  const right = second.pattern.split("/").filter(Boolean);
  for (let index = 0; index < Math.max(left.length, right.length); index++) {
    const pair = [left[index], right[index]];
    if (pair.some((segment) => /[*?{]/.test(segment ?? ""))) return true;
    if (pair.some((segment) => segment === undefined)) return false;
    if (pair[0] !== pair[1] && !pair.some((segment) => segment!.includes(":"))) return false;
  }
  return true;
}

function withoutNames(pattern: string): string {
  return pattern.replace(/:\w+/g, ":");
}

function nameOf({ method, pattern }: Scope): string {
  return `${method === "*" ? "ALL" : method} ${pattern}`;
}
