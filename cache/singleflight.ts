import { Flights } from "./engine/flights.ts";

/**
 * The state of a load in progress.
 *
 * @category Shared calls
 */
export interface Flight {
  /** Aborts when every caller that waited has given up. */
  readonly signal: AbortSignal;
  /** Whether {@linkcode Singleflight.forget} was called for it: its result may be out of date. */
  readonly forgotten: boolean;
}

/**
 * Makes callers that ask for the same key at the same time share one call.
 *
 * A caller that aborts stops waiting, and the call goes on for the others; when the last one has
 * given up, the call's own signal aborts. Nothing is kept once a call has ended.
 *
 * A call that still runs a minute after a caller gave up on it may have stalled. It is forgotten, and
 * the next caller starts another, which gets twice the time.
 *
 * After Go's `golang.org/x/sync/singleflight`.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { Singleflight } from "@groundwork/std/cache";
 *
 * const flights = new Singleflight<string, number>();
 * let calls = 0;
 * const load = () => Promise.resolve(++calls);
 * assertEquals(await Promise.all([flights.run("a", load), flights.run("a", load)]), [1, 1]);
 * ```
 *
 * @category Shared calls
 */
export class Singleflight<K, V> {
  readonly #flights = new Flights<K, V>();

  /** The number of keys that are being loaded. */
  get size(): number {
    return this.#flights.size;
  }

  /** Whether a call for this key is under way. */
  has(key: K): boolean {
    return this.#flights.has(key);
  }

  /**
   * Joins the call for this key that is under way, or starts one.
   *
   * @param key Compared as a `Map` compares keys.
   * @param load The function to call if no call is in progress.
   * @param signal Ends this caller's wait: the promise rejects with the signal's reason.
   * @returns The call's result; rejects with its error.
   *
   * @example
   * ```ts
   * import { Singleflight } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * let calls = 0;
   * const flights = new Singleflight<string, number>();
   * const call = () => flights.run("a", () => Promise.resolve(++calls));
   * assertEquals(await Promise.all([call(), call()]), [1, 1]);
   * ```
   */
  run(key: K, load: (flight: Flight) => V | Promise<V>, signal?: AbortSignal): Promise<V> {
    return this.#flights.run(key, load, signal);
  }

  /**
   * Makes the next caller for this key start a call of its own, even while one is under way.
   *
   * @returns Whether one was under way.
   */
  forget(key: K): boolean {
    return this.#flights.forget(key);
  }

  /** Does for every key what {@linkcode Singleflight.forget} does for one. */
  forgetAll(): void {
    this.#flights.forgetAll();
  }
}
