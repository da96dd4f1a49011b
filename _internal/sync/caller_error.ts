/**
 * Errors that are due to where a call was made, such as inside a transaction. If a shared call
 * fails with one, the callers that only joined it should try for themselves.
 */
const marked = /* @__PURE__ */ new WeakSet<object>();

/** Marks an error as its caller's own, and returns it. */
export function asCallerError<Failure extends Error>(error: Failure): Failure {
  marked.add(error);
  return error;
}

/** Tells whether {@linkcode asCallerError} has marked an error. */
export function isCallerError(error: unknown): boolean {
  return marked.has(error as object);
}
