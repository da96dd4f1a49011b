import type { Dialect, DriverValue } from "../dialect.ts";
import type {
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { CompiledQuery } from "../sql.ts";
import type { QueryResult } from "./_operations.ts";
import type { BasicConnection, CursorOptions, QueryOptions } from "./basic_connection.ts";
import type { Lease, PoolOptions } from "./connection_pool.ts";

/** The session settings in which the dialect reads times. */
export const ORM_SETTINGS = { TimeZone: "UTC", IntervalStyle: "iso_8601" } as const;

/** The options of a database that concern its pools. */
interface PoolChoices<Connection> {
  maxConnections?: number | undefined;
  prepare?: boolean | undefined;
  readOnly?: boolean | undefined;
  postgres?: PoolOptions<Connection> | undefined;
}

/** Translates the options of a database into those of its pools. */
export function toPoolOptions<Connection>(
  { maxConnections, prepare, readOnly, postgres }: PoolChoices<Connection>,
): PoolOptions<Connection> {
  return {
    ...postgres,
    ...(prepare !== undefined && { prepare }),
    ...(maxConnections !== undefined && { max: maxConnections }),
    ...(readOnly &&
      { settings: { ...postgres?.settings, default_transaction_read_only: "on" } }),
  };
}

/** The part of a pool that the ORM uses. */
interface Pool extends Pick<BasicConnection, "query" | "close"> {
  readonly prepares: boolean;
  acquire(signal?: AbortSignal): Promise<Lease<BasicConnection>>;
}

const WIDE: QueryOptions = { asArray: true, integers: "bigint" };
const NARROW: QueryOptions = { asArray: true, integers: "number" };

function resultOf(result: QueryResult<DriverValue[]>): DriverResult {
  return {
    columns: result.fields.map((field) => field.name),
    rows: result.rows,
    changes: result.rowCount,
  };
}

/** Makes the ORM's driver on a pool whose values are plain. */
export function poolDriver(pool: Pool, dialect: Dialect): Driver {
  const acquire = async (signal?: AbortSignal) =>
    new LeasedConnection(await pool.acquire(signal), !pool.prepares);
  return {
    dialect,
    acquire,
    async execute({ text, parameters }, { wide }) {
      return resultOf(await pool.query<DriverValue[]>(text, parameters, wide ? WIDE : NARROW));
    },
    async *stream({ text, parameters }, options) {
      const lease = await pool.acquire(options.signal);
      try {
        yield* lease.connection.cursor<DriverValue[]>(text, parameters, cursorOptions(options));
      } finally {
        await lease.release();
      }
    },
    close: () => pool.close(),
  };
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

/** A pool's connection as a session of the ORM. */
export class LeasedConnection implements DriverConnection {
  readonly isShared: boolean;
  readonly #lease: Lease<BasicConnection>;
  #released = false;

  constructor(lease: Lease<BasicConnection>, isShared: boolean) {
    this.#lease = lease;
    this.isShared = isShared;
  }

  get connection(): BasicConnection {
    if (this.#released) {
      throw new DatabaseError("closed", "The connection was given back to its pool");
    }
    return this.#lease.connection;
  }

  async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const how = options.wide ? WIDE : NARROW;
    const result = await this.connection.query<DriverValue[]>(query.text, query.parameters, how);
    // The server's answer to a COMMIT of a transaction in which a statement failed.
    if (result.command === "ROLLBACK" && COMMIT.test(query.text)) rolledBack(query.text);
    return resultOf(result);
  }

  stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    return this.connection.cursor<DriverValue[]>(
      query.text,
      query.parameters,
      cursorOptions(options),
    );
  }

  async script(text: string): Promise<void> {
    const results = await this.connection.script(text);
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
