import { systemClock } from "../../_internal/time.ts";

const DAY_MS = 86_400_000;

/** Sets the time of day of this process forward and back, until its disposal. */
export class TestClock implements Disposable {
  readonly #now = systemClock.now;
  #leadMs = 0;

  constructor() {
    systemClock.now = () => this.#now() + this.#leadMs;
  }

  jump(days: number): void {
    this.#leadMs += Math.round(days * DAY_MS);
  }

  [Symbol.dispose](): void {
    systemClock.now = this.#now;
  }
}
