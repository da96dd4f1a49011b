import { detach } from "../../_internal/detach.ts";
import { callerClock } from "../../_internal/time.ts";
import { whole } from "../_options.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { checkRequest, decide, toStatus } from "./_rate_decision.ts";
import { RateWaiters } from "./_rate_waiters.ts";
import type { RateAlgorithm } from "./rate_algorithm.ts";
import type {
  RateLimitDecision,
  RateLimiter,
  RateLimitStatus,
  RateLimitWaitOptions,
} from "./rate_limiter.ts";

const RULES: OptionRules<RateLimiterOptions> = {
  now: "function",
  maxKeys: whole(2),
  maxWaiting: whole(1),
};

/**
 * Options of the limiters in memory.
 *
 * @category Rate limits
 */
export interface RateLimiterOptions {
  /**
   * A monotonic clock in milliseconds. By default `performance.now`, read once a millisecond unless the
   * window is shorter than 100 ms.
   */
  now?: () => number;
  /** The most keys; beyond it the less recently used half is forgotten. 1,000,000 by default. */
  maxKeys?: number;
  /** The most pending calls of `wait()`; 10,000 by default. */
  maxWaiting?: number;
}

/** Shorter generations would spend their time moving keys. */
const MIN_GENERATION_US = 5_000_000;

/** From this window on, a millisecond is too little to matter. */
const COARSE_WINDOW_US = 100_000;

const lastRead = { wallMs: NaN, monotonicMs: NaN };

/**
 * The monotonic clock in steps of a millisecond. Reading it costs several times the rest of a check, and
 * three times the wall clock, so it is read only when the wall clock has changed, in either direction.
 */
function coarseNow(): number {
  const wallMs = callerClock.now();
  if (wallMs !== lastRead.wallMs) {
    lastRead.wallMs = wallMs;
    lastRead.monotonicMs = callerClock.monotonic();
  }
  return lastRead.monotonicMs;
}

/**
 * A {@linkcode RateLimiter} in this thread's memory: the base of {@linkcode TokenBucket} and its
 * siblings. Keys live in two generations, and the older is dropped as a whole once all its quotas are
 * full again. So there is no timer and nothing to close, and every call is O(1).
 *
 * @example
 * ```ts
 * import {
 *   FixedWindow,
 *   Gcra,
 *   LeakyBucket,
 *   MemoryRateLimiter,
 *   SlidingLog,
 *   SlidingWindow,
 * } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const options = { now: () => 0 };
 * const limiters: MemoryRateLimiter[] = [
 *   new FixedWindow(2, 1_000, options),
 *   new SlidingWindow(2, 1_000, options),
 *   new SlidingLog(2, 1_000, options),
 *   new Gcra(2, 2, options),
 *   new LeakyBucket(2, 2, options),
 * ];
 * for (const limiter of limiters) {
 *   assertEquals([1, 2, 3].map(() => limiter.allow("ada")), [true, true, false]);
 * }
 * ```
 *
 * @category Rate limits
 */
export class MemoryRateLimiter implements RateLimiter {
  /** The limit's arithmetic. */
  readonly algorithm: RateAlgorithm;
  readonly #now: () => number;
  readonly #generationKeys: number;
  readonly #waiters: RateWaiters;
  #young = new Map<string, number[]>();
  #old = new Map<string, number[]>();
  #rotateAtUs = -Infinity;

  /**
   * Makes a limiter without keys.
   *
   * @throws {TypeError} If an option is unknown.
   * @throws {RangeError} If a number is out of range.
   */
  constructor(algorithm: RateAlgorithm, options: RateLimiterOptions = {}) {
    options = checkOptions("a rate limiter", options, RULES);
    const { now, maxKeys = 1_000_000, maxWaiting } = options;
    this.algorithm = algorithm;
    this.#now = now ??
      (algorithm.windowUs >= COARSE_WINDOW_US ? coarseNow : () => callerClock.monotonic());
    this.#generationKeys = Math.floor(maxKeys / 2);
    this.#waiters = new RateWaiters(this, maxWaiting);
  }

  /** The time in which the limit is granted once, in milliseconds. */
  get windowMs(): number {
    return this.algorithm.windowUs / 1_000;
  }

  /** The number of keys in memory. */
  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /** Takes units if they are available, and tells whether they were. */
  allow(key: string, cost = 1): boolean {
    const { algorithm } = this;
    checkRequest(algorithm, key, cost);
    const nowUs = this.#nowUs();
    const state = this.#stateOf(key, nowUs);
    const allowed = algorithm.advance(state, Math.max(nowUs, state[0]!)) >= cost;
    if (allowed) algorithm.take(state, cost);
    return allowed;
  }

  /** Like `allow()`, with the quota that is left. */
  take(key: string, cost = 1): RateLimitDecision {
    checkRequest(this.algorithm, key, cost);
    const nowUs = this.#nowUs();
    return decide(this.algorithm, this.#stateOf(key, nowUs), nowUs, cost);
  }

  /** Reads the quota without taking any. */
  status(key: string): RateLimitStatus {
    checkRequest(this.algorithm, key, 1);
    const nowUs = this.#nowUs();
    const state = this.#young.get(key) ?? this.#old.get(key) ?? this.algorithm.start(nowUs);
    return toStatus(decide(this.algorithm, state, nowUs, 0));
  }

  /** Restores the full quota. */
  reset(key: string): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }

  /** Takes units as soon as they are available; see {@linkcode RateLimiter.wait}. */
  wait(key: string, options?: RateLimitWaitOptions): Promise<void> {
    return this.#waiters.wait(key, options);
  }

  #nowUs(): number {
    return Math.round(this.#now() * 1_000);
  }

  #stateOf(key: string, nowUs: number): number[] {
    if (nowUs >= this.#rotateAtUs) this.#rotate(nowUs);
    return this.#young.get(key) ?? this.#admit(key, nowUs);
  }

  #admit(key: string, nowUs: number): number[] {
    const state = this.#old.get(key) ?? this.algorithm.start(nowUs);
    this.#old.delete(key);
    if (this.#young.size >= this.#generationKeys) this.#rotate(nowUs);
    this.#young.set(detach(key), state);
    return state;
  }

  #rotate(nowUs: number): void {
    const generationUs = Math.max(2 * this.algorithm.windowUs, MIN_GENERATION_US);
    this.#old = nowUs >= this.#rotateAtUs + generationUs ? new Map() : this.#young;
    this.#young = new Map();
    this.#rotateAtUs = nowUs + generationUs;
  }
}
