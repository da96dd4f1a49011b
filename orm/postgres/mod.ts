/**
 * PostgreSQL by its own wire protocol: connections, pools, transactions, cursors, COPY, LISTEN and
 * logical replication. Left out: GSSAPI, OAuth, revocation lists and service files.
 *
 * @example A pool connects when it is first used
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { PostgresPool } from "@groundwork/std/orm/postgres";
 *
 * await using pool = new PostgresPool("postgres://ada@127.0.0.1/app", { max: 4 });
 * assertEquals(pool.statistics.open, 0);
 * ```
 *
 * @example Needs a server
 * ```ts ignore
 * import { PostgresPool } from "@groundwork/std/orm/postgres";
 *
 * await using pool = new PostgresPool("postgres://ada:secret@127.0.0.1/app?sslmode=verify-full");
 * const { rows } = await pool.query<{ id: number }>("SELECT id FROM users WHERE age > $1", [30]);
 * ```
 *
 * @module
 */

export { DatabaseError, type DatabaseErrorCode, type DatabaseErrorDetails } from "../errors.ts";
export { PostgresChannelBackend, type PostgresChannelBackendOptions } from "./channel_backend.ts";
export * from "./connection.ts";
export * from "./errors.ts";
export * from "./insert_query.ts";
export * from "./listener.ts";
export {
  type AuthenticationMethod,
  type ConnectionOptions,
  environmentOptions,
  type HostOptions,
  type IntegerMode,
  optionsOf,
  parseConnectionUrl,
  type ServerSocket,
  type SslMode,
  type TargetSessionAttributes,
  type TlsVersion,
} from "./options.ts";
export { asPgPool } from "./pg/as_pg_pool.ts";
export { PgCursor } from "./pg/pg_cursor.ts";
export type {
  PgClient,
  PgModule,
  PgPool,
  PgQuery,
  PgResult,
  PgRowReader,
  PgTypes,
} from "./pg/types.ts";
export { type PoolOptions, type PoolStatistics, PostgresPool } from "./pool.ts";
export { PoolLease } from "./pool_lease.ts";
export type { Queryable } from "./queryable.ts";
export { PostgresTransaction, type TransactionOptions } from "./transaction.ts";
export * from "./subscribe.ts";
export type { TableChange } from "./_pgoutput.ts";
export * from "./types.ts";
export * from "./values.ts";

// The types that the signatures above refer to.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { BasicConnection } from "./basic_connection.ts";
export type { DeadlineOptions } from "../execution/deadline.ts";
export type { LogChannelBackend } from "../../_internal/channels/log_backend.ts";
export type {
  ChannelBackend,
  ChannelBackendOptions,
  ChannelEntry,
  ChannelSubscriber,
} from "../../_internal/channels/types.ts";
