/**
 * Notices a write that failed in a transaction, and whose error the program did not catch.
 *
 * A promise can tell that nobody has awaited it. But the callback of `forEach(async …)` does await
 * it, and rejects in turn. Only the runtime can tell that from a caught error, by `unhandledrejection`.
 */
import { turn } from "../../_internal/event_loop.ts";
import { observeRejections, type RejectionObserver } from "../../_internal/unhandled_rejections.ts";

/** How far to follow the `cause` of a rejection, in search of a write's error. */
const MAX_CAUSES = 8;

/** The outcome of a write, which knows whether it was awaited or caught. */
class WatchedWrite<T> extends Promise<T> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  isHandled = false;
  readonly #owner: object;
  /** Whether a failure after the transaction's end is of no interest. */
  #endsWithOwner: boolean;

  constructor(write: Promise<T>, owner: object, endsWithOwner = false) {
    super((resolve, reject) => write.then(resolve, reject));
    this.#owner = owner;
    this.#endsWithOwner = endsWithOwner;
    // The transaction reports it, so it must not end the process as well.
    super.then(undefined, (error) => {
      const failures = failuresOf(owner);
      failures?.errors.add(error);
      failures?.writes.set(this, error);
      if (failures === undefined && !this.#endsWithOwner && !this.isHandled) throw error;
    });
  }

  override then<Fulfilled = T, Rejected = never>(
    onFulfilled?: ((value: T) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    const hasFailed = WATCHED.get(this.#owner)?.writes.has(this);
    if (hasFailed && typeof onRejected !== "function") return this as never;

    this.isHandled = true;
    const next = super.then(onFulfilled, onRejected);
    if (typeof onRejected === "function") return next;

    // An error of `onFulfilled` is not the write's, so only the write's may end with the transaction.
    const passedOn = new WatchedWrite(next, this.#owner);
    super.then(undefined, () => passedOn.#endsWithOwner = this.#endsWithOwner);
    return passedOn;
  }
}

/** The failed writes of one transaction. */
class Failures implements RejectionObserver {
  readonly errors = new Set<unknown>();
  readonly writes = new Map<WatchedWrite<unknown>, unknown>();
  /** The unhandled rejections that the errors have caused, with their reasons. */
  readonly uncaught = new Map<Promise<unknown>, unknown>();
  readonly stop: () => void = observeRejections(this);

  onUnhandled(promise: Promise<unknown>, reason: unknown): void {
    let error = reason;
    for (let depth = 0; !this.errors.has(error); depth++) {
      if (depth === MAX_CAUSES || !(error instanceof Error)) return;
      error = error.cause;
    }

    this.uncaught.set(promise, reason);
  }

  onHandled(promise: Promise<unknown>): void {
    this.uncaught.delete(promise);
  }
}

/** The open transactions, each with its failures once it has any. */
const WATCHED = new WeakMap<object, Failures | undefined>();

/** Begins to note the failed writes of a transaction. */
export function watchWrites(transaction: object): void {
  WATCHED.set(transaction, undefined);
}

/** Ends {@linkcode watchWrites}. Later failures are plain rejections. */
export function unwatchWrites(transaction: object): void {
  WATCHED.get(transaction)?.stop();
  WATCHED.delete(transaction);
}

/** For each database, the way to find the transaction whose function is the caller. */
const RUNNING = new WeakMap<object, () => object | undefined>();

/** Makes the failed writes through a database count for the transaction in which they are made. */
export function watchOuterWrites(database: object, running: () => object | undefined): void {
  RUNNING.set(database, running);
}

/** Returns the transaction to which a write to the target belongs, or else the target. */
function ownerOf(target: object): object {
  return RUNNING.get(target)?.() ?? target;
}

/** Returns the failures of a transaction, if that is open. */
function failuresOf(transaction: object): Failures | undefined {
  if (!WATCHED.has(transaction)) return undefined;

  const failures = WATCHED.get(transaction) ?? new Failures();
  WATCHED.set(transaction, failures);
  return failures;
}

/** Notes the error of a write, if it belongs to an open transaction, and returns it. */
export function noteFailure(target: object, error: unknown): unknown {
  failuresOf(ownerOf(target))?.errors.add(error);
  return error;
}

/** Returns the result of a write to a database or a transaction that has failed. */
export function rejectWrite(target: object, error: unknown): Promise<never> {
  const owner = ownerOf(target);
  const failures = failuresOf(owner);
  if (failures === undefined) return Promise.reject(error);

  // A synchronous transaction ends before the promise's handlers run.
  const write = new WatchedWrite<never>(Promise.reject(error), owner, true);
  failures.errors.add(error);
  failures.writes.set(write, error);
  return write;
}

/** Starts a write that may throw or reject. Either counts as for {@linkcode rejectWrite}. */
export function startWrite<T>(target: object, start: () => Promise<T>): Promise<T> {
  let running: Promise<T>;
  try {
    running = start();
  } catch (error) {
    return rejectWrite(target, error);
  }
  const owner = ownerOf(target);
  if (!WATCHED.has(owner) || running instanceof WatchedWrite) return running;
  return new WatchedWrite(running, owner, owner === target);
}

/** If a write has failed, returns a promise for the time by which the runtime has reported its rejection. */
export function awaitRejections(transaction: object): Promise<void> | undefined {
  // The first turn may be one that is about to end.
  return WATCHED.get(transaction) && turn().then(turn);
}

/** Throws the error of the first failed write that is known not to be caught. */
export function throwIfUnhandled(transaction: object): void {
  const failures = WATCHED.get(transaction);
  if (failures === undefined) return;

  if (failures.uncaught.size > 0) throw failures.uncaught.values().next().value;
  for (const [write, error] of failures.writes) {
    if (!write.isHandled) throw error;
  }
}
