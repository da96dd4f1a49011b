import { systemClock, type Timer } from "../../_internal/time.ts";
import { abortedError } from "../base/deadline.ts";
import { DatabaseError } from "../errors.ts";

/** The most callers that may wait for one session. */
const MAX_WAITING = 10_000;
const DEFAULT_WAIT_TIMEOUT_MS = 10_000;

interface Waiter {
  readonly sinceMs: number;
  readonly sendsOnly: boolean;
  /** Lets it in, or turns it away with an error. */
  readonly settle: (error?: DatabaseError) => void;
}

/**
 * A lock whose waiters come in the order of their asking. The holder may itself be waiting for one of
 * them, so a wait for one and the same holder times out. A queue that moves does not.
 */
export class Lane {
  readonly #timeoutMs: number;
  #held = false;
  #sendsOnly = false;
  #handedOverMs = 0;
  #timer: Timer | undefined;
  readonly #waiting: Waiter[] = [];

  /** A timeout of 0 means none. */
  constructor(timeoutMs = DEFAULT_WAIT_TIMEOUT_MS) {
    this.#timeoutMs = timeoutMs;
  }

  /** Whether it is held. */
  get held(): boolean {
    return this.#held;
  }

  /** Whether it is held only to send statements. */
  get isSending(): boolean {
    return this.#held && this.#sendsOnly;
  }

  /**
   * Waits for it; fails with code `busy` at the timeout. A holder that `sendsOnly` cannot be waiting
   * for a waiter, so these queue without limits, as they would in the connection.
   */
  acquire(signal?: AbortSignal, sendsOnly = false): Promise<void> {
    if (signal?.aborted) return Promise.reject(abortError(signal));
    if (!this.#held) {
      this.#held = true;
      this.#sendsOnly = sendsOnly;
      return Promise.resolve();
    }
    if (this.#waiting.length >= MAX_WAITING && !this.#sendsOnly) {
      return Promise.reject(
        new DatabaseError(
          "busy",
          `Cannot wait for the database: ${MAX_WAITING} callers wait already`,
        ),
      );
    }
    return this.#wait(systemClock.monotonic(), signal, sendsOnly);
  }

  /** Waits for it without a timeout, in order to close what it guards. */
  acquireToClose(): Promise<void> {
    return this.#held ? this.#wait(Infinity) : this.acquire();
  }

  #wait(sinceMs: number, signal?: AbortSignal, sendsOnly = false): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error?: DatabaseError) => {
        signal?.removeEventListener("abort", leave);
        this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
        if (this.#waiting.length === 0) {
          this.#timer?.cancel();
          this.#timer = undefined;
        }
        if (error === undefined) resolve();
        else reject(error);
      };
      const leave = () => settle(abortError(signal!));
      const waiter = { sinceMs, sendsOnly, settle };
      signal?.addEventListener("abort", leave, { once: true });
      this.#waiting.push(waiter);
      if (this.#timer === undefined && this.#timeoutMs > 0) this.#expire();
    });
  }

  /** Turns away those whose time is up, and sets the timer for the next one. */
  #expire(): void {
    this.#timer = undefined;
    const nowMs = systemClock.monotonic();
    if (this.#sendsOnly) this.#handedOverMs = nowMs;
    for (const { sinceMs, settle } of this.#waiting.filter((one) => one.sinceMs < Infinity)) {
      const leftMs = Math.max(sinceMs, this.#handedOverMs) + this.#timeoutMs - nowMs;
      if (leftMs > 0) {
        this.#timer = systemClock.after(leftMs, () => this.#expire());
        return;
      }
      settle(
        new DatabaseError(
          "busy",
          `Cannot use the database: a transaction has held it for ${this.#timeoutMs} ms. ` +
            "Check whether it awaits this query, or raise waitTimeoutMs",
        ),
      );
    }
  }

  /** Hands it to the next one. */
  release(): void {
    const next = this.#waiting[0];
    if (next === undefined) {
      this.#held = false;
      return;
    }
    this.#handedOverMs = systemClock.monotonic();
    this.#sendsOnly = next.sendsOnly;
    next.settle();
  }
}

/** Creates the error for a wait that a signal aborted. */
export function abortError(signal: AbortSignal): DatabaseError {
  return abortedError("The wait for the database", signal.reason);
}
