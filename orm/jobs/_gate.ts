/** Leaves a part of the database to the rest of the program, however many jobs wait. */
import { WaitList } from "../../_internal/sync/wait_list.ts";
import { sleep, systemClock } from "../../_internal/time.ts";

/**
 * A process that waits for SQLite's lock tries again after 1, 3, 8, 18, 33 and 53 ms. So one of its
 * tries falls into a rest of 20 ms that follows at most 50 ms of work.
 */
const WORK_MS = 50;
const REST_MS = 20;

/** Admits the transactions of a worker's jobs. */
export class Gate {
  #free: number;
  readonly #waiting = new WaitList<void>();
  readonly #rests: boolean;
  #restedMs = systemClock.monotonic();

  /** With `rests`, it stays shut now and then, so that other processes can write. */
  constructor(width: number, rests: boolean) {
    this.#free = width;
    this.#rests = rests;
  }

  get isRestDue(): boolean {
    return this.#rests && systemClock.monotonic() - this.#restedMs > WORK_MS;
  }

  /** Notes that the worker has been idle until now. */
  markRested(): void {
    this.#restedMs = systemClock.monotonic();
  }

  async run<T>(work: () => T | Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await this.#waiting.wait(undefined, undefined);

    try {
      if (this.isRestDue) {
        await sleep(REST_MS);
        this.markRested();
      }
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free++;
      else next.resolve();
    }
  }
}
