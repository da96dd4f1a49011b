import { checkOptions } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";
import { BREAKER_POLICY, BREAKER_RULES } from "./balancing/balance_options.ts";

/**
 * Options of a {@linkcode CircuitBreaker}.
 *
 * @category Balancing and discovery
 */
export interface CircuitBreakerOptions {
  /** Failures in a row that open it. @default {5} */
  failures?: number;
  /** How long it stays open before it lets calls try, in milliseconds. @default {10000} */
  openMs?: number;
  /** Calls that may try at once while it is half open. @default {1} */
  halfOpenCalls?: number;
  /** Milliseconds that never go back. @default {performance.now} */
  now?: () => number;
}

/**
 * Stops calls to a place that fails, so that neither side wastes its time, and lets a few try after a while: if one succeeds, all may
 * pass again.
 *
 * @example
 * ```ts
 * import { CircuitBreaker } from "@groundwork/std/rpc";
 * import { assertEquals } from "@std/assert";
 *
 * let nowMs = 0;
 * const breaker = new CircuitBreaker({ failures: 2, openMs: 1_000, now: () => nowMs });
 * breaker.failed();
 * breaker.failed();
 * assertEquals([breaker.state, breaker.begin()], ["open", false]);
 * nowMs = 1_000;
 * assertEquals([breaker.begin(), breaker.begin()], [true, false]);
 * breaker.succeeded();
 * assertEquals(breaker.state, "closed");
 * ```
 *
 * @category Balancing and discovery
 */
export class CircuitBreaker {
  readonly #failures: number;
  readonly #openMs: number;
  readonly #halfOpenCalls: number;
  readonly #now: () => number;
  #inRow = 0;
  #openedMs: number | undefined;
  #trying = 0;

  /** Makes a closed one. */
  constructor(options: CircuitBreakerOptions = {}) {
    options = checkOptions("CircuitBreaker", options, BREAKER_RULES, BREAKER_POLICY);
    this.#failures = options.failures ?? 5;
    this.#openMs = options.openMs ?? 10_000;
    this.#halfOpenCalls = options.halfOpenCalls ?? 1;
    this.#now = options.now ?? callerClock.monotonic;
  }

  /** `closed` lets all calls pass, `open` none, `half_open` a few. */
  get state(): "closed" | "open" | "half_open" {
    if (this.#openedMs === undefined) return "closed";
    return this.#now() - this.#openedMs < this.#openMs ? "open" : "half_open";
  }

  /** Whether a call could begin now. */
  get ready(): boolean {
    const { state } = this;
    return state === "closed" || (state === "half_open" && this.#trying < this.#halfOpenCalls);
  }

  /** Begins a call if it may. After a yes, say how it ended: `succeeded()`, `failed()` or `abandoned()`. */
  begin(): boolean {
    if (!this.ready) return false;
    if (this.#openedMs !== undefined) this.#trying++;
    return true;
  }

  /** The call reached its place. */
  succeeded(): void {
    this.#inRow = 0;
    this.#openedMs = undefined;
    this.#trying = 0;
  }

  /** The call did not reach its place, or got no reply. */
  failed(): void {
    this.#inRow++;
    const wasTry = this.#openedMs !== undefined && this.#trying > 0;
    if (wasTry) this.#trying--;
    if (wasTry || (this.#openedMs === undefined && this.#inRow >= this.#failures)) {
      this.#openedMs = this.#now();
    }
  }

  /** The call was given up: nothing is known. */
  abandoned(): void {
    if (this.#openedMs !== undefined && this.#trying > 0) this.#trying--;
  }
}
