/** Tasks that wait for something to happen, and are all woken when it does. */
export class Waiters {
  readonly #waiting = new Set<() => void>();

  /** The number of tasks that wait. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Resolves at the next `wake()`, or as soon as the signal has aborted. It never rejects. */
  wait(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        this.#waiting.delete(wake);
        signal?.removeEventListener("abort", wake);
        resolve();
      };
      if (signal?.aborted) return resolve();
      this.#waiting.add(wake);
      signal?.addEventListener("abort", wake);
    });
  }

  /** Wakes all that wait now. */
  wake(): void {
    if (this.#waiting.size === 0) return;
    for (const wake of this.#waiting) wake();
  }
}
