/**
 * Refuses a transaction's function that writes through the database, and not through the transaction
 * that it was given. Such a write would not be rolled back, and be repeated whenever the function runs again.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { bindContext } from "../../_internal/async_context.ts";
import { DatabaseOptionsError } from "../errors.ts";
import { noteFailure } from "./failed_writes.ts";

/** One run of a transaction's function. */
export interface Attempt {
  readonly transaction: object;
  /** Whether the function has yet to end. What it has left running may write freely after that. */
  isRunning: boolean;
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

  /** Returns the transaction whose function is the caller, if that has yet to end. */
  running(): object | undefined {
    const attempt = this.#current.getStore();
    return attempt?.isRunning ? attempt.transaction : undefined;
  }

  /** Is called before each write through the database, and throws to refuse it. */
  check(): void {
    const transaction = this.running();
    if (transaction !== undefined) this.refuse(transaction);
  }

  /** Refuses a write that was begun inside a transaction, which learns of that if it is still open. */
  refuse(transaction: object): never {
    const error = new DatabaseOptionsError(
      "Cannot write through the database inside a transaction: write through the function's " +
        "argument, as in tx.put() or tx.namespace(n).put(), or after the transaction",
    );
    throw noteFailure(transaction, error);
  }
}
