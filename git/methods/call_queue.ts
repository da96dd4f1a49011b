/**
 * The order of the calls on one instance of `Git`.
 *
 * @module
 */
import { sleep } from "../../_internal/time.ts";

/** Whether a call may change the repository. */
export type CallKind = "read" | "write";

interface Waiter {
  readonly kind: CallKind;
  start(): void;
}

/**
 * Runs one call at a time, in the order of the requests. A write may sleep
 * on another process's lock. If that is old, reads go on, while later writes stay behind it. And a long read
 * may step aside, once no later call can change its result.
 */
export class CallQueue {
  readonly #waiting: Waiter[] = [];
  #isBusy = false;
  #hasSleeper = false;
  /** The end of the call that started last. */
  #latest: Promise<void> = Promise.resolve();
  /** The ends of the reads that have stepped aside. */
  readonly #aside = new Set<Promise<void>>();

  /** Runs `work` in its turn. It never starts before this call has returned. */
  async run<Result>(kind: CallKind, work: () => Result | Promise<Result>): Promise<Result> {
    await new Promise<void>((start) => {
      this.#waiting.push({ kind, start });
      this.#startNext();
    });

    const end = Promise.withResolvers<void>();
    this.#latest = end.promise;
    try {
      return await work();
    } finally {
      end.resolve();
      if (!this.#aside.delete(end.promise)) this.#isBusy = false;
      this.#startNext();
    }
  }

  /** Lets later calls start while the running read goes on. */
  stepAside(): void {
    this.#aside.add(this.#latest);
    this.#isBusy = false;
    this.#startNext();
  }

  /** Waits for the reads that have stepped aside. */
  async longReadsEnded(): Promise<void> {
    await Promise.all(this.#aside);
  }

  /** Pauses the running write. To let reads pass, it must not hold a lock of its own. */
  async sleep(delayMs: number, letsReadsPass: boolean): Promise<void> {
    if (!letsReadsPass) return await sleep(delayMs);

    this.#hasSleeper = true;
    this.#isBusy = false;
    this.#startNext();
    await sleep(delayMs);

    await new Promise<void>((start) => {
      this.#hasSleeper = false;
      this.#waiting.unshift({ kind: "write", start });
      this.#startNext();
    });
  }

  #startNext(): void {
    if (this.#isBusy) return;
    const next = this.#waiting.findIndex(({ kind }) => kind === "read" || !this.#hasSleeper);
    if (next < 0) return;

    this.#isBusy = true;
    this.#waiting.splice(next, 1)[0]!.start();
  }
}
