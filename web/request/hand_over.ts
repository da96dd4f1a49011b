/** Passing a request to other people's code, which needs one that the platform accepts. */
import type { ConnectionInfo, Handler } from "../handler.ts";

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
export function ownHandler<Own extends Handler>(handler: Own): Own {
  ownHandlers.add(handler);
  return handler;
}

/** Calls a handler. One that is not ours gets the platform's request, and the host's own arguments. */
export function callHandler(
  handler: Handler | { fetch: Handler },
  request: Request,
  info: ConnectionInfo,
): Response | Promise<Response> {
  const owner = typeof handler === "function" ? undefined : handler;
  const respond = typeof handler === "function" ? handler : handler.fetch;
  if (ownHandlers.has(respond)) return respond(request, info);
  if (info.env === undefined) return respond.call(owner, forOthers(request), info);
  return Reflect.apply(respond, owner, [forOthers(request), info.env, info.executionCtx]);
}
