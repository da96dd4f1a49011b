/** The parts of `raft` that other units of the package use. Users cannot import this file. */
export { parseAddress } from "./_address.ts";
export { NEWER_FORMAT, unlessDamaged, withAdvice } from "./_damage.ts";
export { originOf } from "./_identity.ts";
export { IdentityFile } from "./_identity_file.ts";
export { textOf } from "./_node_lines.ts";
export { INT64, MEMBER_ID, MEMBERS, OPERATION_RULES, PATH, POLICY, requiring } from "./_options.ts";
export { ProtoReader } from "./_protobuf.ts";
export {
  lockForRepair,
  type LogRemains,
  notAlone,
  type RaftRepairReport,
  readRemains,
  replaceMember,
} from "./_remains.ts";
export { replaceLog } from "./_replace_log.ts";
export { Roster, UNKNOWN } from "./_roster.ts";
export { SnapshotFiles } from "./_snapshot_files.ts";
export { readWalOwner, type WalMetadata, WalReader } from "./_wal_reader.ts";
export { decodeConfChange } from "./conf_change.ts";
export { type Disk, type DiskFile, RealDisk } from "./disk.ts";
export { RaftError } from "./errors.ts";
export type { ProposeOptions, RaftNode } from "./node.ts";
export type { NodeLogEntry, NodeStatus } from "./node_options.ts";
export type { RpcTransport } from "./rpc_transport.ts";
export type {
  DurableStateMachine,
  SnapshotPosition,
  StateExport,
  StateMachine,
} from "./state_machine.ts";
export { MemoryNetwork, type Transport } from "./transport.ts";
export {
  type ConfChange,
  type ConfChangeSingle,
  EMPTY_CONF_STATE,
  type Entry,
  type MemberId,
  NO_BYTES,
  type Snapshot,
} from "./types.ts";
