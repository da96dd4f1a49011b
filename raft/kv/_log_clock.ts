/**
 * The time that the leader puts into each entry.
 *
 * Lifetimes run by the log's time, which the leader advances by its monotonic clock, so that no wall
 * clock can end one early. The time of day is the median of the voters' clocks, and an entry states it
 * as a lead. A new leader cannot have counted the time in which it was down, so it takes that from the
 * time of day, once.
 */
import type { Clock } from "../../_internal/time.ts";

/** Clocks that are in sync differ by less. Up to this, the time of day waits instead of going back. */
const MAX_SKEW_MS = 10_000;
/** After a longer outage, nobody is taken to be waiting for a command that it has held up. */
const MAX_PAUSE_MS = 60_000;

export interface Stamp {
  readonly timeMs: number;
  /** How far `timeMs` is ahead of the time of day. It may be negative. */
  readonly leadMs: number;
}

export class LogClock {
  readonly #clock: Clock;
  /** The latest stamp that was applied or made. */
  #last: Stamp = { timeMs: 0, leadMs: 0 };
  /** The log's time less the monotonic time. */
  #originMs = -Infinity;
  /** The term of the last stamp that was made. */
  #term = 0;
  /** The term in which this member, as the leader, has committed an earlier leader's entry. */
  #inheritingTerm = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes the log's time as this member has applied it. */
  observe({ timeMs, leadMs }: Stamp): void {
    if (timeMs === 0 || timeMs < this.#last.timeMs) return;
    this.#last = { timeMs, leadMs };
    this.#originMs = Math.max(this.#originMs, timeMs - this.#clock.monotonic());
  }

  /** Notes that an entry of an earlier term has only now taken effect. */
  inherit(term: number): void {
    this.#inheritingTerm = term;
  }

  /** Returns a stamp by this member's clock alone. */
  estimate(): Stamp {
    const nowMs = this.#withoutStepBack(this.#clock.now());
    const timeMs = Math.max(this.#count(), nowMs + Math.min(0, this.#last.leadMs));
    return { timeMs, leadMs: timeMs - nowMs };
  }

  /** Returns the stamp of a leader that has no other clock to ask. */
  stampAlone(): Stamp {
    const stamp = this.estimate();
    this.observe(stamp);
    return stamp;
  }

  /** Returns the stamp of a leader that knows the clocks of a majority, its own first. */
  stamp(term: number, clocks: readonly number[]): Stamp {
    const nowMs = this.#withoutStepBack(this.#median(clocks));
    if (term !== this.#term) this.#takeOver(term, nowMs);

    const timeMs = this.#count();
    return this.#last = { timeMs, leadMs: timeMs - nowMs };
  }

  #takeOver(term: number, nowMs: number): void {
    const last = this.#last;
    const timeMs = Math.max(this.#count(), nowMs + last.leadMs);
    // The lifetimes that an inherited command has granted begin now.
    const isPaused = term === this.#inheritingTerm && timeMs - last.timeMs < MAX_PAUSE_MS;
    this.#originMs = (isPaused ? last.timeMs : timeMs) - this.#clock.monotonic();
    this.#term = term;
  }

  #count(): number {
    return Math.max(this.#last.timeMs, Math.floor(this.#originMs + this.#clock.monotonic()));
  }

  /** The log's own time of day breaks a tie. A new log has none, and the leader's stands in. */
  #median(clocks: readonly number[]): number {
    const expectedMs = this.#last.timeMs === 0 ? clocks[0]! : this.#count() - this.#last.leadMs;
    const votes = clocks.length % 2 === 1 ? clocks : [...clocks, expectedMs];
    return votes.toSorted((a, b) => a - b)[votes.length >> 1]!;
  }

  #withoutStepBack(nowMs: number): number {
    const lastMs = this.#last.timeMs - this.#last.leadMs;
    return Math.floor(lastMs - nowMs > MAX_SKEW_MS ? nowMs : Math.max(lastMs, nowMs));
  }
}
