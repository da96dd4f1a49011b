import { ACCEPT } from "../request/request_link.ts";
import { withSlashesDecoded } from "../routing/route_table.ts";
import type { Context, Middleware, MiddlewareWith, Next } from "../context.ts";
import { HttpError } from "../http_error.ts";
import type { ProvidedBy } from "../routing/route_types.ts";
import { hasPrefixedForm, prefixed, redirectForms, withPrefixedForm } from "../routing/prefixed.ts";
import { Router } from "../router.ts";
import { withEffects } from "./effects.ts";

/**
 * A test of a request. In the place of a middleware, `true` admits the request and `false` refuses
 * it.
 *
 * @category Middleware
 */
export type RequestCondition = (context: Context) => boolean | Promise<boolean>;

/**
 * A middleware or a {@linkcode RequestCondition}. Unlike their union, it gives a function's
 * parameters their types.
 *
 * @category Middleware
 */
export type MiddlewareOrCondition = (
  ...args: Parameters<Middleware>
) => ReturnType<Middleware> | ReturnType<RequestCondition>;

/** Runs a middleware, or a condition in its place. */
async function runEntry(
  entry: MiddlewareOrCondition,
  c: Context,
  next: Next,
): Promise<Response | void> {
  const result = await entry(c, next);
  if (result === false) throw new HttpError(403);
  return result === true ? await next() : result;
}

/** A function without the parameter `next` is a condition, which refuses with 403. */
function refusalsOf(middleware: readonly MiddlewareOrCondition[]): number[] {
  return middleware.some((entry) => entry.length < 2) ? [403] : [];
}

/** Passes a prefix on to the entries of a combination, if any of them needs it. */
function combining(
  entries: readonly MiddlewareOrCondition[],
  combine: (...entries: MiddlewareOrCondition[]) => Middleware,
  combined: Middleware,
): Middleware {
  if (!entries.some(hasPrefixedForm)) return combined;
  return withPrefixedForm(
    combined,
    (prefix) => combine(...entries.map((entry) => prefixed(entry, prefix))),
  );
}

function checkAll(owner: string, middleware: readonly unknown[]): void {
  if (middleware.length > 0 && middleware.every((entry) => typeof entry === "function")) return;
  throw new TypeError(`Cannot use ${owner}: it needs middleware, and each has to be a function`);
}

/**
 * Admits a request if any of several middlewares does, such as a session or a token. They are tried in order;
 * one that throws or answers by itself before it calls `next()` has refused. The last refusal is the
 * response.
 *
 * @example
 * ```ts
 * import { App, basicAuth, bearerAuth, some } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(some(bearerAuth({ token: "secret" }), basicAuth({ users: { ada: "lovelace" } })));
 * app.get("/", (c) => c.text("in"));
 *
 * const headers = { authorization: `Basic ${btoa("ada:lovelace")}` };
 * assertEquals((await app.request("/", { headers })).status, 200);
 * assertEquals((await app.request("/")).status, 401);
 * ```
 *
 * @throws {TypeError} If there is no middleware.
 *
 * @category Middleware
 */
export function some(...middleware: MiddlewareOrCondition[]): Middleware {
  checkAll("some()", middleware);
  const combined = withEffects<Middleware>(
    { some: middleware, statuses: refusalsOf(middleware) },
    async (c, next) => {
      let refusal: { response: Response | undefined; error: unknown } | undefined;
      for (const entry of middleware) {
        let isIn = false;
        try {
          const response = await runEntry(entry, c, () => {
            isIn = true;
            return next();
          });
          if (isIn) return response ?? c.res;
          refusal = { response: response ?? undefined, error: undefined };
        } catch (error) {
          if (isIn) throw error;
          refusal = { response: undefined, error };
        }
      }
      if (refusal!.response !== undefined) return refusal!.response;
      throw refusal!.error;
    },
  );
  return combining(middleware, some, combined);
}

