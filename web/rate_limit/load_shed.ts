import { isWorkerd } from "../../_internal/runtime.ts";
import { callerClock } from "../../_internal/time.ts";
import { whole } from "../_options.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import { AdaptiveLimit } from "./_adaptive_limit.ts";
import type { Context, Middleware, Next } from "../context.ts";
import { withEffects } from "../middleware/effects.ts";

const RULES: OptionRules<LoadShedderOptions> = {
  initialLimit: whole(1),
  minLimit: whole(1),
  maxLimit: whole(1),
  maxEventLoopLagMs: whole(1),
  now: "function",
};

/**
 * The importance of a task. Under load `"low"` is shed first, `"critical"` last.
 *
 * @category Rate limits
 */
export type Priority = "critical" | "normal" | "low";

/**
 * Options of a {@linkcode LoadShedder}.
 *
 * @category Rate limits
 */
export interface LoadShedderOptions {
  /** The concurrency limit at the start; by default 20, with room for a burst of about 100 more. */
  initialLimit?: number;
  /** The lowest limit; 4 by default. */
  minLimit?: number;
  /** The highest limit; 1,000 by default. */
  maxLimit?: number;
  /**
   * Also sheds while the event loop has not turned for this long; off by default. Handlers that only
   * compute need it: they run one at a time, so their queue never shows as concurrency.
   */
  maxEventLoopLagMs?: number;
  /** A monotonic clock in milliseconds; `performance.now` by default. */
  now?: () => number;
}

/** The part of the limit that each priority may fill. */
const SHARES: ReadonlyMap<Priority, number> = new Map([["critical", 1], ["normal", 0.8], [
  "low",
  0.5,
]]);

/** Places beyond the limit, so that the 100 streams of one HTTP/2 connection fit at normal priority. */
const BURST = 110;

/** Not thrown, as every 503 that is thrown writes a stack trace to the log. */
export function overloaded(c: Context): Response {
  return c.text("Server overloaded", 503, { "retry-after": "1", "cache-control": "no-store" });
}

/**
 * Refuses work at once when more of it would only queue. It finds the concurrency at which latency
 * starts to rise; `"low"` tasks may fill half of that, `"normal"` ones 80 percent.
 *
 * @example
 * ```ts
 * import { App, LoadShedder } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const shedder = new LoadShedder();
 * const app = new App().use(shedder.middleware((c) => c.path === "/pay" ? "critical" : "normal"));
 * await app.request("/pay");
 * assertEquals(shedder.stats(), { limit: 20, running: 0, refused: 0 });
 * ```
 *
 * @category Rate limits
 */
export class LoadShedder {
  readonly #limit: AdaptiveLimit;
  readonly #maxLagMs: number | undefined;
  readonly #now: () => number;
  readonly #maxLimit: number;
  readonly #maxBurst: number;
  /** The places beyond the limit that are left. Sustained load uses them up, and calm restores them. */
  #burst: number;
  #refusedWhenIdle = 0;
  #turnStartMs: number | undefined;
  #running = 0;
  #refused = 0;

  /**
   * Makes an idle shedder.
   *
   * @throws {RangeError} If a limit is not a positive integer, or the highest is below the lowest.
   */
  constructor(options: LoadShedderOptions = {}) {
    const owner = "LoadShedder";
    options = checkOptions(owner, options, RULES);
    const min = options.minLimit ?? 4;
    const max = checkValue(owner, "maxLimit", options.maxLimit ?? 1_000, whole(min));
    const initial = options.initialLimit ?? 20;
    this.#limit = new AdaptiveLimit(Math.min(max, Math.max(min, initial)), min, max);
    this.#maxLimit = max;
    this.#burst = this.#maxBurst = options.initialLimit === undefined ? BURST : 0;
    // On workerd, the timer that ends a turn would be dropped with its request.
    this.#maxLagMs = isWorkerd() ? undefined : options.maxEventLoopLagMs;
    this.#now = options.now ?? (() => callerClock.monotonic());
  }

  /**
   * Returns a permit to dispose when the task has ended, or `undefined` if the task is shed.
   *
   * @throws {TypeError} If the priority is unknown.
   */
  tryAcquire(priority: Priority = "normal"): Disposable | undefined {
    const share = SHARES.get(priority);
    if (share === undefined) {
      throw new TypeError(`Cannot use the priority "${priority}": only critical, normal or low`);
    }
    const startMs = this.#now();
    const places = Math.min(this.#maxLimit, this.#limit.value + this.#burst);
    if (this.#running >= places * share || this.#isLagging(startMs, share)) {
      this.#refused++;
      return undefined;
    }
    const running = ++this.#running;
    let isHeld = true;
    return {
      [Symbol.dispose]: () => {
        if (!isHeld) return;
        isHeld = false;
        this.#running--;
        this.#adaptBurst();
        this.#limit.record(this.#now() - startMs, running);
      },
    };
  }

  /** Middleware that holds a permit until the response begins, and responds 503 without one. */
  middleware(priority?: (context: Context) => Priority): Middleware {
    const admit = async (c: Context, next: Next) => {
      using permit = this.tryAcquire(priority?.(c));
      return permit === undefined ? overloaded(c) : await next();
    };
    return withEffects<Middleware>(
      { statuses: [503] },
      (c, next) => keepRunning(c, admit(c, next)),
    );
  }

  /** Returns the current limit, the tasks that run, and those refused so far. */
  stats(): { limit: number; running: number; refused: number } {
    return { limit: this.#limit.value, running: this.#running, refused: this.#refused };
  }

  #adaptBurst(): void {
    const isCalm = this.#running < this.#limit.value / 2;
    this.#burst = Math.max(0, Math.min(this.#maxBurst, this.#burst + (isCalm ? 1 : -1)));
    if (this.#running > 0) return;
    if (this.#refused === this.#refusedWhenIdle) this.#burst = this.#maxBurst;
    this.#refusedWhenIdle = this.#refused;
  }

  #isLagging(nowMs: number, share: number): boolean {
    if (this.#maxLagMs === undefined) return false;
    if (this.#turnStartMs === undefined) {
      this.#turnStartMs = nowMs;
      callerClock.after(0, () => this.#turnStartMs = undefined);
    }
    return nowMs - this.#turnStartMs > this.#maxLagMs * share;
  }
}

/** Asks the host to finish a handler even if its request ends first, so that it returns its place. */
export function keepRunning(c: Context, response: Promise<Response>): Promise<Response> {
  c.info.executionCtx?.waitUntil(response.catch(() => {}));
  return response;
}
