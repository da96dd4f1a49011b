/** The routes of one configuration, and the choice among them. */
import { HttpError, normalizePath } from "../internal.ts";
import type { Call } from "./_call.ts";
import { withEnclosingGuards } from "./_enclosing_guards.ts";
import type { Environment } from "./_environment.ts";
import { FieldChanges } from "./_fields.ts";
import { SharedGuards } from "./_guards.ts";
import { refuseIdleRoute } from "./_idle_routes.ts";
import { isBelow, Route } from "./_route.ts";
import {
  bySpecificity,
  checkedRoutesOf,
  inRoute,
  refuses,
  routesOf,
  takesHost,
} from "./_settings.ts";
import type { ReverseProxyOptions } from "./options.ts";

/** A route under one of its hosts. */
interface Row {
  readonly host: string;
  readonly path: string;
  readonly lenientPath: string;
  readonly route: Route;
}

/** A path as the most lenient servers read it: decoded, without `;parameters`, in any case. */
function lenient(path: string): string {
  return path.replace(/%[2-7][\da-f]/gi, decodeURIComponent).replace(/;[^/]*/g, "")
    .replace(/[/\\]+/g, "/").toLowerCase();
}

export class RouteTable {
  /** For responses that belong to no route. */
  readonly responseHeaders: FieldChanges;
  readonly routes: readonly Route[];
  readonly #guards: SharedGuards;
  readonly #rows: readonly Row[];
  readonly #hasHosts: boolean;
  readonly #hasGuardedPaths: boolean;

  constructor(
    routes: readonly Route[] = [],
    guards = new SharedGuards(),
    responseHeaders = new FieldChanges("response"),
  ) {
    this.routes = routes;
    this.#guards = guards;
    this.responseHeaders = responseHeaders;
    this.#rows = routes.flatMap((route) => {
      const { hosts, path } = route.settings;
      return hosts.map((host) => ({ host, path, lenientPath: lenient(path), route }));
    }).sort((a, b) => bySpecificity([a.host, a.path], [b.host, b.path]));
    this.#hasHosts = this.#rows.some(({ host }) => host !== "");
    this.#hasGuardedPaths = this.#rows.some(({ path }) => path !== "") &&
      routes.some(({ settings }) => settings.basicAuth || settings.rateLimit || refuses(settings));
  }

  /**
   * Makes the table of new options. It starts nothing.
   *
   * @throws {TypeError | RangeError} For the first option that is invalid.
   */
  successor(options: ReverseProxyOptions, environment: Environment): RouteTable {
    const guards = this.#guards.successor();
    const all = routesOf({ ...options, routes: withEnclosingGuards(checkedRoutesOf(options)) });
    all.forEach(refuseIdleRoute);
    const routes = all.map((settings) =>
      inRoute(settings.name, () => new Route(settings, environment, guards))
    );
    return new RouteTable(routes, guards, new FieldChanges("response", options.responseHeaders));
  }

  named(name: string): Route | undefined {
    return this.routes.find((route) =>
      route.name === name || (name !== "" && route.name === `${name}/`)
    );
  }

  find(hostname: string, path: string, form: "path" | "lenientPath" = "path"): Route | undefined {
    for (const row of this.#rows) {
      if (isBelow(path, row[form]) && takesHost(row.host, hostname)) return row.route;
    }
    return undefined;
  }

  /** @throws {HttpError} 400 if an upstream could read the path as one behind another route's guard. */
  routeOf(call: Call): Route | undefined {
    const hostname = this.#hasHosts ? call.hostname : "";
    const route = this.find(hostname, call.path);
    if (route === undefined || route.local !== undefined || !this.#hasGuardedPaths) return route;
    const own = route.settings;
    const sent = lenient(own.preservePath ? call.rawPath : call.path);
    const normalized = normalizePath(sent);
    for (const path of [sent, normalized]) {
      const other = this.find(hostname, path, "lenientPath") ?? route;
      if (refuses(other.settings)) {
        // A configuration may refuse `/Docs` and serve `/docs`.
        const hasOwnRoute = sent === normalized && other.settings.path !== own.path &&
          lenient(other.settings.path) === lenient(own.path);
        if (!hasOwnRoute) return other;
      }

      const { basicAuth, rateLimit } = other.settings;
      if (
        (basicAuth && basicAuth !== own.basicAuth) || (rateLimit && rateLimit !== own.rateLimit)
      ) {
        throw new HttpError(400, "Ambiguous path");
      }
    }
    return route;
  }
}
