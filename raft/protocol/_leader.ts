import { assertRule } from "./assert_rule.ts";
import { Backlog } from "./backlog.ts";
import { decodeConfChange, encodeConfChange } from "../conf_change.ts";
import { RaftError } from "../errors.ts";
import { Heartbeats } from "./_heartbeats.ts";
import { Replication } from "./_replication.ts";
import { nameOf, type Role, type RoleHost } from "./role.ts";
import { type Entry, type MemberId, type Message, NO_BYTES, NO_MEMBER } from "../types.ts";

/** An entry that has no place in the log yet. */
export type Proposal = Pick<Entry, "type" | "data">;

const NO_OP: Proposal = { type: "EntryNormal", data: NO_BYTES };
const END_OF_JOINT_CONSENSUS: Proposal = {
  type: "EntryConfChangeV2",
  data: encodeConfChange({
    transition: "ConfChangeTransitionAuto",
    changes: [],
    context: NO_BYTES,
  }),
};

/**
 * A leader appends proposals to its log, replicates them, and decides when they are committed.
 *
 * Events only change what it knows. What follows for the others is sent in {@linkcode flush}, so
 * that all that has happened since the last time shares messages (batching, §10.2.2).
 */
export class Leader implements Role {
  readonly state = "StateLeader";
  readonly hasLiveLeader = true;
  readonly #host: RoleHost;
  readonly #followers = new Map<MemberId, Replication>();
  readonly #heartbeats: Heartbeats;
  readonly #uncommitted = new Backlog();
  /** The first entry of this term. */
  readonly #termStartIndex: number;
  #lastChangeIndex: number;

  #ticks = 0;
  /** Who has answered since the last time that the leader made sure of its majority. */
  readonly #responsive = new Set<MemberId>();
  #handover: { to: MemberId; lastTick: number; isOrderDue: boolean } | undefined;

  constructor(host: RoleHost) {
    this.#host = host;
    this.#heartbeats = new Heartbeats(host);
    this.#enlistFollowers();

    // Any entry that it has inherited may be a change of membership.
    this.#lastChangeIndex = host.log.lastIndex;

    // It learns which of those entries are committed by committing one of its own (§6.4).
    this.#append(NO_OP);
    this.#termStartIndex = host.log.lastIndex;
  }

  get leader(): MemberId {
    return this.#host.id;
  }

  get followers(): ReadonlyMap<MemberId, Replication> {
    return this.#followers;
  }

  /** The last entry that may be a change of membership. */
  get lastChangeIndex(): number {
    return this.#lastChangeIndex;
  }

  /** The member to which it is handing over. */
  get successor(): MemberId {
    return this.#handover?.to ?? NO_MEMBER;
  }

  tick(): void {
    this.#ticks++;
    this.#heartbeats.tick();

    if (this.#handover !== undefined && this.#ticks >= this.#handover.lastTick) {
      this.#host.report("warn", `goes on leading: ${nameOf(this.successor)} did not take over`);
      this.#handover = undefined;
    }
    this.endJointConsensus();

    const { checkQuorum, electionTicks } = this.#host.settings;
    if (checkQuorum && this.#ticks % electionTicks === 0) this.#stepDownIfCutOff();
  }

  /** A leader that cannot commit would only keep its clients from finding one that can (§6.2). */
  #stepDownIfCutOff(): void {
    this.#responsive.add(this.#host.id);
    const isInTouch = this.#host.membership.isMajority(this.#responsive);
    this.#responsive.clear();
    if (isInTouch) return;

    this.#host.report("warn", "steps down: no majority has answered for an election timeout");
    this.#host.becomeFollower();
  }

