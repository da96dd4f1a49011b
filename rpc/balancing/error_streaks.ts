/** Calls in a row without a result, after which a method counts as failing. */
const FAILING_CALLS = 5;
/** Each further failure keeps the next trial call away for this much longer. */
const PAUSE_STEP_MS = 1_000;
const MAX_PAUSE_MS = 10_000;
const MAX_METHODS = 1_000;

/**
 * The methods of one endpoint whose latest calls all ended without a result. A server that fails at
 * once has no calls running, so by its load alone it would attract most of them.
 */
export class ErrorStreaks {
  readonly #streaks = new Map<string, { calls: number; lastMs: number }>();

  /** Whether a method keeps failing, and it is too early for a trial call. */
  isFailing(method: string, nowMs: number): boolean {
    const streak = this.#streaks.get(method);
    if (streak === undefined) return false;

    const pauseMs = (streak.calls - FAILING_CALLS + 1) * PAUSE_STEP_MS;
    return nowMs - streak.lastMs < Math.min(pauseMs, MAX_PAUSE_MS);
  }

  /** Notes the start of a call, so that only one is a trial. */
  begin(method: string, nowMs: number): void {
    const streak = this.#streaks.get(method);
    if (streak !== undefined) streak.lastMs = nowMs;
  }

  /** Notes the end of a call. */
  end(method: string, failed: boolean, nowMs: number): void {
    const calls = this.#streaks.get(method)?.calls ?? 0;
    if (!failed) this.#streaks.delete(method);
    else if (calls > 0 || this.#streaks.size < MAX_METHODS) {
      this.#streaks.set(method, { calls: calls + 1, lastMs: nowMs });
    }
  }
}
