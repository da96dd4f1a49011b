import type { ConnectionInfo } from "../handler.ts";

/**
 * The link from a request to its context. It is apart from `Context`, which WebSockets do not need.
 */
export const CONTEXT = Symbol("context");

// The keys of the methods of `Context` that only this package calls.
export const ACCEPT: unique symbol = Symbol("accept");
export const DESCEND: unique symbol = Symbol("descend");
export const DROP: unique symbol = Symbol("drop");
export const WATCH: unique symbol = Symbol("watch");
export const NOTE_ERROR: unique symbol = Symbol("noteError");
export const CALL_WATCHER: unique symbol = Symbol("callWatcher");
export const HAND_OVER: unique symbol = Symbol("handOver");
export const END_BODIES: unique symbol = Symbol("endBodies");
export const CLEAR_DEADLINE: unique symbol = Symbol("clearDeadline");

/** Whether a request has reached an application, which carries out upgrades after its middleware. */
export function defersUpgrades(request: Request): boolean {
  return (request as { [CONTEXT]?: object })[CONTEXT] !== undefined;
}

const CONNECTION = Symbol("connection");

type Served = Request & { [CONNECTION]?: ConnectionInfo; [CONTEXT]?: { info: ConnectionInfo } };

/** Notes a request's connection for a handler that may pass on the request alone. */
export function linkConnection(request: Served, info: ConnectionInfo): Request {
  request[CONNECTION] = info;
  return request;
}

/** The connection with which this very object was given to a handler that is not ours. */
export function linkedConnectionOf(request: Served): ConnectionInfo | undefined {
  return request[CONNECTION];
}

/** The connection with which one of our servers or applications has received this very object. */
export function servedConnectionOf(request: Served): ConnectionInfo | undefined {
  return request[CONTEXT]?.info ?? request[CONNECTION];
}
