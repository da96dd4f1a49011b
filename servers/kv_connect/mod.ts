/**
 * KV Connect, the protocol of `Deno.openKv(url)`: a server for a `kv` folder, a handler for
 * other storage, and queues for its clients.
 *
 * @module
 */
export { applyUpdate } from "./apply_update.ts";
export type {
  KvConnectBackend,
  KvConnectChange,
  KvConnectEntry,
  KvConnectRange,
  KvConnectWrite,
} from "./backend.ts";
export { databasePrefix } from "./database_prefix.ts";
export { KvConnectHandler, type KvConnectOptions, type KvConnectStats } from "./handler.ts";
export { KvConnectError } from "./kv_connect_error.ts";
export { DEFAULT_KV_CONNECT_LIMITS, type KvConnectLimits } from "./limits.ts";
export { KvConnectServer, type KvConnectServerOptions } from "./server.ts";
export { type QueueOptions, withQueues } from "./with_queues.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { Database } from "../../kv/database.ts";
export type { KvError, Operation } from "../../kv/internal.ts";
export type {
  Batch,
  ChangesOptions,
  Codec,
  CodecTypes,
  CommittedBatch,
  CommittedOperation,
  CorruptionError,
  CutLog,
  DatabaseIterator,
  DatabaseStats,
  DeleteOperation,
  DeleteRangeOperation,
  Encoded,
  Encoding,
  IteratorOptions,
  KeyRange,
  KvErrorCode,
  LevelStats,
  LongOptions,
  Namespace,
  NamespaceEvent,
  NamespaceIteratorOptions,
  NamespaceOptions,
  NamespaceRange,
  NamespaceTarget,
  PutOperation,
  PutOptions,
  ReadOptions,
  Snapshot,
  SortedRun,
  Transaction,
  TransactionIsolation,
  TransactionOptions,
  Tuple,
  TupleElement,
  VerifyReport,
  WatchEvent,
  WatchOptions,
  WriteOptions,
} from "../../kv/mod.ts";
export type { TlsOptions } from "../../web/server/mod.ts";
