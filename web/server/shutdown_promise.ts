/** Recognizes work that waits for a server's shutdown, so that the shutdown does not wait for it. */

/** A promise that settles only after a shutdown, as do those that `then()` derives from it. */
export class ShutdownPromise<Value> extends Promise<Value> {
  #server: object | undefined;

  /** Returns a promise that follows `finished`, the end of a server's shutdown. */
  static of(server: object, finished: Promise<void>): Promise<void> {
    const promise = new ShutdownPromise<void>((resolve) => resolve(finished));
    promise.#server = server;
    return promise;
  }

  /** Whether some work cannot end before this server's shutdown has. */
  static waitsFor(server: object, work: unknown): boolean {
    return work instanceof ShutdownPromise && work.#server === server;
  }

  override then<Result = Value, Recovered = never>(
    onFulfilled?: ((value: Value) => Result | PromiseLike<Result>) | null,
    onRejected?: ((reason: unknown) => Recovered | PromiseLike<Recovered>) | null,
  ): Promise<Result | Recovered> {
    const derived = super.then(onFulfilled, onRejected) as ShutdownPromise<Result | Recovered>;
    derived.#server = this.#server;
    return derived;
  }
}
