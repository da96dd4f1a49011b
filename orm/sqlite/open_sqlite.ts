import { checkOptions, pickOptions } from "../../_internal/options.ts";
import {
  DATABASE_RULES,
  GUARDS_READ_ONLY,
  SQLITE_DATABASE_RULES,
  SQLITE_RULES,
} from "../_options.ts";
import type { DatabaseOptions } from "../session.ts";
import { SqliteDriver, type SqliteOptions } from "./sqlite_driver.ts";
import { SqliteWorkerDriver } from "./sqlite_worker_driver.ts";
import { Database } from "../database.ts";

/**
 * Options of {@linkcode sqlite}.
 *
 * @category Drivers
 */
export interface SqliteDatabaseOptions extends SqliteOptions, DatabaseOptions {
  /**
   * How many worker threads run the statements, so that they do not block the event loop
   * ({@linkcode SqliteWorkerDriver}); none by default.
   */
  workers?: number;
}

/**
 * Opens a SQLite database in a file, and makes the file where there is none. Needs
 * `--allow-read` and `--allow-write` for it.
 *
 * @throws {DatabaseError} With code `connection` if it cannot be opened; with workers, at the first
 * statement.
 *
 * @example
 * ```ts
 * import { sql, sqlite } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * const db = sqlite(`${folder}/app.db`);
 * assertEquals(await db.query(sql`SELECT 1 + 1 AS sum`), [{ sum: 2 }]);
 *
 * await db.close();
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category Drivers
 */
export function sqlite(path: string, options: SqliteDatabaseOptions = {}): Database {
  options = checkOptions("sqlite()", options, SQLITE_DATABASE_RULES, GUARDS_READ_ONLY);
  const { workers = 0 } = options;
  const own = pickOptions(options, SQLITE_RULES);
  const driver = workers === 0
    ? new SqliteDriver(path, own)
    : new SqliteWorkerDriver(path, { ...own, workers });
  return new Database(driver, pickOptions(options, DATABASE_RULES));
}

/**
 * Opens a SQLite database in memory.
 *
 * @see {@linkcode Database} for an example.
 *
 * @category Drivers
 */
export function memory(options: SqliteDatabaseOptions = {}): Database {
  return sqlite(":memory:", options);
}
