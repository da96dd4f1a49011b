/** Notices a write that failed in a transaction while nobody was waiting for it. */

/** The rejection of a write, which knows whether it was awaited or caught. */
class FailedWrite extends Promise<never> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  readonly error: unknown;
  isHandled = false;

  constructor(error: unknown) {
    super((_, reject) => reject(error));
    this.error = error;
    // The transaction reports it, so it must not end the process as well.
    super.then(undefined, () => {});
  }

  override then<Fulfilled = never, Rejected = never>(
    onFulfilled?: ((value: never) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    if (typeof onRejected !== "function") return this;
    this.isHandled = true;
    return super.then(onFulfilled, onRejected);
  }
}

/** The failed writes of each open transaction. */
const FAILED = new WeakMap<object, FailedWrite[]>();

/** Begins to note the failed writes of a transaction. */
export function watchWrites(transaction: object): void {
  FAILED.set(transaction, []);
}

/** Ends {@linkcode watchWrites}. Later failures are plain rejections. */
export function unwatchWrites(transaction: object): void {
  FAILED.delete(transaction);
}

/** Returns the result of a write to a database or a transaction that has failed. */
export function rejectWrite(target: object, error: unknown): Promise<never> {
  const failed = FAILED.get(target);
  if (failed === undefined) return Promise.reject(error);

  const write = new FailedWrite(error);
  failed.push(write);
  return write;
}

/** Throws the error of the first failed write that nobody has awaited or caught. */
export function throwIfUnhandled(transaction: object): void {
  for (const write of FAILED.get(transaction) ?? []) {
    if (!write.isHandled) throw write.error;
  }
}
