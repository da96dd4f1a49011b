import { DatabaseError } from "../errors.ts";
import type {
  BatchQuery,
  CopyIn,
  CursorOptions,
  PostgresConnection,
  QueryOptions,
  QueryResult,
} from "./connection.ts";
import type { Queryable } from "./queryable.ts";

/**
 * A connection of a pool that one caller has to itself until it is released.
 *
 * @see {@linkcode PostgresPool} for an example.
 *
 * @category Drivers
 */
export class PoolLease implements Queryable, AsyncDisposable {
  readonly #connection: PostgresConnection;
  #release: (() => Promise<void>) | undefined;

  /** Programs call {@linkcode PostgresPool.acquire}. */
  constructor(connection: PostgresConnection, release: () => Promise<void>) {
    this.#connection = connection;
    this.#release = release;
  }

  /**
   * The connection.
   *
   * @throws {DatabaseError} With code `closed` after the release.
   */
  get connection(): PostgresConnection {
    if (this.#release === undefined) {
      throw new DatabaseError("closed", "The connection was given back to its pool");
    }
    return this.#connection;
  }

  /** Runs one statement; see {@linkcode PostgresConnection.query}. */
  async query<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>> {
    return await this.connection.query<Row>(text, parameters, options);
  }

  /** Runs several statements without parameters; see {@linkcode PostgresConnection.script}. */
  async script(text: string, options?: QueryOptions): Promise<QueryResult[]> {
    return await this.connection.script(text, options);
  }

  /** Runs several statements in one round trip; see {@linkcode PostgresConnection.batch}. */
  async batch(queries: readonly BatchQuery[], options?: QueryOptions): Promise<QueryResult[]> {
    return await this.connection.batch(queries, options);
  }

  /** Reads rows a batch at a time; see {@linkcode PostgresConnection.cursor}. */
  cursor<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: CursorOptions,
  ): AsyncGenerator<Row[], void, void> {
    return this.connection.cursor<Row>(text, parameters, options);
  }

  /** Copies into a table; see {@linkcode PostgresConnection.copyIn}. */
  copyIn(text: string): CopyIn {
    return this.connection.copyIn(text);
  }

  /** Copies out of a table; see {@linkcode PostgresConnection.copyOut}. */
  copyOut(text: string): ReadableStream<Uint8Array<ArrayBuffer>> {
    return this.connection.copyOut(text);
  }

  /** Gives it back. A transaction that is open is rolled back. A second call does nothing. */
  async release(): Promise<void> {
    const release = this.#release;
    this.#release = undefined;
    await release?.();
  }

  /** The same as {@linkcode release}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
