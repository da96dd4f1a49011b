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
