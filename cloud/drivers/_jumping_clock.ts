import { type Clock, immediate, systemClock, type Timer } from "../../_internal/time.ts";
import type { ServerClock } from "./driver.ts";

/** The date that a clock shows: the real one with an offset, or one that stands still. */
export type ClockSetting = { readonly aheadMs: number } | { readonly frozenAtMs: number };

interface Pending {
  dueMs: number;
  /** Set for a timer that repeats. */
  readonly intervalMs: number | undefined;
  readonly run: () => void;
  real?: Timer;
}

/** A clock that runs like the real one, but can jump, and whose date can be frozen. */
export class JumpingClock implements ServerClock {
  readonly #base: Clock;
  readonly #pending = new Set<Pending>();
  #jumpedMs = 0;
  #setting: ClockSetting = { aheadMs: 0 };
  /** The real time that it has spent frozen, up to the latest change of its setting. */
  #frozenForMs = 0;
  /** The base's monotonic time at that change. */
  #changedAtMs = 0;

  constructor(base: Clock = systemClock) {
    this.#base = base;
  }

  get setting(): ClockSetting {
    return this.#setting;
  }

  /** Changes only the date: no timer fires, and `monotonic()` does not move. */
  set setting(setting: ClockSetting) {
    const realMs = this.#base.monotonic();
    if (this.isFrozen) this.#frozenForMs += realMs - this.#changedAtMs;
    this.#changedAtMs = realMs;
    this.#setting = setting;
  }

  get isFrozen(): boolean {
    return "frozenAtMs" in this.#setting;
  }

  now(): number {
    const setting = this.#setting;
    return Math.floor(
      "frozenAtMs" in setting ? setting.frozenAtMs : this.#base.now() + setting.aheadMs,
    );
  }

  elapsed(): number {
    const realMs = this.isFrozen ? this.#changedAtMs : this.#base.monotonic();
    return realMs - this.#frozenForMs + this.#jumpedMs;
  }

  monotonic(): number {
    return this.#base.monotonic() + this.#jumpedMs;
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#add({ dueMs: this.monotonic() + delayMs, intervalMs: undefined, run });
  }

  every(intervalMs: number, run: () => void): Timer {
    return this.#add({ dueMs: this.monotonic() + intervalMs, intervalMs, run });
  }

  /**
   * Jumps ahead and fires the due timers in order. One that repeats fires once, as on a machine that
   * wakes from sleep, so a year costs no more than a second.
   */
  advance(durationMs: number): Promise<void> {
    const setting = this.#setting;
    this.#setting = "frozenAtMs" in setting
      ? { frozenAtMs: setting.frozenAtMs + durationMs }
      : { aheadMs: setting.aheadMs + durationMs };
    return this.#jump(durationMs);
  }

  /**
   * Sets the date at once. A later one is then reached as by `advance()`. For an earlier one,
   * timers keep the time that they have left.
   */
  setTime(timeMs: number, isFrozen: boolean): Promise<void> {
    const durationMs = timeMs - this.now();
    this.setting = isFrozen ? { frozenAtMs: timeMs } : { aheadMs: timeMs - this.#base.now() };
    return this.#jump(Math.max(0, durationMs));
  }

  async #jump(durationMs: number): Promise<void> {
    this.#jumpedMs += durationMs;
    const nowMs = this.monotonic();
    const due: Pending[] = [];
    for (const pending of this.#pending) {
      pending.real?.cancel();
      if (pending.dueMs <= nowMs) due.push(pending);
      else this.#schedule(pending);
    }
    for (const pending of due.sort((a, b) => a.dueMs - b.dueMs)) {
      if (this.#pending.has(pending)) this.#fire(pending);
      await new Promise<void>(immediate);
    }
  }

  #add(pending: Pending): Timer {
    this.#pending.add(pending);
    this.#schedule(pending);
    const timer: Timer = {
      cancel: () => {
        this.#pending.delete(pending);
        pending.real?.cancel();
      },
      // A server's thread never keeps the process alive.
      unref: () => timer,
    };
    return timer;
  }

  #schedule(pending: Pending): void {
    const delayMs = Math.ceil(pending.dueMs - this.monotonic());
    pending.real = this.#base.after(delayMs, () => this.#fire(pending));
  }

  #fire(pending: Pending): void {
    if (pending.intervalMs === undefined) this.#pending.delete(pending);
    else {
      pending.dueMs = this.monotonic() + pending.intervalMs;
      this.#schedule(pending);
    }
    pending.run();
  }
}
