import { checkOptions } from "../_internal/options.ts";
import { callerClock } from "../_internal/time.ts";
import { BREAKER_POLICY, BREAKER_RULES } from "./balancing/balance_options.ts";

/**
 * Options of the circuit breaker, which stops calls to an endpoint that keeps failing.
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
  /** A monotonic clock in milliseconds. @default {performance.now} */
  now?: () => number;
}

/**
 * Stops calls to an endpoint that keeps failing. After a while it admits a few trial calls, and
 * closes again if one succeeds.
 */
export class CircuitBreaker {
  readonly #failures: number;
  readonly #openMs: number;
  readonly #halfOpenCalls: number;
  readonly #now: () => number;
  #inRow = 0;
  #openedMs: number | undefined;
  #trying = 0;

  /** Makes a breaker in the closed state. */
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

  /**
   * Returns whether a call may begin. If so, report its outcome with `succeeded()`, `failed()` or
   * `abandoned()`.
   */
  begin(): boolean {
    if (!this.ready) return false;
    if (this.#openedMs !== undefined) this.#trying++;
    return true;
  }

  /** Reports that the call reached the endpoint. */
  succeeded(): void {
    this.#inRow = 0;
    this.#openedMs = undefined;
    this.#trying = 0;
  }

  /** Reports that the call did not reach the endpoint, or got no reply. */
  failed(): void {
    this.#inRow++;
    const wasTry = this.#openedMs !== undefined && this.#trying > 0;
    if (wasTry) this.#trying--;
    if (wasTry || (this.#openedMs === undefined && this.#inRow >= this.#failures)) {
      this.#openedMs = this.#now();
    }
  }

  /** Reports that the call was cancelled, so its outcome is unknown. */
  abandoned(): void {
    if (this.#openedMs !== undefined && this.#trying > 0) this.#trying--;
  }
}
