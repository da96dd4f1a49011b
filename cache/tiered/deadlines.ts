import { callerClock } from "../../_internal/time.ts";
import type { Cache } from "../cache.ts";

/** The deadlines that are kept beyond those of local copies, for values that were set and not yet read. */
const SPARE_DEADLINES = 10_000;

/** The times at which values expire in the store of a `TieredCache`. No local copy outlives its time. */
export class Deadlines<K> {
  readonly #local: Cache<K, unknown>;
  readonly #epochMs = new Map<K, number>();

  constructor(local: Cache<K, unknown>) {
    this.#local = local;
  }

  has(key: K): boolean {
    return this.#epochMs.has(key);
  }

  /** Notes a value's lifetime in the store, counted from `sinceMs`. */
  set(key: K, sinceMs: number, ttlMs = Infinity): void {
    if (this.#epochMs.size > 2 * this.#local.size + SPARE_DEADLINES) this.#sweep();
    if (ttlMs === Infinity) this.#epochMs.delete(key);
    else this.#epochMs.set(key, sinceMs + ttlMs);
  }

  /** Drops a key's local copy if its time is over. */
  enforce(key: K): void {
    const deadlineMs = this.#epochMs.get(key);
    if (deadlineMs !== undefined && deadlineMs <= callerClock.now()) this.#forget(key);
  }

  #sweep(): void {
    for (const key of this.#epochMs.keys()) {
      if (!this.#local.has(key)) this.#forget(key);
    }
  }

  #forget(key: K): void {
    this.#epochMs.delete(key);
    this.#local.delete(key);
  }
}
