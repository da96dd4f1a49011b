/** A route takes requests from the route around it, and must not take them out of its guards. */
import { isBelow } from "./_route.ts";
import { bySpecificity, normalHost, refuses, takesHost } from "./_settings.ts";
import type { ProxyRoute } from "./options.ts";

const GUARDS = ["basicAuth", "rateLimit"] as const;

type Guard = typeof GUARDS[number];

/** A route under one of its hosts. */
interface Place {
  readonly host: string;
  readonly path: string;
  readonly route: ProxyRoute;
}

function placesOf(route: ProxyRoute): Place[] {
  const path = (route.path ?? "").replace(/\/$/, "");
  return [route.host ?? ""].flat().map((host) => ({ host: normalHost(host), path, route }));
}

/** Returns the guard of the nearest route around a place that sets or removes it. */
function guardAround(inner: Place, name: Guard, places: readonly Place[]): object | undefined {
  const outer = places.find(({ host, path }) =>
    path !== inner.path && isBelow(inner.path, path) && takesHost(host, inner.host)
  );
  if (outer === undefined || outer.route[name] === false) return undefined;
  return outer.route[name] ?? guardAround(outer, name, places);
}

/**
 * Gives each route the `basicAuth` and `rateLimit` of the routes around it, unless it sets them.
 *
 * @throws {TypeError} If a route would inherit different guards under its hosts.
 */
export function withEnclosingGuards(routes: readonly ProxyRoute[]): ProxyRoute[] {
  const places = routes.flatMap(placesOf)
    .sort((a, b) => bySpecificity([a.host, a.path], [b.host, b.path]));

  return routes.map((route) => {
    if (refuses(route)) return route;

    const guarded = { ...route };
    for (const name of GUARDS.filter((name) => route[name] === undefined)) {
      const guards = placesOf(route).map((place) => guardAround(place, name, places));
      if (new Set(guards.map((guard) => JSON.stringify(guard))).size > 1) {
        throw new TypeError(
          `Cannot use the route ${route.path}: the routes around it differ in their ${name} ` +
            `from host to host. Give it a ${name} of its own, or write a route for each host`,
        );
      }
      if (guards[0] !== undefined) Object.assign(guarded, { [name]: guards[0] });
    }
    return guarded;
  });
}
