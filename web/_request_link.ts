/**
 * The link from a request to its context. It is apart from `Context`, which WebSockets do not need.
 */
export const CONTEXT = Symbol("context");

/** Whether a request has passed through an `App`. */
export function isLinked(request: Request): boolean {
  return (request as { [CONTEXT]?: unknown })[CONTEXT] !== undefined;
}
