/** One run of a job, as its handler sees it. */
import { checkOptions } from "../../_internal/options.ts";
import { GUARDS_TRANSACTION } from "../base/options.ts";
import type { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import type { Transaction } from "../transaction.ts";
import { handleOf } from "./_origin.ts";
import type { Claim, Store } from "./_store.ts";
import type { JobContext } from "./types.ts";

/** The part of a worker that its jobs need. */
export interface Site {
  readonly db: Database;
  readonly store: Store;
  readonly leaseMs: number;
}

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
  readonly #site: Site;
  /** Made on demand, since most handlers never ask for the signal. */
  #controller: AbortController | undefined;

  constructor(site: Site, claim: Claim) {
    this.#site = site;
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
    const { definition: { run }, definition } = this.claim;
    const context = new Context(this, handleOf(this.#site.db, this.claim));
    const value = await definition.decode(this.claim);
    this.#controller?.signal.throwIfAborted();
    await run(value, context);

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

    const { store, leaseMs } = this.#site;
    const retries = options.retries ?? (db.dialect.name === "sqlite" ? 0 : CONFLICT_RETRIES);
    const committed = db.transaction(async (tx) => {
      // This comes first, so that the row's lock holds the job for as long as the transaction runs.
      if (!await store.finishWith(tx, this.claim, leaseMs)) {
        this.claim.isRevoked = true;
        throw lostLease();
      }
      tx.afterCommit(() => this.isCommitted = true);
      return await run(tx);
    }, { ...options, retries, signal: this.signal });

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
}
