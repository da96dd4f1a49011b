import { DatabaseError } from "./errors.ts";
import type { Dialect, DriverValue } from "./dialect.ts";
import type {
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "./driver.ts";
import type { PoolLease } from "./postgres/pool_lease.ts";
import type { CompiledQuery } from "./sql.ts";
import type { CopyIn, CursorOptions, QueryOptions, QueryResult } from "./postgres/connection.ts";
import { type PoolOptions, PostgresPool } from "./postgres/pool.ts";
import { TypeRegistry } from "./postgres/types.ts";

const WIDE: QueryOptions = { asArray: true, integers: "bigint" };
const NARROW: QueryOptions = { asArray: true, integers: "number" };

function resultOf(result: QueryResult<DriverValue[]>): DriverResult {
  return {
    columns: result.fields.map((field) => field.name),
    rows: result.rows,
    changes: result.rowCount,
  };
}

/**
 * PostgreSQL for the sessions of the object mapper: a pool whose values are integers, floats,
 * booleans and bytes as such, and everything else as the server's text.
 *
 * @example
 * ```ts
 * import { Database, postgresDialect, PostgresDriver, sql } from "@groundwork/std/orm";
 * import { startPostgres } from "@groundwork/std/testing";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await startPostgres();
 * await using db = new Database(new PostgresDriver(server.url, postgresDialect));
 * assertEquals(await db.query(sql`SELECT 1 + 1 AS sum`), [{ sum: 2 }]);
 * ```
 */
export class PostgresDriver implements Driver {
  /** How the database spells things. */
  readonly dialect: Dialect;
  /** The pool. */
  readonly pool: PostgresPool;

  /** Makes a driver; it connects when it is first used. */
  constructor(target: string | URL | PoolOptions, dialect: Dialect, options: PoolOptions = {}) {
    this.dialect = dialect;
    this.pool = new PostgresPool(target, {
      ...options,
      types: new TypeRegistry({ plain: true }),
      settings: {
        TimeZone: "UTC",
        IntervalStyle: "iso_8601",
        ...(typeof target === "string" || target instanceof URL ? {} : target.settings),
        ...options.settings,
      },
    });
  }

  /** Waits for a session of its own. */
  async acquire(signal?: AbortSignal): Promise<DriverConnection> {
    const lease = await this.pool.acquire(signal);
    return new LeasedConnection(lease, !this.pool.prepares);
  }

  /** Runs one statement on any free session. */
  async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const how = options.wide ? WIDE : NARROW;
    return resultOf(await this.pool.query<DriverValue[]>(query.text, query.parameters, how));
  }

  /** Reads rows a batch at a time, on a session of its own. */
  stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    return this.pool.cursor<DriverValue[]>(query.text, query.parameters, cursorOptions(options));
  }

  /** Waits for those who hold a session, then closes. */
  close(): Promise<void> {
    return this.pool.close();
  }
}

function cursorOptions(options: StreamQueryOptions): CursorOptions {
  const { wide, batchRows, signal, onColumns } = options;
  return {
    ...(wide ? WIDE : NARROW),
    batchRows,
    ...signal && { signal },
    ...onColumns && { onColumns },
  };
}

class LeasedConnection implements DriverConnection {
  readonly isShared: boolean;
  readonly #lease: PoolLease;
  #released = false;

  constructor(lease: PoolLease, isShared: boolean) {
    this.#lease = lease;
    this.isShared = isShared;
  }

  copyIn(text: string): CopyIn {
    return this.#lease.copyIn(text);
  }

  async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const how = options.wide ? WIDE : NARROW;
    const { connection } = this.#lease;
    const result = await connection.query<DriverValue[]>(query.text, query.parameters, how);
    // The server's answer to a COMMIT of a transaction in which a statement failed.
    if (result.command === "ROLLBACK" && COMMIT.test(query.text)) rolledBack(query.text);
    return resultOf(result);
  }

  stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    const { connection } = this.#lease;
    return connection.cursor<DriverValue[]>(query.text, query.parameters, cursorOptions(options));
  }

  async script(text: string): Promise<void> {
    const results = await this.#lease.connection.script(text);
    if (COMMIT.test(text) && results.at(-1)?.command === "ROLLBACK") rolledBack(text);
  }

  release(): void {
    if (this.#released) return;
    this.#released = true;
    // A session that cannot be cleaned is closed; nobody is left to be told.
    this.#lease.release().catch(() => {});
  }
}

const COMMIT = /^\s*COMMIT\b/i;

function rolledBack(query: string): never {
  throw new DatabaseError(
    "other",
    "The transaction was rolled back: one of its statements failed",
    { sqlState: "25P02", query },
  );
}
