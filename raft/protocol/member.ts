/**
 * One member of a group: the state that outlives its roles, and the rules that hold in all of them.
 * Section numbers in the core refer to Diego Ongaro's dissertation, "Consensus: Bridging Theory and
 * Practice" (Stanford, 2014).
 *
 * ```text
 *             times out             a majority              a majority
 *   Follower ──────────▶ Candidate ───────────▶ Candidate ───────────▶ Leader
 *      ▲                  (poll)    would vote  (election)   has voted    │
 *      └─────────────────────┴──────────────────────┴─────────────────────┘
 *                     hears of a later term, or of a leader
 * ```
 */
import { ApplyQueue } from "../replica/apply_queue.ts";
import { assertRule } from "./assert_rule.ts";
import { Candidate, isHandover } from "./_candidate.ts";
import type { Settings } from "./core_options.ts";
import { Follower } from "./_follower.ts";
import { Leader, type Proposal, proposalDropped } from "./_leader.ts";
import { Mailbox } from "./_mailbox.ts";
import { MemberLog } from "./member_log.ts";
import { Membership } from "./membership.ts";
import { type Campaign, nameOf, type Role, type RoleHost } from "./role.ts";
import { describeConfState } from "../describe.ts";
import {
  createMessage,
  type MemberId,
  type Message,
  type MessageType,
  NO_MEMBER,
} from "../types.ts";

export class Member implements RoleHost {
  readonly id: MemberId;
  readonly settings: Settings;
  readonly log: MemberLog;
  readonly applyQueue: ApplyQueue;
  readonly mailbox = new Mailbox();
  electionTimeout = 0;

  #term: number;
  #vote: MemberId;
  #storedTerm: number;
  #membership: Membership;
  #role!: Role;

  constructor(settings: Settings) {
    const { hardState, confState } = settings.storage.initialState();
    this.id = settings.id;
    this.settings = settings;
    this.log = new MemberLog(settings.storage, hardState?.commit ?? 0);
    this.applyQueue = new ApplyQueue(this.log, settings);

    this.#term = this.#storedTerm = hardState?.term ?? 0;
    this.#vote = hardState?.vote ?? NO_MEMBER;
    this.#membership = Membership.from(confState);

    this.becomeFollower();
    const { lastIndex, commitIndex } = this.log;
    this.report("info", `starts with entries up to ${lastIndex}, committed up to ${commitIndex}`);
  }

  get term(): number {
    return this.#term;
  }

  get vote(): MemberId {
    return this.#vote;
  }

  get isTermStored(): boolean {
    return this.#storedTerm === this.#term;
  }

  get membership(): Membership {
    return this.#membership;
  }

  get role(): Role {
    return this.#role;
  }

  /** The role, if it is that of the leader. */
  get asLeader(): Leader | undefined {
    return this.#role instanceof Leader ? this.#role : undefined;
  }

  message(type: MessageType, to: MemberId): Message {
    const message = createMessage(type, to);
    message.from = this.id;
    message.term = this.#term;
    return message;
  }

  report(level: "debug" | "info" | "warn" | "error", text: string): void {
    this.settings.log?.(level, `${nameOf(this.id)}, term ${this.#term}: ${text}`);
  }

  // Terms and roles (§3.3)

  #enterTerm(term: number): void {
    assertRule(term > this.#term, "terms only rise");
    this.#term = term;
    this.#vote = NO_MEMBER;
  }

