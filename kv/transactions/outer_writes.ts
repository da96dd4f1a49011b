/**
 * Notices a transaction's function that writes through the database, and not through the transaction
 * that it was given. Such a write is not rolled back, and is repeated whenever the function runs again.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { bindContext } from "../../_internal/async_context.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { textOf } from "../_bytes.ts";
import { DatabaseOptionsError, TransactionConflictError } from "../errors.ts";
import type { Operation } from "../operation.ts";

const MISTAKE = "The database was written to inside a transaction, and not through the transaction";
const ADVICE = "write through the function's argument, as in tx.put() or tx.namespace(n).put()";

/** One run of a transaction's function. */
export class Attempt {
  /** Whether the function has yet to end. What it has left running may write freely after that. */
  isRunning = true;
  /** The error that ends the transaction, which must not run again. */
  refusal: Error | undefined;
  /** The keys that the function has written through the database. */
  #outerKeys: Set<string> | undefined;
  /** The conflict that the run before this one has caused by its own write. */
  readonly #ownConflict: TransactionConflictError | undefined;

  constructor(ownConflict?: TransactionConflictError) {
    this.#ownConflict = ownConflict;
  }

  /** Returns the run that follows a conflict of this one. */
  next(conflict: TransactionConflictError): Attempt {
    const isOwn = conflict.key !== undefined && this.#outerKeys?.has(textOf(conflict.key));
    return new Attempt(isOwn ? conflict : undefined);
  }

  /** Refuses a write that would cause the same conflict again, since every further run would too. */
  noteOuterWrite(key: Uint8Array): void {
    const text = textOf(key);
    const earlier = this.#ownConflict;
    if (earlier !== undefined && textOf(earlier.key!) === text) {
      this.refusal = new TransactionConflictError(earlier.key, earlier.use);
      this.refusal.message += `, by its own function through the database; ${ADVICE}`;
      throw this.refusal;
    }
    (this.#outerKeys ??= new Set()).add(text);
  }
}

/** Watches the transactions of one database. */
export class OuterWrites {
  readonly #current = new AsyncLocalStorage<Attempt | undefined>();
  readonly #isStrict: boolean;
  readonly #warn = warnOnce("GROUNDWORK_OUTER_WRITE");

  constructor(isStrict: boolean) {
    this.#isStrict = isStrict;
  }

  /** Runs a transaction's function. */
  within<T>(attempt: Attempt, run: () => T): T {
    return this.#current.run(attempt, run);
  }

  /** Binds a listener to its caller's async context, apart from the running transaction. */
  bind<Argument>(listener: (argument: Argument) => void): (argument: Argument) => void {
    if (this.#current.getStore() === undefined) return bindContext(listener);
    return this.#current.run(undefined, () => bindContext(listener));
  }

  /** Is called before each write through the database, and throws to refuse it. */
  check(operations: readonly Operation[]): void {
    const attempt = this.#current.getStore();
    if (!attempt?.isRunning) return;
    if (this.#isStrict) throw new DatabaseOptionsError(`${MISTAKE}: ${ADVICE}`);

    this.#warn(
      `${MISTAKE}, so the write is not atomic and may be repeated: ${ADVICE}. ` +
        "The option strictTransactions makes this an error.",
    );
    // The engine reports a malformed batch.
    for (const operation of Array.isArray(operations) ? operations : []) {
      if (operation?.key instanceof Uint8Array) attempt.noteOuterWrite(operation.key);
    }
  }
}
