import { checkOptions, oneOf, truthy } from "../../_internal/options.ts";
import { enclosing, refuseWithin } from "../_enclosing.ts";
import { GUARDS_TRANSACTION } from "../_options.ts";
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

/** Options of a transaction. */
export interface TransactionOptions {
  /** The isolation level; the server's default by default. */
  isolation?: "read uncommitted" | "read committed" | "repeatable read" | "serializable";
  /** Whether it only reads. */
  readOnly?: boolean;
  /** Whether a serializable one that only reads waits until nothing can make it fail. */
  deferrable?: boolean;
  /** Ends the wait for a connection. */
  signal?: AbortSignal;
}

const RULES = {
  isolation: oneOf("read uncommitted", "read committed", "repeatable read", "serializable"),
  readOnly: truthy,
  deferrable: truthy,
  signal: "signal",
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
  await connection.script(beginText(options));
  return await runWithin(connection, run, "COMMIT", "ROLLBACK", 0);
}

async function runWithin<T>(
  connection: PostgresConnection,
  run: (transaction: PostgresTransaction) => Promise<T> | T,
  commit: string,
  rollback: string,
  depth: number,
): Promise<T> {
  const transaction = new PostgresTransaction(connection, depth);
  let value: T;
  try {
    value = await run(transaction);
    await transaction.end();
  } catch (error) {
    await transaction.end();
    // Without a connection there is nothing left to roll back.
    if (!connection.closed) await connection.script(rollback).catch(noop);
    throw error;
  }
  const [result] = await connection.script(commit);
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
  #ended = false;
  /** The savepoints that are open, one after the other. */
  #inner: Promise<unknown> = Promise.resolve();
  #savepoints = 0;

  /** Programs call {@linkcode PostgresPool.begin}. */
  constructor(connection: PostgresConnection, depth: number) {
    this.#connection = connection;
    this.#depth = depth;
  }

  #refuseEnded(): void {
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

  /** Refuses what comes later. */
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
    return await session.query<Row>(text, parameters, options);
  }

  /** Runs several statements without parameters; see {@linkcode PostgresConnection.script}. */
  async script(text: string, options?: QueryOptions): Promise<QueryResult[]> {
    const session = this.#savepoints === 0 ? this.#session() : await this.#turn();
    return await session.script(text, options);
  }

  /** Runs several statements in one round trip; see {@linkcode PostgresConnection.batch}. */
  async batch(queries: readonly BatchQuery[], options?: QueryOptions): Promise<QueryResult[]> {
    const session = this.#savepoints === 0 ? this.#session() : await this.#turn();
    return await session.batch(queries, options);
  }

  /** Reads rows a batch at a time; see {@linkcode PostgresConnection.cursor}. */
  async *cursor<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions & { batchRows?: number },
  ): AsyncGenerator<Row[], void, void> {
    yield* (await this.#turn()).cursor<Row>(text, parameters, options);
  }

  /** Copies into a table; see {@linkcode PostgresConnection.copyIn}. */
  copyIn(text: string): CopyIn {
    return this.#session().copyIn(text);
  }

  /** Copies out of a table; see {@linkcode PostgresConnection.copyOut}. */
  copyOut(text: string): ReadableStream<Uint8Array<ArrayBuffer>> {
    return this.#session().copyOut(text);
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
      await connection.script(`SAVEPOINT ${name}`);
      const undo = `ROLLBACK TO ${name}; RELEASE ${name}`;
      // What the function does by this handle rather than by its own would wait for itself.
      const context = { session: this, outer: enclosing.getStore() };
      return await enclosing.run(
        context,
        () => runWithin(connection, run, `RELEASE ${name}`, undo, this.#depth + 1),
      );
    }).finally(() => this.#savepoints--);
    this.#inner = result.catch(noop);
    return result;
  }
}
