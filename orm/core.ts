/**
 * The ORM for an application: tables, queries and migrations, on SQLite and PostgreSQL.
 * `@groundwork/std/orm` exports the same objects, and adds the drivers' classes and the tools.
 *
 * @example
 * ```ts
 * import { integer, migrateUp, open, table, text } from "@groundwork/std/orm/core";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text() });
 * await using db = open("sqlite::memory:");
 * await migrateUp(db, [{
 *   name: "0001_users",
 *   up: "CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT);",
 *   down: "DROP TABLE users;",
 * }]);
 *
 * await db.insert(users).values({ name: "Ada" }).run();
 * assertEquals(await db.select().from(users).find(), [{ id: 1, name: "Ada" }]);
 * ```
 *
 * @module
 */
export * from "./models/mod.ts";
export { outsideTransaction } from "./base/enclosing.ts";
export { Database } from "./database.ts";
export { checkSchema } from "./migrations/introspect.ts";
export {
  generateMigration,
  migrateDown,
  type MigrateDownOptions,
  type MigrateOptions,
  migrateUp,
  type MigrateUpOptions,
  migrateUpWithoutEngine,
  type MigrationStatus,
  migrationStatus,
  type TrialOptions,
} from "./migrations/migrate.ts";
export type { Migration } from "./migrations/migration.ts";
export { readMigrations, writeMigration } from "./migrations/migration_files.ts";
export { open, type OpenOptions } from "./open.ts";

// The types that the signatures above refer to.
export type { Log } from "../_internal/log.ts";
export type { PoolOptions } from "./wire/connection_pool.ts";
export type { SqliteDatabaseOptions } from "./sqlite/open_sqlite.ts";
