import { whole } from "../_options.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { isDenoKv, refuseUnopened } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { DenoKvRateLimitStore } from "./_deno_kv_store.ts";
import { checkRequest, decide, toStatus } from "./_rate_decision.ts";
import { RateWaiters } from "./_rate_waiters.ts";
import type { MemoryRateLimiter } from "./memory_rate_limiter.ts";
import type { RateAlgorithm } from "./rate_algorithm.ts";
import type {
  RateLimitDecision,
  RateLimiter,
  RateLimitStatus,
  RateLimitWaitOptions,
} from "./rate_limiter.ts";
import { claimDefaultKeys } from "./_default_keys.ts";

const RULES: OptionRules<SharedRateLimiterOptions> = { prefix: "string", maxWaiting: whole(1) };

/**
 * Computes a key's next state from a copy of its stored one, at the store's time in whole
 * microseconds. Returns `undefined` if nothing has to be written.
 *
 * @category Rate limits
 */
export type RateStateChange = (
  state: number[] | undefined,
  nowUs: number,
) => { state: readonly number[]; ttlMs: number } | undefined;

/**
 * Keeps the state of rate limits where several threads or machines reach it.
 *
 * @category Rate limits
 */
export interface RateLimitStore {
  /** Applies a change atomically. It may call `change` again after a conflict; the last call counts. */
  update(key: string, change: RateStateChange): void | Promise<void>;
}

/**
 * Options of a {@linkcode SharedRateLimiter}.
 *
 * @category Rate limits
 */
export interface SharedRateLimiterOptions {
  /**
   * The prefix of every key in the store. Limiters with equal numbers and an equal prefix share
   * their quotas, and only one of them on a store may leave it out.
   *
   * @default {"rate:"}
   */
  prefix?: string;
  /** The most pending calls of `wait()`; 10,000 by default. */
  maxWaiting?: number;
}

type Call = PromiseWithResolvers<RateLimitDecision> & { cost: number };

/** A state outlives its use by this much, as the store's expiry and its clock are read apart. */
const TTL_SLACK_MS = 1_000;

/**
 * A {@linkcode RateLimiter} whose state is in a store. Calls for a key that arrive during an update go
 * into the next one together, so a hot key costs few round trips. Errors of the store reject the calls.
 *
 * @example
 * ```ts
 * import { SharedMemoryRateLimitStore, SharedRateLimiter, SlidingWindow } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new SharedMemoryRateLimitStore(SharedMemoryRateLimitStore.allocate());
 * const limiter = new SharedRateLimiter(new SlidingWindow(1, 60_000), store);
 * assertEquals([await limiter.allow("ada"), await limiter.allow("ada")], [true, false]);
 * ```
 *
 * @category Rate limits
 */
export class SharedRateLimiter implements RateLimiter {
  /** The time in which the limit is granted once, in milliseconds. */
  readonly windowMs: number;
  readonly #algorithm: RateAlgorithm;
  readonly #store: RateLimitStore;
  readonly #prefix: string;
  readonly #waiters: RateWaiters;
  readonly #calls = new Map<string, Call[]>();

  /**
   * Makes a limiter with the algorithm and the numbers of `limit`, and the clock of the store. A
   * `Deno.Kv` keeps the states under `["groundwork", "rate"]`, with the clock of this machine.
   *
   * @throws {RangeError} For a `SlidingLog` whose times may not fit into a record of Deno KV.
   * @throws {TypeError} For a second limiter with equal numbers and no `prefix` on a store or client.
   */
  constructor(
    limit: MemoryRateLimiter,
    store: RateLimitStore | DenoKv,
    options: SharedRateLimiterOptions = {},
  ) {
    options = checkOptions("SharedRateLimiter", options, RULES);
    refuseUnopened("SharedRateLimiter", store);
    this.windowMs = limit.windowMs;
    this.#algorithm = limit.algorithm;
    this.#store = "update" in store || !isDenoKv(store)
      ? store as RateLimitStore
      : new DenoKvRateLimitStore(store, limit.algorithm);
    this.#prefix = `${options.prefix ?? "rate:"}${limit.algorithm.id}:`;
    this.#waiters = new RateWaiters(this, options.maxWaiting);
    if (options.prefix === undefined) claimDefaultKeys(store, limit.algorithm.id);
  }

  /** Takes units if they are available, and tells whether they were. */
  async allow(key: string, cost = 1): Promise<boolean> {
    return (await this.take(key, cost)).allowed;
  }

  /** Like `allow()`, with the quota that is left. */
  async take(key: string, cost = 1): Promise<RateLimitDecision> {
    checkRequest(this.#algorithm, key, cost);
    return await this.#enqueue(key, cost);
  }

  /** Reads the quota without taking any. */
  async status(key: string): Promise<RateLimitStatus> {
    checkRequest(this.#algorithm, key, 1);
    return toStatus(await this.#enqueue(key, 0));
  }

  /** Restores the full quota. */
  async reset(key: string): Promise<void> {
    await this.#store.update(this.#prefix + key, (_, nowUs) => ({
      state: this.#algorithm.start(nowUs),
      ttlMs: TTL_SLACK_MS,
    }));
  }

  /** Takes units as soon as they are available; see {@linkcode RateLimiter.wait}. */
  wait(key: string, options?: RateLimitWaitOptions): Promise<void> {
    return this.#waiters.wait(key, options);
  }

  #enqueue(key: string, cost: number): Promise<RateLimitDecision> {
    const call = { cost, ...Promise.withResolvers<RateLimitDecision>() };
    const queue = this.#calls.get(key);
    if (queue === undefined) this.#drain(key, [call]);
    else queue.push(call);
    return call.promise;
  }

  async #drain(key: string, queue: Call[]): Promise<void> {
    this.#calls.set(key, queue);
    while (queue.length > 0) {
      const batch = queue.splice(0);
      await this.#apply(key, batch).catch((error) => batch.forEach(({ reject }) => reject(error)));
    }
    this.#calls.delete(key);
  }

  async #apply(key: string, batch: readonly Call[]): Promise<void> {
    let decisions: RateLimitDecision[] = [];
    await this.#store.update(this.#prefix + key, (stored, nowUs) => {
      const state = stored ?? this.#algorithm.start(nowUs);
      decisions = batch.map(({ cost }) => decide(this.#algorithm, state, nowUs, cost));
      if (!batch.some(({ cost }, i) => cost > 0 && decisions[i]!.allowed)) return undefined;
      return { state, ttlMs: Math.ceil(decisions.at(-1)!.resetInMs) + TTL_SLACK_MS };
    });
    batch.forEach(({ resolve }, i) => resolve(decisions[i]!));
  }
}
