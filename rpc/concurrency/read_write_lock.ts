import { Guard, type LockGuard } from "../../_internal/sync/lock_guard.ts";
import { observed } from "../../_internal/sync/observer.ts";
import { signalOf, WaitList, type WaitOptions } from "../../_internal/sync/wait_list.ts";

/**
 * A lock for many readers or one writer. It is granted in the order of the requests, so a reader waits
 * behind a waiting writer, and neither kind starves. It is not reentrant.
 */
export class ReadWriteLock {
  /** Each with whether it writes. */
  readonly #waiters = new WaitList<LockGuard, boolean>();
  /** The number of readers, or -1 for a writer. */
  #holders = 0;

  /** Waits until it may read. */
  read(options?: WaitOptions): Promise<LockGuard> {
    return observed(
      "read-lock",
      this,
      this.#lock(false, signalOf("ReadWriteLock.read()", options)),
    );
  }

  /** Waits until it may write. */
  write(options?: WaitOptions): Promise<LockGuard> {
    return observed(
      "write-lock",
      this,
      this.#lock(true, signalOf("ReadWriteLock.write()", options)),
    );
  }

  #lock(writes: boolean, signal: AbortSignal | undefined): Promise<LockGuard> {
    const promise = this.#waiters.wait(writes, signal, this.#admit);
    this.#admit();
    return promise;
  }

  readonly #admit = (): void => {
    for (let next; (next = this.#waiters.first);) {
      if (next.data ? this.#holders !== 0 : this.#holders < 0) return;
      this.#holders = next.data ? -1 : this.#holders + 1;
      this.#waiters.shift()!.resolve(new Guard(this, this.#unlock));
    }
  };

  readonly #unlock = (): void => {
    this.#holders = Math.max(0, this.#holders - 1);
    this.#admit();
  };
}
