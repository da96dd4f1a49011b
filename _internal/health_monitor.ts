/** Repeated checks of a container's health, by Docker's rules. */
import { anySignal } from "./any_signal.ts";
import { messageOf } from "./message_of.ts";
import { preciseNow, sleep, systemClock, type Timer } from "./time.ts";

const MAX_OUTPUT_LENGTH = 4_096;
const KEPT_RESULTS = 5;
/** Docker's interval during the start period. */
const START_INTERVAL_MS = 5_000;

/** One run of a check. */
export interface HealthResult {
  readonly startMs: number;
  readonly endMs: number;
  /** -1 if it has timed out or could not run. */
  readonly exitCode: number;
  readonly output: string;
}

export interface HealthRules {
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** The number of failures in a row that make it unhealthy. */
  readonly retries: number;
  /** Failures do not count for so long, unless a check has passed. */
  readonly startPeriodMs: number;
}

/**
 * Runs a check once and returns its exit code. When it is ready to start, it calls `begin()` for
 * the signal that ends it, so that its preparation does not count against the time limit.
 */
export type Probe = (begin: () => AbortSignal, print: (text: string) => void) => Promise<number>;

/** The health of a container, from one start to its end. */
export class HealthMonitor {
  status: "starting" | "healthy" | "unhealthy" = "starting";
  failingStreak = 0;
  /** The latest results, oldest first. */
  results: readonly HealthResult[] = [];
  readonly #rules: HealthRules;
  readonly #probe: Probe;
  readonly #signal: AbortSignal;
  readonly #startedMs: number;

  /** @param ageMs How long the container has run already. */
  constructor(rules: HealthRules, probe: Probe, signal: AbortSignal, ageMs = 0) {
    this.#rules = rules;
    this.#probe = probe;
    this.#signal = signal;
    this.#startedMs = systemClock.monotonic() - ageMs;
  }

  get ageMs(): number {
    return systemClock.monotonic() - this.#startedMs;
  }

  get isStarting(): boolean {
    return this.status === "starting" && this.ageMs < this.#rules.startPeriodMs;
  }

  /** Waits until the next check is due. Returns `false` if the checks have ended. */
  async wait(startIntervalMs: number = START_INTERVAL_MS): Promise<boolean> {
    const { intervalMs } = this.#rules;
    const signal = this.#signal;
    await sleep(this.isStarting ? Math.min(intervalMs, startIntervalMs) : intervalMs, { signal });
    return !signal.aborted;
  }

  /**
   * Runs one check, and returns whether the status has changed.
   *
   * @param isExcused Tells after a failure whether there is a further reason not to count it.
   */
  async check(isExcused: () => boolean = () => false): Promise<boolean> {
    const { status: before, isStarting } = this;
    const result = await this.#run();
    if (this.#signal.aborted) return false;

    this.results = [...this.results, result].slice(-KEPT_RESULTS);
    if (result.exitCode === 0) {
      this.status = "healthy";
      this.failingStreak = 0;
    } else if (!isStarting && !isExcused() && ++this.failingStreak >= this.#rules.retries) {
      this.status = "unhealthy";
    }
    return this.status !== before;
  }

  async #run(): Promise<HealthResult> {
    const { timeoutMs } = this.#rules;
    const startMs = preciseNow();
    const timeout = new AbortController();
    using ended = anySignal([timeout.signal, this.#signal]);
    let timer: Timer | undefined;
    const begin = (): AbortSignal => {
      timer = systemClock.after(timeoutMs, () => timeout.abort());
      return ended.signal;
    };

    let output = "";
    const print = (text: string): void => {
      output += text.slice(0, MAX_OUTPUT_LENGTH - output.length);
    };
    try {
      const exitCode = await this.#probe(begin, print);
      return { startMs, endMs: preciseNow(), exitCode, output };
    } catch (error) {
      const reason = timeout.signal.aborted
        ? `Health check exceeded timeout (${timeoutMs} ms)`
        : messageOf(error);
      return { startMs, endMs: preciseNow(), exitCode: -1, output: reason };
    } finally {
      timer?.cancel();
    }
  }
}
