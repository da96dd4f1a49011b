/**
 * The locks for several threads. Each lives in its `buffer`: post that to a worker, and pass it to the
 * same constructor there. Waiting never blocks a thread. At most 1,024 tasks wait for one primitive,
 * and a lock stays held if its thread is terminated.
 */
import { checkValue, integer } from "../../_internal/options.ts";
import { Guard, type LockGuard } from "../../_internal/sync/lock_guard.ts";
import { signalOf, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { heldGuard } from "./_held.ts";
import { admitToLock, EXCLUSIVE, SHARED, SharedState, unlock } from "./_shared_state.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

const MAX_COUNT = 2 ** 31 - 1;

/** A {@linkcode Mutex} for several threads. */
export class SharedMutex {
  /** The memory to post to other threads. */
  readonly buffer: SharedArrayBuffer;
  readonly #state: SharedState;
  readonly #unlock = (): void => unlock(this.#state);

  /** Makes a mutex, or joins the one whose `buffer` is given. */
  constructor(buffer?: SharedArrayBuffer) {
    this.#state = new SharedState("SharedMutex", buffer, admitToLock);
    this.buffer = this.#state.buffer;
  }

  /** Takes the lock if it is free. */
  tryLock(): LockGuard | undefined {
    const hasEntered = this.#state.change(() => this.#state.tryEnter(EXCLUSIVE));
    return hasEntered ? new Guard(this, this.#unlock) : undefined;
  }

  /** Waits for the lock. */
  async lock(options?: WaitOptions): Promise<LockGuard> {
    await this.#state.enter(EXCLUSIVE, signalOf("SharedMutex.lock()", options));
    return new Guard(this, this.#unlock);
  }

  /** Runs `work` with the lock held. */
  async run<Result>(
    work: () => Result | PromiseLike<Result>,
    options?: WaitOptions,
  ): Promise<Result> {
    using _lock = await this.lock(options);
    return await work();
  }
}

/** A {@linkcode ReadWriteLock} for several threads. */
export class SharedReadWriteLock {
  /** The memory to post to other threads. */
  readonly buffer: SharedArrayBuffer;
  readonly #state: SharedState;

  /** Makes a lock, or joins the one whose `buffer` is given. */
  constructor(buffer?: SharedArrayBuffer) {
    this.#state = new SharedState("SharedReadWriteLock", buffer, admitToLock);
    this.buffer = this.#state.buffer;
  }

  /** Waits until it may read. */
  async read(options?: WaitOptions): Promise<LockGuard> {
    await this.#state.enter(SHARED, signalOf("SharedReadWriteLock.read()", options));
    return new Guard(this, () => unlock(this.#state));
  }

  /** Waits until it may write. */
  async write(options?: WaitOptions): Promise<LockGuard> {
    await this.#state.enter(EXCLUSIVE, signalOf("SharedReadWriteLock.write()", options));
    return new Guard(this, () => unlock(this.#state));
  }
}

/** A {@linkcode Condition} for several threads. */
export class SharedCondition {
  /** The memory to post to other threads. */
  readonly buffer: SharedArrayBuffer;
  readonly #state: SharedState;
  readonly #mutex: SharedMutex;

  /** Makes a condition for a mutex, or joins the one whose `buffer` is given. */
  constructor(mutex: SharedMutex, buffer?: SharedArrayBuffer) {
    if (!(mutex instanceof SharedMutex)) {
      throw new TypeError("Cannot use SharedCondition: it needs a SharedMutex");
    }
    this.#mutex = mutex;
    this.#state = new SharedState("SharedCondition", buffer, () => false);
    this.buffer = this.#state.buffer;
  }

  /** Releases the lock, waits to be notified, and holds the lock again; see {@linkcode Condition.wait}. */
  async wait(lock: LockGuard, options?: WaitOptions): Promise<void> {
    const guard = heldGuard(lock, this.#mutex);
    const notified = this.#state.enter(SHARED, signalOf("SharedCondition.wait()", options));
    await guard.releaseDuring(notified, () => this.#mutex.lock());
  }

  /** Wakes the task that has waited longest, if any. */
  notifyOne(): void {
    this.#state.change(() => this.#state.grantFirst());
  }

  /** Wakes all tasks that wait. */
  notifyAll(): void {
    this.#state.change(() => {
      while (this.#state.grantFirst());
    });
  }
}

/** A {@linkcode WaitGroup} for several threads. */
export class SharedWaitGroup {
  /** The memory to post to other threads. */
  readonly buffer: SharedArrayBuffer;
  readonly #state: SharedState;

  /** Makes a group, or joins the one whose `buffer` is given. */
  constructor(buffer?: SharedArrayBuffer) {
    this.#state = new SharedState("SharedWaitGroup", buffer, (_, values) => values[0] === 0);
    this.buffer = this.#state.buffer;
  }

  /** Adds pieces of work, each of which must call {@linkcode SharedWaitGroup.done}. */
  add(count = 1): void {
    const { values } = this.#state;
    this.#state.change(() => {
      const rule = integer(0, MAX_COUNT - values[0]!);
      values[0]! += checkValue("SharedWaitGroup.add()", "count", count, rule);
    });
  }

  /**
   * Finishes one piece of work.
   *
   * @throws {ConcurrencyError} With `not_held` if there is none.
   */
  done(): void {
    const { values } = this.#state;
    this.#state.change(() => {
      if (values[0] === 0) {
        throw new ConcurrencyError("not_held", "Cannot finish work: none is left");
      }
      values[0]!--;
    });
  }

  /** Adds one piece of work, which is done at the end of its `using` block. */
  enter(): Disposable {
    this.add();
    return new Guard(this, () => this.done());
  }

  /** Waits until the count is 0. */
  wait(options?: WaitOptions): Promise<void> {
    return this.#state.enter(SHARED, signalOf("SharedWaitGroup.wait()", options));
  }
}
