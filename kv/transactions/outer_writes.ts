/**
 * Refuses a transaction's function that writes through the database, and not through the transaction
 * that it was given. Such a write would not be rolled back, and be repeated whenever the function runs again.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { bindContext } from "../../_internal/async_context.ts";
import { deadline } from "../../_internal/time.ts";
import { DatabaseOptionsError } from "../errors.ts";
import { noteFailure } from "./failed_writes.ts";

/** How long a commit waits for nested transactions, which may only read and be waiting for it. */
export const NESTED_PATIENCE_MS = 1_000;

/** One run of a transaction's function. */
export interface Attempt {
  readonly transaction: object;
  /** Whether the function has yet to end. What it has left running may write freely after that. */
  isRunning: boolean;
  /** The running transactions that the function has begun, and that may yet write. */
  nested?: Set<Promise<unknown>>;
  /** The commit's wait for those transactions, once it has begun. */
  waiting?: Promise<unknown>;
}

/** Shared by the attempts of a transaction. If each one waited, it could conflict for ever. */
export interface Patience {
  isSpent: boolean;
}

/** If the function has left nested transactions running, returns a promise for the time to commit. */
export function awaitNested(attempt: Attempt, patience: Patience): Promise<unknown> | undefined {
  if (!attempt.nested?.size || patience.isSpent) return undefined;

  patience.isSpent = true;
  return attempt.waiting = deadline(Promise.all(attempt.nested), NESTED_PATIENCE_MS, () => {});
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

  /** Makes the caller's transaction, if there is one, wait for the outcome of another. */
  nest<T>(running: Promise<T>, readOnly: boolean | undefined): Promise<T> {
    const attempt = this.#current.getStore();
    if (!attempt?.isRunning || readOnly) return running;

    const ended = running.catch((error) => noteFailure(attempt.transaction, error));
    const nested = attempt.nested ??= new Set();
    nested.add(ended);
    return running.finally(() => {
      nested.delete(ended);
      // The caller may write next, which must not get ahead of the commit that it has delayed.
      return attempt.waiting;
    });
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
