/**
 * Turns of transactions that keep losing: while one has its turn, others wait with their commits, in the order in which they
 * came. A transaction inside that has the turn doesn't wait, and nobody waits for ever: the function that has the turn may
 * itself wait for somebody else's commit.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { systemClock } from "../../_internal/time.ts";

/** After this long a commit goes on without a turn. */
const MAX_WAIT_MS = 10_000;

/** Gives turns, one at a time. */
export class Turns {
  readonly #inside = new AsyncLocalStorage<true>();
  #isTaken = false;
  #waiting: (() => void)[] = [];

  /** Whether somebody else has the turn, for whom a commit should wait. */
  get isTaken(): boolean {
    return this.#isTaken && this.#inside.getStore() !== true;
  }

  /** Waits for the turn; gives what ends it. Rejects with the reason of the signal. */
  async take(signal: AbortSignal | undefined): Promise<() => void> {
    if (this.#inside.getStore() === true) return () => {};
    if (this.#isTaken) {
      const { promise, resolve, reject } = Promise.withResolvers<boolean>();
      const enter = () => resolve(true);
      const leave = () => this.#waiting = this.#waiting.filter((other) => other !== enter);
      const abort = () => {
        leave(); // at once: a turn handed over in the same tick would never end
        reject(signal!.reason);
      };
      const timer = systemClock.after(MAX_WAIT_MS, () => resolve(false));
      signal?.addEventListener("abort", abort);
      this.#waiting.push(enter);
      let hasTurn = false;
      try {
        hasTurn = await promise;
      } finally {
        timer.cancel();
        signal?.removeEventListener("abort", abort);
        if (!hasTurn) leave();
      }
      if (!hasTurn) return () => {};
    }
    this.#isTaken = true;
    return () => {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#isTaken = false;
    };
  }

  /** Runs the function of a transaction that has the turn. */
  within<T>(run: () => T): T {
    return this.#inside.run(true, run);
  }
}
