/** The other forms that middleware takes when `group()` or `route()` puts it below a prefix. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Middleware } from "../context.ts";

/**
 * The form of a group's middleware that runs for the redirect of a trailing slash. Only `cors()` and
 * its wrappers have such a form, so that all other middleware runs once, for the route.
 */
export const redirectForms: WeakMap<object, Middleware> = new WeakMap();

/** Gives a middleware the function that makes its form for a further prefix, and returns it. */
export function withPrefixedForm<Given extends object>(
  middleware: Given,
  make: (prefix: string) => Given,
): Given {
  // Parts on one prefix get the same form, so that it runs once.
  const forms = new Map<string, Given>();
  const formAt = (prefix: string) => getOrInsert(forms, prefix, () => make(prefix));
  return Object.assign(middleware, { "~prefixed": formAt });
}

/** Whether a middleware has another form below a prefix. */
export function hasPrefixedForm(middleware: object): boolean {
  return "~prefixed" in middleware;
}

/** Returns a middleware's form below a prefix, which for most is the middleware itself. */
export function prefixed<Given>(middleware: Given, prefix: string): Given {
  const make = (middleware as { "~prefixed"?(prefix: string): Given } | undefined)?.["~prefixed"];
  return make && prefix ? make(prefix) : middleware;
}

/** Makes the form of a middleware that knows the pattern which it was registered for. */
export const patternForms: WeakMap<object, (pattern: string) => Middleware> = new WeakMap();

/** Returns a middleware's form for a pattern, which for most is the middleware itself. */
export function atPattern(middleware: Middleware, pattern: string): Middleware {
  return patternForms.get(middleware)?.(pattern) ?? middleware;
}
