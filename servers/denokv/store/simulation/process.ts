import type { Clock, Timer } from "../../../../_internal/time.ts";
import type { Runtime } from "../../../multi_raft/internal.ts";
import type { Clock as Agenda } from "../../../../raft/simulation/internal.ts";
import type { Random } from "../../../../_internal/random.ts";

const START_MS = 1_800_000_000_000;

/** A simulated process. It can be paused, its wall clock can jump, and once it has ended it runs nothing. */
export class Process implements Runtime, Clock {
  /** The machine that it runs on. */
  readonly address: string;
  readonly clock: Clock = this;
  hasEnded = false;
  pausedUntilMs = 0;
  skewMs = 0;
  readonly #agenda: Agenda;
  readonly #random: Random;

  constructor(address: string, agenda: Agenda, random: Random) {
    this.address = address;
    this.#agenda = agenda;
    this.#random = random;
  }

  random(): number {
    return this.#random.fraction();
  }

  now(): number {
    return Math.floor(START_MS + this.#agenda.now + this.skewMs);
  }

  monotonic(): number {
    return this.#agenda.now;
  }

  #plan(delayMs: number, run: () => void): void {
    this.#agenda.after(delayMs, () => {
      if (this.hasEnded) return;
      if (this.pausedUntilMs > this.#agenda.now + 1e-6) {
        this.#plan(this.pausedUntilMs - this.#agenda.now, run);
      } else run();
    });
  }

  defer(run: () => void): void {
    this.#plan(0, run);
  }

  after(delayMs: number, run: () => void): Timer {
    let isCancelled = false;
    if (delayMs < Infinity) this.#plan(Math.max(0, delayMs), () => isCancelled || run());
    const timer: Timer = { cancel: () => void (isCancelled = true), unref: () => timer };
    return timer;
  }

  every(intervalMs: number, run: () => void): Timer {
    let isCancelled = false;
    const again = () => {
      if (isCancelled) return;
      this.#plan(intervalMs, again);
      run();
    };
    this.#plan(intervalMs, again);
    const timer: Timer = { cancel: () => void (isCancelled = true), unref: () => timer };
    return timer;
  }
}
