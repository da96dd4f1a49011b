import { checkOptions, oneOf } from "../../_internal/options.ts";
import { abortedError, streamWithDeadline, untilAborted, withDeadline } from "../base/deadline.ts";
import { refuseWithin, runEnclosed } from "../base/enclosing.ts";
import { DEADLINE_RULES, GUARDS_TRANSACTION } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import type {
  BatchQuery,
  CopyIn,
  PostgresConnection,
  QueryOptions,
  QueryResult,
} from "./connection.ts";
import { PostgresError } from "./errors.ts";
import type { Queryable } from "./queryable.ts";

/**
 * Options of a transaction.
 *
 * @category Drivers
 */
export interface TransactionOptions {
  /** The isolation level; the server's default by default. */
  isolation?: "read uncommitted" | "read committed" | "repeatable read" | "serializable";
  /** Whether the transaction only reads. @default {the session's setting} */
  readOnly?: boolean;
  /**
   * Whether a serializable, read-only transaction waits for a snapshot on which it cannot fail.
   *
   * @default {the session's setting}
   */
  deferrable?: boolean;
  /**
   * Cancels the running statement and rolls back, without waiting for the function to return.
   *
   * @default {none}
   */
  signal?: AbortSignal | undefined;
  /**
   * Ends only the wait for a pool's connection. A transaction that has begun goes on, and can commit.
   *
   * @default {none}
   */
  acquireSignal?: AbortSignal | undefined;
  /**
   * Aborts the transaction after this many milliseconds, including the wait for a connection.
   *
   * @default {no limit}
   */
  timeoutMs?: number | undefined;
}

const RULES = {
  isolation: oneOf("read uncommitted", "read committed", "repeatable read", "serializable"),
  readOnly: "boolean",
  deferrable: "boolean",
  acquireSignal: "signal",
  ...DEADLINE_RULES,
} as const;

const noop = (): void => {};

/** Checks the options of a transaction, and returns those to go on with. */
export function checkTransactionOptions(options: TransactionOptions): TransactionOptions {
  return checkOptions("begin()", options, RULES, GUARDS_TRANSACTION);
}

function beginText({ isolation, readOnly, deferrable }: TransactionOptions): string {
  let text = "BEGIN";
  if (isolation !== undefined) text += ` ISOLATION LEVEL ${isolation.toUpperCase()}`;
  if (readOnly !== undefined) text += readOnly ? " READ ONLY" : " READ WRITE";
  if (deferrable !== undefined) text += deferrable ? " DEFERRABLE" : " NOT DEFERRABLE";
  return text;
}

/** Runs a function within a transaction, with checked options, on a connection that nobody else uses. */
export async function runTransaction<T>(
  connection: PostgresConnection,
  run: (transaction: PostgresTransaction) => Promise<T> | T,
  options: TransactionOptions = {},
): Promise<T> {
  const { signal } = options;
  return await connection.transact(
    beginText(options),
    { signal },
    () => runWithin(connection, run, "COMMIT", "ROLLBACK", 0, signal),
  );
}

async function runWithin<T>(
  connection: PostgresConnection,
  run: (transaction: PostgresTransaction) => Promise<T> | T,
  commit: string,
  rollback: string,
  depth: number,
  signal: AbortSignal | undefined,
): Promise<T> {
  const transaction = new PostgresTransaction(connection, depth, signal);
  const end = (text: string) => {
    const results = connection.script(text, { signal });
    return depth === 0 ? connection.asLast(results) : results;
  };

  let value: T;
  try {
    value = await untilAborted(run(transaction), signal);
    await transaction.end();
  } catch (error) {
    await transaction.end();
    // Without a connection there is nothing left to roll back. After an abort, the pool does it.
    if (!connection.closed) await end(rollback).catch(noop);
    throw error;
  }
  const [result] = await end(commit);
  if (result?.command === "ROLLBACK") {
    // A statement failed, and the function swallowed the error: the server says so only here.
    throw new PostgresError({
      severity: "ERROR",
      sqlState: "25P02",
      message: "The transaction was rolled back: one of its statements failed",
    }, commit);
  }
  return value;
}

/**
 * A transaction, or a savepoint within one. It ends with the function that it was made for.
 *
 * @see {@linkcode PostgresPool} for an example.
 *
 * @category Drivers
 */
export class PostgresTransaction implements Queryable {
  readonly #connection: PostgresConnection;
  readonly #depth: number;
  readonly #signal: AbortSignal | undefined;
  #ended = false;
  /** The savepoints that are open, one after the other. */
  #inner: Promise<unknown> = Promise.resolve();
  #savepoints = 0;

