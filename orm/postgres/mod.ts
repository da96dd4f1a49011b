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
export {
  PostgresChannelBackend,
  type PostgresChannelBackendOptions,
} from "./channels/channel_backend.ts";
export {
  type BatchQuery,
  type CopyBoth,
  type CopyIn,
  type CursorOptions,
  type Field,
  type Notification,
  PostgresConnection,
  type QueryOptions,
  type QueryResult,
} from "../wire/connection.ts";
export {
  codeOfState,
  ConnectError,
  type ConnectionLostDetails,
  ConnectionLostError,
  PostgresError,
  ProtocolError,
  type ServerFields,
} from "../wire/errors.ts";
export { insertQuery } from "../wire/insert_query.ts";
export { type ListenerOptions, PostgresListener, type Subscription } from "../wire/listener.ts";
export {
  type AuthenticationMethod,
  type ConnectionOptions,
  type HostOptions,
  type IntegerMode,
  optionsOf,
  type ServerSocket,
  type SslMode,
  type TargetSessionAttributes,
  type TlsVersion,
} from "../wire/options.ts";
export { environmentOptions } from "../wire/environment.ts";
export { parseConnectionUrl } from "../wire/connection_url.ts";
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
export { type PoolOptions, type PoolStatistics, PostgresPool } from "../wire/pool.ts";
export { PoolLease } from "../wire/pool_lease.ts";
export type { Queryable } from "../wire/queryable.ts";
export { PostgresTransaction, type TransactionOptions } from "../wire/transaction.ts";
export { type ChangeStream, subscribe, type SubscribeOptions } from "../wire/subscribe.ts";
export type { TableChange } from "../wire/pgoutput.ts";
export {
  type TypeCodec,
  type TypeInfo,
  TypeRegistry,
  type TypeRegistryOptions,
} from "../wire/types.ts";
export { Interval, json, JsonParameter, Range } from "../wire/values.ts";

// The types that the signatures above refer to.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { BasicConnection } from "../wire/basic_connection.ts";
export type { DeadlineOptions } from "../base/deadline.ts";
export type { LogChannelBackend } from "../../_internal/channels/log_backend.ts";
export type {
  ChannelBackend,
  ChannelBackendOptions,
  ChannelEntry,
  ChannelHistory,
  ChannelSubscriber,
  ChannelSubscription,
} from "../../_internal/channels/types.ts";
