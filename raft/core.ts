import { type CoreOptions, settingsOf } from "./protocol/core_options.ts";
import { Dispatcher, hardStateOf, type Ready, softStateOf } from "./protocol/dispatcher.ts";
import { RaftError } from "./errors.ts";
import { Member } from "./protocol/member.ts";
import { nameOf } from "./protocol/role.ts";
import {
  type ConfChange,
  type ConfState,
  type Entry,
  type HardState,
  isLocalMessage,
  isLocalTarget,
  isResponseMessage,
  type MemberId,
  type Message,
  NO_MEMBER,
  type SoftState,
} from "./types.ts";

export type { CoreOptions, Ready };

/**
 * A member as it sees itself.
 *
 * @category Protocol core
 */
export interface CoreStatus extends SoftState, HardState {
  /** Its id. */
  id: MemberId;
  /** The last entry that is applied. */
  applied: number;
  /** The last entry of its log. */
  lastIndex: number;
  /** The member to which this leader is transferring leadership. */
  transferee: MemberId;
  /** The members. */
  confState: ConfState;
  /**
   * How far each member is; empty unless this one leads. `state` is `StateReplicate` while entries
   * flow, `StateSnapshot` while a snapshot is under way, and otherwise `StateProbe`.
   */
  progress: ReadonlyMap<
    MemberId,
    { readonly match: number; readonly next: number; readonly state: string; toString(): string }
  >;
}

/**
 * The consensus protocol of one member, as a deterministic state machine: messages, ticks and
 * proposals go in, {@linkcode Ready} says what to store, send and apply. It has no clock, no
 * randomness and no I/O of its own, so a run can be replayed.
 *
 * The caller repeats `ready()`, the work in it, `advance()`. With `asyncStorageWrites` the work of
 * the disk and of the state machine comes as messages to two local addresses instead; each carries
 * the responses to deliver once it is done, and there is no `advance()`. Each address must do its
 * work in order.
 *
 * It is written from Diego Ongaro's dissertation, "Consensus: Bridging Theory and Practice"
 * (Stanford, 2014), and its messages have etcd's names and encoding. It differs from the
 * dissertation in three ways:
 *
 * - A membership change takes effect when it is applied, not when it is appended. A member
 *   campaigns only after it has applied every change in its log but the last, even if a crash has
 *   lost its commit index.
 * - A heartbeat is a separate message, so that its answer does not wait for the disk.
 * - When a follower rejects entries, it sends a hint that helps the leader find where the logs
 *   agree.
 *
 * @example A group of one member
 * ```ts
 * import { MemoryStorage, RaftCore } from "@groundwork/std/raft/core";
 * import { assertEquals } from "@std/assert";
 *
 * const storage = new MemoryStorage();
 * const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
 * storage.applySnapshot({ index: 1, term: 1, confState, data: new Uint8Array() });
 * const core = new RaftCore({ id: 1n, storage, random: () => 0 });
 * core.campaign();
 * const applied: string[] = [];
 * const work = () => {
 *   while (core.hasReady) {
 *     const { hardState, entries, committedEntries } = core.ready();
 *     if (hardState !== undefined) storage.setHardState(hardState);
 *     storage.append(entries);
 *     for (const { data } of committedEntries) applied.push(new TextDecoder().decode(data));
 *     core.advance();
 *   }
 * };
 * work();
 * core.propose(new TextEncoder().encode("hello"));
 * work();
 * assertEquals(applied, ["", "hello"]); // a term begins with an empty entry
 * ```
 *
 * @category Protocol core
 */
export class RaftCore {
  readonly #member: Member;
  readonly #dispatcher: Dispatcher;

  /** Starts as a follower, from what the storage has. */
  constructor(options: CoreOptions) {
    this.#member = new Member(settingsOf(options));
    this.#dispatcher = new Dispatcher(this.#member);
  }

  /** The member's id. */
  get id(): MemberId {
    return this.#member.id;
  }

  /** The leader, or {@linkcode NO_MEMBER}. */
  get lead(): MemberId {
    return this.#member.role.leader;
  }

  /** The role. */
  get state(): SoftState["state"] {
    return this.#member.role.state;
  }

  /** The current term. */
  get term(): number {
    return this.#member.term;
  }

  /** The highest entry known to be committed. */
  get committed(): number {
    return this.#member.log.commitIndex;
  }

  /** The last entry of the log, whether it is on disk or not. */
  get lastIndex(): number {
    return this.#member.log.lastIndex;
  }

  /**
   * On the leader, the last entry that may hold a change of membership. No other change is taken
   * until it is applied. Zero on other members.
   */
  get pendingConfIndex(): number {
    return this.#member.asLeader?.lastChangeIndex ?? 0;
  }

  /**
   * The ticks without a message from the leader after which it campaigns. It is drawn at each
   * change of role; a shorter one favours the member, such as one in the region where the leader
   * should be.
   */
  get electionTimeout(): number {
    return this.#member.electionTimeout;
  }
  set electionTimeout(ticks: number) {
    this.#member.electionTimeout = ticks;
  }

