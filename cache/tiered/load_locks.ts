import { backoffMs } from "../../_internal/backoff.ts";
import { callerClock, sleep } from "../../_internal/time.ts";
import type { Lease } from "./leases.ts";
import { type StoreGuard, UNAVAILABLE } from "./store_guard.ts";
import { LOCK_PREFIX, nameOf, newToken, type Tokens } from "./tier.ts";

const POLL_BACKOFF = { baseMs: 5, maxMs: 100, jitter: 0.5 };

/** The outcome of an attempt to lock a key. Disposal releases the lock, if it was taken. */
export interface LockAttempt extends AsyncDisposable {
  /** How much longer the caller may wait for other replicas. At 0, it loads a missing value itself. */
  readonly waitMs: number;
}

/** Lets one replica load a key while the others wait. A lock only saves work: leases keep values right. */
export class LoadLocks<K> {
  readonly #tokens: Tokens;
  readonly #guard: StoreGuard<K>;
  readonly #lockMs: number;

  constructor(tokens: Tokens, guard: StoreGuard<K>, lockMs: number) {
    this.#tokens = tokens;
    this.#guard = guard;
    this.#lockMs = lockMs;
  }

  /** Takes a key's lock, or waits up to `waitMs` for its holder to release it. */
  async takeOrWait(key: K, lease: Lease, waitMs: number): Promise<LockAttempt> {
    const name = LOCK_PREFIX + nameOf(key);
    const token = newToken();
    const endMs = callerClock.monotonic() + waitMs;
    const unlocked = (waitMs: number): LockAttempt => ({
      waitMs,
      [Symbol.asyncDispose]: () => Promise.resolve(),
    });

    const create = () => this.#tokens.create(name, token, this.#lockMs);
    const holder = await this.#guard.attempt(key, create);
    if (holder === UNAVAILABLE) return unlocked(0);

    for (let polls = 0; holder !== token && callerClock.monotonic() < endMs; polls++) {
      await sleep(backoffMs(polls, POLL_BACKOFF), { clock: callerClock });
      const current = await this.#guard.attempt(key, () => this.#tokens.read(name));
      if (current === UNAVAILABLE || !lease.isHeld) return unlocked(0);
      if (current !== holder) return unlocked(endMs - callerClock.monotonic());
    }

    // An overdue lock is taken over, since not every store ends it.
    return { waitMs: 0, [Symbol.asyncDispose]: () => this.#release(name) };
  }

  async #release(name: string): Promise<void> {
    // A lock that cannot be removed only makes the next load wait.
    await this.#guard.confirm(this.#tokens.write(name, undefined, 0)).catch(() => {});
  }
}
