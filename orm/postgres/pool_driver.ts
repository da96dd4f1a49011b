import { activeSpan } from "../../_internal/trace/active_trace.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import type {
  Actor,
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { allowCombining, allowEarlyBegin, type PlannedQuery } from "../execution/shortcuts.ts";
import { IS_RETRIED, type IsRetried, type MayBeRetried } from "../base/spans.ts";
import type { CompiledQuery } from "../sql.ts";
import { actingDriver } from "./_acting_driver.ts";
import { effectsOf } from "../wire/effects.ts";
import { ConnectionLostError } from "../wire/errors.ts";
import type { QueryResult } from "../wire/operations.ts";
import { IDENTITY, type WithIdentity } from "../wire/preamble.ts";
import type { BasicConnection, CursorOptions, QueryOptions } from "../wire/basic_connection.ts";
import { NARROW_ROWS, WIDE_ROWS } from "../wire/options.ts";
import type { Lease, PoolOptions } from "../wire/connection_pool.ts";
import { startCopyIn } from "../wire/copy_in.ts";

/** The session settings in which the dialect reads times. */
export const ORM_SETTINGS = { TimeZone: "UTC", IntervalStyle: "iso_8601" } as const;

/** How long past its deadline a call waits to learn whether its statement took effect. */
const CANCEL_TIMEOUT_MS = 1_000;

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
    cancelTimeoutMs: CANCEL_TIMEOUT_MS,
    ...postgres,
    ...(prepare !== undefined && { prepare }),
    ...(maxConnections !== undefined && { max: maxConnections }),
    ...(readOnly &&
      { settings: { ...postgres?.settings, default_transaction_read_only: "on" } }),
  };
}

/** The part of a pool that the ORM uses. */
interface Pool extends Pick<BasicConnection, "query" | "close" | "keepsStatements"> {
  readonly prepares: boolean;
  readonly max: number;
  acquire(signal?: AbortSignal): Promise<Lease<BasicConnection>>;
  check(text: string): void;
  openExtra(): Promise<Lease<BasicConnection>>;
}

function queryOptions(
  given: DriverQueryOptions & WithIdentity,
  isRetried?: IsRetried,
): QueryOptions & WithIdentity & MayBeRetried {
  const { wide, signal, [IDENTITY]: identity } = given;
  const options = wide ? WIDE_ROWS : NARROW_ROWS;
  // Only a span needs to know, and the usual options are not checked again.
  if (isRetried !== undefined && activeSpan() !== undefined) {
    return { ...options, signal, [IDENTITY]: identity, [IS_RETRIED]: isRetried };
  }
  if (identity !== undefined) return { ...options, signal, [IDENTITY]: identity };
  return signal === undefined ? options : { ...options, signal };
}

function resultOf(result: QueryResult<DriverValue[]>): DriverResult {
  return {
    columns: result.fields.map((field) => field.name),
    rows: result.rows,
    changes: result.rowCount,
  };
}

/** A select that a replica could serve has no effect, unless it calls a function that may write. */
function errorOfRead(error: unknown, query: string): unknown {
  if (!(error instanceof DatabaseError) || error.code !== "unknown_outcome") return error;
  if (!effectsOf(query).steps.every((step) => step === "read")) return error;

  const { cause, sqlState } = error;
  if (cause instanceof DatabaseError && cause.code === "aborted") return cause;
  const details = { sent: true, inCommit: false, maybeCommitted: false, cause, sqlState, query };
  return new ConnectionLostError("The connection was lost during a select", details);
}

/** The ORM's driver on a pool. */
export interface PoolDriver extends Driver {
  acquire(signal?: AbortSignal): Promise<LeasedConnection>;
  actAs(actor: Actor): Driver;
}