  /** Random timeouts make it unlikely that candidates split the vote again and again (§3.4). */
  #assume(role: Role): void {
    const { electionTicks, random } = this.settings;
    this.#role = role;
    this.electionTimeout = electionTicks + random(electionTicks);
  }

  becomeFollower(): void {
    this.#assume(new Follower(this));
  }

  campaign(kind: Campaign = this.settings.preVote ? "poll" : "election"): void {
    if (this.#role instanceof Leader || !this.#membership.isVoter(this.id)) return;

    // It must not count votes by a membership that is two changes old.
    this.#commitEarlierChanges();
    if (this.applyQueue.holdsMembershipChange()) return;

    if (kind !== "poll") {
      this.#enterTerm(this.#term + 1);
      this.#castVote(this.id);
    }
    this.report("info", kind === "poll" ? "asks whether it could be elected" : "asks for votes");

    const candidate = new Candidate(this, kind);
    this.#assume(candidate);
    candidate.begin();
  }

  /** Each change in the log proves that the one before it is committed: its leader had applied that. */
  #commitEarlierChanges(): void {
    const { log, settings } = this;
    if (settings.skipConfChangeValidation) return;

    const changes = log.changesBetween(log.commitIndex + 1, log.lastIndex);
    if (changes.length > 1) log.commit(changes.at(-2)!);
  }

  becomeLeader(): void {
    assertRule(this.#vote === this.id && this.isTermStored, "a leader has its own vote on disk");
    this.#assume(new Leader(this));
    this.report("info", `leads, from entry ${this.log.lastIndex} on`);
  }

  /** Under a lease, the leader relies on its followers' refusal to vote. */
  forgetLeader(): void {
    if (this.#role instanceof Follower && !this.settings.leaseReads) this.#role.forgetLeader();
  }

  // Messages

  receive(message: Message): void {
    switch (message.type) {
      case "MsgProp":
        return this.propose(message.entries, message.from);
      case "MsgReadIndex":
        return message.entries.forEach(({ data }) => this.read(data, message.from));
      case "MsgTransferLeader":
        if (message.term === 0 || message.term === this.#term) this.handOver(message.from);
        return;
      case "MsgForgetLeader":
        return this.forgetLeader();
      case "MsgPreVote":
      case "MsgVote":
        return this.#answerCandidate(message);
      case "MsgApp":
      case "MsgHeartbeat":
      case "MsgSnap":
        return this.#receiveFromLeader(message);
      default:
        return this.#receiveAnswer(message);
    }
  }

  /** Whoever hears of a later term enters it as a follower (§3.3). */
  #catchUpWith({ term, from }: Message): void {
    if (term <= this.#term) return;

    this.#enterTerm(term);
    this.becomeFollower();
    this.report("info", `has learnt of this term from ${nameOf(from)}`);
  }

  #receiveFromLeader(request: Message): void {
    // The term in the answer makes a deposed leader step down.
    if (request.term < this.#term) {
      return this.mailbox.promise(this.message("MsgAppResp", request.from));
    }
    this.#catchUpWith(request);

    if (this.#role instanceof Leader) {
      return this.report("error", `ignores ${nameOf(request.from)}, which claims to lead as well`);
    }
    if (this.#role instanceof Candidate) this.becomeFollower();
    this.#role.receive(request);
  }

  #receiveAnswer(message: Message): void {
    if (message.term < this.#term) return;

    // Support in a poll names a term that has not begun.
    const isPollSupport = message.type === "MsgPreVoteResp" && !message.reject;
    if (!isPollSupport) this.#catchUpWith(message);
    this.#role.receive(message);
  }

  // Voting (§3.4)

  /** RequestVote (figure 3.1). A poll gets the same answer, but changes nothing (§9.6). */
  #answerCandidate(request: Message): void {
    const isPoll = request.type === "MsgPreVote";
    if (!isPoll && request.term < this.#term) return;
    if (this.#isDisruptive(request)) {
      return this.report("debug", `ignores the candidacy of ${nameOf(request.from)}`);
    }
    if (!isPoll) this.#catchUpWith(request);

    const response = this.message(isPoll ? "MsgPreVoteResp" : "MsgVoteResp", request.from);
    response.reject = !this.#wouldVoteFor(request);
    if (!response.reject) response.term = request.term;
    this.mailbox.promise(response);
    if (isPoll || response.reject) return;

    // With a new timeout, it gives the candidate time to win.
    this.#castVote(request.from);
    this.becomeFollower();
    this.report("info", `votes for ${nameOf(request.from)}`);
  }

  /** A member that is cut off or removed must not depose a leader that works (§4.2.3). */
  #isDisruptive(request: Message): boolean {
    return this.settings.checkQuorum && this.#role.hasLiveLeader && request.term > this.#term &&
      !isHandover(request);
  }

  #wouldVoteFor({ from, term, index, logTerm }: Message): boolean {
    // The election restriction: so a leader always has all committed entries (§3.6.1).
    if (this.log.isAheadOf(index, logTerm)) return false;
    if (term !== this.#term) return term > this.#term;

    const isDecided = this.#role.leader !== NO_MEMBER;
    return !isDecided && this.#isVoteFreeFor(from);
  }

  #isVoteFreeFor(candidate: MemberId): boolean {
    return this.#vote === NO_MEMBER || this.#vote === candidate;
  }

  #castVote(candidate: MemberId): void {
    assertRule(this.#isVoteFreeFor(candidate), "a member has one vote in a term");
    this.#vote = candidate;
  }

  // Requests that only the leader can serve; a follower passes them on (§6.2)

  /** Throws a `RaftError` (`proposal_dropped`). */
  propose(proposals: readonly Proposal[], origin: MemberId): void {
    if (this.#role instanceof Leader) return this.#role.propose(proposals);
    if (this.#role.leader === NO_MEMBER) throw proposalDropped("no leader is known");
    if (!this.settings.forwardProposals) throw proposalDropped("this member does not lead");

    this.#forward("MsgProp", origin, proposals);
  }

  read(context: Uint8Array, origin: MemberId): void {
    if (this.#role instanceof Leader) this.#role.read(origin, context);
    else this.#forward("MsgReadIndex", origin, [{ type: "EntryNormal", data: context }]);
  }

  handOver(successor: MemberId): void {
    if (this.#role instanceof Leader) this.#role.handOver(successor);
    else this.#forward("MsgTransferLeader", successor, []);
  }

  #forward(type: MessageType, from: MemberId, proposals: readonly Proposal[]): void {
    if (this.#role.leader === NO_MEMBER) return;

    const request = this.message(type, this.#role.leader);
    request.from = from;
    request.entries = proposals.map(({ type, data }) => ({ term: 0, index: 0, type, data }));
    // Proposals and reads are good for the leader of any term.
    if (type !== "MsgTransferLeader") request.term = 0;
    this.mailbox.send(request);
  }

  // News from the disk and the state machine

  /** The writes up to a number are durable. The last of them was handed out in `term`. */
  stored(writeNumber: number, term: number): void {
    this.#storedTerm = Math.max(this.#storedTerm, term);

    const snapshot = this.log.finishWrites(writeNumber);
    if (snapshot !== undefined) {
      this.applyQueue.finishUpTo(snapshot.index);
      this.adopt(Membership.from(snapshot.confState));
    }

    if (this.#role instanceof Leader) this.#role.advanceCommitIndex();
    else if (this.#role instanceof Candidate) this.#role.countVotes();
  }

  applied(index: number): void {
    this.applyQueue.finishUpTo(index);
    this.asLeader?.endJointConsensus();
  }

  adopt(membership: Membership): void {
    this.#membership = membership;
    this.report("info", `the group has ${describeConfState(membership.toConfState())}`);
    this.asLeader?.membershipChanged();
  }
}
