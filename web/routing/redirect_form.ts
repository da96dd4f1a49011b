/** Middleware that adds its headers to the redirect of a trailing slash, although it is in a group. */
import type { Middleware } from "../context.ts";

/** Gives a middleware the form that runs for such a redirect, if there is one, and returns it. */
export function withRedirectForm(middleware: Middleware, form: Middleware | undefined): Middleware {
  return Object.assign(middleware, form && { "~redirect": form });
}

/** Returns the form for a redirect. Most middleware has none, so that it runs once, for the route. */
export function redirectFormOf(middleware: object): Middleware | undefined {
  return Reflect.get(middleware, "~redirect");
}
