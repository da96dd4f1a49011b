/**
 * Stream processing from topic to topic, exactly once.
 *
 * @module
 */
export type { Windowed } from "./_operators.ts";
export { StreamJob, type StreamJobOptions, type StreamJobStats } from "./stream_job.ts";
export {
  type JoinOptions,
  type LatenessOptions,
  type SourceOptions,
  type Stream,
  Topology,
  type WindowOptions,
} from "./topology.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../../_internal/coded_error.ts";
export type { Batch } from "../../../kv/batch.ts";
export type { ChangesOptions, WatchEvent, WatchOptions } from "../../../kv/changes.ts";
export type { Codec, CodecTypes, Tuple, TupleElement } from "../../../kv/codec.ts";
export type {
  CommittedBatch,
  CommittedOperation,
  DeleteOperation,
  DeleteRangeOperation,
  Operation,
  PutOperation,
  PutOptions,
  WriteOptions,
} from "../../../kv/operation.ts";
export type { CorruptionError, KvError, KvErrorCode } from "../../../kv/errors.ts";
export type { CutLog } from "../../../kv/engine/engine.ts";
export type { Database, LongOptions } from "../../../kv/database.ts";
export type {
  DatabaseIterator,
  IteratorOptions,
  KeyRange,
  ReadOptions,
} from "../../../kv/iterator.ts";
export type { DatabaseStats, LevelStats, VerifyReport } from "../../../kv/engine/maintenance.ts";
export type {
  Encoded,
  Encoding,
  Namespace,
  NamespaceEvent,
  NamespaceIteratorOptions,
  NamespaceOptions,
  NamespaceRange,
  NamespaceTarget,
} from "../../../kv/namespace.ts";
export type { Snapshot } from "../../../kv/snapshot.ts";
export type { SortedRun } from "../../../kv/engine/ingest.ts";
export type {
  Transaction,
  TransactionIsolation,
  TransactionOptions,
} from "../../../kv/transaction.ts";
