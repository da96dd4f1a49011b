/** A view of a context with the members that Hono's type declarations give its own. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Context } from "../context.ts";
import { validatedData } from "../request/request_members.ts";
import { describesBody } from "../response/staged_headers.ts";

/** One call of a function that was written for Hono. */
export interface HonoCall {
  readonly handler: object;
  /** The pattern that it was registered for, unless a route lists it. */
  readonly pattern: string | undefined;
  hasDescended: boolean;
  /** The error with which the layers below have failed. */
  failure: { readonly error: unknown } | undefined;
}

/** The state that all adapted functions of a request share. */
interface Shared {
  renderer?: (...content: unknown[]) => unknown;
  layout?: unknown;
}

const sharedStates = new WeakMap<Context, Shared>();

/** Makes the context for one call. */
export function createHonoContext(c: Context, call: HonoCall): unknown {
  const shared = () => getOrInsert(sharedStates, c, (): Shared => ({}));
  const request = overlay(() => c.req, createRequestMembers(c, call));

  return overlay(() => c, {
    req: request,
    get error() {
      return call.failure?.error;
    },
    set error(error: unknown) {
      // The failure itself stays, since outer middleware may have to roll back.
      Object.defineProperty(this, "error", { value: error, writable: true });
    },
    get env() {
      // Under `Deno.serve()`, Hono has the connection there.
      return Object.hasOwn(c, "env") ? c.env : c.info.env ?? c.info;
    },
    set env(env) {
      c.env = env;
    },
    get res() {
      return c.res;
    },
    set res(response: Response | undefined) {
      c.res = response && c.hasRes ? withHeadersOf(c.res, response) : response;
    },
    setRenderer: (renderer: NonNullable<Shared["renderer"]>) => void (shared().renderer = renderer),
    render(...content: unknown[]) {
      const { renderer } = shared();
      return renderer === undefined ? c.html(content[0] as string) : renderer(...content);
    },
    setLayout: (layout: unknown) => shared().layout = layout,
    getLayout: () => shared().layout,
  });
}

function createRequestMembers(c: Context, call: HonoCall): object {
  const { handler, pattern = c.pattern ?? "/*" } = call;
  const routes = [{ basePath: "/", method: "ALL", path: pattern, handler }];
  if (c.pattern !== undefined) {
    routes.push({ basePath: "/", method: c.method, path: c.pattern, handler: respond });
  }
  const currentIndex = () => call.hasDescended ? routes.length - 1 : 0;

  return {
    bodyCache: {},
    matchedRoutes: routes,
    [MATCH_RESULT]: [routes.map((route) => [[route.handler, route], c.params])],
    get routeIndex() {
      return currentIndex();
    },
    get routePath() {
      return routes[currentIndex()]!.path;
    },
    addValidatedData(target: string, data: unknown) {
      getOrInsert(validatedData, c, () => new Map()).set(target, data);
    },
  };
}

/** Stands for the route's handler in the list of matched routes. */
function respond(c: Context): Response {
  return c.res;
}

/**
 * Stands for the key under which `hono/route` asks a request for its routes. Hono does not export it,
 * but it is the only symbol in the declaration of its request, and has no description.
 */
const MATCH_RESULT = Symbol("matchResult");

/** Puts members in front of an object. Its methods stay bound to it, as Hono's are. */
function overlay(getBase: () => object, members: object): object {
  return new Proxy(members, {
    get(_members, key) {
      const name = typeof key === "symbol" && !key.description ? MATCH_RESULT : key;
      if (Object.hasOwn(members, name)) return Reflect.get(members, name);

      const base = getBase();
      const value = Reflect.get(base, key);
      return typeof value === "function" ? value.bind(base) : value;
    },
    set: (_members, key, value) =>
      Reflect.set(Object.hasOwn(members, key) ? members : getBase(), key, value),
    has: (_members, key) => key in members || key in getBase(),
  });
}

/** Gives a response the headers of the one that it replaces, except those about the old body. */
function withHeadersOf(replaced: Response, response: Response): Response {
  const kept = [...replaced.headers]
    .filter(([name]) => !describesBody(name) && !response.headers.has(name));
  if (kept.length === 0 || response.status === 101) return response;

  const merged = new Response(response.body, response);
  for (const [name, value] of kept) merged.headers.append(name, value);
  return merged;
}
