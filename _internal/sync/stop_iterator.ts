import { callSafely } from "../call_safely.ts";

/**
 * Tells an iterator that no more is wanted, without waiting for it and whatever it throws.
 * `pending` is the result of its latest `next()`.
 */
export function stopIterator(
  iterator: AsyncIterator<unknown> | Iterator<unknown>,
  pending: unknown,
): void {
  const stop = () => callSafely(() => iterator.return?.());
  if (Reflect.get(iterator, Symbol.toStringTag) !== "AsyncGenerator") return stop();

  // A busy generator would queue the call, and Deno then runs its `finally` in no async context.
  Promise.resolve(pending).then(stop, stop);
}
