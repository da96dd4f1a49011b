/** The shape of an exponential backoff. */
export interface Backoff {
  /** The longest wait before the first retry, in milliseconds. */
  baseMs: number;
  /** The longest wait before any retry, in milliseconds. */
  maxMs: number;
  /** The random share of each wait: 0 for none, 1 for anything up to the bound. Default: 1. */
  jitter?: number | undefined;
  /** The growth from one attempt to the next. Default: 2. */
  multiplier?: number | undefined;
  /** Returns numbers from 0 up to 1. Default: `Math.random`. */
  random?: (() => number) | undefined;
}

/** Keeps the power finite, since a base of 0 times `Infinity` is `NaN`. */
const MAX_GROWTH = 2 ** 53;

/** Returns the wait before a retry; `attempt` counts from 0. Jitter spreads out clients that failed together. */
export function backoffMs(attempt: number, backoff: Backoff): number {
  const { baseMs, maxMs, jitter = 1, multiplier = 2, random = Math.random } = backoff;
  const boundMs = Math.min(maxMs, baseMs * Math.min(multiplier ** attempt, MAX_GROWTH));
  return jitter === 0 ? boundMs : boundMs * (1 - jitter + jitter * random());
}
