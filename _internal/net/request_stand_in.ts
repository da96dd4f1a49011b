/** The HTTP server makes cheap stand-ins for requests. Our own code takes them, and other code may not. */

/** The method by which a stand-in for a request gives one that the platform accepts. */
export const FOR_OTHERS = Symbol("for others");

/** Returns the request, or the platform's own in place of a stand-in that it would refuse. */
export function forOthers(request: Request): Request {
  return (request as { [FOR_OTHERS]?(): Request })[FOR_OTHERS]?.() ?? request;
}

/** The lazy request behind the platform's. */
export const BEHIND = Symbol("behind");

/** The reverse of {@linkcode forOthers}. */
export function lazyBehind(request: Request): Request {
  return (request as { [BEHIND]?: Request })[BEHIND] ?? request;
}

const ownHandlers = new WeakSet<object>();

/** Marks a handler of this package, which takes a stand-in and saves making the platform's request. */
export function ownHandler<Own extends (request: Request, info: never) => unknown>(
  handler: Own,
): Own {
  ownHandlers.add(handler);
  return handler;
}

/** Whether {@linkcode ownHandler} has marked a handler. */
export function isOwnHandler(handler: object): boolean {
  return ownHandlers.has(handler);
}
