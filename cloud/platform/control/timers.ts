/**
 * Measures how long conditions have held, on the controller's own monotonic clock. No time is stored, so clocks that
 * jump or disagree change nothing, and a new controller gives everything its full time again.
 */
export class Timers {
  #since = new Map<string, number>();
  #earlier = new Map<string, number>();
  #nowMs = 0;
  /** The time from this pass until the next condition has lasted. */
  nextMs = Infinity;

  /** Begins a pass. A condition that the last pass did not ask about is forgotten. */
  begin(nowMs: number): void {
    [this.#earlier, this.#since] = [this.#since, new Map()];
    this.#nowMs = nowMs;
    this.nextMs = Infinity;
  }

  /** Notes that a condition holds, and tells whether it has held in every pass for a duration. */
  hasLasted(condition: string, durationMs: number): boolean {
    const sinceMs = this.#earlier.get(condition) ?? this.#nowMs;
    this.#since.set(condition, sinceMs);
    const leftMs = sinceMs + durationMs - this.#nowMs;
    if (leftMs > 0) this.nextMs = Math.min(this.nextMs, leftMs);
    return leftMs <= 0;
  }
}
