/**
 * The arithmetic of a rate limit, without clock or storage. The state of a key is a list of numbers
 * whose first is its time in whole microseconds. All of it is integer arithmetic, so nothing drifts.
 *
 * @category Rate limits
 */
export interface RateAlgorithm {
  /** The algorithm and its parameters: limiters share stored state only if this is equal. */
  readonly id: string;
  /** The most units available at once. */
  readonly limit: number;
  /** The time in which `limit` units are granted. A key is as good as new after twice as long. */
  readonly windowUs: number;
  /** Returns the state of a new key. */
  start(nowUs: number): number[];
  /** Moves a state forward to `nowUs`, and returns the whole units that are available. */
  advance(state: number[], nowUs: number): number;
  /** Takes units that are available. */
  take(state: number[], cost: number): void;
  /** Returns the time until `cost` units are available, if they are not available now. */
  waitUs(state: readonly number[], cost: number): number;
}
