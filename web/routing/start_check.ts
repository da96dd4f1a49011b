/** Lets a server refuse an application at its start, without loading the code of applications. */

const checks = new WeakMap<object, () => void>();

/** Gives a fetch handler a function that throws if it must not serve requests. */
export function setStartCheck(handler: object, check: () => void): void {
  checks.set(handler, check);
}

/** Runs the check of a fetch handler, or of an object's `fetch`, if it has one. */
export function runStartCheck(handler: object): void {
  checks.get("fetch" in handler ? handler.fetch as object : handler)?.();
}
