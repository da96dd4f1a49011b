import { type RequestWork, watchRequestWork } from "../_internal/sync/request_work.ts";

/** The state of a load in progress. */
export interface Flight {
  /** Aborts when every caller that waited has given up. */
  readonly signal: AbortSignal;
  /** Whether {@linkcode Singleflight.forget} was called for it: its result may be out of date. */
  readonly forgotten: boolean;
}

class PendingFlight<V> implements Flight {
  readonly #controller = new AbortController();
  forgotten = false;
  waiters = 0;
  result!: Promise<V>;
  work: RequestWork | undefined;

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  abandon(reason: unknown): void {
    this.#controller.abort(reason);
  }
}

/**
 * Makes callers that ask for the same key at the same time share one call.
 *
 * A caller that aborts stops waiting, and the call goes on for the others; when the last one has
 * given up, the call's own signal aborts. Nothing is kept once a call has ended.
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
 */
export class Singleflight<K, V> {
  #flights = new Map<K, PendingFlight<V>>();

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
   */
  run(key: K, load: (flight: Flight) => V | Promise<V>, signal?: AbortSignal): Promise<V> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    const running = this.#flights.get(key);
    if (running?.work !== undefined) return this.#joinRequest(key, running, load, signal);

    const flight = running ?? this.#start(key, load);
    flight.waiters++;
    if (signal === undefined) return flight.result;
    return this.#wait(key, flight, signal);
  }

  /**
   * Makes the next caller for this key start a call of its own, even while one is under way.
   *
   * @returns Whether one was under way.
   */
  forget(key: K): boolean {
    const flight = this.#flights.get(key);
    if (flight === undefined) return false;
    flight.forgotten = true;
    return this.#flights.delete(key);
  }

  /** Does for every key what {@linkcode Singleflight.forget} does for one. */
  forgetAll(): void {
    for (const flight of this.#flights.values()) flight.forgotten = true;
    this.#flights.clear();
  }

  #start(key: K, load: (flight: Flight) => V | Promise<V>): PendingFlight<V> {
    const flight = new PendingFlight<V>();
    this.#flights.set(key, flight);
    flight.result = (async () => {
      try {
        return await load(flight);
      } finally {
        if (this.#flights.get(key) === flight) this.#flights.delete(key);
      }
    })();
    // Where all callers have aborted nobody is left to see a failure.
    flight.result.catch(() => {});
    flight.work = watchRequestWork(flight.result);
    return flight;
  }

  /** Waits for a call that may end with another request of workerd, and repeats it if it does. */
  async #joinRequest(
    key: K,
    flight: PendingFlight<V>,
    load: (flight: Flight) => V | Promise<V>,
    signal: AbortSignal | undefined,
  ): Promise<V> {
    flight.waiters++;
    if (await flight.work!.settles(signal)) return flight.result;

    // The call's signal stays as it is: it belongs to the other request.
    flight.waiters--;
    const isOver = flight.waiters === 0 || !signal?.aborted;
    if (isOver && this.#flights.get(key) === flight) this.forget(key);
    return this.run(key, load, signal);
  }

  #wait(key: K, flight: PendingFlight<V>, signal: AbortSignal): Promise<V> {
    const { promise, resolve, reject } = Promise.withResolvers<V>();
    const onAbort = () => {
      reject(signal.reason);
      if (--flight.waiters > 0) return;
      if (this.#flights.get(key) === flight) this.#flights.delete(key);
      flight.forgotten = true;
      flight.abandon(signal.reason);
    };
    signal.addEventListener("abort", onAbort, { once: true });
    flight.result.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
    return promise;
  }
}
