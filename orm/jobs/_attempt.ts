/** One run of a job, as its handler sees it. */
import { AsyncLocalStorage } from "node:async_hooks";
import { checkOptions, checkValue } from "../../_internal/options.ts";
import { BAD_QUERY, GUARDS_TRANSACTION } from "../base/options.ts";
import type { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import type { Transaction } from "../transaction.ts";
import type { Claim } from "./_claims.ts";
import { DURATION } from "./_definition.ts";
import type { Gate } from "./_gate.ts";
import type { Leases } from "./_leases.ts";
import { handleOf } from "./_origin.ts";
import type { JobContext } from "./types.ts";

/** The part of a worker that its jobs need. */
export interface Host {
  readonly db: Database;
  readonly leases: Leases;
  readonly gate: Gate;
}

/** The job whose handler the code now running belongs to, if that job has a key. */
export const KEY_HOLDER: AsyncLocalStorage<Claim> = new AsyncLocalStorage();

type Options = Parameters<JobContext["transaction"]>[1];

/** `transaction()` checks the values. */
const RULES = { isolation: "any", retries: "any", timeoutMs: "any" } as const;

/**
 * Serializable transactions conflict through the index pages that their jobs' rows share, and a
 * repeatable read conflicts with a renewal. Neither is the handler's fault, so it costs no attempt.
 */
const CONFLICT_RETRIES = 20;

export function lostLease(): DatabaseError {
  return new DatabaseError("stale", "The job was cancelled, or this worker has lost its lease");
}

export class Attempt {
  readonly claim: Claim;
  /** Whether the handler's transaction has finished the job. */
  isCommitted = false;
  /** The handler's transaction, while it is open. It never rejects. */
  open: Promise<unknown> | undefined;
  /** Set by `job.fail()` and `job.snooze()`. It holds even if the handler catches their error. */
  ending: { readonly error: unknown; readonly snoozeMs?: number } | undefined;
  readonly #host: Host;
  /** Made on demand, since most handlers never ask for the signal. */
  #controller: AbortController | undefined;

  constructor(host: Host, claim: Claim) {
    this.#host = host;
    this.claim = claim;
  }

  get number(): number {
    return this.claim.failures + this.claim.crashes + 1;
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  abort(reason: unknown): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }

  /** Calls the handler, and waits for a transaction that it has left open. */
  async run(): Promise<void> {
    const { claim } = this;
    const { run, input } = claim.definition;
    const context = new Context(this, handleOf(this.#host.db, claim));
    const value = await input.decode(claim);
    this.#controller?.signal.throwIfAborted();
    await (claim.key === null ? run(value, context) : KEY_HOLDER.run(claim, run, value, context));
    if (this.ending !== undefined) throw this.ending.error;

    // The job is not done if that transaction fails, though the handler has not seen it.
    if (this.open !== undefined) {
      const failure = await this.open;
      if (!this.isCommitted) throw failure;
    }
  }

  async transaction<T>(
    db: Database,
    run: (transaction: Transaction) => Promise<T>,
    options: Options = {},
  ): Promise<T> {
    options = checkOptions("a job's transaction()", options, RULES, GUARDS_TRANSACTION);
    if (this.isCommitted || this.open !== undefined) {
      throw new DatabaseError(
        "bad_query",
        "Only one transaction can finish a job: use job.db.transaction() for others",
      );
    }

    const { leases, gate } = this.#host;
    const retries = options.retries ?? (db.dialect.name === "sqlite" ? 0 : CONFLICT_RETRIES);
    const finish = async (tx: Transaction) => {
      // This comes first, so that the row's lock holds the job for as long as the transaction runs.
      if (!await leases.finishWith(tx, this.claim)) {
        this.claim.isRevoked = true;
        throw lostLease();
      }
      tx.afterCommit(() => this.isCommitted = true);
      return await run(tx);
    };
    // Within another transaction of the handler, it must fail and not wait.
    db.checkEarly();
    const committed = gate.run(() =>
      db.transaction(finish, { ...options, retries, signal: this.signal })
    );

    this.open = committed.catch((error) => error);
    try {
      return await committed;
    } finally {
      this.open = undefined;
    }
  }
}

class Context implements JobContext {
  readonly id: string;
  readonly attempt: number;
  readonly db: Database;
  readonly transaction: JobContext["transaction"];
  readonly #attempt: Attempt;

  constructor(attempt: Attempt, db: Database) {
    this.id = attempt.claim.id;
    this.attempt = attempt.number;
    this.db = db;
    // Not a method, since handlers destructure their context.
    this.transaction = (run, options) => attempt.transaction(db, run, options);
    this.#attempt = attempt;
  }

  get runAt(): Date {
    return new Date(this.#attempt.claim.runAtMs);
  }

  get signal(): AbortSignal {
    return this.#attempt.signal;
  }

  get fail(): JobContext["fail"] {
    return (reason) => {
      const error = typeof reason === "string" ? new Error(reason) : reason;
      this.#attempt.ending = { error };
      throw error;
    };
  }

  get snooze(): JobContext["snooze"] {
    return (delayMs) => {
      checkValue("snooze()", "delayMs", delayMs, DURATION, BAD_QUERY);
      const error = new Error(`The job is put off for ${delayMs} ms`);
      this.#attempt.ending = { error, snoozeMs: Math.ceil(delayMs) };
      throw error;
    };
  }
}
