/** The logins and the statuses of refusals that the middleware of a route adds to its operation. */
import type { PatternSegment } from "../routing/pattern.ts";
import { includesMethod, scopes } from "../routing/route_table.ts";
import type { Middleware } from "../context.ts";
import { type Effects, effectsOf } from "../middleware/effects.ts";
import { coverageOf } from "./coverage.ts";
import { componentName, type Json } from "./json.ts";

/** A middleware that checks a login, with its Security Scheme Object. */
export interface Login {
  middleware: Middleware;
  scheme: Json;
  optional?: boolean;
}

/** The sets of schemes, by name, of which a request needs one. */
export type Ways = readonly (readonly string[])[];

const OPEN: Ways = [[]];

/** The ways of either list, each once. */
export function either(...lists: Ways[]): Ways {
  return [...new Map(lists.flat().map((names) => [names.toSorted().join(), names])).values()];
}

function both(first: Ways, second: Ways): Ways {
  return either(first.flatMap((left) => second.map((right) => [...new Set([...left, ...right])])));
}

/** Whether any of the ways has a login. */
export function hasLogin(ways: Ways): boolean {
  return ways.some((names) => names.length > 0);
}

/** The Security Scheme Objects of a document. */
export class SecuritySchemes {
  /** The schemes by name. */
  readonly schemes: Record<string, Json> = {};
  readonly logins: readonly Login[];

  constructor(logins: readonly Login[]) {
    this.logins = logins;
  }

  /** Adds a scheme, and returns its name. */
  add(scheme: Json): string {
    const stem = componentName(scheme.scheme ?? scheme.name ?? scheme.type, "login");
    for (let number = 1;; number++) {
      const name = number === 1 ? stem : `${stem}${number}`;
      if (!Object.hasOwn(this.schemes, name)) this.schemes[name] = scheme;
      if (JSON.stringify(this.schemes[name]) === JSON.stringify(scheme)) return name;
    }
  }
}

/** The middleware in front of one form of a route. */
export class Guards {
  /** The statuses that it can give in the handler's place. */
  readonly statuses = new Set<number>();
  readonly ways: Ways;
  readonly #method: string;
  readonly #form: readonly PatternSegment[];
  readonly #schemes: SecuritySchemes;

  constructor(
    method: string,
    form: readonly PatternSegment[],
    middleware: readonly object[],
    schemes: SecuritySchemes,
  ) {
    this.#method = method;
    this.#form = form;
    this.#schemes = schemes;
    this.ways = this.#throughAll(middleware);
  }

  #throughAll(middleware: readonly object[]): Ways {
    return middleware.reduce<Ways>((ways, entry) => both(ways, this.#through(entry)), OPEN);
  }

  #through(middleware: object): Ways {
    const scope = scopes.get(middleware as Middleware);
    if (scope !== undefined) {
      const coverage = coverageOf(scope.pattern, this.#form);
      if (coverage === "none" || !includesMethod(scope, this.#method)) return OPEN;
      return either(coverage === "some" ? OPEN : [], this.#through(scope.inner));
    }

    const effects = effectsOf(middleware) ?? {};
    this.#addStatuses(effects);

    const login = this.#schemes.logins.find((given) => given.middleware === middleware);
    if (login === undefined) return this.#waysOf(effects);

    // A combination is described by its entry, but its parts still have their statuses.
    this.#addStatusesOfParts(effects);
    return either(login.optional ? OPEN : [], [[this.#schemes.add(login.scheme)]]);
  }

  #addStatuses({ appliesTo, statuses = [] }: Effects): void {
    if (appliesTo?.(this.#method) === false) return;
    for (const status of statuses) this.statuses.add(status);
  }

  #addStatusesOfParts({ every = [], some = [] }: Effects): void {
    for (const part of [...every, ...some]) {
      const effects = effectsOf(part) ?? {};
      this.#addStatuses(effects);
      this.#addStatusesOfParts(effects);
    }
  }

  #waysOf({ scheme, some, every = [], except = [] }: Effects): Ways {
    if (scheme) return [[this.#schemes.add({ type: "http", scheme })]];
    if (scheme === null) {
      throw new TypeError(
        'Cannot describe jwtAuth(): only its "token" function knows where the token is. ' +
          'List the middleware in the option "logins" of openApi()',
      );
    }

    if (some !== undefined) {
      // An alternative without a known login is one that the document cannot tell a client of.
      const known = some.map((entry) => this.#through(entry)).filter(hasLogin);
      return known.length > 0 ? either(...known) : OPEN;
    }

    // Where only some paths are exempt, the login is described as for the others.
    const patterns = except.filter((entry) => typeof entry === "string");
    if (patterns.some((pattern) => coverageOf(pattern, this.#form) === "all")) return OPEN;
    return either(patterns.length < except.length ? OPEN : [], this.#throughAll(every));
  }
}
