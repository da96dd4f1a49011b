import { callerClock, type Timer } from "../../_internal/time.ts";

/** How many steps may be on their way to the store at once. */
const MAX_RUNNING = 256;
/** How long the running steps may all be silent before the waiting ones start anyway. */
const STALL_MS = 250;

/**
 * Spreads a burst of calls to a store over time. Sent at once, they would all spend their timeouts
 * waiting for each other. A store that has stalled holds nothing back, so its callers fail in time.
 */
export class Pacer {
  readonly #waiting = new Set<() => void>();
  #next: Iterator<() => void, undefined> | undefined;
  #running = 0;
  #hasProgressed = false;
  #watchdog: Timer | undefined;

  /** Runs a step, at once unless too many are running. */
  run<Result>(step: () => Promise<Result>): Promise<Result> {
    if (this.#running < MAX_RUNNING) return this.#start(step);

    this.#watchdog ??= callerClock.every(STALL_MS, () => {
      while (!this.#hasProgressed && this.#waiting.size > 0) this.#startNext();
      this.#hasProgressed = false;
    });
    return new Promise((resolve) => this.#waiting.add(() => resolve(this.#start(step))));
  }

  async #start<Result>(step: () => Promise<Result>): Promise<Result> {
    this.#running++;
    try {
      const result = await step();
      this.#hasProgressed = true;
      return result;
    } finally {
      this.#running--;
      if (this.#waiting.size > 0) this.#startNext();
    }
  }

  #startNext(): void {
    // A new iterator would have to skip all deleted members.
    this.#next ??= this.#waiting.values();
    const start = this.#next.next().value!;
    this.#waiting.delete(start);
    if (this.#waiting.size === 0) {
      this.#watchdog?.cancel();
      this.#watchdog = undefined;
      this.#next = undefined;
    }
    start();
  }
}
