import type { Middleware } from "../context.ts";

/**
 * Passes every request on: `c.req.parseBody()` needs no middleware.
 *
 * @see {@linkcode cookies} for an example.
 *
 * @category Middleware
 */
export function forms(): Middleware {
  return (_, next) => next();
}

/**
 * Passes every request on: `c.stream()`, `c.sse()` and `c.attachment()` need no middleware.
 *
 * @see {@linkcode cookies} for an example.
 *
 * @category Middleware
 */
export function streaming(): Middleware {
  return (_, next) => next();
}
