/**
 * The quota of one key.
 *
 * @category Rate limits
 */
export interface RateLimitStatus {
  /** The most units available at once. */
  readonly limit: number;
  /** The units available now. */
  readonly remaining: number;
  /** The time until all of `limit` is available again, in milliseconds. */
  readonly resetInMs: number;
}

/**
 * The outcome of a request, and the quota after it.
 *
 * @category Rate limits
 */
export interface RateLimitDecision extends RateLimitStatus {
  /** Whether the units were taken. A denied request takes none. */
  readonly allowed: boolean;
  /** The time until the same request would be allowed, in milliseconds; 0 if it was. */
  readonly retryAfterMs: number;
}

/**
 * Options of {@linkcode RateLimiter.wait}.
 *
 * @category Rate limits
 */
export interface RateLimitWaitOptions {
  /** Ends the wait with the signal's reason. @default {none} */
  signal?: AbortSignal | undefined;
  /** The units to take; 1 by default. */
  cost?: number;
}

/**
 * A rate limit for each key. Limiters in memory respond synchronously, a
 * {@linkcode SharedRateLimiter} with promises. A key that is not a string causes a `TypeError`, and
 * a cost that is not an integer from 1 to the limit causes a `RangeError`.
 *
 * @category Rate limits
 */
export interface RateLimiter {
  /** The time in which the limit is granted once, in milliseconds. */
  readonly windowMs: number;
  /** Takes units if they are available, and tells whether they were. */
  allow(key: string, cost?: number): boolean | Promise<boolean>;
  /** Like `allow()`, with the quota that is left. */
  take(key: string, cost?: number): RateLimitDecision | Promise<RateLimitDecision>;
  /** Reads the quota without taking any. */
  status(key: string): RateLimitStatus | Promise<RateLimitStatus>;
  /** Restores the full quota, for example after a successful login. */
  reset(key: string): void | Promise<void>;
  /**
   * Takes units as soon as they are available. Waiters for one key are served in order.
   *
   * @throws {OverloadError} With the code `queue_full` beyond `maxWaiting`.
   */
  wait(key: string, options?: RateLimitWaitOptions): Promise<void>;
}
