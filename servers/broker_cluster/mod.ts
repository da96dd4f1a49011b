/**
 * Makes a cluster of brokers: pass a {@linkcode RaftReplication} to `Broker.start()` as `replication`.
 *
 * @module
 */
export { RaftReplication, type RaftReplicationOptions } from "./raft_replication.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ClientTls } from "../../_internal/net/open_socket.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type {
  BrokerLogError,
  BrokerLogErrorCode,
  CallHandler,
  LogReader,
  LogRecord,
  LogStore,
  NewRecord,
  RecordHeader,
  Replication,
  SegmentLog,
  WritableLog,
} from "../broker/log/mod.ts";
