/**
 * Settles like the promise, or rejects with the signal's reason as soon as that has aborted. The work
 * behind the promise goes on, and its later failure is not an unhandled rejection.
 */
export function abortable<Result>(
  promise: Promise<Result>,
  signal: AbortSignal | null | undefined,
): Promise<Result> {
  if (!signal) return promise;
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
