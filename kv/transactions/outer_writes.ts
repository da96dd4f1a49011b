/**
 * Refuses a transaction's function that writes through the database, and not through the transaction
 * that it was given. Such a write would not be rolled back, and be repeated whenever the function runs again.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { bindContext } from "../../_internal/async_context.ts";
import { DatabaseOptionsError } from "../errors.ts";
import { noteFailure, startWrite } from "./failed_writes.ts";

/** One run of a transaction's function. */
export interface Attempt {
  readonly transaction: object;
  /** The attempt whose function has begun this one's transaction. */
  readonly outer: Attempt | undefined;
  /** Whether the function has yet to end. What it has left running may write freely after that. */
  isRunning: boolean;
  /** The number of transactions that the function has begun, and that have written or may yet. */
  nestedWriters: number;
}

/**
 * Throws if a function that has returned must not commit because of a nested transaction. To wait
 * for one instead could deadlock, since it may be waiting for this commit.
 */
export function checkNested(attempt: Attempt): void {
  if (attempt.nestedWriters === 0) return;

  throw new DatabaseOptionsError(
    "Cannot commit: db.transaction() inside a transaction has written, or was not awaited. " +
      "Write through the outer function's argument. If it only reads, await it or give it readOnly: true",
  );
}

/** Watches the transactions of one database. */
export class OuterWrites {
  readonly #current = new AsyncLocalStorage<Attempt | undefined>();

  /** Runs a transaction's function. */
  within<T>(attempt: Attempt, run: () => T): T {
    return this.#current.run(attempt, run);
  }

  /** Binds a listener to its caller's async context, apart from the running transaction. */
  bind<Argument>(listener: (argument: Argument) => void): (argument: Argument) => void {
    if (this.#current.getStore() === undefined) return bindContext(listener);
    return this.#current.run(undefined, () => bindContext(listener));
  }

  /** Returns the attempt whose function is the caller, if that has yet to end. */
  running(): Attempt | undefined {
    const attempt = this.#current.getStore();
    return attempt?.isRunning ? attempt : undefined;
  }

  /** Keeps the caller's transaction, if there is one, from committing while another may write. */
  nest<T>(running: Promise<T>, readOnly: boolean | undefined): Promise<T> {
    const attempt = this.running();
    if (attempt === undefined || readOnly) return running;

    attempt.nestedWriters++;
    const ended = running
      .catch((error) => Promise.reject(noteFailure(attempt.transaction, error)))
      .finally(() => attempt.nestedWriters--);
    // If it ends too late, the outer transaction has already reported that.
    return startWrite(attempt.transaction, () => ended);
  }

  /** Is called before each write through the database, and throws to refuse it. */
  check(): void {
    const attempt = this.running();
    if (attempt !== undefined) this.#refuse(attempt);
  }

  /**
   * Refuses a nested transaction's writes. Those around it fail even if the error is caught, as they
   * would if the writes came later.
   */
  refuseNested(outer: Attempt): never {
    for (let next: Attempt | undefined = outer; next; next = next.outer) next.nestedWriters++;
    this.#refuse(outer);
  }

  #refuse({ transaction }: Attempt): never {
    const error = new DatabaseOptionsError(
      "Cannot write through the database inside a transaction: write through the function's " +
        "argument, as in tx.put() or tx.namespace(n).put(), or after the transaction",
    );
    throw noteFailure(transaction, error);
  }
}
