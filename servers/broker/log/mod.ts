/**
 * The broker's storage: named logs of Kafka's record batches, and the interface that replicates them.
 *
 * @module
 */
export type { LogReader, WritableLog } from "./log.ts";
export { BrokerLogError, type BrokerLogErrorCode } from "./log_error.ts";
export { LogReplica, type Proposer, type ReplicaState } from "./log_replica.ts";
export { LogStore, type LogStoreOptions } from "./log_store.ts";
export type { LogRecord, NewRecord, RecordHeader } from "./record_batch.ts";
export { type CallHandler, groupOf, type Replication, standalone } from "./replication.ts";
export type { SegmentLog, SyncMode } from "./segment_log.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../../_internal/coded_error.ts";
export type { FileSystem, StorageFile } from "../../../_internal/disk/file_system.ts";
export type { StorageLock } from "../../../_internal/disk/lock_file.ts";
export type { Log, LogEntry } from "../../../_internal/log.ts";
export type { Clock, Timer } from "../../../_internal/time.ts";
