/** Finds guards that can never run before a handler. */
import type { Middleware } from "../context.ts";
import { effectsOf } from "../middleware/effects.ts";
import { isSameLayer, type Layer, selectLayers, withAllBelow } from "./layers.ts";
import type { RouteTable, Scope } from "./route_table.ts";
import { readsRest } from "./wildcard_path.ts";

const LOGIN_STATUSES = [401];
const GUARD_STATUSES = [401, 403, 429];

/** Whether a middleware is one of ours that refuses clients, with one of some statuses. */
export function isGuard(middleware: object, refusals: number[] = GUARD_STATUSES): boolean {
  const { statuses = [], every = [], some = [] } = effectsOf(middleware) ?? {};
  return statuses.some((status) => refusals.includes(status)) ||
    [...every, ...some].some((part) => isGuard(part, refusals));
}

/** Whether a function is there to respond: it serves files, or does not declare `next`. */
export function isResponder(given: Middleware): boolean {
  return readsRest(given) || given.length < 2;
}

/** Throws if a route's list of functions, which ends with a middleware, has a handler before that. */
export function checkHandlerIsLast(route: Scope, list: readonly Middleware[]): void {
  const endsWithGuard = isGuard(list.at(-1)!);
  const isHandler = (given: Middleware) => endsWithGuard ? isResponder(given) : given.length === 1;
  if (!list.slice(0, -1).some(isHandler)) return;

  const name = nameOf(route);
  throw new TypeError(
    `Cannot add the route ${name}: a middleware follows its handler; list the handler last`,
  );
}

/**
 * Checks the layers that were added since the last call that passed, once the routes are complete.
 *
 * @throws {TypeError} If one of our logins guards nothing, and again at each call until it does.
 */
export function checkLogins(table: RouteTable): void {
  if (table.checkedLayers === table.layers.length) return;

  for (const layer of table.layers.slice(table.checkedLayers)) {
    if (layer.source !== undefined || layer.isAmbiguous) continue;
    if (isGuard(layer.inner, LOGIN_STATUSES)) checkLogin(layer, table);
  }
  table.checkedLayers = table.layers.length;
}

function checkLogin(login: Layer, { router: { routes }, layers }: RouteTable): void {
  const scope = { method: login.method, pattern: withAllBelow(login.pattern) };
  const responds = (layer: Layer) =>
    !isGuard(layer.inner) && (layer.kind === "route" || isResponder(layer.inner)) &&
    overlaps(scope, { method: layer.method, pattern: withAllBelow(layer.pattern) });
  if (routes.length === 0 || layers.slice(login.order + 1).some(responds)) return;

  // A fallback for the whole site must not hide that a login comes after its own routes.
  const matching = routes.filter((route) => overlaps(scope, route));
  const specific = matching.filter(({ pattern }) => pattern !== "/*" || scope.pattern === "/*");
  const judged = specific.length > 0 ? specific : matching;
  const isCovered = judged.some(({ value: { parts } }) =>
    selectLayers(layers, parts.inherited, parts.position).some((layer) => isSameLayer(layer, login))
  );
  if (isCovered) return;

  const remedy = judged[0] === undefined
    ? "Correct its pattern, or register the middleware that responds there with all()"
    : `Register it before ${nameOf(judged[0])}, or give it a path`;
  throw new TypeError(
    `Cannot use the App: the middleware for "${login.pattern}" runs for no route. ${remedy}.`,
  );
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

function nameOf({ method, pattern }: Scope): string {
  return `${method === "*" ? "ALL" : method} ${pattern}`;
}
