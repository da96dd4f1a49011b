/**
 * The ORM's tables, columns, relations, expressions and validators, without a database. It uses only
 * Web APIs, so a browser or a worker can share a server's models. `@groundwork/std/orm` exports the
 * same objects.
 *
 * @example
 * ```ts
 * import { insertSchema, integer, table, text } from "@groundwork/std/orm/models";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
 * const result = await insertSchema(users)["~standard"].validate({ name: "Ada" });
 * assertEquals(result, { value: { name: "Ada" } });
 * ```
 *
 * @module
 */
export {
  add,
  type ArithmeticOperator,
  divide,
  type DivideOptions,
  multiply,
  round,
  subtract,
} from "../values/arithmetic.ts";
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
} from "../column.ts";
export type { MappingOptions } from "../columns/mapping_options.ts";
export {
  dateAdd,
  type DateOptions,
  dateSubtract,
  dateTrunc,
  type DateUnit,
  type IntervalOperand,
} from "../values/dates.ts";
export { days, daysBetween, localDate } from "../values/days.ts";
export { DatabaseError, type DatabaseErrorCode, type DatabaseErrorDetails } from "../errors.ts";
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
} from "../expressions.ts";
export { excluded } from "../insert.ts";
export { recursive } from "../query.ts";
export { model, type ModelClass } from "../model.ts";
export { type PreparedFind, Schema } from "../schema.ts";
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
} from "../relation_types.ts";
export {
  many,
  manyThrough,
  one,
  type Relation,
  type RelationKey,
  type RelationMap,
  type TableMap,
} from "../relations.ts";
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
} from "../sql.ts";
export { sql } from "../sqlite/sql_template.ts";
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
} from "../table.ts";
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
} from "../validators.ts";
export { currentSetting, matchesSetting } from "../current_setting.ts";
export { allowUnguarded, policy, type PolicyCondition, type PolicyOptions } from "../policy.ts";
export { view, type ViewBuilder } from "../view.ts";

// The types that the signatures above refer to.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { LogEntry as BaseLogEntry } from "../../_internal/log.ts";
export type { SchemaIssue, SchemaResult, StandardSchema } from "../../_internal/standard_schema.ts";
export type { Executor, Hook, HookEvent, HookMoment } from "../execution/executor.ts";
export type { SelectionFields } from "../statements/mapper.ts";
export type { Outcome } from "../statements/outcome.ts";
export type { Change, ChangeResult, ChangeState, PreparedChange, RowChange } from "../change.ts";
export type { Delete } from "../delete.ts";
export type { Dialect, DriverValue, JsonDialect, Wrapping } from "../dialect.ts";
export type { ArrayKind, ValueKind } from "../values/value_kind.ts";
export type {
  Actor,
  DriverConnection,
  DriverQueryOptions,
  DriverResult,
  StreamQueryOptions,
} from "../driver.ts";
export type { ActAsOptions } from "../execution/actor.ts";
export type { ConflictOptions, Insert } from "../insert.ts";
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
} from "../ddl/schema_description.ts";
export type { Page, PageOptions } from "../paging/page.ts";
export type {
  FieldValue,
  LockOptions,
  Nullable,
  PreparedQuery,
  ResultOf,
  RowOfSource,
  Scope,
  Select,
  StreamOptions,
  Subquery,
  SubqueryRow,
  ValueOf,
} from "../query.ts";
export type {
  DatabaseOptions,
  LogEntry,
  Session,
  SessionHookEvent,
  TransactionOptions,
} from "../session.ts";
export type { Transaction } from "../transaction.ts";
export type { Update } from "../update.ts";
export type { DeadlineOptions } from "../base/deadline.ts";
export type { TemporalValue } from "../values/temporal.ts";
