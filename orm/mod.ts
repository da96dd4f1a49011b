/**
 * Typed models, queries and migrations on SQLite and PostgreSQL, with no generated code.
 *
 * Begin with these:
 *
 * - {@linkcode table} declares a table, from which the types of its rows follow.
 * - {@linkcode open} takes a URL, and returns a database to select from, insert into and update.
 * - {@linkcode eq} and the other operators make conditions.
 * - {@linkcode Schema} reads rows with their relations.
 * - {@linkcode migrateUp} applies migrations.
 *
 * Builders are immutable. A change runs at `run()`, and a select at `find()`, `first()`, `count()`
 * or `stream()`. Values are always parameters. One program gives the same results on both databases.
 *
 * Left out: MySQL and SQL Server, nested writes, and a graphical studio.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { integer, open, table, text } from "@groundwork/std/orm";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
 * await using db = open("sqlite::memory:");
 * await db.createTables(users);
 * await db.insert(users).values({ name: "Ada" }).run();
 * assertEquals(await db.select().from(users).find(), [{ id: 1, name: "Ada" }]);
 * ```
 *
 * @module
 */
export type { DeadlineOptions } from "./execution/deadline.ts";
export * from "./values/arithmetic.ts";
export {
  Change,
  type ChangeResult,
  type ChangeState,
  type Outcome,
  PreparedChange,
  RowChange,
} from "./change.ts";
export * from "./column.ts";
export * from "./current_setting.ts";
export * from "./database.ts";
export * from "./values/dates.ts";
export { Delete } from "./delete.ts";
export type {
  ArrayKind,
  Dialect,
  DriverValue,
  JsonDialect,
  ScalarKind,
  SchemaDialect,
  ValueKind,
  Wrapping,
} from "./dialect.ts";
export * from "./shell/draw_tree.ts";
export * from "./driver.ts";
export * from "./errors.ts";
export * from "./expressions.ts";
export * from "./insert.ts";
export {
  findBranches,
  mergeMigrations,
  type MigrationBranches,
  type MigrationConflict,
} from "./migrations/branches.ts";
export * from "./migrations/introspect.ts";
export * from "./migrations/model_source.ts";
export * from "./migrations/migrate.ts";
export { readMigrations, writeMigration } from "./migrations/migration_files.ts";
export * from "./model.ts";
export * from "./open.ts";
export type { Page, PageOptions } from "./paging/page.ts";
export * from "./policy.ts";
export { postgres, type PostgresOptions } from "./postgres/database.ts";
export { postgresDialect } from "./drivers/postgres_dialect.ts";
export * from "./drivers/postgres_driver.ts";
export * from "./query.ts";
export * from "./execution/query_process.ts";
export * from "./schema.ts";
export type { ActAsOptions } from "./execution/actor.ts";
export type { Executor, Hook, HookEvent, HookMoment } from "./execution/executor.ts";
export type { Selection, SelectionFields } from "./statements/mapper.ts";
export {
  type Codec,
  type CompiledQuery,
  type CompiledTemplate,
  type Derived,
  type DialectText,
  type Identifier,
  identifier,
  join,
  type NamedPlaceholder,
  type Parameter,
  type ParameterList,
  placeholder,
  raw,
  Sql,
  type SqlChunk,
  SqlSource,
  type StoredColumn,
  type TableName,
  value,
} from "./sql.ts";
export { sql } from "./sqlite/sql_template.ts";
export * from "./migrations/schema_description.ts";
export * from "./session.ts";
export * from "./shell.ts";
export * from "./sqlite/open_sqlite.ts";
export * from "./sqlite/sqlite_dialect.ts";
export { SqliteDriver, type SqliteOptions } from "./sqlite/sqlite_driver.ts";
export * from "./sqlite/sqlite_worker_driver.ts";
export {
  alias,
  type ColumnMap,
  type ColumnsOf,
  type ForeignKeyDefinition,
  type IndexDefinition,
  type InferInsert,
  type InferSelect,
  type InferUpdate,
  type InsertOf,
  type KeysOf,
  type NameOf,
  type Policy,
  type RowOf,
  TABLE,
  type Table,
  table,
  type TableBase,
  type TableConventions,
  type TableInfo,
  type TableOptions,
  tableWith,
  type UpdateOf,
  type ViewOptions,
} from "./table.ts";
export { Transaction } from "./transaction.ts";
export { Update } from "./update.ts";
export * from "./validators.ts";
export * from "./view.ts";

// The types that the signatures above refer to.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "../_internal/standard_schema.ts";
export type { Log, LogEntry as BaseLogEntry } from "../_internal/log.ts";
export type {
  AuthenticationMethod,
  BasicConnection,
  BatchQuery,
  ChangeStream,
  ConnectionOptions,
  CopyBoth,
  CopyIn,
  CursorOptions,
  Field,
  HostOptions,
  IntegerMode,
  Notification,
  PoolLease,
  PoolOptions,
  PoolStatistics,
  PostgresConnection,
  PostgresListener,
  PostgresPool,
  PostgresTransaction,
  Queryable,
  QueryOptions,
  QueryResult,
  ServerFields,
  ServerSocket,
  SslMode,
  SubscribeOptions,
  Subscription,
  TableChange,
  TargetSessionAttributes,
  TlsVersion,
  TransactionOptions as PostgresTransactionOptions,
  TypeCodec,
  TypeInfo,
  TypeRegistry,
} from "./postgres/mod.ts";
export type { TemporalValue } from "./values/temporal.ts";
