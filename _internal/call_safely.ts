/**
 * Calls a user's callback for which nobody waits. What it throws or rejects with goes to `onError`,
 * and so never becomes an uncaught error, which would end the process. A failure of `onError` is dropped.
 */
export function callSafely(callback: () => unknown, onError?: (error: unknown) => unknown): void {
  try {
    const result = callback() as Partial<PromiseLike<unknown>> | null | undefined;
    if (typeof result?.then === "function") {
      result.then(undefined, (error) => report(error, onError));
    }
  } catch (error) {
    report(error, onError);
  }
}

function report(error: unknown, onError: ((error: unknown) => unknown) | undefined): void {
  if (onError !== undefined) callSafely(() => onError(error));
}
