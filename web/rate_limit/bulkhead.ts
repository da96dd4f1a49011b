import { callerClock } from "../../_internal/time.ts";
import { whole } from "../_options.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import type { Middleware } from "../context.ts";
import { keepRunning, overloaded } from "./load_shed.ts";
import { OverloadError } from "./overload_error.ts";
import { withEffects } from "../middleware/effects.ts";

const RUN_RULES = { signal: "signal" } as const;

const RULES: OptionRules<BulkheadOptions> = {
  maxConcurrent: whole(1),
  maxQueued: whole(0),
  queueTimeoutMs: whole(1),
};

/**
 * Options of a {@linkcode Bulkhead}.
 *
 * @category Rate limits
 */
export interface BulkheadOptions {
  /** The most tasks that run at once. */
  maxConcurrent: number;
  /** The most tasks that may wait for a slot; 0 by default. */
  maxQueued?: number;
  /** The longest wait for a slot; 10,000 by default. */
  queueTimeoutMs?: number;
}

/**
 * A fixed number of slots with a bounded queue, so that one slow dependency cannot occupy the whole
 * server.
 *
 * @example
 * ```ts
 * import { App, Bulkhead } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const reports = new Bulkhead({ maxConcurrent: 2, maxQueued: 10 });
 * assertEquals(await reports.run(() => "done"), "done");
 * new App().get("/report", reports.middleware(), (c) => c.text("done"));
 * ```
 *
 * @category Rate limits
 */
export class Bulkhead {
  readonly #maxConcurrent: number;
  readonly #maxQueued: number;
  readonly #queueTimeoutMs: number;
  readonly #queue = new Set<() => void>();
  #running = 0;
  #refused = 0;

  /**
   * Makes an empty bulkhead.
   *
   * @throws {RangeError} If a number is missing or out of range.
   */
  constructor(options: BulkheadOptions) {
    options = checkOptions("Bulkhead", options, RULES);
    const { maxConcurrent, maxQueued = 0, queueTimeoutMs = 10_000 } = options;
    this.#maxConcurrent = checkValue("Bulkhead", "maxConcurrent", maxConcurrent, whole(1));
    this.#maxQueued = maxQueued;
    this.#queueTimeoutMs = queueTimeoutMs;
  }

  /**
   * Runs a task once a slot is free, in order of arrival. The signal ends the wait, not the task.
   *
   * @throws {OverloadError} If the queue is full, or the wait too long.
   */
  async run<Result>(
    task: () => Result | Promise<Result>,
    options: {
      /** Cancels the operation. @default {none} */
      signal?: AbortSignal;
    } = {},
  ): Promise<Result> {
    const { signal } = checkOptions("Bulkhead.run()", options, RUN_RULES);
    signal?.throwIfAborted();
    if (this.#running < this.#maxConcurrent) this.#running++;
    else await this.#waitForPlace(signal);
    try {
      return await task();
    } finally {
      // The place goes straight to the first waiter, so that no newcomer overtakes it.
      const [admit] = this.#queue;
      if (admit === undefined) this.#running--;
      else admit();
    }
  }

  /** Middleware that holds a slot until the response begins, and responds 503 if there is none. */
  middleware(): Middleware {
    const guard: Middleware = (c, next): Promise<Response> =>
      keepRunning(c, this.run(next, { signal: c.signal }))
        .catch((error) => error instanceof OverloadError ? overloaded(c) : Promise.reject(error));
    return withEffects({ statuses: [503] }, guard);
  }

  /** Returns the numbers of running and queued tasks, and of those refused so far. */
  stats(): { running: number; queued: number; refused: number } {
    return { running: this.#running, queued: this.#queue.size, refused: this.#refused };
  }

  #waitForPlace(signal: AbortSignal | undefined): Promise<void> {
    if (this.#queue.size >= this.#maxQueued) throw this.#refuse("queue_full");
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const leaving = (settle: () => void) => () => {
      this.#queue.delete(admit);
      timer.cancel();
      signal?.removeEventListener("abort", abort);
      settle();
    };
    const admit = leaving(resolve);
    const abort = leaving(() => reject(signal!.reason));
    const expire = leaving(() => reject(this.#refuse("queue_timeout")));
    const timer = callerClock.after(this.#queueTimeoutMs, expire);
    signal?.addEventListener("abort", abort);
    this.#queue.add(admit);
    return promise;
  }

  #refuse(code: OverloadError["code"]): OverloadError {
    this.#refused++;
    return new OverloadError(code);
  }
}
