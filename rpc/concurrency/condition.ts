import type { LockGuard } from "../../_internal/sync/lock_guard.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { observed } from "../../_internal/sync/observer.ts";
import { signalOf, WaitList, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { heldGuard } from "./_held.ts";

/** A place to wait for a change of the state that a mutex guards. */
export class Condition {
  readonly #mutex: Mutex;
  readonly #waiters = new WaitList<void>();

  /** Makes a condition for a mutex. */
  constructor(mutex: Mutex) {
    if (!(mutex instanceof Mutex)) throw new TypeError("Cannot use Condition: it needs a Mutex");
    this.#mutex = mutex;
  }

  /**
   * Releases the lock and waits to be notified. The lock is held again when it resolves or rejects.
   * Another task may have had the lock in between, so call it in a loop that tests the state.
   *
   * @throws {ConcurrencyError} With `not_held` unless `lock` is a held lock of the mutex.
   */
  async wait(lock: LockGuard, options?: WaitOptions): Promise<void> {
    const guard = heldGuard(lock, this.#mutex);
    const notified = this.#waiters.wait(undefined, signalOf("Condition.wait()", options));
    await guard.releaseDuring(observed("be notified by", this, notified), () => this.#mutex.lock());
  }

  /** Wakes the task that has waited longest, if any. */
  notifyOne(): void {
    this.#waiters.shift()?.resolve();
  }

  /** Wakes all tasks that wait. */
  notifyAll(): void {
    while (this.#waiters.first !== undefined) this.notifyOne();
  }
}
