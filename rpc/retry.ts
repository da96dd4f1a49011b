import { backoffMs as exponentialMs } from "../_internal/backoff.ts";
import { checkOptions } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";
import { BACKOFF_RULES, BUDGET_RULES } from "./balancing/balance_options.ts";
import type { Random } from "./balance.ts";

/**
 * Options of the retry budget, which limits retries and hedges to a fraction of the calls.
 *
 * @category Balancing and discovery
 */
export interface RetryBudgetOptions {
  /** Retries for each call that was made: 0.2 is one for five. @default {0.2} */
  ratio?: number;
  /** The retries per second that are allowed regardless of `ratio`. @default {10} */
  minPerSecond?: number;
  /** The most retries that can be saved up. @default {100} */
  max?: number;
  /** A monotonic clock in milliseconds. @default {performance.now} */
  now?: () => number;
}

/**
 * Limits retries and hedges to a small fraction of the calls, so that they do not overload a
 * failing service.
 */
export class RetryBudget {
  readonly #ratio: number;
  readonly #minPerSecond: number;
  readonly #max: number;
  readonly #now: () => number;
  #saved: number;
  #filledMs: number;

  /** Makes a budget with a second's worth in it. */
  constructor(options: RetryBudgetOptions = {}) {
    options = checkOptions("RetryBudget", options, BUDGET_RULES);
    this.#ratio = options.ratio ?? 0.2;
    this.#minPerSecond = options.minPerSecond ?? 10;
    this.#max = options.max ?? 100;
    this.#now = options.now ?? callerClock.monotonic;
    this.#saved = Math.min(this.#max, this.#minPerSecond);
    this.#filledMs = this.#now();
  }

  /** Counts a call that was made for the first time. */
  deposit(): void {
    this.#saved = Math.min(this.#max, this.#saved + this.#ratio);
  }

  /** Takes one retry out, if there is one. */
  withdraw(): boolean {
    const now = this.#now();
    const earned = (now - this.#filledMs) / 1_000 * this.#minPerSecond;
    this.#saved = Math.min(this.#max, this.#saved + earned);
    this.#filledMs = now;
    if (this.#saved < 1) return false;
    this.#saved--;
    return true;
  }
}

/**
 * How long to wait before a retry.
 *
 * @category Balancing and discovery
 */
export interface BackoffOptions {
  /** The longest wait before the first retry, in milliseconds. @default {50} */
  baseMs?: number;
  /** The longest wait before any retry, in milliseconds. @default {2000} */
  maxMs?: number;
  /** Returns random numbers from 0 up to 1. @default {Math.random} */
  random?: Random;
}

/**
 * Returns the delay before a retry: exponential backoff with full jitter, so that clients do not
 * retry together.
 */
export function backoffMs(attempt: number, options: BackoffOptions = {}): number {
  const { baseMs = 50, maxMs = 2_000, random } = checkOptions(
    "backoffMs()",
    options,
    BACKOFF_RULES,
  );
  return exponentialMs(attempt, { baseMs, maxMs, random });
}
