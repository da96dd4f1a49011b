/**
 * A log store with search, tail, export and LogQL, a server that speaks the protocols of Loki and
 * Elasticsearch, and its client.
 *
 * @example
 * ```ts
 * import { LogStore } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * await using logs = await LogStore.open();
 * await logs.write({ source: "web-01" }, ["status=200 ms=12", "status=500 ms=950"]);
 * const { series } = await logs.query("max_over_time({} | logfmt | unwrap ms [5m]) by (source)");
 * assertEquals(series[0]!.values, [950]);
 * ```
 *
 * @module
 */
export type { ExportOptions, ExportResult } from "./_export.ts";
export { LogClient, type LogClientOptions } from "./client.ts";
export { LogsError, type LogsErrorCode } from "./errors.ts";
export { formatLine, type FormatLineOptions } from "./format_line.ts";
export { createHandler, type LogHandler } from "./http/handler.ts";
export {
  DEFAULT_LOG_HTTP_LIMITS,
  type LogAlertRule,
  type LogApiOptions,
  type LogHandlerOptions,
  type LogHttpLimits,
  type LogServerLimits,
  type LogServerOptions,
} from "./http/options.ts";
export { LogServer, type LogServerStats } from "./http/server.ts";
export { LogStore } from "./log_store.ts";
export { DEFAULT_LOG_STORE_LIMITS, type LogStoreLimits, type LogStoreOptions } from "./options.ts";
export { parseTime, type ParseTimeOptions } from "./parse_time.ts";
export type {
  AgentStatus,
  AlertStatus,
  ContextOptions,
  FacetOptions,
  HistogramOptions,
  LogCounts,
  LogDeletion,
  LogFacet,
  LogFilter,
  LogFormat,
  LogHistogram,
  LogLine,
  LogPattern,
  LogSeries,
  LogStoreStats,
  LogWarning,
  MetricOptions,
  MetricResult,
  NewLogLine,
  PatternOptions,
  SearchOptions,
  TailEvent,
  TailOptions,
  TimeInput,
} from "./protocol.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { FileSystem, StorageFile } from "../../_internal/disk/file_system.ts";
export type { StorageLock } from "../../_internal/disk/lock_file.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { ClientTlsOptions } from "../../web/http_client/mod.ts";
export type { TlsOptions } from "../../web/server/mod.ts";
export type {
  Bindings,
  ConnectionInfo,
  ExecutionContext,
  UpgradedConnection,
} from "../../web/telemetry/mod.ts";
export type {
  WebSocketClosed,
  WebSocketConnection,
  WebSocketMessage,
} from "../../web/websocket/mod.ts";
