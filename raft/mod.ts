/**
 * Replicated state machines after Raft.
 *
 * Begin with these:
 *
 * - {@linkcode RaftNode} is a member of a cluster, which survives the loss of any minority.
 * - {@linkcode StateMachine} is your state, which it keeps the same on all members.
 * - {@linkcode RaftNodeOptions} lists the members, the folder and the timeouts.
 * - {@linkcode RaftError} tells whether a failed write may have happened.
 * - {@linkcode MemoryNetwork} connects members in one process, for tests.
 *
 * `raft/kv` has a ready-made state machine on disk. `raft/core` has the protocol alone, without clock or I/O. Left out: many groups on shared connections.
 *
 * @example
 * ```ts
 * import { RaftNode } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * let last: Uint8Array = new Uint8Array();
 * await using node = await RaftNode.start({
 *   id: 1n,
 *   members: new Map([[1n, "127.0.0.1:0"]]),
 *   stateMachine: {
 *     apply: (entries) => entries.map(({ data }) => last = data),
 *     snapshot: () => last,
 *     restore: (data) => last = data,
 *   },
 * });
 * await node.propose(Uint8Array.of(42));
 * assertEquals(last[0], 42);
 * ```
 *
 * @module
 */
export type { OperationOptions } from "./replica/deadline.ts";
export { type Disk, type DiskFile, type DiskLock, RealDisk, type Synced } from "./disk.ts";
export { RaftError, type RaftErrorCode } from "./errors.ts";
export { type ProposeOptions, RaftNode, type ReadOptions } from "./node.ts";
export type { NodeLogEntry, NodeStatus, RaftNodeOptions } from "./node_options.ts";
export type { MemberChange } from "./replica/member_change.ts";
export type { Outcome, Position } from "./replica/replica.ts";
export type { RaftRepairReport } from "./storage/remains.ts";
export {
  recoverCluster,
  type RecoverClusterOptions,
  type RecoveryReport,
} from "./recover_cluster.ts";
export { redirectRaftErrors } from "./redirect_raft_errors.ts";
export { repairLog } from "./repair_log.ts";
export { restoreBackup, type RestoreBackupOptions } from "./restore_backup.ts";
export type {
  DurableStateMachine,
  OpenContext,
  SnapshotPosition,
  StateExport,
  StateMachine,
} from "./state_machine.ts";
export {
  DEFAULT_TRANSPORT_LIMITS,
  RpcTransport,
  type RpcTransportOptions,
  type TransportLimits,
} from "./rpc_transport.ts";
export {
  MemoryNetwork,
  type NetworkFaults,
  type Transport,
  type TransportHandler,
} from "./transport.ts";
export type { TransportTls } from "./transport_tls.ts";
export type {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfState,
  Entry,
  EntryType,
  MemberId,
  Snapshot,
} from "./types.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
export type { FileSystem, StorageFile, StorageLock } from "../_internal/disk/file_system.ts";
export type { LogEntry } from "../_internal/log.ts";
export type { Clock, Timer } from "../_internal/time.ts";
export type { RpcStream } from "../rpc/core/internal.ts";
