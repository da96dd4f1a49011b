/** Cancellation for the package's own listeners, which makes an `AbortSignal` only on demand. */
import { boundAbortController } from "../../_internal/async_context.ts";

type Listener = () => void;

/** The controller and the signal in one. Listeners must not throw. */
export class LazySignal {
  aborted = false;
  reason: unknown;
  #listeners: readonly Listener[] | undefined;
  #controller: AbortController | undefined;

  /** The platform's signal, which aborts together with this one. */
  get native(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = boundAbortController();
      if (this.aborted) this.#controller.abort(this.reason);
    }
    return this.#controller.signal;
  }

  addEventListener(_type: "abort", listener: Listener): void {
    this.#listeners = this.#listeners === undefined ? [listener] : [...this.#listeners, listener];
  }

  removeEventListener(_type: "abort", listener: Listener): void {
    this.#listeners = this.#listeners?.filter((other) => other !== listener);
  }

  abort(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;

    for (const listener of this.#listeners ?? []) {
      // An earlier listener may have removed it.
      if (this.#listeners!.includes(listener)) listener();
    }
    this.#controller?.abort(reason);
  }
}

/** Returns a signal that the platform's functions accept. */
export function nativeSignal(signal: AbortSignal | LazySignal): AbortSignal {
  return signal instanceof LazySignal ? signal.native : signal;
}
