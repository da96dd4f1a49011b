/**
 * One member's view of its group: term, vote, role, log and the others' progress, and how they
 * change with time and with messages. What only a leader or only a follower does is in `_leader.ts`
 * and `_follower.ts`.
 */
import { RaftError } from "./errors.ts";
import {
  describeConfiguration,
  emptyMembership,
  hex,
  type MemberDefaults,
  type Membership,
  restoreMembership,
  sortedIds,
  toConfState,
} from "./_configuration.ts";
import { committedIndex, jointResult, type VoteResult, voteResult } from "./_quorum.ts";
import { ReadQueue } from "./_read_queue.ts";
import { type LogLine, RaftLog } from "./_log.ts";
import type { Progress } from "./_progress.ts";
import { stepLeader } from "./_leader.ts";
import { stepCandidate, stepFollower } from "./_follower.ts";
import { switchMembership } from "./_membership.ts";
import { entriesBytes } from "./storage.ts";
import type { CoreOptions } from "./core.ts";
import {
  type ConfState,
  createMessage,
  type Entry,
  type HardState,
  type MemberId,
  type Message,
  type MessageType,
  NO_BYTES,
  NO_MEMBER,
  type ReadState,
  type Snapshot,
  type StateType,
} from "./types.ts";

/** Why a member campaigns; a transfer goes past leases, because the leader itself asked for it. */
export type Campaign = "pre_election" | "election" | "transfer";

/** The context of vote requests in a transfer. */
const TRANSFER_CONTEXT = new TextEncoder().encode("CampaignTransfer");

/** A change without members; some bytes, so that damaged logs do not seem to have one. */
const LEAVE_JOINT = Uint8Array.of(8, 0);

function isTransfer(context: Uint8Array): boolean {
  return context.length === TRANSFER_CONTEXT.length &&
    context.every((byte, i) => byte === TRANSFER_CONTEXT[i]);
}

export type Settings = Required<Omit<CoreOptions, "storage" | "log" | "applied">>;

export class Raft {
  readonly id: MemberId;
  readonly settings: Settings;
  readonly line: LogLine | undefined;
  readonly log: RaftLog;

  term = 0;
  vote: MemberId = NO_MEMBER;
  state: StateType = "StateFollower";
  lead: MemberId = NO_MEMBER;

  membership: Membership = emptyMembership();
  /** The members in the order of their ids, ours included. */
  peers: { id: MemberId; progress: Progress }[] = [];
  #voters: Progress[] = [];
  #outgoing: Progress[] = [];
  votes = new Map<MemberId, boolean>();

