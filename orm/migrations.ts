/**
 * Migrations for the ORM's tables, from a program. `groundwork orm migrate` does the same in a shell.
 *
 * Begin with these:
 *
 * - {@linkcode readMigrations} reads a folder of SQL files.
 * - {@linkcode migrateUp} applies those that are pending.
 * - {@linkcode generateMigration} writes the next one, from the difference to the tables.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { open } from "@groundwork/std/orm";
 * import { migrateUp } from "@groundwork/std/orm/migrations";
 *
 * const users = { name: "0001_users", up: "CREATE TABLE users (name TEXT);", down: "" };
 * await using db = open("sqlite::memory:");
 * assertEquals(await migrateUp(db, [users]), ["0001_users"]);
 * ```
 *
 * @module
 */
export {
  findBranches,
  mergeMigrations,
  type MigrationBranches,
  type MigrationConflict,
} from "./migrations/merge/branches.ts";
export {
  checkSchema,
  describeMigrations,
  describeModels,
  diffSchemas,
  introspect,
  type IntrospectOptions,
} from "./migrations/schema/introspect.ts";
export { modelSource, type ModelSourceOptions } from "./migrations/schema/model_source.ts";
export { adoptDatabase, type AdoptOptions } from "./migrations/apply/adopt.ts";
export { generateMigration } from "./migrations/generate/generate.ts";
export { pushSchema } from "./migrations/apply/push.ts";
export type {
  GenerateOptions,
  MigrateDownOptions,
  MigrateOptions,
  MigrateUpOptions,
  TrialOptions,
} from "./migrations/options.ts";
export {
  migrateDown,
  migrateUp,
  migrateUpWithoutEngine,
  type MigrationStatus,
  migrationStatus,
} from "./migrations/apply/migrate.ts";
export type { Migration } from "./migrations/migration.ts";
export { migrationText } from "./migrations/schema_diff.ts";
export { readMigrations, writeMigration } from "./migrations/migration_files.ts";
export type {
  ColumnDescription,
  ConstraintDescription,
  GrantDescription,
  OtherDescription,
  ReferenceDescription,
  Renames,
  SchemaDescription,
  SchemaDiff,
  TableDescription,
} from "./ddl/schema_description.ts";