/** Makes the ORM's driver on a pool whose values are plain. */
export function poolDriver(pool: Pool, dialect: Dialect): PoolDriver {
  const acquire = async (signal?: AbortSignal) =>
    new LeasedConnection(await pool.acquire(signal), pool);
  const driver: PoolDriver = {
    dialect,
    acquire,
    actAs: (actor) => actingDriver(driver, actor),
    checkScript: (text) => pool.check(text),
    async execute({ text, parameters, [IS_RETRIED]: isRetried }: PlannedQuery, options) {
      const how = queryOptions(options, isRetried);
      try {
        return resultOf(await pool.query<DriverValue[]>(text, parameters, how));
      } catch (error) {
        throw options.replica ? errorOfRead(error, text) : error;
      }
    },
    async *stream({ text, parameters }, options) {
      pool.check(text);
      const lease = await pool.acquire(options.signal);
      try {
        yield* lease.connection.cursor<DriverValue[]>(text, parameters, cursorOptions(options));
      } finally {
        await lease.release();
      }
    },
    close: () => pool.close(),
  };
  // To plan a combined statement for each call costs the server more than the separate ones.
  allowCombining(driver, driver.execute, () => pool.keepsStatements ? "all" : "none");
  return driver;
}

function cursorOptions(options: StreamQueryOptions): CursorOptions {
  const { batchRows, onColumns } = options;
  return { ...queryOptions(options), batchRows, ...onColumns && { onColumns } };
}

/** A pool's connection as a session of the ORM. */
export class LeasedConnection implements DriverConnection {
  static {
    allowEarlyBegin(this.prototype);
  }

  readonly isShared: boolean;
  readonly processId: number;
  readonly #pool: Pool;
  readonly #lease: Lease<BasicConnection>;
  #overrides: QueryOptions | undefined;
  #released = false;

  constructor(lease: Lease<BasicConnection>, pool: Pool) {
    this.#lease = lease;
    this.#pool = pool;
    this.isShared = !pool.prepares;
    this.processId = lease.connection.processId;
  }

  get poolSize(): number {
    return this.#pool.max;
  }

  async openAnother(): Promise<LeasedConnection> {
    const other = new LeasedConnection(await this.#pool.openExtra(), this.#pool);
    other.useForMaintenance();
    return other;
  }

  async restoreSetting(name: string, value: string): Promise<void> {
    const local = this.connection.localSettings?.values;
    // The value of a local setting must not stay in a session that the pooler gives to others.
    const text = local?.has(name)
      ? "SELECT set_config($1, NULL, false), set_config($1, $2, true)"
      : "SELECT set_config($1, $2, false)";

    await this.connection.query(text, [name, value], this.#overrides);
    if (local?.has(name)) local.set(name, value);
  }

  useForMaintenance(): void {
    this.#overrides = { prepare: false, timeoutMs: 0 };
  }

  get connection(): BasicConnection {
    if (this.#released) {
      throw new DatabaseError("closed", "The connection was given back to its pool");
    }
    return this.#lease.connection;
  }

  async execute(query: PlannedQuery, options: DriverQueryOptions): Promise<DriverResult> {
    const usual = queryOptions(options, query[IS_RETRIED]);
    const how = this.#overrides === undefined ? usual : { ...usual, ...this.#overrides };
    const result = await this.connection.query<DriverValue[]>(query.text, query.parameters, how);
    // The server's answer to a COMMIT of a transaction in which a statement failed.
    if (result.command === "ROLLBACK" && commits(query.text)) rolledBack(query.text);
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

  transact<T>(begin: string, signal: AbortSignal | undefined, run: () => Promise<T>): Promise<T> {
    return this.connection.transact(begin, { signal, ...this.#overrides }, run);
  }

  async script(text: string, signal?: AbortSignal, isLast = false): Promise<void> {
    const running = this.connection.script(text, { signal, ...this.#overrides });
    const results = await (isLast ? this.connection.asLast(running) : running);
    if (commits(text) && results.at(-1)?.command === "ROLLBACK") rolledBack(text);
  }

  release(): void {
    if (this.#released) return;
    this.#released = true;
    // A session that cannot be cleaned is closed; nobody is left to be told.
    this.#lease.release().catch(() => {});
  }
}

function commits(text: string): boolean {
  return effectsOf(text).steps[0] === "commit";
}

function rolledBack(query: string): never {
  throw new DatabaseError(
    "other",
    "The transaction was rolled back: one of its statements failed",
    { sqlState: "25P02", query },
  );
}

/** Returns the function that starts a COPY in a driver's session, if the session can copy. */
export function copyInOf(session: DriverConnection): DriverConnection["copyIn"] {
  if (session instanceof LeasedConnection) return (text) => startCopyIn(session.connection, text);
  return session.copyIn?.bind(session);
}
