/** Middleware that needs to know the prefix that `group()` or `route()` puts it below. */

/** Gives a middleware the function that makes its form for a further prefix, and returns it. */
export function withPrefixedForm<Given extends object>(
  middleware: Given,
  make: (prefix: string) => Given,
): Given {
  return Object.assign(middleware, { "~prefixed": make });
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
