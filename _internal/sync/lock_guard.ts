/** A lock that is held, until `release()` or the end of its `using` block. */
export interface LockGuard extends Disposable {
  /** Whether the lock is still held. */
  readonly isHeld: boolean;
  /** Releases the lock. Later calls do nothing. */
  release(): void;
}

export class Guard implements LockGuard {
  readonly owner: object;
  #unlock: (() => void) | undefined;

  constructor(owner: object, unlock: () => void) {
    this.owner = owner;
    this.#unlock = unlock;
  }

  get isHeld(): boolean {
    return this.#unlock !== undefined;
  }

  release(): void {
    const unlock = this.#unlock;
    this.#unlock = undefined;
    unlock?.();
  }

  [Symbol.dispose](): void {
    this.release();
  }

  /** Releases the lock while `wait` is pending, and holds it again afterwards, also after a failure. */
  async releaseDuring(wait: Promise<unknown>, lock: () => Promise<LockGuard>): Promise<void> {
    this.release();
    try {
      await wait;
    } finally {
      const again = await lock() as Guard;
      this.#unlock = again.#unlock;
      again.#unlock = undefined;
    }
  }
}
