import { callerClock, type Timer } from "../../_internal/time.ts";

/** A point in time that aborts a signal; one that replaces another aborts the other's signal too. */
export class Deadline {
  readonly atMs: number;
  readonly #controller = new AbortController();
  readonly #timer: Timer;
  #combined: AbortSignal | undefined;
  #with: AbortSignal | undefined;

  constructor(atMs: number, timeoutMs: number, replaced: Deadline | undefined) {
    this.atMs = atMs;
    this.#timer = callerClock.after(timeoutMs, () => {
      const reason = new DOMException("The deadline has passed", "TimeoutError");
      this.#controller.abort(reason);
      replaced?.abort(reason);
    });
  }

  signalWith(signal: AbortSignal): AbortSignal {
    if (this.#combined === undefined || this.#with !== signal) {
      this.#with = signal;
      this.#combined = AbortSignal.any([signal, this.#controller.signal]);
    }
    return this.#combined;
  }

  abort(reason: unknown): void {
    this.#controller.abort(reason);
  }

  clear(): void {
    this.#timer.cancel();
  }
}

/** Returns the deadline in `timeoutMs` from now, or the current one if that is closer. */
export function closerDeadline(current: Deadline | undefined, timeoutMs: number): Deadline {
  const atMs = callerClock.now() + timeoutMs;
  if (current !== undefined && current.atMs <= atMs) return current;
  current?.clear();
  return new Deadline(atMs, timeoutMs, current);
}
