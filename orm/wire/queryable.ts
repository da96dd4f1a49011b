import type { BatchQuery, QueryOptions, QueryResult } from "./connection.ts";

/**
 * The methods that connections, pools and transactions have in common.
 *
 * @category Drivers
 */
export interface Queryable {
  /** Runs one statement; see {@linkcode PostgresConnection.query}. */
  query<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions,
  ): Promise<QueryResult<Row>>;
  /** Runs several statements without parameters; see {@linkcode PostgresConnection.script}. */
  script(text: string, options?: QueryOptions): Promise<QueryResult[]>;
  /** Runs several statements in one round trip; see {@linkcode PostgresConnection.batch}. */
  batch(queries: readonly BatchQuery[], options?: QueryOptions): Promise<QueryResult[]>;
  /** Reads rows a batch at a time; see {@linkcode PostgresConnection.cursor}. */
  cursor<Row = Record<string, unknown>>(
    text: string,
    parameters?: readonly unknown[],
    options?: QueryOptions & {
      /** The maximum number of rows in a batch. @default {100} */
      batchRows?: number;
    },
  ): AsyncGenerator<Row[], void, void>;
}
