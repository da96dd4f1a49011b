/**
 * A PostgreSQL-compatible database that runs in your process, with concurrent sessions and a private
 * copy for each test. `psql`, `pg` and postgres.js connect to it as they do to PostgreSQL 15.
 *
 * Rows are in memory or a folder. `docs/services/postgresql_sql.md` lists what is supported and what is not.
 *
 * @example
 * ```ts
 * import { Engine } from "@groundwork/std/servers/postgres";
 * import { assertEquals } from "@std/assert";
 *
 * await using seeded = await Engine.open();
 * await seeded.query("CREATE TABLE users (id serial PRIMARY KEY, name text NOT NULL)");
 *
 * await using db = seeded.fork();
 * const { rows } = await db.query("INSERT INTO users (name) VALUES ($1) RETURNING *", ["Ada"]);
 * assertEquals(rows, [{ id: 1, name: "Ada" }]);
 * assertEquals((await seeded.query("TABLE users")).rows, []);
 * ```
 *
 * @module
 */
export type {
  ServerTls,
  TlsCertificate,
  TlsClientChecks,
  TlsFiles,
} from "../../_internal/net/server_tls.ts";
export { Engine, type EngineOptions } from "./engine.ts";
export * from "./engine_server.ts";
export * from "./engine_session.ts";
export type { Compilations } from "./executor/plan_cache.ts";
export { DEFAULT_ENGINE_SERVER_LIMITS, type EngineServerLimits } from "./server_limits.ts";
export { SqlError, type SqlErrorFields } from "./sql_error.ts";
export * from "./table_source.ts";

// The types that the signatures above refer to.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { LogEntry } from "../../_internal/log.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Attributes, Span, SpanKind } from "../../_internal/trace/span.ts";
export type { SpanIds, TraceContext } from "../../_internal/trace/trace_context.ts";
export type { SpanOptions, Tracer } from "../../_internal/trace/tracer.ts";
export type {
  Codec,
  CodecTypes,
  CommittedOperation,
  DatabaseIterator,
  DeleteOperation,
  DeleteRangeOperation,
  Encoded,
  Encoding,
  IteratorOptions,
  KeyRange,
  Namespace,
  NamespaceEvent,
  NamespaceIteratorOptions,
  NamespaceOptions,
  NamespaceRange,
  NamespaceTarget,
  Operation,
  PutOperation,
  PutOptions,
  ReadOptions,
  Snapshot,
  Tuple,
  TupleElement,
  WatchEvent,
  WatchOptions,
  WriteOptions,
} from "../../kv/mod.ts";
