/** The calls that were begun on a transaction, so that a forgotten `await` cannot commit half of it. */
import { immediate } from "../../_internal/time.ts";
import { observeRejections } from "../../_internal/unhandled_rejections.ts";

/** How many errors may wrap that of a call as their `cause`. */
const MAX_CAUSES = 8;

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

/** The errors of calls that were awaited, but by a function that nobody awaits: `forEach(async …)`. */
class UnhandledErrors {
  readonly #followed = new WeakSet<object>();
  readonly #reasons = new Map<Promise<unknown>, unknown>();

  readonly close = observeRejections({
    onUnhandled: (promise, reason) => {
      if (this.#isFollowed(reason)) this.#reasons.set(promise, reason);
    },
    onHandled: (promise) => this.#reasons.delete(promise),
  });

  follow(error: unknown): void {
    if (typeof error === "object" && error !== null) this.#followed.add(error);
  }

  #isFollowed(error: unknown): boolean {
    for (let depth = 0; depth <= MAX_CAUSES && typeof error === "object" && error; depth++) {
      if (this.#followed.has(error)) return true;
      error = (error as Error).cause;
    }
    return false;
  }

  throwFirst(): void {
    if (this.#reasons.size > 0) throw this.#reasons.values().next().value;
  }
}

export class Calls {
  #running = 0;
  #onIdle: (() => void) | undefined;
  /** Whether the transaction's function has returned, and so can no longer handle an error. */
  #hasReturned = false;
  #isClosed = false;
  #failures: { call: Call<unknown>; error: unknown; isLate: boolean }[] = [];
  /** Set at the first failure. */
  #unhandled: UnhandledErrors | undefined;

  /** Whether {@linkcode finish} has anything to do. */
  get needFinish(): boolean {
    return this.#running > 0 || this.#unhandled !== undefined || this.#failures.length > 0;
  }

  /** Returns the promise for the caller. The late failure of a savepoint, or a refusal, may be handled. */
  add<T>(work: Promise<T>, mayHandleLate: boolean): Promise<T> {
    this.#running++;
    const call: Call<T> = new Call<T>((resolve, reject) => {
      work.then((value) => {
        resolve(value);
        this.#leave();
      }, (error) => {
        const isLate = this.#hasReturned && !mayHandleLate;
        if (isLate || !call.isObserved) this.#failures.push({ call, error, isLate });
        this.follow(error);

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

  /** Makes the transaction fail if an error ends as an unhandled rejection. */
  follow(error: unknown): void {
    if (!this.#isClosed) (this.#unhandled ??= new UnhandledErrors()).follow(error);
  }

  #leave(): void {
    if (--this.#running === 0) this.#onIdle?.();
  }

  /** Waits for the calls that still run, and throws the first error that nobody has handled. */
  async finish(): Promise<void> {
    this.#hasReturned = true;
    do {
      if (this.#running > 0) await new Promise<void>((resolve) => this.#onIdle = resolve);
      // The code that waited for a call may begin another. The runtime also reports unhandled
      // rejections now, which by default ends the process before the commit.
      await new Promise<void>(immediate);
    } while (this.#running > 0);

    const failure = this.#failures.find(({ call, isLate }) => isLate || !call.isObserved);
    if (failure !== undefined) throw failure.error;
    this.#unhandled?.throwFirst();
  }

  /** Ends the watch for unhandled errors. */
  close(): void {
    this.#isClosed = true;
    this.#unhandled?.close();
  }
}
