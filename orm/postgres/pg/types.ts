/** The shapes of `pg` that other libraries rely on. */

/** Chooses how values are read, like `pg.types`. */
export interface PgTypes {
  /** Returns the parser of a type's text. */
  getTypeParser(oid: number, format: "text"): (text: string) => unknown;
}

/** The parts of the `pg` package that the adapter can use. */
export interface PgModule<Pool extends object = object> {
  /** The class by which Drizzle recognizes a pool. */
  Pool: new () => Pool;
  /** The class of the server's errors. */
  DatabaseError: new (message: string, length: number, name: "error") => Error;
  /** The parsers, including those from `setTypeParser()`. */
  types: PgTypes;
  /** The settings that the adapter follows. */
  defaults?: { parseInputDatesAsUTC?: boolean | undefined; query_timeout?: number | undefined };
}

/** A statement with its options. */
export interface PgQuery {
  /** The SQL. Without values it may hold several statements, and then gives an array of results. */
  text: string;
  /** The parameters. */
  values?: readonly unknown[] | undefined;
  /** Any name keeps the statement prepared. */
  name?: string | undefined;
  /** Gives rows as arrays. */
  rowMode?: "array" | undefined;
  /** The parsers for this statement. */
  types?: PgTypes | undefined;
  /** Sends it as one statement even without values. */
  queryMode?: "extended" | undefined;
  /** How long to wait for the result, in milliseconds. The statement is not cancelled. */
  query_timeout?: number | undefined;
}

/** The result of a statement, typed as Kysely expects it. */
export interface PgResult<Row> {
  /** The first word of the command's tag. Other commands give other words, such as `CREATE`. */
  command: "SELECT" | "INSERT" | "UPDATE" | "DELETE" | "MERGE";
  /** The number of rows read or changed. It is `null` for a command that counts no rows. */
  rowCount: number;
  /** 0 for an `INSERT`, else `null`. */
  oid?: number;
  /** The rows. */
  rows: Row[];
  /** The columns. */
  fields: {
    name: string;
    tableID: number;
    columnID: number;
    dataTypeID: number;
    dataTypeModifier: number;
    format?: string;
  }[];
}

/** Reads the rows of a statement in batches. */
export interface PgRowReader<Row> {
  /** Returns up to `count` rows, and none at the end. */
  read(count: number): Promise<Row[]>;
  /** Drops the remaining rows. */
  close(): Promise<void>;
}

/** A connection that one caller has to itself. */
export interface PgClient {
  /** Runs a statement. */
  query<Row = Record<string, unknown>>(
    query: string | PgQuery,
    values?: readonly unknown[],
  ): Promise<PgResult<Row>>;
  /** Starts a `PgCursor`. */
  query<Row>(cursor: PgRowReader<Row>): PgRowReader<Row>;
  /** Returns the connection to the pool, or closes it if given an error or `true`. */
  release(destroy?: boolean | Error): void;
  /** Quotes a name. */
  escapeIdentifier(name: string): string;
  /** Quotes a string. */
  escapeLiteral(text: string): string;
  /** Returns the parser of a type's text. */
  getTypeParser(oid: number): (text: string) => unknown;
  /** Sets the parser of a type's text for this client. */
  setTypeParser(oid: number, parse: (text: string) => unknown): void;
  /** Listens for `NOTIFY`, until the release. */
  on(
    event: "notification",
    listener: (message: { processId: number; channel: string; payload: string }) => void,
  ): this;
  /** Listens for the loss of the connection. */
  on(event: "error", listener: (error: Error) => void): this;
  /** Listens for the end of the connection. */
  on(event: "end", listener: () => void): this;
}

/** A `PostgresPool` with the promise API of `pg.Pool`. */
export interface PgPool {
  /** Empty, since the settings belong to the `PostgresPool`. Kysely's types require it. */
  readonly options: object;
  /** The number of connections. */
  readonly totalCount: number;
  /** The number of unused connections. */
  readonly idleCount: number;
  /** The number of callers that wait for a connection. */
  readonly waitingCount: number;
  /** Always 0, since a connection past its lifetime is closed as soon as it is free. */
  readonly expiredCount: number;
  /** Whether `end()` was called. */
  readonly ending: boolean;
  /** Whether `end()` has finished. */
  readonly ended: boolean;
  /** Listens for a client's life. A session that the pool resets is removed, and connects anew. */
  on(event: "connect" | "acquire" | "remove", listener: (client: PgClient) => void): this;
  /** Listens for the release of a client, or for the loss of an idle one. */
  on(event: "release" | "error", listener: (error: Error, client: PgClient) => void): this;
  /**
   * Runs a statement on any connection.
   *
   * @example
   * ```ts
   * import { asPgPool, PostgresPool } from "@groundwork/std/orm/postgres";
   * import { startPostgres } from "@groundwork/std/testing";
   * import { assertEquals } from "@std/assert";
   *
   * await using server = await startPostgres();
   * await using pool = new PostgresPool(server.url);
   * const { rows } = await asPgPool(pool).query("SELECT count(*) AS n");
   * assertEquals(rows, [{ n: "1" }]);
   * ```
   */
  query<Row = Record<string, unknown>>(
    query: string | PgQuery,
    values?: readonly unknown[],
  ): Promise<PgResult<Row>>;
  /** Takes a connection, which the caller must release. */
  connect(): Promise<PgClient>;
  /** Closes the `PostgresPool`, for all of its users. */
  end(): Promise<void>;
}