  /** Programs call {@linkcode PostgresPool.begin}. */
  constructor(connection: PostgresConnection, depth: number, signal?: AbortSignal) {
    this.#connection = connection;
    this.#depth = depth;
    this.#signal = signal;
  }

  /** Adds the transaction's signal to the options of a statement. */
  #signalled<T>(
    options: QueryOptions | undefined,
    run: (options?: QueryOptions) => Promise<T>,
  ): Promise<T> {
    if (this.#signal === undefined) return run(options);
    return withDeadline(
      { signal: options?.signal },
      (signal) => run({ ...options, signal }),
      this.#signal,
    );
  }

  #refuseEnded(): void {
    if (this.#signal?.aborted) throw abortedError("The transaction", this.#signal.reason);
    if (this.#ended) throw new DatabaseError("closed", "The transaction has ended");
  }

  /** The connection; refused while a savepoint is open, which would take in what is done beside it. */
  #session(): PostgresConnection {
    this.#refuseEnded();
    if (this.#savepoints > 0) {
      refuseWithin(this);
      throw new DatabaseError("busy", "A savepoint of the transaction is open: wait for its end");
    }
    return this.#connection;
  }

  /** The connection, once no savepoint is open. */
  async #turn(): Promise<PostgresConnection> {
    while (this.#savepoints > 0) {
      refuseWithin(this);
      await this.#inner;
    }
    return this.#session();
  }

  /** Ends this handle, so that it refuses further statements. */
  async end(): Promise<void> {
    await this.#inner;
    this.#ended = true;
  }

  /** Runs one statement; see {@linkcode PostgresConnection.query}. */
  async query<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>> {
    const session = this.#savepoints === 0 ? this.#session() : await this.#turn();
    return await this.#signalled(options, (how) => session.query<Row>(text, parameters, how));
  }

  /** Runs several statements without parameters; see {@linkcode PostgresConnection.script}. */
  async script(text: string, options?: QueryOptions): Promise<QueryResult[]> {
    const session = this.#savepoints === 0 ? this.#session() : await this.#turn();
    return await this.#signalled(options, (how) => session.script(text, how));
  }

  /** Runs several statements in one round trip; see {@linkcode PostgresConnection.batch}. */
  async batch(queries: readonly BatchQuery[], options?: QueryOptions): Promise<QueryResult[]> {
    const session = this.#savepoints === 0 ? this.#session() : await this.#turn();
    return await this.#signalled(options, (how) => session.batch(queries, how));
  }

  /** Reads rows a batch at a time; see {@linkcode PostgresConnection.cursor}. */
  async *cursor<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions & {
      /** The maximum number of rows in a batch. @default {100} */
      batchRows?: number;
    },
  ): AsyncGenerator<Row[], void, void> {
    const session = await this.#turn();
    yield* streamWithDeadline(
      { signal: options?.signal },
      (signal) => session.cursor<Row>(text, parameters, { ...options, signal }),
      this.#signal,
    );
  }

  /** Copies into a table; see {@linkcode PostgresConnection.copyIn}. */
  copyIn(text: string): CopyIn {
    return this.#session().copyIn(text, { signal: this.#signal });
  }

  /** Copies out of a table; see {@linkcode PostgresConnection.copyOut}. */
  copyOut(text: string): ReadableStream<Uint8Array<ArrayBuffer>> {
    return this.#session().copyOut(text, { signal: this.#signal });
  }

  /**
   * Runs a function within a savepoint: what it did is undone when it throws. Several are run one
   * after the other, since savepoints nest, and what is done beside them waits for their end.
   */
  savepoint<T>(run: (transaction: PostgresTransaction) => Promise<T> | T): Promise<T> {
    this.#refuseEnded();
    if (this.#savepoints > 0) refuseWithin(this);
    const connection = this.#connection;
    this.#savepoints++;
    const name = `groundwork_${this.#depth + 1}`;
    const result = this.#inner.then(async () => {
      await connection.script(`SAVEPOINT ${name}`, { signal: this.#signal });
      const undo = `ROLLBACK TO ${name}; RELEASE ${name}`;
      // What the function does by this handle rather than by its own would wait for itself.
      return await runEnclosed(
        this,
        () => runWithin(connection, run, `RELEASE ${name}`, undo, this.#depth + 1, this.#signal),
      );
    }).finally(() => this.#savepoints--);
    this.#inner = result.catch(noop);
    return result;
  }
}
