/** The failures in a row at one endpoint, and the results in a row at the others, that show it to be worse. */
const EVIDENCE_CALLS = 5;
/** An endpoint that is avoided gets a trial call after this time, or after this many other calls. */
const TRIAL_MS = 1_000;
const TRIAL_CALLS = 50;
const MAX_METHODS = 1_000;

/** The latest calls of one method at one endpoint, all of which failed. */
interface Streak {
  failures: number;
  /** The results in a row that other endpoints have given meanwhile. */
  resultsElsewhere: number;
  /** Whether the latest failure showed the endpoint to be worse than the others. */
  isWorse: boolean;
  /** When its latest call began or ended. */
  lastMs: number;
  /** The calls that have gone elsewhere since its latest one. */
  missedCalls: number;
}

/**
 * Finds the endpoints where a method keeps failing while it works at others. A server that fails at
 * once has no calls running, so by its load alone it would attract most of them. Errors that every
 * server gives, such as those for a bad argument, count against none.
 */
export class ErrorStreaks {
  /** By method, and then by URL. */
  readonly #streaks = new Map<string, Map<string, Streak>>();

  /** Whether an endpoint is worse than the others, and it is too early for a trial call. */
  isFailing(url: string, method: string, nowMs: number): boolean {
    const streak = this.#streaks.get(method)?.get(url);
    return streak !== undefined && streak.isWorse && streak.missedCalls < TRIAL_CALLS &&
      nowMs - streak.lastMs < TRIAL_MS;
  }

  /** Notes the start of a call, so that only one is a trial. */
  begin(url: string, method: string, nowMs: number): void {
    const streaks = this.#streaks.get(method);
    if (streaks === undefined) return;

    for (const streak of streaks.values()) streak.missedCalls++;
    const streak = streaks.get(url);
    if (streak === undefined) return;
    streak.missedCalls = 0;
    streak.lastMs = nowMs;
  }

  /** Notes a call's result. */
  succeeded(url: string, method: string): void {
    const streaks = this.#streaks.get(method);
    if (streaks === undefined) return;

    streaks.delete(url);
    for (const streak of streaks.values()) streak.resultsElsewhere++;
    if (streaks.size === 0) this.#streaks.delete(method);
  }

  /** Notes a call's error. */
  failed(url: string, method: string, nowMs: number): void {
    const streaks = this.#streaks.get(method) ?? new Map<string, Streak>();
    if (streaks.size === 0 && this.#streaks.size >= MAX_METHODS) return;
    this.#streaks.set(method, streaks);

    let streak = streaks.get(url);
    if (streak === undefined) {
      // An endpoint that worked until now fails too, so the calls may be to blame.
      for (const other of streaks.values()) other.resultsElsewhere = 0;
      streak = { failures: 0, resultsElsewhere: 0, isWorse: false, lastMs: nowMs, missedCalls: 0 };
      streaks.set(url, streak);
    }

    streak.failures++;
    streak.lastMs = nowMs;
    streak.isWorse = Math.min(streak.failures, streak.resultsElsewhere) >= EVIDENCE_CALLS;
  }

  /** Forgets all endpoints other than these. */
  keep(urls: ReadonlySet<string>): void {
    for (const [method, streaks] of this.#streaks) {
      for (const url of streaks.keys()) if (!urls.has(url)) streaks.delete(url);
      if (streaks.size === 0) this.#streaks.delete(method);
    }
  }
}
