/**
 * One slow timer for the deadlines of all connections. Its clock stands still while the program is
 * busy: what came meanwhile has not been read yet, and nobody must be blamed for that.
 */
import type { Clock, Timer } from "../../_internal/time.ts";

/** How often deadlines are looked at. */
export const TICK_MS = 250;

interface Ticking {
  tick(nowMs: number): void;
}

/** The timer and the coarse time of all connections on one clock. */
export class Ticker {
  static readonly #byClock = new WeakMap<Clock, Ticker>();
  /** The time, a tick old at most. */
  nowMs = 1;
  readonly #clock: Clock;
  readonly #ticking = new Set<Ticking>();
  #timer: Timer | undefined;

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  static of(clock: Clock): Ticker {
    if (!Ticker.#byClock.has(clock)) Ticker.#byClock.set(clock, new Ticker(clock));
    return Ticker.#byClock.get(clock)!;
  }

  add(one: Ticking): void {
    this.#ticking.add(one);
    if (this.#timer !== undefined) return;
    let lastMs = this.#clock.monotonic();
    this.#timer = this.#clock.every(TICK_MS, () => {
      const realMs = this.#clock.monotonic();
      this.nowMs += Math.min(realMs - lastMs, TICK_MS * 2);
      lastMs = realMs;
      for (const each of this.#ticking) each.tick(this.nowMs);
    });
  }

  delete(one: Ticking): void {
    this.#ticking.delete(one);
    if (this.#ticking.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
