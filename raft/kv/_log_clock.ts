/**
 * The time that a member puts into its proposals.
 *
 * The log's time never goes back, or members would disagree on entries that some have compacted away.
 * So one proposal from a clock that is far ahead would stop it until the other clocks have caught up.
 * A member that finds it so far ahead counts on from there by its monotonic clock, and states the lead.
 */
import type { Clock } from "../../_internal/time.ts";

/** Clocks that are in sync differ by less. Up to this, the log's time waits for them. */
const MAX_SKEW_MS = 10_000;

export interface Stamp {
  readonly timeMs: number;
  /** How far `timeMs` is ahead of the member's clock. */
  readonly leadMs: number;
}

export class LogClock {
  readonly #clock: Clock;
  /** The log's time as it was last seen. */
  #seenMs = 0;
  /** The monotonic time at which it was first seen so. */
  #seenAtMs = 0;
  /** The log's time less the monotonic time, while the log is far ahead. */
  #originMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes the log's time as this member has it now. */
  observe(timeMs: number): void {
    if (timeMs <= this.#seenMs) return;
    this.#seenMs = timeMs;
    this.#seenAtMs = this.#clock.monotonic();
  }

  stamp(): Stamp {
    const nowMs = Math.floor(this.#clock.now());
    if (this.#seenMs - nowMs > MAX_SKEW_MS) {
      this.#originMs = Math.max(this.#originMs, this.#seenMs - this.#seenAtMs);
    }

    const timeMs = Math.floor(this.#originMs + this.#clock.monotonic());
    if (timeMs - nowMs > MAX_SKEW_MS) return { timeMs, leadMs: timeMs - nowMs };

    this.#originMs = -Infinity;
    return { timeMs: nowMs, leadMs: 0 };
  }
}
