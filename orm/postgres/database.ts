/**
 * The ORM on a PostgreSQL server, for programs whose size matters. Unlike `open()`, it does not bring
 * SQLite. Declare the tables with `@groundwork/std/orm/models`.
 *
 * @module
 */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { checkOptions, pickOptions } from "../../_internal/options.ts";
import { DATABASE_RULES, GUARDS_READ_ONLY, POSTGRES_DATABASE_RULES } from "../_options.ts";
import { Database } from "../database.ts";
import type { Driver } from "../driver.ts";
import type { DatabaseOptions } from "../session.ts";
import type { BasicConnection } from "../wire/basic_connection.ts";
import { ConnectionPool, type PoolOptions, poolOptionsOf } from "../wire/connection_pool.ts";
import type { ConnectionOptions } from "../wire/options.ts";
import { ORM_SETTINGS, poolDriver, toPoolOptions } from "./pool_driver.ts";
import { postgresDialect } from "./postgres_dialect.ts";

export { outsideTransaction } from "../base/enclosing.ts";
export type { Database };

/**
 * Options of {@linkcode postgres}. They mean the same as those of `open()`.
 *
 * @category Drivers
 */
export interface PostgresOptions extends DatabaseOptions {
  /** The most connections to a server at a time; 10 by default. */
  maxConnections?: number;
  /**
   * Whether statements are kept prepared on the server; `false` behind PgBouncer in transaction
   * mode.
   *
   * @default {`true`, unless the login reveals a pooler}
   */
  prepare?: boolean;
  /** Whether transactions are read-only by default. @default {false} */
  readOnly?: boolean;
  /** Further options of the pool: TLS, timeouts, settings, `onConnect`. @default {none} */
  postgres?: PoolOptions<BasicConnection>;
}

let protocol: typeof import("./_connect_plainly.ts") | undefined;

/** The first call loads the protocol, since a program on SQLite also gets this file from `orm`. */
async function connect(options: ConnectionOptions): Promise<BasicConnection> {
  protocol ??= await importOutsideContext(() => import("./_connect_plainly.ts"));
  return await protocol.connectPlainly(options);
}

function driverOf(url: string, options: PoolOptions<BasicConnection>): Driver {
  const merged = poolOptionsOf(url, {
    ...options,
    settings: { ...ORM_SETTINGS, ...options.settings },
  });
  const pool = new ConnectionPool(merged, connect);
  return poolDriver({
    prepares: merged.prepare !== false,
    max: pool.max,
    get keepsStatements() {
      return pool.keepsStatements;
    },
    check: (text) => pool.check(text),
    query(text, values, how) {
      pool.check(text);
      return pool.query(text, values, how);
    },
    acquire: (signal) => pool.acquire(signal),
    openExtra: () => pool.openExtra(),
    close: () => pool.close(),
  }, postgresDialect);
}

/**
 * Opens a database on a PostgreSQL server, by a URL in libpq's syntax. It connects when it is first
 * used, and needs `--allow-net`. For read replicas, use `open()`.
 *
 * @throws {DatabaseError} With code `bad_query` for another URL, or an unknown option.
 *
 * @example
 * ```ts
 * import { sql } from "@groundwork/std/orm/models";
 * import { postgres } from "@groundwork/std/orm/postgres/database";
 * import { startPostgres } from "@groundwork/std/testing";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await startPostgres();
 * await using db = postgres(server.url);
 * assertEquals(await db.query(sql`SELECT 1 + 1 AS sum`), [{ sum: 2 }]);
 * ```
 *
 * @category Drivers
 */
export function postgres(url: string, options: PostgresOptions = {}): Database {
  options = checkOptions("postgres()", options, POSTGRES_DATABASE_RULES, GUARDS_READ_ONLY);
  const driver = driverOf(String(url), toPoolOptions(options));
  return new Database(driver, pickOptions(options, DATABASE_RULES));
}
