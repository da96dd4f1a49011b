/** Counts the callbacks that may outlive their connections: of streams, WebSockets and HTTP/2 requests. */
import { deadline } from "../../_internal/time.ts";

const byClosingSignal = new WeakMap<AbortSignal, RunningHandlers>();

/** One server's handlers. It holds none of them, so a handler that never ends can be collected. */
export class RunningHandlers {
  #count = 0;
  #hasProgressed = false;
  #onEmpty: (() => void) | undefined;

  /** `closing` is the signal that the server gives its requests as `info.closing`. */
  constructor(closing: AbortSignal) {
    byClosingSignal.set(closing, this);
  }

  /** Returns the handlers of a request's server, if that is one of this package. */
  static of(closing: AbortSignal | undefined): RunningHandlers | undefined {
    return closing && byClosingSignal.get(closing);
  }

  /** The number of handlers that have not ended. */
  get count(): number {
    return this.#count;
  }

  /** Counts a handler until its result settles. A failure is left for the caller to report. */
  add<Result>(result: Result): Result {
    if (!(result instanceof Promise)) return result;

    const end = (): void => {
      if (--this.#count === 0) this.#onEmpty?.();
    };
    this.#count++;
    result.then(end, end);
    return result;
  }

  /** Notes that a handler has taken a queued message, so it is not stuck. */
  noteProgress(): void {
    this.#hasProgressed = true;
  }

  /**
   * Waits until all have ended or `leftMs()` is used up. A handler may be endless by design, so this
   * also gives up after `graceMs` in which none has taken a queued message.
   */
  async wait(graceMs: number, leftMs: () => number): Promise<void> {
    while (this.#count > 0 && leftMs() > 0) {
      this.#hasProgressed = false;
      const emptied = new Promise<boolean>((resolve) => this.#onEmpty = () => resolve(true));
      const wasEmptied = await deadline(emptied, Math.min(graceMs, leftMs()), () => false);
      if (!wasEmptied && !this.#hasProgressed) return;
    }
  }
}
