/**
 * Tells an iterator that no more is wanted. Resolves when it has stopped, whatever it throws.
 * `pending` is the result of its latest `next()`.
 */
export function stopIterator(
  iterator: AsyncIterator<unknown> | Iterator<unknown>,
  pending: unknown,
): Promise<unknown> {
  const stop = () => new Promise((resolve) => resolve(iterator.return?.())).catch(() => {});
  if (Reflect.get(iterator, Symbol.toStringTag) !== "AsyncGenerator") return stop();

  // A busy generator would queue the call, and Deno then runs its `finally` in no async context.
  return Promise.resolve(pending).then(stop, stop);
}
