import type { Dialect, DriverValue } from "../dialect.ts";
import type {
  Actor,
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
import { allowCombining, combiningOf } from "../execution/shortcuts.ts";
import type { CompiledQuery } from "../sql.ts";
import { type PoolOptions, PostgresPool } from "../wire/pool.ts";
import { TypeRegistry } from "../wire/types.ts";
import { copyInOf, ORM_SETTINGS, type PoolDriver, poolDriver } from "./pool_driver.ts";

/**
 * The ORM's driver for PostgreSQL. Its pool decodes integers, floats, booleans and bytes, and
 * returns all other values as the server's text.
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
 *
 * @category Drivers
 */
export class PostgresDriver implements Driver {
  /** The database's SQL dialect. */
  readonly dialect: Dialect;
  /** The pool. */
  readonly pool: PostgresPool;
  readonly #driver: PoolDriver;

  /** Makes a driver; it connects when it is first used. */
  constructor(target: string | URL | PoolOptions, dialect: Dialect, options: PoolOptions = {}) {
    this.dialect = dialect;
    this.pool = new PostgresPool(target, {
      ...options,
      types: new TypeRegistry({ plain: true }),
      settings: {
        ...ORM_SETTINGS,
        ...(typeof target === "string" || target instanceof URL ? {} : target.settings),
        ...options.settings,
      },
    });
    this.#driver = poolDriver(this.pool, dialect);
    allowCombining(this, PostgresDriver.prototype.execute, () => combiningOf(this.#driver));
  }

  /** Waits for a session of its own. */
  async acquire(signal?: AbortSignal): Promise<DriverConnection> {
    const session: DriverConnection = await this.#driver.acquire(signal);
    session.copyIn = copyInOf(session)!;
    return session;
  }

  /** Runs one statement on any free session. */
  execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    return Promise.resolve(this.#driver.execute(query, options));
  }

  /** Returns a driver on the same pool whose statements run with a role and settings. */
  actAs(actor: Actor): Driver {
    return this.#driver.actAs(actor);
  }

  /** Throws if a script relies on a session that outlasts it. */
  checkScript(text: string): void {
    this.pool.check(text);
  }

  /** Reads rows a batch at a time, on a session of its own. */
  stream(
    query: CompiledQuery,
    options: StreamQueryOptions,
  ): AsyncIterableIterator<DriverValue[][]> {
    return this.#driver.stream(query, options);
  }

  /** Waits until all sessions are released, then closes. */
  close(): Promise<void> {
    return this.pool.close();
  }
}
