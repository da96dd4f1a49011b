/** The calls that were begun on a transaction, so that a forgotten `await` cannot commit half of it. */
import { immediate } from "../../_internal/time.ts";

/** A promise that knows whether anybody has asked for its outcome. */
class Call<T> extends Promise<T> {
  isObserved = false;

  // Both `await` and `then()` read `constructor` (ECMA-262, PromiseResolve and SpeciesConstructor).
  // With a `then()` of its own in place of this, each `await` would take two more microtasks.
  static {
    Object.defineProperty(this.prototype, "constructor", {
      get(this: Call<unknown>): PromiseConstructor {
        this.isObserved = true;
        return Promise;
      },
    });
  }
}

export class Calls {
  #running = 0;
  #onIdle: (() => void) | undefined;
  /** Whether the transaction's function has returned, and so can no longer handle an error. */
  #hasReturned = false;
  #failures: { call: Call<unknown>; error: unknown; isLate: boolean }[] = [];

  /** Whether {@linkcode finish} has anything to do. */
  get needFinish(): boolean {
    return this.#running > 0 || this.#failures.length > 0;
  }

  /** Returns the promise for the caller. A savepoint's late failure is the caller's to handle. */
  add<T>(work: Promise<T>, isSavepoint: boolean): Promise<T> {
    this.#running++;
    const call: Call<T> = new Call<T>((resolve, reject) => {
      work.then((value) => {
        resolve(value);
        this.#leave();
      }, (error) => {
        const isLate = this.#hasReturned && !isSavepoint;
        if (isLate || !call.isObserved) this.#failures.push({ call, error, isLate });

        // The transaction reports it, so it must not end the process as an unhandled rejection.
        const { isObserved } = call;
        call.catch(() => {});
        call.isObserved = isObserved;
        reject(error);
        this.#leave();
      });
    });
    return call;
  }

  #leave(): void {
    if (--this.#running === 0) this.#onIdle?.();
  }

  /** Waits for the calls that still run, and throws the first error that nobody has handled. */
  async finish(): Promise<void> {
    this.#hasReturned = true;
    while (this.#running > 0) {
      await new Promise<void>((resolve) => this.#onIdle = resolve);
      // The code that waited for a call may begin another.
      await new Promise<void>(immediate);
    }

    const failure = this.#failures.find(({ call, isLate }) => isLate || !call.isObserved);
    if (failure !== undefined) throw failure.error;
  }
}