/**
 * Combines middleware into one that runs them in order, for use in {@linkcode some} and
 * {@linkcode except}.
 *
 * @throws {TypeError} If there is no middleware.
 *
 * @example
 * ```ts
 * import { App, bearerAuth, every, except, requestId } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(except("/health", every(requestId(), bearerAuth({ token: "secret" }))));
 * app.get("/users", (c) => c.json([]));
 * assertEquals((await app.request("/users")).status, 401);
 * ```
 *
 * @category Middleware
 */
export function every<List extends MiddlewareOrCondition[]>(
  ...middleware: List
): MiddlewareWith<ProvidedBy<List>> {
  checkAll("every()", middleware);
  const run = (c: Context, index: number, next: Next): Promise<Response> => {
    if (index === middleware.length) return next();
    const inner = () => run(c, index + 1, next);
    return runEntry(middleware[index]!, c, inner).then((response) => c[ACCEPT](response ?? c.res));
  };
  const combined: Middleware = (c, next) => run(c, 0, next);
  const forms = middleware.flatMap((entry) => redirectForms.get(entry) ?? []);
  if (forms.length > 0) redirectForms.set(combined, every(...forms));

  const effects = { every: middleware, statuses: refusalsOf(middleware) };
  return combining(middleware, every, withEffects(effects, combined)) as MiddlewareWith<
    ProvidedBy<List>
  >;
}

/**
 * Runs middleware for all requests except those whose path matches one of the patterns, or for
 * which the function returns `true`.
 *
 * @example
 * ```ts
 * import { App, bearerAuth, except } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(except(["/health", "/public/*"], bearerAuth({ token: "secret" })));
 * app.get("/health", (c) => c.text("fine"));
 * assertEquals((await app.request("/health")).status, 200);
 * assertEquals((await app.request("/other")).status, 401);
 * ```
 *
 * A pattern stands for the whole path, also below `group()` or `route()`. One that begins with `./`,
 * such as `./health`, is relative to that prefix.
 *
 * @throws {TypeError} If there is no middleware.
 * @throws {RoutePatternError} If a pattern is malformed.
 *
 * @category Middleware
 */
export function except(
  condition: string | RequestCondition | readonly (string | RequestCondition)[],
  ...middleware: Middleware[]
): Middleware {
  checkAll("except()", middleware);
  return exceptBelow("", [condition].flat(), every(...middleware));
}

function isRelative(condition: string | RequestCondition): condition is string {
  return typeof condition === "string" && condition.startsWith("./");
}

function exceptBelow(
  prefix: string,
  given: readonly (string | RequestCondition)[],
  inner: Middleware,
): Middleware {
  const conditions = given.map((entry) => isRelative(entry) ? prefix + entry.slice(1) : entry);
  const router = new Router<true>({ trailingSlash: "ignore" });
  const tests: RequestCondition[] = [];
  for (const entry of conditions) {
    if (typeof entry === "function") tests.push(entry);
    else router.add("*", entry === "*" ? "/*" : entry, true);
  }

  const hasPatterns = router.routes.length > 0;
  const isExempt = (path: string) => router.match("*", path) !== undefined;
  const combined = withEffects<Middleware>(
    { every: [inner], except: conditions },
    async (c, next) => {
      if (hasPatterns && isExempt(c.path) && isExempt(withSlashesDecoded(c.path))) {
        return await next();
      }
      for (const test of tests) {
        if (await test(c) === true) return await next();
      }
      return await inner(c, next);
    },
  );

  // A condition of the application's may count requests, so a redirect does not ask it.
  const form = tests.length === 0 ? redirectForms.get(inner) : undefined;
  if (form) redirectForms.set(combined, exceptBelow(prefix, given, form));

  if (!given.some(isRelative) && !hasPrefixedForm(inner)) return combined;
  return withPrefixedForm(
    combined,
    (outer) => exceptBelow(outer + prefix, given, prefixed(inner, outer)),
  );
}
