import {
  Bucket,
  TimeLog,
  VirtualSchedule,
  WeightedCounts,
  WindowCount,
} from "./_rate_algorithms.ts";
import { MemoryRateLimiter, type RateLimiterOptions } from "./memory_rate_limiter.ts";

/**
 * Options of the limiters that have a steady rate.
 *
 * @category Rate limits
 */
export interface SteadyRateOptions extends RateLimiterOptions {
  /** The period that the rate refers to; 1,000 by default. */
  periodMs?: number;
}

/** Brings both forms of a limiter's arguments into one object, whose values the limiter checks. */
function byName<Name extends string>(
  [first, second, options]: unknown[],
  firstName: Name,
  secondName: Name,
): SteadyRateOptions & Record<Name, number> {
  const isNamed = typeof first === "object" && first !== null;
  if (isNamed ? (second ?? options) !== undefined : typeof (options ?? {}) !== "object") {
    throw new TypeError("Cannot use a rate limiter: give all options in one object");
  }

  const repeated = [firstName, secondName].find((name) => name in Object(options));
  if (repeated !== undefined) {
    throw new TypeError(
      `Cannot use a rate limiter: "${repeated}" is given by position and by name`,
    );
  }

  const named = isNamed
    ? first
    : { ...options as object, [firstName]: first, [secondName]: second };
  return named as SteadyRateOptions & Record<Name, number>;
}

/**
 * Allows a burst, and refills at a steady rate. The usual choice for an API.
 *
 * @example
 * ```ts
 * import { TokenBucket } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const limiter = new TokenBucket({ rate: 10, burst: 2, now: () => 0 });
 * assertEquals([1, 2, 3].map(() => limiter.allow("ada")), [true, true, false]);
 * assertEquals(limiter.status("ada"), { limit: 2, remaining: 0, resetInMs: 200 });
 * ```
 *
 * @category Rate limits
 */
export class TokenBucket extends MemoryRateLimiter {
  /** Makes buckets of `burst` tokens that gain `rate` tokens a second. */
  constructor(options: SteadyRateOptions & { rate: number; burst: number });
  /** Takes `rate` and `burst` by position. */
  constructor(rate: number, burst: number, options?: SteadyRateOptions);
  constructor(...given: unknown[]) {
    const { rate, burst, periodMs, ...options } = byName(given, "rate", "burst");
    super(new Bucket("token-bucket", rate, burst, periodMs), options);
  }
}

/**
 * Spaces requests evenly. With `allow()` it is the leaky bucket as a meter; with `wait()` it is the
 * leaky bucket as a queue, of `maxWaiting` places.
 *
 * @see {@linkcode MemoryRateLimiter} for an example.
 *
 * @category Rate limits
 */
export class LeakyBucket extends MemoryRateLimiter {
  /** Makes buckets that hold `capacity` units and leak `rate` units a second. */
  constructor(
    options: SteadyRateOptions & {
      /** The number of units that leak in each period. */
      rate: number;
      /** The number of units that a bucket holds. @default {1} */
      capacity?: number;
    },
  );
  /** Takes `rate` and `capacity` by position. */
  constructor(rate: number, capacity?: number, options?: SteadyRateOptions);
  constructor(...given: unknown[]) {
    const { rate, capacity = 1, periodMs, ...options } = byName(given, "rate", "capacity");
    super(new Bucket("leaky-bucket", rate, capacity, periodMs), options);
  }
}

/**
 * The generic cell rate algorithm: the decisions of a token bucket, from a theoretical arrival
 * time.
 *
 * @see {@linkcode MemoryRateLimiter} for an example.
 *
 * @category Rate limits
 */
export class Gcra extends MemoryRateLimiter {
  /** Allows `rate` units a second, and `burst` at once. */
  constructor(options: SteadyRateOptions & { rate: number; burst: number });
  /** Takes `rate` and `burst` by position. */
  constructor(rate: number, burst: number, options?: SteadyRateOptions);
  constructor(...given: unknown[]) {
    const { rate, burst, periodMs, ...options } = byName(given, "rate", "burst");
    super(new VirtualSchedule("gcra", rate, burst, periodMs), options);
  }
}