  /** Messages that may leave at once. */
  messages: Message[] = [];
  /** Messages that promise something, and so must wait until what they promise is on disk. */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];

  /** To whom the leader hands over. */
  transferee: MemberId = NO_MEMBER;
  /** A change of membership may be pending up to this index; no other is taken before it is applied. */
  pendingConfIndex = 0;
  uncommittedBytes = 0;
  reads = new ReadQueue();
  /** Reads that came before this leader had committed anything. */
  earlyReads: Message[] = [];

  electionElapsed = 0;
  heartbeatElapsed = 0;
  electionTimeout = 0;

  constructor(options: CoreOptions, settings: Settings) {
    this.id = options.id;
    this.settings = settings;
    this.line = options.log;
    this.log = new RaftLog(options.storage, settings.maxApplyingBytes, options.log);
    const { hardState, confState } = options.storage.initialState();
    switchMembership(this, restoreMembership(confState, this.memberDefaults()));
    if (hardState !== undefined) this.#load(hardState);
    if (options.applied !== undefined && options.applied > 0) {
      this.log.appliedTo(options.applied, 0);
    }
    this.becomeFollower(this.term, NO_MEMBER);
    const { voters, outgoing } = this.membership.configuration;
    this.line?.(
      "info",
      `newRaft ${hex(this.id)} [peers: [${sortedIds(voters.union(outgoing)).map(hex)}], ` +
        `term: ${this.term}, commit: ${this.log.committed}, applied: ${this.log.applied}, ` +
        `lastindex: ${this.log.lastIndex()}, lastterm: ${this.log.lastTerm()}]`,
    );
  }

  #load(state: HardState): void {
    if (state.term === 0 && state.vote === NO_MEMBER && state.commit === 0) return;
    if (state.commit < this.log.committed || state.commit > this.log.lastIndex()) {
      throw new RaftError(
        "invariant",
        `${hex(this.id)} state.commit ${state.commit} is out of range ` +
          `[${this.log.committed}, ${this.log.lastIndex()}]`,
      );
    }
    this.log.committed = state.commit;
    this.term = state.term;
    this.vote = state.vote;
  }

  memberDefaults(): MemberDefaults {
    return {
      lastIndex: this.log.lastIndex(),
      maxInflightMessages: this.settings.maxInflightMessages,
      maxInflightBytes: this.settings.maxInflightBytes,
    };
  }

  setMembership(membership: Membership): void {
    this.membership = membership;
    const { configuration, progress } = membership;
    this.peers = sortedIds(progress.keys()).map((id) => ({ id, progress: progress.get(id)! }));
    this.#voters = Array.from(configuration.voters, (id) => progress.get(id)!);
    this.#outgoing = Array.from(configuration.outgoing, (id) => progress.get(id)!);
  }

  confState(): ConfState {
    return toConfState(this.membership.configuration);
  }

  get progress(): Map<MemberId, Progress> {
    return this.membership.progress;
  }

  /** Groups are small, and hashing a bigint costs more than comparing a few. */
  progressOf(id: MemberId): Progress | undefined {
    return this.peers.find((peer) => peer.id === id)?.progress;
  }

  /** The highest entry that a majority (of both halves) has on disk. */
  majorityMatch(): number {
    const matches = (members: Progress[]) => committedIndex(members.map((one) => one.match));
    const incoming = matches(this.#voters);
    return this.#outgoing.length === 0 ? incoming : Math.min(incoming, matches(this.#outgoing));
  }

  tally(votes: ReadonlyMap<MemberId, boolean>): VoteResult {
    const { voters, outgoing } = this.membership.configuration;
    return jointResult(voteResult(voters, votes), voteResult(outgoing, votes));
  }

  get promotable(): boolean {
    const own = this.progress.get(this.id);
    return own !== undefined && !own.isLearner && !this.log.hasSnapshot;
  }

  /** Queues a message, behind the disk where it promises something (section 3.8 of the dissertation). */
  send(message: Message): void {
    if (message.from === NO_MEMBER) message.from = this.id;
    switch (message.type) {
      case "MsgVote":
      case "MsgPreVote":
      case "MsgProp":
      case "MsgReadIndex":
        break;
      case "MsgVoteResp":
      case "MsgPreVoteResp":
        this.messagesAfterAppend.push(message);
        return;
      case "MsgAppResp":
        message.term = this.term;
        this.messagesAfterAppend.push(message);
        return;
      default:
        message.term = this.term;
    }
    this.messages.push(message);
  }

  #reset(term: number): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = NO_MEMBER;
    }
    this.lead = NO_MEMBER;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    const { electionTicks, random } = this.settings;
    this.electionTimeout = electionTicks + random(electionTicks);
    this.transferee = NO_MEMBER;
    this.votes.clear();
    const lastIndex = this.log.lastIndex();
    for (const { id, progress } of this.peers) {
      progress.reset(id === this.id ? lastIndex : 0, lastIndex + 1);
    }
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.reads = new ReadQueue();
    this.earlyReads = [];
  }

  becomeFollower(term: number, lead: MemberId): void {
    this.#reset(term);
    this.lead = lead;
    this.state = "StateFollower";
    this.line?.("info", `${hex(this.id)} became follower at term ${this.term}`);
  }

  becomeLeader(): void {
    this.#reset(this.term);
    this.lead = this.id;
    this.state = "StateLeader";
    const own = this.progress.get(this.id)!;
    own.becomeReplicate();
    own.recentActive = true;
    // There may be a change of membership among the entries that are not committed; they are not
    // searched for it, since waiting for all of them costs less.
    this.pendingConfIndex = this.log.lastIndex();
    // An entry of its own term, because no leader may count an older one as committed (section 5.4.2).
    this.appendEntries([{ term: 0, index: 0, type: "EntryNormal", data: NO_BYTES }]);
    this.line?.("info", `${hex(this.id)} became leader at term ${this.term}`);
  }

  /** Appends proposals to a leader's log; false where too much is waiting to be committed. */
  appendEntries(proposals: readonly Entry[]): boolean {
    let bytes = 0;
    for (let i = 0; i < proposals.length; i++) bytes += proposals[i]!.data.length;
    const over = this.uncommittedBytes + bytes > this.settings.maxUncommittedBytes;
    // An empty log takes anything, and what has no size always goes.
    if (over && this.uncommittedBytes > 0 && bytes > 0) {
      this.line?.(
        "warn",
        `${hex(this.id)} appending new entries to log would exceed uncommitted entry size limit; ` +
          "dropping proposal",
      );
      return false;
    }
    this.uncommittedBytes += bytes;
    const { term } = this;
    let index = this.log.lastIndex();
    this.log.append(
      proposals.map(({ type, data }): Entry => ({ term, index: ++index, type, data })),
    );
    // A leader acknowledges to itself, once the entries are on its own disk.
    const response = createMessage("MsgAppResp", this.id);
    response.index = index;
    this.send(response);
    return true;
  }

  tick(): void {
    this.electionElapsed++;
    if (this.state !== "StateLeader") {
      if (this.electionElapsed >= this.electionTimeout && this.promotable) {
        this.electionElapsed = 0;
        this.step(createMessage("MsgHup", NO_MEMBER));
      }
      return;
    }
    this.heartbeatElapsed++;
    if (this.electionElapsed >= this.settings.electionTicks) {
      this.electionElapsed = 0;
      if (this.settings.checkQuorum) this.step(createMessage("MsgCheckQuorum", NO_MEMBER));
      this.transferee = NO_MEMBER; // a transfer has one election timeout to succeed
    }
    if (this.state === "StateLeader" && this.heartbeatElapsed >= this.settings.heartbeatTicks) {
      this.heartbeatElapsed = 0;
      this.step(createMessage("MsgBeat", NO_MEMBER));
    }
  }

  /** Starts an election, unless that would be wrong. */
  hup(kind: Campaign): void {
    if (this.state === "StateLeader") {
      this.line?.("debug", `${hex(this.id)} ignoring MsgHup because already leader`);
    } else if (!this.promotable) {
      this.line?.("warn", `${hex(this.id)} is unpromotable and can not campaign`);
    } else if (this.#hasUnappliedConfChange()) {
      this.line?.(
        "warn",
        `${hex(this.id)} cannot campaign at term ${this.term} since there are still ` +
          "pending configuration changes to apply",
      );
    } else {
      this.line?.("info", `${hex(this.id)} is starting a new election at term ${this.term}`);
      this.campaign(kind);
    }
  }

  #hasUnappliedConfChange(): boolean {
    let from = this.log.applied + 1;
    while (from <= this.log.committed) {
      const page = this.log.slice(from, this.log.committed + 1, this.settings.maxApplyingBytes);
      if (page === undefined || page.length === 0) {
        throw new RaftError("invariant", `Entry ${from} was compacted before it was applied`);
      }
      if (page.some((entry) => entry.type !== "EntryNormal")) return true;
      from += page.length;
    }
    return false;
  }

  campaign(kind: Campaign): void {
    const preVote = kind === "pre_election";
    this.lead = NO_MEMBER;
    if (preVote) {
      // Asks whether it could win before it disturbs anybody with a new term (section 9.6).
      this.votes.clear();
      this.state = "StatePreCandidate";
      this.line?.("info", `${hex(this.id)} became pre-candidate at term ${this.term}`);
    } else {
      this.#reset(this.term + 1);
      this.vote = this.id;
      this.state = "StateCandidate";
      this.line?.("info", `${hex(this.id)} became candidate at term ${this.term}`);
    }
    const term = preVote ? this.term + 1 : this.term;
    const type = preVote ? "MsgPreVote" : "MsgVote";
    const { voters, outgoing } = this.membership.configuration;
    for (const id of sortedIds(voters.union(outgoing))) {
      if (id === this.id) {
        // Its own vote counts once it is on disk.
        const response = createMessage(voteResponse(type), id);
        response.term = term;
        this.send(response);
        continue;
      }
      const request = createMessage(type, id);
      request.term = term;
      request.index = this.log.lastIndex();
      request.logTerm = this.log.lastTerm();
      this.line?.(
        "info",
        `${hex(this.id)} [logterm: ${request.logTerm}, index: ${request.index}] sent ${type} ` +
          `request to ${hex(id)} at term ${this.term}`,
      );
      if (kind === "transfer") request.context = TRANSFER_CONTEXT;
      this.send(request);
    }
  }

  /** Takes a message; false where a proposal in it was dropped. */
  step(m: Message): boolean {
    if (m.term > this.term) {
      if (!this.#raiseTerm(m)) return true;
    } else if (m.term < this.term && m.term !== 0) {
      this.#stepOutdated(m);
      return true;
    }
    switch (m.type) {
      case "MsgHup":
        this.hup(this.settings.preVote ? "pre_election" : "election");
        return true;
      case "MsgStorageAppendResp":
        if (m.index !== 0) this.log.stableTo(m.index, m.logTerm);
        if (m.snapshot !== undefined) this.#appliedSnapshot(m.snapshot);
        return true;
      case "MsgStorageApplyResp": {
        const last = m.entries.at(-1);
        if (last === undefined) return true;
        this.#appliedTo(last.index, entriesBytes(m.entries));
        for (const entry of m.entries) this.uncommittedBytes -= entry.data.length;
        this.uncommittedBytes = Math.max(0, this.uncommittedBytes);
        return true;
      }
      case "MsgVote":
      case "MsgPreVote":
        this.#answerVote(m);
        return true;
    }
    if (this.state === "StateLeader") return stepLeader(this, m);
    return this.state === "StateFollower" ? stepFollower(this, m) : stepCandidate(this, m);
  }

  /** Follows a later term, unless the message does not justify that; false where it is to be ignored. */
  #raiseTerm(m: Message): boolean {
    const { type } = m;
    if (type === "MsgVote" || type === "MsgPreVote") {
      const { checkQuorum, electionTicks } = this.settings;
      const inLease = checkQuorum && this.lead !== NO_MEMBER &&
        this.electionElapsed < electionTicks;
      if (inLease && !isTransfer(m.context)) {
        this.line?.(
          "info",
          `${this.#describeLast()} ignored ${type} from ${hex(m.from)} [logterm: ${m.logTerm}, ` +
            `index: ${m.index}] at term ${this.term}: lease is not expired ` +
            `(remaining ticks: ${electionTicks - this.electionElapsed})`,
        );
        return false;
      }
    }
    // Pre-votes speak of a term that nobody is in yet.
    if (type === "MsgPreVote" || type === "MsgPreVoteResp" && !m.reject) return true;
    this.line?.(
      "info",
      `${hex(this.id)} [term: ${this.term}] received a ${type} message with higher term from ` +
        `${hex(m.from)} [term: ${m.term}]`,
    );
    const fromLeader = type === "MsgApp" || type === "MsgHeartbeat" || type === "MsgSnap";
    this.becomeFollower(m.term, fromLeader ? m.from : NO_MEMBER);
    return true;
  }

  #stepOutdated(m: Message): void {
    const { type } = m;
    const { checkQuorum, preVote } = this.settings;
    if ((checkQuorum || preVote) && (type === "MsgHeartbeat" || type === "MsgApp")) {
      // A member that was cut off may have a later term and be unable to win or to follow: nobody
      // takes its requests for votes. Its later term in a response makes the leader step down.
      this.send(createMessage("MsgAppResp", m.from));
    } else if (type === "MsgPreVote") {
      this.line?.("info", this.#describeVote("rejected", m));
      const response = createMessage("MsgPreVoteResp", m.from);
      response.term = this.term;
      response.reject = true;
      this.send(response);
    } else if (type === "MsgStorageAppendResp") {
      if (m.index !== 0) {
        // The entries may have been replaced since; the write that replaces them says when all is stable.
        this.line?.(
          "info",
          `${hex(this.id)} [term: ${this.term}] ignored entry appends from a ${type} message ` +
            `with lower term [term: ${m.term}]`,
        );
      }
      if (m.snapshot !== undefined) this.#appliedSnapshot(m.snapshot);
    } else {
      this.line?.(
        "info",
        `${hex(this.id)} [term: ${this.term}] ignored a ${type} message with lower term from ` +
          `${hex(m.from)} [term: ${m.term}]`,
      );
    }
  }

  #answerVote(m: Message): void {
    const free = this.vote === m.from || this.vote === NO_MEMBER && this.lead === NO_MEMBER ||
      m.type === "MsgPreVote" && m.term > this.term;
    // Learners vote as well: they may have been promoted without having heard of it.
    const grant = free && this.log.isUpToDate(m.index, m.logTerm);
    this.line?.("info", this.#describeVote(grant ? "cast" : "rejected", m));
    const response = createMessage(voteResponse(m.type), m.from);
    // The candidate ignores responses of an earlier term than the one it asked for.
    response.term = grant ? m.term : this.term;
    response.reject = !grant;
    this.send(response);
    if (grant && m.type === "MsgVote") {
      this.electionElapsed = 0;
      this.vote = m.from;
    }
  }

  #describeLast(): string {
    return `${hex(this.id)} [logterm: ${this.log.lastTerm()}, index: ${this.log.lastIndex()}, ` +
      `vote: ${hex(this.vote)}]`;
  }

  #describeVote(verb: "cast" | "rejected", m: Message): string {
    return `${this.#describeLast()} ${verb} ${m.type} ${verb === "cast" ? "for" : "from"} ` +
      `${hex(m.from)} [logterm: ${m.logTerm}, index: ${m.index}] at term ${this.term}`;
  }

  #appliedSnapshot(snapshot: Snapshot): void {
    this.log.stableSnapshotTo(snapshot.index);
    this.#appliedTo(snapshot.index, 0);
  }

  #appliedTo(index: number, bytes: number): void {
    const applied = Math.max(index, this.log.applied);
    this.log.appliedTo(applied, bytes);
    const { configuration } = this.membership;
    if (
      !configuration.autoLeave || applied < this.pendingConfIndex || this.state !== "StateLeader"
    ) return;
    const proposal = createMessage("MsgProp", NO_MEMBER);
    proposal.entries = [{ term: 0, index: 0, type: "EntryConfChangeV2", data: LEAVE_JOINT }];
    // Refused during a transfer of leadership; then the next applied entry tries again, or the next leader.
    if (this.step(proposal)) {
      this.line?.(
        "info",
        "initiating automatic transition out of joint configuration " +
          describeConfiguration(configuration),
      );
    } else {
      this.line?.(
        "debug",
        "not initiating automatic transition out of joint configuration " +
          `${describeConfiguration(configuration)}: raft proposal dropped`,
      );
    }
  }
}

function voteResponse(type: MessageType): "MsgVoteResp" | "MsgPreVoteResp" {
  return type === "MsgVote" ? "MsgVoteResp" : "MsgPreVoteResp";
}
