/** The parts of `servers/multi_raft` that other units of the package use. Users cannot import this file. */
export { jsonBytes, parseJson, Reader, textBytes } from "./_reader.ts";
export { SharedLog } from "./_shared_log.ts";
export { SNAPSHOT_METHOD } from "./_snapshots.ts";
export { ELECTION_TICKS, type Group } from "./group.ts";
export { type Callee, Link } from "./link.ts";
export {
  type Application,
  FIRST_POSITION,
  type GroupMachine,
  type GroupState,
  type IncomingSnapshot,
  type MachineSnapshot,
  type Position,
} from "./machine.ts";
export {
  changeMembers,
  firstMembers,
  MAX_STORE,
  type MemberChange,
  type Members,
  storeOf,
  wasRemoved,
} from "./members.ts";
export { MultiRaft, type MultiRaftStats } from "./multi_raft.ts";
export { CallError, type Channel, type Greeting, type Network } from "./network.ts";
export { Peers } from "./peers.ts";
export { realRuntime, type Runtime } from "./runtime.ts";
export { LINK_FIRST_BYTE, TcpNetwork } from "./tcp_network.ts";
