/** Periodic work at fixed times, which a hash spreads over the interval and keeps over a restart. */
import { createHash } from "node:crypto";
import { type Clock, sleep } from "../../../_internal/time.ts";

export class Schedule {
  readonly #offsetMs: number;

  constructor(readonly intervalMs: number, key: string) {
    this.#offsetMs = createHash("md5").update(key).digest().readUIntBE(0, 6) % intervalMs;
  }

  /** The last of its times that is not after `timeMs`. */
  floor(timeMs: number): number {
    const { intervalMs } = this, offsetMs = this.#offsetMs;
    return Math.floor((timeMs - offsetMs) / intervalMs) * intervalMs + offsetMs;
  }

  /**
   * Calls `run` at each of its times until the signal aborts, but skips those that pass during a
   * call. `dueMs` is before `timeMs` if the process was suspended or the clock has jumped ahead.
   */
  async repeat(
    clock: Clock,
    signal: AbortSignal,
    run: (timeMs: number, dueMs: number) => Promise<void>,
  ): Promise<void> {
    for (let lastMs = -Infinity;;) {
      const nowMs = clock.now();
      let dueMs = this.floor(nowMs) + this.intervalMs;
      // A timer can fire a moment early.
      if (dueMs === lastMs) dueMs += this.intervalMs;
      await sleep(dueMs - nowMs, { signal, clock });
      if (signal.aborted) return;
      if (clock.now() < (clock.isFrozen ? dueMs : dueMs - this.intervalMs)) continue;
      lastMs = Math.max(dueMs, this.floor(clock.now()));
      await run(lastMs, dueMs);
    }
  }
}
