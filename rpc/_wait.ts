import { RpcError } from "./rpc_error.ts";

/** The longest delay that a timer takes. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/** Waits, at most until the signal aborts; never rejects. */
export function wait(timeMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, Math.min(timeMs, MAX_TIMER_MS));
    signal?.addEventListener("abort", done, { once: true });
  });
}

/** A signal that aborts with the controller, or with the caller's signal if there is one. */
export function eitherSignal(
  controller: AbortController,
  signal: AbortSignal | undefined,
): AbortSignal {
  return signal === undefined ? controller.signal : AbortSignal.any([controller.signal, signal]);
}

/** Waits for a connection no longer than the call that needs it may take. */
export async function connectedWithin<T>(
  connecting: Promise<T>,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<T> {
  const done = new AbortController();
  const late = wait(timeoutMs, eitherSignal(done, signal)).then(() => {
    signal.throwIfAborted();
    throw new RpcError("timeout", "The call timed out while connecting", { notStarted: true });
  });
  try {
    return await Promise.race([connecting, late]);
  } finally {
    done.abort();
  }
}