  receive(message: Message): void {
    const { type, from } = message;
    const follower = this.#followers.get(from);
    if (follower === undefined || type !== "MsgAppResp" && type !== "MsgHeartbeatResp") return;
    this.#responsive.add(from);

    if (type === "MsgHeartbeatResp") {
      follower.answeredHeartbeat();
      this.#heartbeats.answered(message);
      if (from === this.#handover?.to) this.#handover.isOrderDue = true;
    } else if (message.reject) {
      follower.refused(message);
    } else if (message.index > 0 && message.index <= this.#host.log.lastIndex) {
      // An answer without an index was meant for an earlier term, and says nothing about the log.
      follower.acknowledged(message.index);
      if (message.index > this.#host.log.commitIndex) this.advanceCommitIndex();
    }
  }

  /** Sends all that is due. */
  flush(): void {
    this.#heartbeats.send(this.#followers);
    for (const follower of this.#followers.values()) follower.send();
    this.#orderElection();
  }

  // Proposals and reads

  /** Appends proposals: all of them, or none. Throws a `RaftError` (`proposal_dropped`). */
  propose(proposals: readonly Proposal[]): void {
    const { id, log, membership, settings } = this.#host;
    if (!membership.has(id)) throw proposalDropped("the leader has been removed");
    if (this.#handover !== undefined) throw proposalDropped("the leader is handing over");

    let sizeBytes = 0;
    for (const { data } of proposals) sizeBytes += data.length;
    const waitingBytes = this.#uncommitted.sizeBytes;
    const isTooMuch = waitingBytes + sizeBytes > settings.maxUncommittedBytes;
    if (isTooMuch && waitingBytes > 0 && sizeBytes > 0) {
      throw proposalDropped("too much data is waiting to be committed");
    }

    // A change that is refused leaves an empty entry, so that the others keep their positions.
    for (const proposal of proposals) {
      const isAllowed = proposal.type === "EntryNormal" || this.#allowsChange(proposal);
      this.#append(isAllowed ? proposal : NO_OP);
    }
    this.#uncommitted.add(log.lastIndex, sizeBytes);
  }

  #append({ type, data }: Proposal): void {
    const { log, term } = this.#host;
    log.append({ term, index: log.lastIndex + 1, type, data });
    if (type !== "EntryNormal") this.#lastChangeIndex = log.lastIndex;
  }

  /** Commits what a majority has on disk. The leader's own disk is just one of them (§10.2.1). */
  advanceCommitIndex(): void {
    const { id: self, log, membership, term } = this.#host;
    const index = membership.reachedByMajority((id) =>
      id === self ? log.storedIndex : this.#followers.get(id)!.matchIndex
    );

    // An entry of an earlier term can be replaced even though a majority has it (§3.6.2).
    if (index < this.#termStartIndex || index <= log.commitIndex) return;
    assertRule(log.termAt(index) === term, "a leader commits by an entry of its own term");

    log.commit(index);
    this.#uncommitted.finishUpTo(index);
    this.#heartbeats.releaseReads();
  }

  /** Takes a read (§6.4). All that earlier leaders have committed lies before this term's start. */
  read(origin: MemberId, context: Uint8Array): void {
    const index = Math.max(this.#host.log.commitIndex, this.#termStartIndex);
    this.#heartbeats.addRead(origin, context, index);
  }

  // Changes of membership (chapter 4)

  get #isChangePending(): boolean {
    return this.#host.applyQueue.appliedIndex < this.#lastChangeIndex;
  }

  #allowsChange(proposal: Proposal): boolean {
    if (this.#host.settings.skipConfChangeValidation) return true;
    if (this.#isChangePending) {
      this.#host.report("info", `refuses a change until entry ${this.#lastChangeIndex} is applied`);
      return false;
    }

    try {
      this.#host.membership.after(decodeConfChange(proposal));
      return true;
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#host.report("info", `refuses a change. ${error.message}`);
      return false;
    }
  }

  /** Proposes the second half of a joint change, once the first is applied (§4.3). */
  endJointConsensus(): void {
    if (!this.#host.membership.endsByItself || this.#isChangePending) return;
    if (this.#handover === undefined) this.#append(END_OF_JOINT_CONSENSUS);
  }

  membershipChanged(): void {
    const { id, membership, settings } = this.#host;
    this.#enlistFollowers();
    if (!membership.isVoter(this.successor)) this.#handover = undefined;

    if (settings.stepDownOnRemoval && !membership.isVoter(id)) {
      this.#host.report("info", "steps down: it is no longer a voter");
      return this.#host.becomeFollower();
    }

    // Fewer voters may be a majority now.
    this.advanceCommitIndex();
    this.#heartbeats.releaseReads();
  }

  #enlistFollowers(): void {
    const { id: self, membership } = this.#host;
    for (const id of this.#followers.keys()) {
      if (!membership.has(id)) this.#followers.delete(id);
    }

    for (const id of membership.all) {
      if (id === self || this.#followers.has(id)) continue;
      this.#followers.set(id, new Replication(this.#host, id));
      // It has had no time to answer yet.
      this.#responsive.add(id);
    }
  }

  // Leadership transfer (§3.10)

  /** Stops taking proposals, so that the successor can catch up. Naming the leader calls it off. */
  handOver(to: MemberId): void {
    const { id, membership, settings } = this.#host;
    if (to === this.successor || !membership.isVoter(to)) return;

    this.#handover = undefined;
    if (to === id) return;

    this.#host.report("info", `hands over to ${nameOf(to)}`);
    this.#handover = { to, lastTick: this.#ticks + settings.electionTicks, isOrderDue: true };
    this.#heartbeats.endLease();
  }

  /**
   * Tells a successor that has the whole log to stand; again after each heartbeat, until it does.
   */
  #orderElection(): void {
    const handover = this.#handover;
    if (handover === undefined || !handover.isOrderDue) return;
    if (this.#followers.get(handover.to)!.matchIndex < this.#host.log.lastIndex) return;

    handover.isOrderDue = false;
    this.#host.mailbox.send(this.#host.message("MsgTimeoutNow", handover.to));
  }
}

/** Makes the error for a proposal that is certainly not in the log. */
export function proposalDropped(reason: string): RaftError {
  return new RaftError("proposal_dropped", `The proposal was dropped: ${reason}`);
}
