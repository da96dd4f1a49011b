/**
 * Like `AbortSignal.any()`, until it is disposed of. On Node.js 20, each call of that leaves a record
 * in its sources, which fills the heap of a program that uses one signal for all its queries.
 */
export function anySignal(
  sources: readonly AbortSignal[],
): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController();
  const abort = () => controller.abort(sources.find(({ aborted }) => aborted)!.reason);
  for (const source of sources) source.addEventListener("abort", abort);
  if (sources.some(({ aborted }) => aborted)) abort();
  return {
    signal: controller.signal,
    [Symbol.dispose]: () => sources.forEach((it) => it.removeEventListener("abort", abort)),
  };
}
