import { callerClock, deadline } from "../../_internal/time.ts";
import { Pacer } from "./_pacer.ts";

/** The outcome of a call to the store whose failure the cache tolerates. */
export const UNAVAILABLE: unique symbol = Symbol("unavailable");

/** Limits how long a `TieredCache` waits for its store, and decides which errors it tolerates. */
export class StoreGuard<K> {
  readonly #pacer = new Pacer();
  readonly #timeoutMs: number;
  readonly #tolerates: ((error: unknown, key: K) => boolean) | undefined;

  constructor(timeoutMs: number, tolerates: ((error: unknown, key: K) => boolean) | undefined) {
    this.#timeoutMs = timeoutMs;
    this.#tolerates = tolerates;
  }

  /**
   * Waits for a step of a read or a load. A failure says nothing about other keys, which may be on
   * healthy shards, so there is no circuit breaker.
   */
  attempt<Result>(key: K, step: () => Promise<Result>): Promise<Result | typeof UNAVAILABLE> {
    const tolerates = this.#tolerates;
    const limited = this.#pacer.run(() => this.#limit(step(), ""));
    if (tolerates === undefined) return limited;

    return limited.catch(async (error): Promise<typeof UNAVAILABLE> => {
      if (!await tolerates(error, key)) throw error;
      return UNAVAILABLE;
    });
  }

  /** Waits for a write. Its failure is never tolerated, since the old value may remain. */
  confirm(write: Promise<unknown>): Promise<unknown> {
    return this.#limit(write, "; the write may still take effect");
  }

  #limit<Result>(step: Promise<Result>, consequence: string): Promise<Result> {
    if (this.#timeoutMs === Infinity) return step;

    return deadline(step, this.#timeoutMs, () => {
      const message = `The store of a TieredCache did not answer in ${this.#timeoutMs} ms`;
      throw new DOMException(message + consequence, "TimeoutError");
    }, callerClock);
  }
}
