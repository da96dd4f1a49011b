/**
 * Aborts a request of the platform that was made without a signal, so that `fetch(request)` and copies
 * of it end too. On Node.js, giving a request a signal costs a listener, a `WeakRef` and a finalizer,
 * twice as much as all the rest of it, and few requests are ever aborted.
 */

/** Tells the copies of a request, present and future, that it is aborted. See {@linkcode canAbortLater}. */
export function abortLater(request: Request, reason: unknown): void {
  const signal: AbortSignal = Reflect.get(Request.prototype, "signal", request);
  if (signal.aborted) return;
  Object.defineProperties(signal, { aborted: { value: true }, reason: { value: reason } });
  signal.dispatchEvent(new Event("abort"));
}

let isPossible: boolean | undefined;

/** Whether the platform follows a signal by its event and properties, as `abortLater()` needs. */
export function canAbortLater(): boolean {
  if (isPossible !== undefined) return isPossible;
  const reason = new Error("a probe");
  const request = new Request("http://localhost/");
  const earlyCopy = new Request(request);
  abortLater(request, reason);

  return isPossible = [earlyCopy, new Request(request)]
    .every(({ signal }) => AbortSignal.any([signal]).reason === reason);
}
