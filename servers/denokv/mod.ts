/**
 * A key-value store that grows by adding machines: ranges of keys replicated by Raft, distributed
 * transactions, and a port that `Deno.openKv()` connects to.
 *
 * @module
 */
export type { ShardedReadOptions } from "./_access.ts";
export type { TransferOptions, TransferProgress } from "./_transfer.ts";
export { SHARDED_LIMITS, type ShardedLimits } from "./limits.ts";
export type { ShardedAdmin } from "./sharded_admin.ts";
export { ShardedClient, type ShardedClientOptions } from "./sharded_client.ts";
export { ShardedCluster, type ShardedClusterOptions } from "./sharded_cluster.ts";
export type { ShardedIterator } from "./sharded_iterator.ts";
export type { ShardedNamespace } from "./sharded_namespace.ts";
export { ShardedNode, type ShardedNodeOptions, type ShardedNodeStats } from "./sharded_node.ts";
export type { ShardedIteratorOptions, ShardedReader } from "./sharded_reader.ts";
export type { ShardedTransaction } from "./sharded_transaction.ts";
export type {
  ClusterStatus,
  PlacementRule,
  RegionStatus,
  Span,
  StoreStatus,
} from "./store/contract.ts";
export { repairStore } from "./store/repair.ts";
export type { StoreSettings } from "./store/settings.ts";
export { ShardedError, type ShardedErrorCode } from "./store/sharded_error.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { KvConnectLimits, KvConnectStats } from "../kv_connect/mod.ts";
export type {
  Codec,
  CodecTypes,
  DeleteOperation,
  DeleteRangeOperation,
  Encoded,
  Encoding,
  KeyRange,
  NamespaceOptions,
  NamespaceRange,
  Operation,
  PutOperation,
  PutOptions,
  TransactionIsolation,
  TransactionOptions,
  Tuple,
  TupleElement,
  WriteOptions,
} from "../../kv/mod.ts";
