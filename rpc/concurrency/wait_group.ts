import { checkValue, integer } from "../../_internal/options.ts";
import { Guard } from "../../_internal/sync/lock_guard.ts";
import { observed } from "../../_internal/sync/observer.ts";
import { signalOf, WaitList, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

const COUNT = integer(0);

/** A count of unfinished work to wait for. For tasks with errors and cancellation, see {@linkcode TaskGroup}. */
export class WaitGroup {
  readonly #waiters = new WaitList<void>();
  #count = 0;

  /** Adds pieces of work, each of which must call {@linkcode WaitGroup.done}. */
  add(count = 1): void {
    this.#count += checkValue("WaitGroup.add()", "count", count, COUNT);
  }

  /**
   * Finishes one piece of work.
   *
   * @throws {ConcurrencyError} With `not_held` if there is none.
   */
  done(): void {
    if (this.#count === 0) {
      throw new ConcurrencyError("not_held", "Cannot finish work: none is left");
    }
    if (--this.#count === 0) { for (let one; (one = this.#waiters.shift());) one.resolve(); }
  }

  /** Adds one piece of work, which is done at the end of its `using` block. */
  enter(): Disposable {
    this.#count++;
    return new Guard(this, () => this.done());
  }

  /** Waits until the count is 0. */
  wait(options?: WaitOptions): Promise<void> {
    const signal = signalOf("WaitGroup.wait()", options);
    const isOver = this.#count === 0 && !signal?.aborted;
    return observed(
      "join",
      this,
      isOver ? Promise.resolve() : this.#waiters.wait(undefined, signal),
    );
  }
}
