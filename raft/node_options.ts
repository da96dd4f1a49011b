import type { LogEntry } from "../_internal/log.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import type { Clock } from "../_internal/time.ts";
import { MEMBER_ID, MEMBERS, PATH, requiring } from "./_options.ts";
import type { Disk } from "./disk.ts";
import { RaftError } from "./errors.ts";
import { lackOf } from "./replica/machine_checks.ts";
import type { DurableStateMachine, StateMachine } from "./state_machine.ts";
import type { Transport } from "./transport.ts";
import type { TransportTls } from "./transport_tls.ts";
import type { ConfState, MemberId } from "./types.ts";

/**
 * A member as it sees itself. `status()` and `onStatus` give every field, even the optional ones.
 *
 * @category Members and state machines
 */
export interface NodeStatus {
  /** Its id. */
  id: MemberId;
  /**
   * Whether it can serve. One that is `removed` from its cluster runs until you close it, but refuses
   * reads and writes. One that is `stopped` has failed.
   */
  state: "running" | "removed" | "stopped" | "closed";
  /** Why it has stopped. */
  error?: Error | undefined;
  /**
   * Its role. A pre-candidate asks whether it could win before it starts a term. A member that is
   * stopped or closed is a follower.
   */
  role: "leader" | "follower" | "pre_candidate" | "candidate";
  /** The leader, where one is known. */
  leader: MemberId | undefined;
  /** The term. */
  term: number;
  /** The highest entry known to be committed. */
  commit: number;
  /** The last entry that its state machine has. */
  applied: number;
  /** The last entry of its log. */
  lastIndex: number;
  /** The last entry that its newest snapshot covers, or 0. */
  snapshotIndex: number;
  /** The members. */
  members: ConfState;
  /** The address of each member for which this one knows any. */
  addresses: ReadonlyMap<MemberId, string>;
  /** On the leader, the last entry that each member has, itself included. Empty elsewhere. */
  progress: ReadonlyMap<MemberId, number>;
  /** Why nothing can be written at the moment, such as a full disk. */
  diskError: Error | undefined;
}

/**
 * An entry of the diagnostic log. The protocol's messages use etcd's terms.
 *
 * @category Members and state machines
 */
export interface NodeLogEntry extends LogEntry {
  /** The severity. */
  level: "debug" | "info" | "warn" | "error";
  /** The event. */
  message: string;
}

/**
 * Settings of a {@linkcode RaftNode}.
 *
 * @category Start here
 */
