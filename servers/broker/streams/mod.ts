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
export type {
  Batch,
  ChangesOptions,
  Codec,
  CodecTypes,
  CommittedBatch,
  CommittedOperation,
  CorruptionError,
  CutLog,
  Database,
  DatabaseIterator,
  DatabaseStats,
  DeleteOperation,
  DeleteRangeOperation,
  Encoded,
  Encoding,
  IteratorOptions,
  KeyRange,
  KvError,
  KvErrorCode,
  LevelStats,
  LongOptions,
  Namespace,
  NamespaceEvent,
  NamespaceIteratorOptions,
  NamespaceOptions,
  NamespacePutOptions,
  NamespaceRange,
  NamespaceTarget,
  Operation,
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
} from "../../../kv/mod.ts";
