/**
 * The data of the consensus protocol: log entries, snapshots, membership and the messages between
 * members. The names are those of etcd's `raftpb`, whose encoding `storage/raftpb.ts` writes.
 *
 * Terms and indexes are numbers. The decoder refuses one past `Number.MAX_SAFE_INTEGER`, which a
 * group that commits a million entries a second reaches after 285 years. Ids of members are random
 * 64-bit values in etcd, hence `bigint`.
 */

/**
 * The id of a member: an unsigned 64-bit value other than zero.
 *
 * @category Protocol core
 */
export type MemberId = bigint;

/**
 * No member: no leader is known, or no vote was cast.
 *
 * @category Protocol core
 */
export const NO_MEMBER: MemberId = 0n;
/**
 * The address of the local log writer, when storage writes are asynchronous.
 *
 * @internal
 */
export const LOCAL_APPEND_THREAD: MemberId = 0xffff_ffff_ffff_ffffn;
/**
 * The address of the local state machine, when storage writes are asynchronous.
 *
 * @internal
 */
export const LOCAL_APPLY_THREAD: MemberId = 0xffff_ffff_ffff_fffen;

/**
 * The kind of data in an entry: the program's own, or a change of membership (old and new form).
 *
 * @category Protocol core
 */
export type EntryType = "EntryNormal" | "EntryConfChange" | "EntryConfChangeV2";

/**
 * One position of the replicated log. Entries are shared between messages and logs: never change
 * one.
 *
 * @category Protocol core
 */
export interface Entry {
  /** The term of the leader that appended it. */
  readonly term: number;
  /** Its position, from 1. */
  readonly index: number;
  /** What `data` holds. */
  readonly type: EntryType;
  /** The payload; empty in the entry with which each leader begins its term. */
  readonly data: Uint8Array;
}

/**
 * The members of a group, as snapshots store them.
 *
 * @category Protocol core
 */
export interface ConfState {
  /** Members that vote (in a joint configuration: in the incoming half). */
  readonly voters: readonly MemberId[];
  /** Members that receive the log without a vote. */
  readonly learners: readonly MemberId[];
  /** The voters of the outgoing half; empty unless the configuration is joint. */
  readonly votersOutgoing: readonly MemberId[];
  /** Outgoing voters that become learners when the joint configuration is left. */
  readonly learnersNext: readonly MemberId[];
  /** Whether the leader leaves the joint configuration automatically. */
  readonly autoLeave: boolean;
}

/**
 * The state after the entry at `index`, in place of the log up to there.
 *
 * @category Protocol core
 */
export interface Snapshot {
  /** The last entry that it covers. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
  /** The members at that entry. */
  readonly confState: ConfState;
  /** The state machine's own data. */
  readonly data: Uint8Array;
}

/**
 * The state that a member must have on disk before it responds.
 *
 * @category Protocol core
 */
export interface HardState {
  /** The latest term that it has seen. */
  readonly term: number;
  /** Whom it voted for in that term. */
  readonly vote: MemberId;
  /** The highest entry known to be committed. */
  readonly commit: number;
}

/**
 * The role of a member.
 *
 * @category Protocol core
 */
export type StateType = "StateFollower" | "StateCandidate" | "StateLeader" | "StatePreCandidate";

/**
 * A member's view of its group, lost at a restart.
 *
 * @category Protocol core
 */
export interface SoftState {
  /** The leader, or {@linkcode NO_MEMBER}. */
  readonly lead: MemberId;
  /** The member's own role. */
  readonly state: StateType;
}

/**
 * The answer to a request for a linearizable read.
 *
 * @category Protocol core
 */
export interface ReadState {
  /** Reads are linearizable once the entry at this index is applied. */
  readonly index: number;
  /** The bytes that `readIndex()` was given. */
  readonly context: Uint8Array;
}

/**
 * The kinds of messages, in the order of their numbers in `raftpb`.
 *
 * @category Protocol core
 */
export const MESSAGE_TYPES = [
  "MsgHup",
  "MsgBeat",
  "MsgProp",
  "MsgApp",
  "MsgAppResp",
  "MsgVote",
  "MsgVoteResp",
  "MsgSnap",
  "MsgHeartbeat",
  "MsgHeartbeatResp",
  "MsgUnreachable",
  "MsgSnapStatus",
  "MsgCheckQuorum",
  "MsgTransferLeader",
  "MsgTimeoutNow",
  "MsgReadIndex",
  "MsgReadIndexResp",
  "MsgPreVote",
  "MsgPreVoteResp",
  "MsgStorageAppend",
  "MsgStorageAppendResp",
  "MsgStorageApply",
  "MsgStorageApplyResp",
  "MsgForgetLeader",
] as const;

/**
 * The kind of a message, by etcd's name, such as `MsgApp` or `MsgVote`.
 *
 * @category Protocol core
 */
export type MessageType = typeof MESSAGE_TYPES[number];

