import { type Clock, immediate, systemClock, type Timer } from "./time.ts";

interface Pending {
  dueMs: number;
  /** Set for a timer that repeats. */
  readonly intervalMs: number | undefined;
  readonly run: () => void;
}

/**
 * A clock that moves only when it is told to. Give it to a server as `clock` to test TTLs and
 * timeouts without waiting.
 *
 * @example
 * ```ts
 * import { ManualClock } from "@groundwork/std";
 * import { assertEquals } from "@std/assert";
 *
 * const clock = new ManualClock(0);
 * const fired: number[] = [];
 * clock.every(400, () => fired.push(clock.now()));
 * await clock.advance(1_000);
 * assertEquals(fired, [400, 800]);
 * ```
 */
export class ManualClock implements Clock {
  readonly #startMs: number;
  readonly #pending = new Set<Pending>();
  #elapsedMs = 0;

  /**
   * Makes a clock that stands at `startMs`, in epoch milliseconds; by default at the real time.
   *
   * @throws {TypeError} If `startMs` is not a finite number.
   */
  constructor(startMs: number = systemClock.now()) {
    if (!Number.isFinite(startMs)) {
      throw new TypeError(`Cannot start a clock at ${startMs}: expected epoch milliseconds`);
    }
    this.#startMs = startMs;
  }

  /** Returns the time in whole epoch milliseconds. */
  now(): number {
    return Math.floor(this.#startMs + this.#elapsedMs);
  }

  /** Returns the milliseconds by which the clock has been advanced. */
  monotonic(): number {
    return this.#elapsedMs;
  }

  /** Calls `run` once the clock has advanced by `delayMs`. */
  after(delayMs: number, run: () => void): Timer {
    return this.#add(delayMs, undefined, run);
  }

  /** Calls `run` each time the clock has advanced by `intervalMs`. */
  every(intervalMs: number, run: () => void): Timer {
    return this.#add(intervalMs, Math.max(intervalMs, 1), run);
  }

  /**
   * Moves the clock forward. Timers fire in order, each at its own time, and the event loop turns
   * after each one.
   *
   * @throws {RangeError} If `durationMs` is negative or not a finite number.
   *
   * @example
   * ```ts
   * import { ManualClock } from "@groundwork/std";
   * import { assertEquals } from "@std/assert";
   *
   * const clock = new ManualClock(0);
   * await clock.advance(1_000);
   * assertEquals(clock.now(), 1_000);
   * ```
   */
  async advance(durationMs: number): Promise<void> {
    if (!(Number.isFinite(durationMs) && durationMs >= 0)) {
      throw new RangeError(`Cannot advance a clock by ${durationMs} ms`);
    }
    const endMs = this.#elapsedMs + durationMs;
    for (let next = this.#first(); next && next.dueMs <= endMs; next = this.#first()) {
      this.#elapsedMs = Math.max(this.#elapsedMs, next.dueMs);
      if (next.intervalMs === undefined) this.#pending.delete(next);
      else next.dueMs += next.intervalMs;
      next.run();
      await new Promise<void>(immediate);
    }
    this.#elapsedMs = Math.max(this.#elapsedMs, endMs);
  }

  #add(delayMs: number, intervalMs: number | undefined, run: () => void): Timer {
    // A millisecond at least, as in the runtime: a timer that restarts itself must not stop time.
    const pending = { dueMs: this.#elapsedMs + (delayMs > 1 ? delayMs : 1), intervalMs, run };
    this.#pending.add(pending);
    const timer: Timer = { cancel: () => void this.#pending.delete(pending), unref: () => timer };
    return timer;
  }

  #first(): Pending | undefined {
    let first: Pending | undefined;
    for (const pending of this.#pending) {
      if (first === undefined || pending.dueMs < first.dueMs) first = pending;
    }
    return first;
  }
}