  /** The term of an entry; undefined where it is compacted or not there yet. */
  termOf(index: number): number | undefined {
    return this.#member.log.termAt(index);
  }

  /** Advances time by one tick. */
  tick(): void {
    this.#member.role.tick();
  }

  /**
   * Starts an election, unless the member leads, has no vote, or has a change of members to apply.
   */
  campaign(): void {
    this.#member.campaign();
  }

  /**
   * Proposes data for the log. On a leader the entry has the index `lastIndex` afterwards.
   * Throws a `RaftError` with the code `proposal_dropped` where it is certain not to be appended.
   */
  propose(data: Uint8Array): void {
    this.proposeEntries([{ type: "EntryNormal", data: new Uint8Array(data) }]);
  }

  /**
   * Proposes several entries that follow each other in the log. All are dropped, or none. A change
   * of membership that the leader cannot take becomes an empty entry; see {@linkcode
   * pendingConfIndex}. Unlike `propose()`, it hands the data over to the log without a copy.
   */
  proposeEntries(entries: readonly Pick<Entry, "type" | "data">[]): void {
    if (entries.length === 0) throw new RaftError("invalid_argument", "Nothing was proposed");
    this.#member.propose(entries, this.id);
  }

  /**
   * Puts a committed change of membership into force. The caller must do so when it applies one.
   * Throws a `RaftError` with the code `invalid_change` if it does not fit the present members.
   */
  applyConfChange(change: ConfChange): ConfState {
    const membership = this.#member.membership.after(change);
    this.#member.adopt(membership);
    return membership.toConfState();
  }

  /**
   * Takes a message from another member, or a response of the local storage.
   *
   * Throws a `RaftError`: `local_message` for one that may not come from outside, `unknown_peer`
   * for a response from a node that is not a member, `proposal_dropped` for a forwarded proposal,
   * and `invariant` where the message contradicts what is committed; then the member must stop.
   */
  step(message: Message): void {
    const { type, from } = message;
    if (isLocalMessage(type)) {
      if (isLocalTarget(from)) return this.#dispatcher.confirm(message);
      throw new RaftError("local_message", `Cannot take a ${type} from the network`);
    }

    if (isResponseMessage(type) && !this.#member.membership.has(from)) {
      throw new RaftError("unknown_peer", `Cannot take a ${type}: ${nameOf(from)} is unknown`);
    }
    this.#member.receive(message);
  }

  /**
   * Asks for a linearizable read. A read state with `context` follows; it can get lost with the
   * leader, so ask again after a while.
   */
  readIndex(context: Uint8Array): void {
    this.#member.read(new Uint8Array(context), this.id);
  }

  /**
   * Hands leadership over; it is up to the members whether that succeeds within an election
   * timeout.
   */
  transferLeadership(to: MemberId): void {
    this.#member.handOver(to);
  }

  /**
   * Makes a follower forget its leader, so that it grants votes at once. Ignored with `leaseReads`.
   */
  forgetLeader(): void {
    this.#member.forgetLeader();
  }

  /** Tells a leader that the last message to a member did not arrive. */
  reportUnreachable(id: MemberId): void {
    this.#member.asLeader?.followers.get(id)?.unreachable();
  }

  /**
   * Tells a leader whether a snapshot reached the member. Without a report replication stays
   * paused.
   */
  reportSnapshot(id: MemberId, succeeded: boolean): void {
    if (!succeeded) this.#member.report("debug", `could not send a snapshot to ${nameOf(id)}`);
    this.#member.asLeader?.followers.get(id)?.snapshotEnded();
  }

  /** Whether {@linkcode ready} has work to hand out. */
  get hasReady(): boolean {
    return this.#dispatcher.hasWork();
  }

  /**
   * Hands out the work that has come up. It must be done, and `advance()` called, before the next.
   */
  ready(): Ready {
    return this.#dispatcher.takeWork();
  }

  /** Reports that the work of the last {@linkcode ready} is done. */
  advance(): void {
    this.#dispatcher.confirmAll();
  }

  /** Describes the member at this moment. */
  status(): CoreStatus {
    const member = this.#member;
    return {
      id: member.id,
      ...hardStateOf(member),
      ...softStateOf(member),
      applied: member.applyQueue.appliedIndex,
      lastIndex: member.log.lastIndex,
      transferee: member.asLeader?.successor ?? NO_MEMBER,
      confState: member.membership.toConfState(),
      progress: progressOf(member),
    };
  }
}

function progressOf({ asLeader, log, membership }: Member): CoreStatus["progress"] {
  if (asLeader === undefined) return new Map();
  const own = {
    matchIndex: log.storedIndex,
    nextIndex: log.lastIndex + 1,
    state: "StateReplicate",
  };

  return new Map(membership.all.map((id) => {
    const { matchIndex: match, nextIndex: next, state } = asLeader.followers.get(id) ?? own;
    const toString = () => `${state}: has entry ${match}, is sent ${next} next`;
    return [id, { match, next, state, toString }];
  }));
}
