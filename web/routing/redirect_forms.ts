import type { Middleware } from "../context.ts";

/**
 * What runs in place of a group's middleware for the redirect of a trailing slash. Only `cors()` and
 * its wrappers have such a form, so that all other middleware runs once, for the route.
 */
export const redirectForms: WeakMap<object, Middleware> = new WeakMap();
