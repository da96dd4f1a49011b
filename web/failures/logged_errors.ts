/** Errors that were already logged, so that an application and its server log each only once. */

const reported = new WeakSet<object>();

/** Remembers that an error was logged. */
export function markReported(error: unknown): void {
  if (typeof error === "object" && error !== null) reported.add(error);
}

/** Whether an error was logged. */
export function isReported(error: unknown): boolean {
  return typeof error === "object" && error !== null && reported.has(error);
}