/**
 * Counts in a window that opens with a key's first request. Up to twice the limit can pass around the
 * end of a window; {@linkcode SlidingWindow} prevents that.
 *
 * @see {@linkcode MemoryRateLimiter} for an example.
 *
 * @category Rate limits
 */
export class FixedWindow extends MemoryRateLimiter {
  /** Allows `limit` units in each window. */
  constructor(options: RateLimiterOptions & { limit: number; windowMs: number });
  /** Takes `limit` and `windowMs` by position. */
  constructor(limit: number, windowMs: number, options?: RateLimiterOptions);
  constructor(...given: unknown[]) {
    const { limit, windowMs, ...options } = byName(given, "limit", "windowMs");
    super(new WindowCount("fixed-window", limit, windowMs), options);
  }
}

/**
 * Estimates a sliding window from two counts, as if the previous window's requests had arrived
 * evenly.
 *
 * @see {@linkcode MemoryRateLimiter} for an example.
 *
 * @category Rate limits
 */
export class SlidingWindow extends MemoryRateLimiter {
  /** Allows about `limit` units in any span of `windowMs`. */
  constructor(options: RateLimiterOptions & { limit: number; windowMs: number });
  /** Takes `limit` and `windowMs` by position. */
  constructor(limit: number, windowMs: number, options?: RateLimiterOptions);
  constructor(...given: unknown[]) {
    const { limit, windowMs, ...options } = byName(given, "limit", "windowMs");
    super(new WeightedCounts("sliding-window", limit, windowMs), options);
  }
}

/**
 * An exact sliding window. It keeps the time of each unit, so a key costs O(limit) memory.
 *
 * @see {@linkcode MemoryRateLimiter} for an example.
 *
 * @category Rate limits
 */
export class SlidingLog extends MemoryRateLimiter {
  /** Allows at most `limit` units in any span of `windowMs`. */
  constructor(options: RateLimiterOptions & { limit: number; windowMs: number });
  /** Takes `limit` and `windowMs` by position. */
  constructor(limit: number, windowMs: number, options?: RateLimiterOptions);
  constructor(...given: unknown[]) {
    const { limit, windowMs, ...options } = byName(given, "limit", "windowMs");
    super(new TimeLog("sliding-log", limit, windowMs), options);
  }
}

/**
 * One setting from which each algorithm takes its part; see {@linkcode RATE_LIMITERS}.
 *
 * @category Rate limits
 */
export interface RateSetting {
  /** Units in each window. */
  readonly rate: number;
  /** The burst of the token bucket and of GCRA. */
  readonly burst: number;
  /** The window, in milliseconds. */
  readonly windowMs: number;
}

/**
 * Makes a limiter from a {@linkcode RateSetting}.
 *
 * @category Rate limits
 */
export type RateLimiterFactory = (
  setting: RateSetting,
  options?: RateLimiterOptions,
) => MemoryRateLimiter;

/**
 * The algorithms by the names that a command line or a configuration file gives them.
 *
 * @category Rate limits
 */
export const RATE_LIMITERS: ReadonlyMap<string, RateLimiterFactory> = new Map(
  Object.entries<RateLimiterFactory>({
    "token-bucket": ({ rate, burst, windowMs }, options) =>
      new TokenBucket(rate, burst, { ...options, periodMs: windowMs }),
    "gcra": ({ rate, burst, windowMs }, options) =>
      new Gcra(rate, burst, { ...options, periodMs: windowMs }),
    "leaky-bucket": ({ rate, windowMs }, options) =>
      new LeakyBucket(rate, 1, { ...options, periodMs: windowMs }),
    "fixed-window": ({ rate, windowMs }, options) => new FixedWindow(rate, windowMs, options),
    "sliding-window": ({ rate, windowMs }, options) => new SlidingWindow(rate, windowMs, options),
    "sliding-log": ({ rate, windowMs }, options) => new SlidingLog(rate, windowMs, options),
  }),
);
