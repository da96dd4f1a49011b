/** The parts of `raft` that other units of the package use. Users cannot import this file. */
export { parseAddress } from "./network/address.ts";
export { NEWER_FORMAT, unlessDamaged, withAdvice } from "./storage/damage.ts";
export { originOf } from "./replica/identity.ts";
export { IdentityFile } from "./storage/identity_file.ts";
export { MEMBER_ID, MEMBERS, OPERATION_RULES, PATH, POLICY, requiring } from "./_options.ts";
export { ProtoReader } from "./storage/protobuf.ts";
export {
  lockForRepair,
  type LogRemains,
  notAlone,
  type RaftRepairReport,
  readRemains,
  replaceMember,
} from "./storage/remains.ts";
export { replaceLog } from "./storage/replace_log.ts";
export { Roster, UNKNOWN } from "./replica/roster.ts";
export { SnapshotFiles } from "./storage/snapshot_files.ts";
export { StateFolder } from "./storage/state_folder.ts";
export { readWalOwner, type WalMetadata, WalReader } from "./storage/wal_reader.ts";
export { decodeConfChange, encodeConfChange } from "./conf_change.ts";
export { type Disk, type DiskFile, RealDisk } from "./disk.ts";
export { RaftError } from "./errors.ts";
export type { NodeLogEntry, NodeStatus } from "./node_options.ts";
export type {
  DurableStateMachine,
  SnapshotPosition,
  StateExport,
  StateMachine,
} from "./state_machine.ts";
export { entryBytes, type Storage } from "./storage.ts";
export { MemoryNetwork, type Transport } from "./transport.ts";
export {
  type ConfChange,
  type ConfChangeSingle,
  type ConfState,
  createMessage,
  EMPTY_CONF_STATE,
  type Entry,
  type EntryType,
  type HardState,
  type MemberId,
  type Message,
  MESSAGE_TYPES,
  NO_BYTES,
  type ReadState,
  type Snapshot,
} from "./types.ts";
