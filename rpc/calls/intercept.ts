/** Runs one interceptor, on either side of a call. */

/**
 * Runs an interceptor around `next`. If it calls `next()` and returns nothing, the outcome of that
 * call stands, so a forgotten `return` or `await` drops neither a result nor an error.
 */
export function intercept<Call, Result>(
  interceptor: (call: Call, next: () => Result) => unknown,
  call: Call,
  next: () => Result,
): unknown {
  let latest: Result | undefined;
  let failure: { readonly error: unknown } | undefined;

  function passOn(replacement: unknown): unknown {
    if (replacement !== undefined) return replacement;
    if (failure !== undefined) throw failure.error;
    return latest;
  }

  const returned = interceptor(call, () => {
    failure = undefined;
    try {
      latest = next();
    } catch (error) {
      failure = { error };
      throw error;
    }
    // It may fail before anybody waits for it, which would end the process.
    if (latest instanceof Promise) latest.catch(() => {});
    return latest;
  });

  const isPending = typeof (returned as PromiseLike<unknown> | undefined)?.then === "function";
  return isPending && returned !== latest
    ? (returned as PromiseLike<unknown>).then(passOn)
    : passOn(returned);
}
