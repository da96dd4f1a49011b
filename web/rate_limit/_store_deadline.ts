/** Keeps requests from waiting for a store that does not answer, where they may pass without it. */
import { callSafely } from "../../_internal/call_safely.ts";
import { callerClock, deadline } from "../../_internal/time.ts";
import type { RateLimitDecision } from "./rate_limiter.ts";

/** After a timeout, requests do not wait for this long, unless an answer comes first. */
const PAUSE_MS = 5_000;
/** The most keys that are remembered, and so probed, during one pause. */
const MAX_SILENT_KEYS = 1_000;

/**
 * A timeout pauses the waiting for all keys, but each is still probed once. If the store answers
 * during the pause, only some of its shards are down, and the pause narrows to the silent keys.
 */
export class StoreDeadline {
  readonly #timeoutMs: number;
  #pausedUntilMs = -Infinity;
  #answeredAtMs = -Infinity;
  /** When the call that caused the pause began. */
  #silentSinceMs = -Infinity;
  readonly #silentKeys = new Set<string>();

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Returns the decision, or `undefined` if it is late and `mayPass` lets the request go without it. */
  async decide(
    key: string,
    take: () => RateLimitDecision | Promise<RateLimitDecision>,
    mayPass: (error: Error) => boolean,
  ): Promise<RateLimitDecision | undefined> {
    const startMs = callerClock.monotonic();
    if (this.#isPaused(key, startMs)) {
      if (!mayPass(this.#timeout())) return await this.#watch(key, take());
      if (this.#markSilent(key)) callSafely(() => this.#watch(key, take()));
      return undefined;
    }

    const taking = take();
    if (!(taking instanceof Promise)) return taking;
    const answer = this.#watch(key, taking);
    const decision = await deadline(answer, this.#timeoutMs, () => undefined, callerClock);
    if (decision !== undefined) return decision;

    this.#pause(key, startMs);
    return mayPass(this.#timeout()) ? undefined : await answer;
  }

  #isPaused(key: string, nowMs: number): boolean {
    if (nowMs >= this.#pausedUntilMs) return false;
    return this.#answeredAtMs <= this.#silentSinceMs || this.#silentKeys.has(key);
  }

  #pause(key: string, startMs: number): void {
    const nowMs = callerClock.monotonic();
    if (nowMs >= this.#pausedUntilMs) {
      this.#pausedUntilMs = nowMs + PAUSE_MS;
      this.#silentSinceMs = startMs;
      this.#silentKeys.clear();
    }
    this.#markSilent(key);
  }

  /** Tells whether the key was added. */
  #markSilent(key: string): boolean {
    if (this.#silentKeys.has(key) || this.#silentKeys.size >= MAX_SILENT_KEYS) return false;
    this.#silentKeys.add(key);
    return true;
  }

  async #watch(
    key: string,
    taking: RateLimitDecision | Promise<RateLimitDecision>,
  ): Promise<RateLimitDecision> {
    const decision = await taking;
    this.#answeredAtMs = callerClock.monotonic();
    this.#silentKeys.delete(key);
    return decision;
  }

  #timeout(): Error {
    const message = `The store of a rate limit did not answer in ${this.#timeoutMs} ms`;
    return new DOMException(message, "TimeoutError");
  }
}
