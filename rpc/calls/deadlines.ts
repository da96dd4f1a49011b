import type { Clock, Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";

/** Something that ends at a time unless it is removed before. */
export interface Deadline {
  /** Called when the time is over. */
  expire(): void;
  /** The list that it is in; managed by {@linkcode Deadlines}. */
  slot?: Set<Deadline> | undefined;
}

/** Expires deadlines. */
export type DeadlineKeeper = Pick<Deadlines, "add" | "remove" | "clear">;

/**
 * Deadlines of many calls behind one timer. Adding and removing are O(1), and nothing is left of a deadline that was removed, so calls
 * that end early cost no memory until their time would be over.
 */
export class Deadlines {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #slots = new Map<number, Set<Deadline>>();
  #timer: Timer | undefined;
  #tick = 0;

  /** `tickMs` says how exact they are, in milliseconds. */
  constructor(clock: Clock, tickMs = 10) {
    this.#clock = clock;
    this.#tickMs = tickMs;
  }

  /** Adds a deadline that is so many milliseconds away. */
  add(deadline: Deadline, timeoutMs: number): void {
    this.remove(deadline);
    const now = Math.floor(this.#clock.monotonic() / this.#tickMs);
    if (this.#timer === undefined) {
      this.#tick = now;
      this.#timer = outsideTrace(() => this.#clock.every(this.#tickMs, () => this.#run()));
    }
    const tick = now + 1 + Math.ceil(Math.max(0, timeoutMs) / this.#tickMs);
    let slot = this.#slots.get(tick);
    if (slot === undefined) this.#slots.set(tick, slot = new Set());
    slot.add(deadline);
    deadline.slot = slot;
  }

  /** Forgets a deadline. */
  remove(deadline: Deadline): void {
    deadline.slot?.delete(deadline);
    deadline.slot = undefined;
  }

  /** Forgets all of them. */
  clear(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#slots.clear();
  }

  #run(): void {
    const now = Math.floor(this.#clock.monotonic() / this.#tickMs);
    // After a long pause there may be more ticks than slots.
    if (now - this.#tick > this.#slots.size) {
      for (const tick of [...this.#slots.keys()].sort((a, b) => a - b)) {
        if (tick <= now) this.#expire(tick);
      }
    } else for (let tick = this.#tick; tick <= now; tick++) this.#expire(tick);
    this.#tick = now + 1;
    if (this.#slots.size === 0) this.clear();
  }

  #expire(tick: number): void {
    const slot = this.#slots.get(tick);
    if (slot === undefined) return;
    this.#slots.delete(tick);
    for (const deadline of slot) {
      deadline.slot = undefined;
      deadline.expire();
    }
  }
}
