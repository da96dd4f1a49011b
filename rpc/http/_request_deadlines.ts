import type { Clock, Timer } from "../../_internal/time.ts";
import type { Deadline, DeadlineKeeper } from "../calls/deadlines.ts";

/** A timer for each deadline. On workerd, a shared timer would end with the request that started it. */
export class RequestDeadlines implements DeadlineKeeper {
  readonly #clock: Clock;
  readonly #timers = new Map<Deadline, Timer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(deadline: Deadline, timeoutMs: number): void {
    this.remove(deadline);
    const timer = this.#clock.after(timeoutMs, () => {
      this.#timers.delete(deadline);
      deadline.expire();
    });
    this.#timers.set(deadline, timer);
  }

  remove(deadline: Deadline): void {
    this.#timers.get(deadline)?.cancel();
    this.#timers.delete(deadline);
  }

  clear(): void {
    for (const deadline of this.#timers.keys()) this.remove(deadline);
  }
}
