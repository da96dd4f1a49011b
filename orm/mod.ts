/**
 * Typed models, queries and migrations on SQLite and PostgreSQL, with no generated code.
 *
 * Begin with these:
 *
 * - {@linkcode table} declares a table, from which the types of its rows follow.
 * - {@linkcode open} takes a URL, and returns a database to select from, insert into and update.
 * - {@linkcode eq} and the other operators make conditions.
 * - {@linkcode Schema} reads rows with their relations.
 *
 * Migrations are in `@groundwork/std/orm/migrations`.
 *
 * Builders are immutable. A change runs at `run()`, and a select at `find()`, `first()`, `count()`
 * or `stream()`. Values are always parameters. One program gives the same results on both databases.
 *
 * Left out: MySQL, SQL Server and a graphical studio.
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
export type { DeadlineOptions } from "./base/deadline.ts";
export { outsideTransaction } from "./base/enclosing.ts";
export {
  add,
  type ArithmeticOperator,
  divide,
  type DivideOptions,
  multiply,
  round,
  subtract,
} from "./values/arithmetic.ts";
export {
  Change,
  type ChangeResult,
  type ChangeState,
  type Outcome,
  PreparedChange,
  RowChange,
} from "./change.ts";
export {
  bigint,
  blob,
  boolean,
  Column,
  ColumnBuilder,
  type ColumnDefinition,
  date,
  dynamic,
  enumeration,
  type InsertMode,
  instant,
  integer,
  interval,
  json,
  type KeyRole,
  numeric,
  real,
  type ReferenceOptions,
  type ReferentialAction,
  text,
  time,
  timestamp,
  type TimestampOptions,
  uuid,
  varchar,
} from "./column.ts";
export type { MappingOptions } from "./columns/mapping_options.ts";
export { currentSetting, matchesSetting } from "./current_setting.ts";
export { Database } from "./database.ts";
export {
  dateAdd,
  type DateOptions,
  dateSubtract,
  dateTrunc,
  type DateUnit,
  type IntervalOperand,
} from "./values/dates.ts";
export { days, daysBetween, localDate } from "./values/days.ts";
export { Delete } from "./delete.ts";
export type { Dialect, DriverValue, JsonDialect, Wrapping } from "./dialect.ts";
export type { ArrayKind, ScalarKind, ValueKind } from "./values/value_kind.ts";
export type {
  Actor,
  Driver,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "./driver.ts";
export { DatabaseError, type DatabaseErrorCode, type DatabaseErrorDetails } from "./errors.ts";
export {
  and,
  arrayContained,
  arrayContains,
  arrayOverlaps,
  asc,
  avg,
  between,
  type CaseOptions,
  caseWhen,
  cast,
  coalesce,
  type Coalesced,
  count,
  countDistinct,
  cumeDist,
  denseRank,
  desc,
  eq,
  escapeLike,
  exists,
  filter,
  firstValue,
  type FrameBound,
  greatest,
  gt,
  gte,
  ilike,
  inArray,
  isNotNull,
  isNull,
  jsonContains,
  jsonGet,
  jsonHas,
  jsonLength,
  jsonMerge,
  jsonNumber,
  type JsonStep,
  jsonText,
  lag,
  lastValue,
  lead,
  least,
  like,
  lower,
  lt,
  lte,
  max,
  min,
  ne,
  not,
  notExists,
  notInArray,
  now,
  nthValue,
  ntile,
  type NullableBy,
  type Operand,
  optionalOr,
  or,
  Order,
  over,
  percentRank,
  rank,
  rowNumber,
  sum,
  upper,
  type WindowFrame,
  type WindowOptions,
} from "./expressions.ts";
export { type ConflictOptions, excluded, Insert } from "./insert.ts";
export { model, type ModelClass } from "./model.ts";
export { open, type OpenOptions } from "./open.ts";
export type { Page, PageOptions } from "./paging/page.ts";
export { allowUnguarded, policy, type PolicyCondition, type PolicyOptions } from "./policy.ts";
export { postgres, type PostgresOptions } from "./postgres/database.ts";
export { postgresDialect } from "./postgres/postgres_dialect.ts";
export { PostgresDriver } from "./postgres/postgres_driver.ts";
export {
  type FieldValue,
  type LockOptions,
  type Nullable,
  PreparedQuery,
  recursive,
  type ResultOf,
  type RowOfSource,
  type Scope,
  Select,
  type StreamOptions,
  type Subquery,
  type SubqueryRow,
  type ValueOf,
} from "./query.ts";
export {
  type ProcessAnswer,
  type ProcessRequest,
  runInProcess,
  type RunInProcessOptions,
} from "./sqlite/query_process.ts";
export {
  many,
  manyThrough,
  one,
  type Relation,
  type RelationKey,
  type RelationMap,
  type TableMap,
} from "./relations.ts";
export type {
  ChosenRow,
  FindOptions,
  FindPageOptions,
  Include,
  Loaded,
  LoadedRelations,
  NestedRow,
  PrepareFindOptions,
  RelationAt,
  RelationNames,
  RelationOf,
  RelationsOf,
  TargetOf,
} from "./relation_types.ts";
export { PreparedFind, Schema } from "./schema.ts";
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
export {
  type DatabaseOptions,
  type LogEntry,
  Session,
  type SessionHookEvent,
  type TransactionOptions,
} from "./session.ts";
export { memory, sqlite, type SqliteDatabaseOptions } from "./sqlite/open_sqlite.ts";
export { sqliteDialect } from "./sqlite/sqlite_dialect.ts";
export { SqliteDriver, type SqliteOptions } from "./sqlite/sqlite_driver.ts";
export { SqliteWorkerDriver } from "./sqlite/sqlite_worker_driver.ts";
export {
  alias,
  type ColumnMap,
  type ColumnsOf,
  type ForeignKeyDefinition,
  type Grants,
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
export {
  type ColumnRules,
  insertSchema,
  type RowIssue,
  type RowResult,
  type RowSchema,
  type RowSchemaOptions,
  selectSchema,
  updateSchema,
  type ValidRow,
} from "./validators.ts";
export { view, type ViewBuilder } from "./view.ts";

// The types that the signatures above refer to.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "../_internal/standard_schema.ts";
export type { Log, LogEntry as BaseLogEntry } from "../_internal/log.ts";
export type { BatchQuery } from "./wire/connection.ts";
export type {
  BasicConnection,
  CursorOptions,
  Notification,
  QueryOptions,
} from "./wire/basic_connection.ts";
export type { CopyBoth, PostgresConnection } from "./wire/connection.ts";
export type { PoolOptions, PoolStatistics } from "./wire/connection_pool.ts";
export type { CopyIn } from "./wire/copy_in.ts";
export type { ServerFields } from "./wire/errors.ts";
export type { PostgresListener, Subscription } from "./wire/listener.ts";
export type { QueryResult } from "./wire/operations.ts";
export type {
  AuthenticationMethod,
  ConnectionOptions,
  HostOptions,
  IntegerMode,
  ServerSocket,
  SslMode,
  TargetSessionAttributes,
  TlsVersion,
} from "./wire/options.ts";
export type { TableChange } from "./wire/pgoutput.ts";
export type { PostgresPool } from "./wire/pool.ts";
export type { PoolLease } from "./wire/pool_lease.ts";
export type { Queryable } from "./wire/queryable.ts";
export type { Field } from "./wire/rows.ts";
export type { ChangeStream, SubscribeOptions } from "./wire/subscribe.ts";
export type {
  PostgresTransaction,
  TransactionOptions as PostgresTransactionOptions,
} from "./wire/transaction.ts";
export type { TypeCodec, TypeInfo, TypeRegistry } from "./wire/types.ts";
export type { TemporalValue } from "./values/temporal.ts";
