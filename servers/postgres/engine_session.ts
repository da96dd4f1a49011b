import type { SqlErrorFields } from "./sql_error.ts";

/** Options of a query. */
export interface QueryOptions {
  /** Returns each row as an array of PostgreSQL's text forms instead of an object. */
  raw?: boolean;
  /** The input of `COPY … FROM STDIN`. */
  copyData?: string;
  /** Cancels the query. One that has started fails with 57014. */
  signal?: AbortSignal;
}

/** The result of a statement. */
export interface QueryResult<Row = Record<string, unknown>> {
  /** The command tag without numbers, such as `INSERT` or `CREATE TABLE`. */
  command: string;
  /** The number of rows returned or affected. */
  rowCount: number;
  /** The names and type OIDs of the columns. */
  columns: { name: string; typeOid: number }[];
  /** The rows. */
  rows: Row[];
}

/** Options of a session. */
export interface SessionOptions {
  /** The database; by default the first. With this or `user`, the session logs in as a client does. */
  database?: string;
  /** The role, which needs no password; by default the first. */
  user?: string;
  /** Receives notices and warnings. */
  onNotice?(
    notice: { severity: string; code: string; message: string; fields: SqlErrorFields },
  ): void;
  /** Receives the notifications of the channels that the session listens on. */
  onNotification?(channel: string, payload: string): void;
}

/** A session with its own transaction and settings. Its queries run in the order of the calls. */
export interface EngineSession extends AsyncDisposable {
  /** Runs a query whose rows are arrays of text. */
  query(
    sql: string,
    params: readonly unknown[] | undefined,
    options: QueryOptions & { raw: true },
  ): Promise<QueryResult<(string | null)[]>>;
  /**
   * Runs one statement with the parameters `$1`, `$2`…, or several without parameters as one
   * transaction, and returns the result of the last.
   *
   * @throws {SqlError} With PostgreSQL's SQLSTATE.
   */
  query<Row = Record<string, unknown>>(
    sql: string,
    params?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>>;
  /**
   * Runs a query whose rows are computed as they are read, a thousand at a time. Outside a transaction
   * block, other queries of the session fail with 55006 until the iteration ends.
   *
   * @throws {SqlError} With PostgreSQL's SQLSTATE.
   */
  stream<Row = Record<string, unknown>>(
    sql: string,
    params?: readonly unknown[],
    options?: QueryOptions,
  ): AsyncGenerator<Row, void>;
  /** Ends the session, and rolls back its open transaction. */
  close(): Promise<void>;
}
