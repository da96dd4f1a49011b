/**
 * Shared loads, beneath `Singleflight` and the caches.
 *
 * A load ends when its last caller gives up. That alone would let a stalled load block its key for good: on a busy key the callers
 * overlap, and a load in the background has no caller. So such a load becomes overdue after a while, and the next caller replaces it.
 */
import { isCallerError } from "../../_internal/sync/caller_error.ts";
import { type RequestWork, watchRequestWork } from "../../_internal/sync/request_work.ts";
import { callerClock } from "../../_internal/time.ts";
import type { Flight } from "../singleflight.ts";

/** How long a load is still joined after a caller has given up on it. */
export const PATIENCE_MS = 60_000;

type Load<V> = (flight: Flight) => V | Promise<V>;

class PendingFlight<V> implements Flight {
  readonly #controller = new AbortController();
  forgotten = false;
  waiters = 0;
  readonly outcome: PromiseWithResolvers<V> = Promise.withResolvers();
  readonly result: Promise<V> = this.outcome.promise;
  work: RequestWork | undefined;
  /** Whether it goes on without a caller. */
  isBackground = false;
  patienceMs = PATIENCE_MS;
  overdueAtMs = Infinity;

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  abandon(reason: unknown): void {
    this.#controller.abort(reason);
  }
}

/** The result for a caller that joined a load. It is spared an error of the starter's making. */
function joined<V>(result: Promise<V>, retry: () => Promise<V>): Promise<V> {
  const own: Promise<V> = result.catch((error) => {
    // As for the starter, a failure that the caller ignores is not an unhandled rejection.
    own.catch(() => {});
    return isCallerError(error) ? retry() : Promise.reject(error);
  });
  return own;
}

/** The loads in progress, by key. `Singleflight` documents the methods that it shares. */
export class Flights<K, V> {
  readonly #flights = new Map<K, PendingFlight<V>>();
  readonly #now: () => number;

  constructor(now: () => number = callerClock.monotonic) {
    this.#now = now;
  }

  get size(): number {
    return this.#flights.size;
  }

  has(key: K): boolean {
    return this.#flights.has(key);
  }

  /** Whether a load is in progress that the next caller would join. */
  isJoinable(key: K): boolean {
    const flight = this.#flights.get(key);
    return flight !== undefined && !this.#isOverdue(flight);
  }

  /**
   * Joins or starts a load. With `backgroundMs`, the caller cannot give up, and later callers join the
   * load for that long.
   */
  run(key: K, load: Load<V>, signal?: AbortSignal, backgroundMs?: number): Promise<V> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    const running = this.#flights.get(key);
    if (running?.work !== undefined) return this.#joinRequest(key, running, load, signal);

    const flight = running === undefined || this.#isOverdue(running)
      ? this.#start(key, load, backgroundMs ?? PATIENCE_MS)
      : running;
    if (backgroundMs === undefined) flight.waiters++;
    else {
      flight.isBackground = true;
      this.#losePatience(flight);
    }

    const result = signal === undefined ? flight.result : this.#wait(key, flight, signal);
    if (flight !== running) return result;
    return joined(result, () => this.run(key, load, signal, backgroundMs));
  }

  forget(key: K): boolean {
    const flight = this.#flights.get(key);
    if (flight === undefined) return false;
    flight.forgotten = true;
    return this.#flights.delete(key);
  }

  forgetAll(): void {
    for (const flight of this.#flights.values()) flight.forgotten = true;
    this.#flights.clear();
  }

  #isOverdue({ overdueAtMs }: PendingFlight<V>): boolean {
    return overdueAtMs !== Infinity && this.#now() > overdueAtMs;
  }

  #losePatience(flight: PendingFlight<V>): void {
    flight.overdueAtMs = Math.min(flight.overdueAtMs, this.#now() + flight.patienceMs);
  }

  /** Starts a load, in place of an overdue one if there is any. */
  #start(key: K, load: Load<V>, patienceMs: number): PendingFlight<V> {
    const overdue = this.#flights.get(key);
    const flight = new PendingFlight<V>();
    // A load that is only slow gets enough time in the end.
    flight.patienceMs = Math.max(patienceMs, 2 * (overdue?.patienceMs ?? 0));
    this.#flights.set(key, flight);

    this.#fly(key, flight, load);
    flight.work = watchRequestWork(flight.result);

    if (overdue !== undefined) {
      overdue.forgotten = true;
      // Those who still wait for the stalled load get the first value that there is.
      flight.result.then(overdue.outcome.resolve, () => {});
      if (overdue.waiters === 0) {
        overdue.abandon(new DOMException("The load took too long", "TimeoutError"));
      }
    }
    return flight;
  }

  /** Runs a load to its end, and settles the flight with its outcome. */
  async #fly(key: K, flight: PendingFlight<V>, load: Load<V>): Promise<void> {
    try {
      flight.outcome.resolve(await load(flight));
    } catch (error) {
      // Where all callers have aborted nobody is left to see a failure.
      flight.result.catch(() => {});
      flight.outcome.reject(error);
    } finally {
      if (this.#flights.get(key) === flight) this.#flights.delete(key);
    }
  }

  /** Waits for a call that may end with another request of workerd, and repeats it if it does. */
  async #joinRequest(
    key: K,
    flight: PendingFlight<V>,
    load: Load<V>,
    signal: AbortSignal | undefined,
  ): Promise<V> {
    flight.waiters++;
    if (await flight.work!.settles(signal)) {
      return joined(flight.result, () => this.run(key, load, signal));
    }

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
      const isCurrent = this.#flights.get(key) === flight;
      if (--flight.waiters > 0 || (flight.isBackground && isCurrent)) {
        return this.#losePatience(flight);
      }

      if (isCurrent) this.#flights.delete(key);
      flight.forgotten = true;
      flight.abandon(signal.reason);
    };
    signal.addEventListener("abort", onAbort, { once: true });
    flight.result.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
    return promise;
  }
}
