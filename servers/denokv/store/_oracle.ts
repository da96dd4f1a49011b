import type { Clock } from "../../../_internal/time.ts";
import type { Timestamp } from "./contract.ts";

/** How far ahead timestamps are reserved, in microseconds. The next leader starts after that. */
const WINDOW = 2_000_000;
/** While timestamps are ahead of the wall clock, they advance this much slower, so that it catches up. */
const SLOW_PACE = 0.9;

/** The replicated limit of an {@linkcode Oracle}. Both methods reject once this term's leadership has ended. */
export interface Reservation {
  readonly until: Timestamp;
  /** Resolves once a majority has confirmed the leadership, and `until` is current. */
  confirm(): Promise<void>;
  extend(until: Timestamp): Promise<unknown>;
}

/** Hands out timestamps for one term of the scheduler's leader. */
export class Oracle {
  readonly #clock: Clock;
  readonly #reservation: Reservation;
  #last: Timestamp | undefined;
  #lastMs = 0;
  #extending: Promise<unknown> | undefined;

  constructor(clock: Clock, reservation: Reservation) {
    this.#clock = clock;
    this.#reservation = reservation;
  }

  /** Returns the first of `count` timestamps in a row. */
  async take(count: number): Promise<Timestamp> {
    const reservation = this.#reservation;
    await reservation.confirm();
    if (this.#last === undefined) {
      this.#last = reservation.until;
      this.#lastMs = this.#clock.monotonic();
    }
    for (;;) {
      // Locks expire by timestamps, so these must keep moving after the wall clock has gone back.
      const nowMs = this.#clock.monotonic();
      const elapsed = Math.floor((nowMs - this.#lastMs) * 1000 * SLOW_PACE);
      const first: number = Math.max(this.#last + Math.max(1, elapsed), this.#clock.now() * 1000);
      const last = first + count - 1;
      if (last + WINDOW / 2 > reservation.until) this.#extend(last + WINDOW);
      if (last > reservation.until) await this.#extending;
      else {
        this.#last = last;
        this.#lastMs = nowMs;
        return first;
      }
    }
  }

  #extend(until: Timestamp): void {
    if (this.#extending !== undefined) return;
    this.#extending = this.#reservation.extend(until).finally(() => this.#extending = undefined);
    this.#extending.catch(() => {});
  }
}
