import { Deque } from "@std/data-structures/deque";
import { systemClock, type Timer } from "../../_internal/time.ts";

/** Delays deliveries, and keeps their order also when the delay shrinks. */
export class SlowLink {
  readonly #queue = new Deque<{ dueMs: number; deliver: () => void }>();
  #timer: Timer | undefined;

  /** Whether a delivery waits, which a later one must not overtake. */
  get isBusy(): boolean {
    return this.#timer !== undefined;
  }

  /** Plans a delivery. */
  add(delayMs: number, deliver: () => void): void {
    this.#queue.pushBack({ dueMs: systemClock.monotonic() + delayMs, deliver });
    if (this.#timer === undefined) this.#plan();
  }

  #plan(): void {
    const next = this.#queue.peekFront();
    const waitMs = Math.max(0, (next?.dueMs ?? 0) - systemClock.monotonic());
    this.#timer = next && systemClock.after(waitMs, () => this.#deliverDue());
  }

  #deliverDue(): void {
    const nowMs = systemClock.monotonic();
    while ((this.#queue.peekFront()?.dueMs ?? Infinity) <= nowMs) this.#queue.popFront()!.deliver();
    this.#plan();
  }

  /** Drops the deliveries that wait. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#queue.clear();
  }
}
