/** Makes statements wait and time pass at a test's command, so that no test depends on its speed. */
import { until } from "../../_internal/testing/until.ts";
import { type Clock, systemClock, type Timer } from "../../_internal/time.ts";
import { PostgresConnection } from "../wire/connection.ts";

/** A statement that waits while a {@linkcode Gate} is closed. */
export const WAITS = "SELECT pg_advisory_xact_lock_shared(7)";

/** A session that holds the lock for which {@linkcode WAITS} asks. */
export class Gate implements AsyncDisposable {
  private constructor(readonly connection: PostgresConnection) {}

  static async close(url: string): Promise<Gate> {
    const connection = await PostgresConnection.connect(url);
    await connection.script("SELECT pg_advisory_lock(7)");
    return new Gate(connection);
  }

  async untilWaiting(count = 1): Promise<void> {
    const waiting = "SELECT FROM pg_locks WHERE NOT granted";
    await until(async () => (await this.connection.query(waiting)).rowCount === count);
  }

  async open(): Promise<void> {
    await this.connection.script("SELECT pg_advisory_unlock_all()");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.connection.close();
  }
}

/** Shorter timers only give way to other tasks, and keep running by themselves. */
const MIN_HELD_MS = 50;

/** Stops the system clock until it is disposed. */
export class StoppedClock implements Disposable {
  readonly #real: Clock = { ...systemClock };
  readonly #timers = new Set<{ dueMs: number; periodMs: number | undefined; run(): void }>();
  #nowMs = systemClock.now();

  constructor() {
    const hold = (delayMs: number, run: () => void, periodMs?: number): Timer => {
      const held = { dueMs: this.#nowMs + delayMs, periodMs, run };
      this.#timers.add(held);
      const timer: Timer = { cancel: () => void this.#timers.delete(held), unref: () => timer };
      return timer;
    };
    const stopped: Partial<Clock> = {
      now: () => this.#nowMs,
      after: (delayMs, run) =>
        delayMs < MIN_HELD_MS ? this.#real.after(delayMs, run) : hold(delayMs, run),
      every: (periodMs, run) => hold(periodMs, run, periodMs),
    };
    Object.assign(systemClock, stopped);
  }

  /** Tells whether a timer is due in exactly that time. */
  hasTimer(delayMs: number): boolean {
    return [...this.#timers].some(({ dueMs }) => dueMs === this.#nowMs + delayMs);
  }

  advance(durationMs: number): void {
    const endMs = this.#nowMs + durationMs;
    for (;;) {
      const [next] = [...this.#timers].sort((a, b) => a.dueMs - b.dueMs);
      if (next === undefined || next.dueMs > endMs) break;
      this.#nowMs = next.dueMs;
      if (next.periodMs === undefined) this.#timers.delete(next);
      else next.dueMs += next.periodMs;
      next.run();
    }
    this.#nowMs = endMs;
  }

  [Symbol.dispose](): void {
    Object.assign(systemClock, this.#real);
  }
}
