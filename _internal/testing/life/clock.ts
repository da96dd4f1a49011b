import { type Clock, immediate, systemClock, type Timer } from "../../time.ts";

interface Pending {
  dueMs: number;
  fire(): void;
}

/**
 * A clock whose date stands still between jumps. Its timers run in real time, so that elections
 * and retries go on, and each also fires once when a jump passes it.
 */
export class JumpingClock implements Clock {
  readonly isFrozen = true;
  readonly #pending = new Set<Pending>();
  #jumpedMs = 0;

  constructor(readonly startMs: number) {}

  now(): number {
    return this.startMs + this.#jumpedMs;
  }

  monotonic(): number {
    return systemClock.monotonic() + this.#jumpedMs;
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = this.every(delayMs, () => {
      timer.cancel();
      run();
    });
    return timer;
  }

  every(intervalMs: number, run: () => void): Timer {
    const pending: Pending = {
      dueMs: this.monotonic() + intervalMs,
      fire: () => {
        pending.dueMs = this.monotonic() + intervalMs;
        run();
      },
    };
    this.#pending.add(pending);

    const real = systemClock.every(Math.max(0, intervalMs), pending.fire);
    const timer: Timer = {
      cancel: () => {
        real.cancel();
        this.#pending.delete(pending);
      },
      unref: () => {
        real.unref();
        return timer;
      },
    };
    return timer;
  }

  /** Jumps forward, fires the timers that are due, and lets the event loop turn. */
  async advance(durationMs: number): Promise<void> {
    this.#jumpedMs += durationMs;
    for (const pending of [...this.#pending]) {
      if (this.#pending.has(pending) && pending.dueMs <= this.monotonic()) pending.fire();
    }
    await new Promise<void>(immediate);
  }
}
