import type { Middleware, MiddlewareWith, RouteHandler } from "../context.ts";
import { patternForms } from "../routing/prefixed.ts";
import { createHonoContext, type HonoCall } from "./_hono_context.ts";

/**
 * Adapts a middleware that was written for Hono. Its `next()` resolves even if a handler throws:
 * `c.res` is then the error's response, and `c.error` the error. `c.env` and the matched route are
 * as on Hono too. The handlers behind a validator read its result with `c.req.valid()`.
 *
 * Middleware further out still sees its own `next()` reject, so a transaction rolls back. A handler
 * can be adapted too, such as one that calls `routePath(c)` of `hono/route`.
 *
 * @throws {TypeError} If the middleware is not a function.
 *
 * @example
 * ```ts
 * import { App, fromHono, HttpError } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().use(fromHono(async (c, next) => {
 *   await next();
 *   c.header("x-status", String(c.res.status));
 * }));
 * app.get("/", () => Promise.reject(new HttpError(403)));
 *
 * assertEquals((await app.request("/")).headers.get("x-status"), "403");
 * ```
 *
 * @category Middleware
 */
export function fromHono<Given extends HonoFunction>(
  given: Given,
): Parameters<Given>["length"] extends 0 | 1 ? RouteHandler
  : MiddlewareWith<ValidatedBy<Parameters<Given>[0]>>;
export function fromHono(given: HonoFunction): Middleware {
  if (typeof given !== "function") {
    throw new TypeError("Cannot use fromHono(): it needs a middleware or a handler");
  }

  const adapted = adapt(given, undefined);
  patternForms.set(adapted, (pattern) => adapt(given, pattern));
  return adapted;
}

/**
 * A middleware or a handler of Hono.
 *
 * @internal
 */
// deno-lint-ignore no-explicit-any
type HonoFunction = (context: any, next: () => Promise<void>) => unknown;

/**
 * The marks for `c.req.valid()` of the data that a validator's context declares.
 *
 * @internal
 */
type ValidatedBy<HonoContext> = 0 extends 1 & HonoContext ? unknown
  : HonoContext extends { req: { valid(target: infer Target extends string): infer Data } }
    ? { [Name in Target as `~valid ${Name}`]: Data }
  : unknown;

function adapt(given: HonoFunction, pattern: string | undefined): Middleware {
  const adapted: Middleware = async (c, next) => {
    const call: HonoCall = { handler: given, pattern, hasDescended: false, failure: undefined };
    const result = await given(createHonoContext(c, call), async () => {
      call.hasDescended = true;
      try {
        // In the place of a route's handler, there is nothing below.
        if (next === undefined) c.res = await c.notFound();
        else await next();
      } catch (error) {
        call.failure = { error };
        c.res = await c.errorResponse(error);
      }
    });

    // The context keeps the error's response, with the changes that the middleware has made.
    if (call.failure !== undefined) throw call.failure.error;
    return result instanceof Response && !c.hasRes ? result : undefined;
  };

  // Routes tell a handler from a middleware by its number of parameters.
  return Object.defineProperty(adapted, "length", { value: given.length });
}
