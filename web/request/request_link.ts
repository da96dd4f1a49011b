import type { ConnectionInfo } from "../handler.ts";

/**
 * The link from a request to its context. It is apart from `Context`, which WebSockets do not need.
 */
export const CONTEXT = Symbol("context");

/** Whether a request has passed through an `App`. */
export function isLinked(request: Request): boolean {
  return (request as { [CONTEXT]?: unknown })[CONTEXT] !== undefined;
}

const CONNECTION = Symbol("connection");

type Served = Request & { [CONNECTION]?: ConnectionInfo; [CONTEXT]?: { info: ConnectionInfo } };

/** Notes a request's connection for a handler that may pass on the request alone. */
export function linkConnection(request: Served, info: ConnectionInfo): Request {
  request[CONNECTION] = info;
  return request;
}

/** The connection with which one of our servers or applications has received this very object. */
export function servedConnectionOf(request: Served): ConnectionInfo | undefined {
  return request[CONTEXT]?.info ?? request[CONNECTION];
}