/**
 * A message between members, or between a member and its own storage. Fields a kind has no use for
 * are zero.
 *
 * @category Protocol core
 */
export interface Message {
  /** Its kind. */
  type: MessageType;
  /** The receiver. */
  to: MemberId;
  /** The sender. */
  from: MemberId;
  /** The sender's term; zero in messages that a member sends to itself. */
  term: number;
  /** The term of the entry at `index`. */
  logTerm: number;
  /** The entry before `entries`, or the one that is acknowledged or refused. */
  index: number;
  /** Entries to append, propose or apply. */
  entries: readonly Entry[];
  /** The sender's commit index. */
  commit: number;
  /** The vote to persist (`MsgStorageAppend`). */
  vote: MemberId;
  /** The state to restore. */
  snapshot: Snapshot | undefined;
  /** Whether the request was refused. */
  reject: boolean;
  /** Where the logs may still agree, in a refusal. */
  rejectHint: number;
  /** Bytes that come back in the response. */
  context: Uint8Array;
  /** Messages to send once the local storage has done its work. */
  responses: readonly Message[];
}

// Not frozen: that is another kind of array, which would slow down every loop over these fields.
const NO_ENTRIES: readonly Entry[] = [];
const NO_MESSAGES: readonly Message[] = [];
/**
 * No bytes.
 *
 * @internal
 */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

/**
 * Makes a message whose other fields are zero or empty, so that all messages have the same shape.
 *
 * @example
 * ```ts
 * import { createMessage } from "@groundwork/std/raft/core";
 * import { assertEquals } from "@std/assert";
 *
 * const { type, to, entries } = createMessage("MsgAppResp", 2n);
 * assertEquals([type, to, entries], ["MsgAppResp", 2n, []]);
 * ```
 *
 * @category Protocol core
 */
export function createMessage(type: MessageType, to: MemberId): Message {
  return {
    type,
    to,
    from: NO_MEMBER,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: NO_ENTRIES,
    commit: 0,
    vote: NO_MEMBER,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: NO_BYTES,
    responses: NO_MESSAGES,
  };
}

/**
 * The effect of a single change on one member.
 *
 * @category Protocol core
 */
export type ConfChangeType =
  | "ConfChangeAddNode"
  | "ConfChangeRemoveNode"
  | "ConfChangeUpdateNode"
  | "ConfChangeAddLearnerNode";

/**
 * A change to one member.
 *
 * @category Protocol core
 */
export interface ConfChangeSingle {
  /** What to do. */
  readonly type: ConfChangeType;
  /** The member. With zero, the change does nothing. */
  readonly nodeId: MemberId;
}

/**
 * How several changes take effect. `Auto` uses a joint configuration only where more than one
 * member changes; `JointImplicit` always does, and leaves it by itself; `JointExplicit` stays in it
 * until a change without members is proposed.
 *
 * @category Protocol core
 */
export type ConfChangeTransition =
  | "ConfChangeTransitionAuto"
  | "ConfChangeTransitionJointImplicit"
  | "ConfChangeTransitionJointExplicit";

/**
 * A change of membership.
 *
 * @category Protocol core
 */
export interface ConfChange {
  /** How it takes effect. */
  readonly transition: ConfChangeTransition;
  /** The members that change; none to leave a joint configuration. */
  readonly changes: readonly ConfChangeSingle[];
  /** Bytes for the program, such as the member's name and addresses. */
  readonly context: Uint8Array;
}

/**
 * A configuration without members.
 *
 * @category Protocol core
 */
export const EMPTY_CONF_STATE: ConfState = Object.freeze({
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
});

/**
 * Whether a message is one that a member sends to itself, never over the network.
 *
 * @see {@linkcode createMessage} for an example.
 *
 * @internal
 */
export function isLocalMessage(type: MessageType): boolean {
  switch (type) {
    case "MsgHup":
    case "MsgBeat":
    case "MsgUnreachable":
    case "MsgSnapStatus":
    case "MsgCheckQuorum":
    case "MsgStorageAppend":
    case "MsgStorageAppendResp":
    case "MsgStorageApply":
    case "MsgStorageApplyResp":
      return true;
    default:
      return false;
  }
}

/**
 * Whether a message answers another, and so must come from a member that is known.
 *
 * @see {@linkcode createMessage} for an example.
 *
 * @internal
 */
export function isResponseMessage(type: MessageType): boolean {
  switch (type) {
    case "MsgAppResp":
    case "MsgVoteResp":
    case "MsgHeartbeatResp":
    case "MsgUnreachable":
    case "MsgReadIndexResp":
    case "MsgPreVoteResp":
    case "MsgStorageAppendResp":
    case "MsgStorageApplyResp":
      return true;
    default:
      return false;
  }
}

/**
 * Whether an id is the address of the local log writer or state machine.
 *
 * @see {@linkcode createMessage} for an example.
 *
 * @internal
 */
export function isLocalTarget(id: MemberId): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}
