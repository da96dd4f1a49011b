import { abortable } from "../../_internal/sync/abortable.ts";
import { isWorkerd } from "../../_internal/runtime.ts";
import { callerClock, sleep } from "../../_internal/time.ts";
import { whole } from "../_options.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import { OverloadError } from "./overload_error.ts";
import type { RateLimiter, RateLimitWaitOptions } from "./rate_limiter.ts";

const WAIT_RULES: OptionRules<RateLimitWaitOptions> = { signal: "signal", cost: whole(1) };

/** The first waiter asks at least this often, so that it notices a reset. */
const MAX_SLEEP_MS = 1_000;

/** A queue for each key of a limiter. Only its first waiter asks the limiter and has a timer. */
export class RateWaiters {
  readonly #limiter: RateLimiter;
  readonly #queues = new Map<string, Set<() => void>>();
  #room: number;

  constructor(limiter: RateLimiter, maxWaiting = 10_000) {
    this.#limiter = limiter;
    this.#room = checkValue("a rate limiter", "maxWaiting", maxWaiting, whole(1));
  }

  async wait(key: string, options: RateLimitWaitOptions = {}): Promise<void> {
    options = checkOptions("wait()", options, WAIT_RULES);
    const { signal, cost } = options;
    signal?.throwIfAborted();
    if (this.#room === 0) throw new OverloadError("queue_full");
    const { promise: turn, resolve: wake } = Promise.withResolvers<void>();
    const queue = this.#queues.get(key) ?? new Set();
    this.#queues.set(key, queue.add(wake));
    this.#room--;
    try {
      // On workerd the first waiter may vanish with its request, so each asks for itself.
      if (queue.size > 1 && !isWorkerd()) await (signal ? abortable(turn, signal) : turn);
      while (true) {
        const { allowed, retryAfterMs } = await this.#limiter.take(key, cost);
        if (allowed) return;
        await sleep(Math.min(Math.ceil(retryAfterMs), MAX_SLEEP_MS), {
          signal,
          clock: callerClock,
        });
        signal?.throwIfAborted();
      }
    } finally {
      this.#room++;
      queue.delete(wake);
      const [wakeFirst] = queue;
      if (wakeFirst === undefined) this.#queues.delete(key);
      else if (!isWorkerd()) wakeFirst();
    }
  }
}