export interface RaftNodeOptions<Result> {
  /** The member's id, from 1 to 2^64 - 3. */
  id: MemberId;
  /**
   * All members of a new group, this one included, and where they are: `host:port`, or `unix:` and
   * a path. After a restart, the log determines the membership, and this option only supplies
   * addresses. An address that `changeMembership()` gave a member takes precedence. Only
   * `changeMembership()` adds a member.
   */
  members: ReadonlyMap<MemberId, string>;
  /**
   * Joins an existing group instead of creating one. The group must add this member with
   * `changeMembership()`, and `members` must list the present members too. Default: false.
   */
  join?: boolean;
  /** Members of other clusters are refused. Default: 1. */
  clusterId?: bigint;
  /** The state that the log replicates. */
  stateMachine: StateMachine<Result> | DurableStateMachine<Result>;
  /**
   * The folder for the log and the snapshots, in etcd's format. An explicit `undefined`, as from an
   * environment variable that is not set, is refused.
   *
   * @default {everything is kept in memory}
   */
  dataDir?: string;
  /** Milliseconds between a leader's heartbeats. Default: 50. */
  heartbeatMs?: number;
  /**
   * The election timeout in milliseconds. Each wait is random, between this value and twice this
   * value. Default: 150.
   */
  electionMs?: number;
  /**
   * The least number of entries between snapshots. A snapshot also waits until those entries have
   * as many bytes as the last snapshot had. Default: 10,000.
   */
  snapshotEntries?: number;
  /**
   * The bytes of proposals that trigger a snapshot, even before `snapshotEntries` is reached. It
   * too waits for as many bytes as the last snapshot had.
   * Default: 64 MiB, or 8 MiB for a `DurableStateMachine`.
   */
  snapshotBytes?: number;
  /** Bytes of proposals that wait to be committed before more are refused. Default: 256 MiB. */
  maxUncommittedBytes?: number;
  /** Bytes in one proposal. Default: 16 MiB. */
  maxProposalBytes?: number;
  /**
   * Lets a leader answer reads without asking the others, while its lease lasts. They can be stale when
   * the process is paused, or clocks differ by more than `electionMs - heartbeatMs` in that time.
   * Default: false.
   */
  leaseReads?: boolean;
  /**
   * Selects the preferred leaders, for example by region. Any other leader hands over to a
   * preferred voter that is up to date. Default: no preference.
   */
  isPreferredLeader?: (id: MemberId) => boolean;
  /** Carries messages. Default: an {@linkcode RpcTransport} at the member's own address. */
  transport?: Transport;
  /** Mutual TLS for the default transport. @default {no TLS} */
  tls?: TransportTls;
  /** Writes files. Default: the machine's disk. */
  disk?: Disk;
  /**
   * Returns the bytes to store with each initial member in a new group's log. Default: that of
   * etcd, with the address.
   */
  memberContext?: (id: MemberId, address: string) => Uint8Array;
  /** Responds to other members' `ask()`. @default {requests are refused} */
  onRequest?: (data: Uint8Array, from: MemberId) => Uint8Array | Promise<Uint8Array>;
  /** Called when the role, the term or the leader changes, and when the member stops or is removed. @default {none} */
  onStatus?: (status: NodeStatus) => void;
  /** Receives diagnostic log entries. @default {only problems that nothing else reports go to standard error} */
  log?: (entry: NodeLogEntry) => void;
  /** Drives heartbeats, elections and timeouts, and dates the log. Default: the system's clock. */
  clock?: Clock;
}

const RULES: OptionRules<RaftNodeOptions<unknown>> = {
  id: MEMBER_ID,
  members: MEMBERS,
  join: "boolean",
  clusterId: "bigint",
  stateMachine: "object",
  dataDir: PATH,
  heartbeatMs: "positive",
  electionMs: "positive",
  snapshotEntries: "nonNegative",
  snapshotBytes: "positive",
  maxUncommittedBytes: "nonNegative",
  maxProposalBytes: "positive",
  leaseReads: "boolean",
  isPreferredLeader: "function",
  transport: "object",
  // The transport checks it, so that `null` is refused and does not mean plain text.
  tls: "any",
  disk: "object",
  memberContext: "function",
  onRequest: "function",
  onStatus: "function",
  log: "log",
  clock: "clock",
};

/** Checks the options of a node, and returns those to go on with. */
export function checkNodeOptions<Result>(given: RaftNodeOptions<Result>): RaftNodeOptions<Result> {
  const invalid = (reason: string): never => {
    throw new RaftError("invalid_argument", `Cannot start a node: ${reason}`);
  };
  const policy = { ...requiring("id", "members", "stateMachine"), guards: ["dataDir"] };
  const options = checkOptions("RaftNode.start()", given, RULES, policy);
  const { id, members, join, heartbeatMs = 50, electionMs = 150 } = options;
  if (options.tls !== undefined && options.transport !== undefined) {
    invalid("tls is for the default transport; give it to your RpcTransport instead");
  }
  const lack = lackOf(options.stateMachine);
  if (lack !== undefined) invalid(lack);
  if (!join && !members.has(id)) invalid(`member ${id} is not among the members`);
  if (electionMs < 2 * heartbeatMs) {
    invalid(`electionMs (${electionMs}) must be at least twice heartbeatMs (${heartbeatMs})`);
  }
  return options;
}
