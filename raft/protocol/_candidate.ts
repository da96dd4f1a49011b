import type { Campaign, Role, RoleHost } from "./role.ts";
import { type MemberId, type Message, NO_MEMBER, type StateType } from "../types.ts";

/**
 * The context of a request for votes that the leader itself has asked for. Part of the protocol.
 */
const HANDOVER = new TextEncoder().encode("CampaignTransfer");

/** Whether a request for votes comes with the leader's permission to depose it (§4.2.3). */
export function isHandover({ context }: Message): boolean {
  return context.length === HANDOVER.length && context.every((byte, i) => byte === HANDOVER[i]);
}

/**
 * A candidate asks the voters for their support (§3.4), in a poll or in an election. It does not
 * count refusals: it stays until it wins, hears from a leader, or times out and tries again.
 */
export class Candidate implements Role {
  readonly leader = NO_MEMBER;
  readonly hasLiveLeader = false;
  readonly #host: RoleHost;
  readonly #kind: Campaign;
  readonly #supporters = new Set<MemberId>();
  #ticks = 0;

  constructor(host: RoleHost, kind: Campaign) {
    this.#host = host;
    this.#kind = kind;
  }

  get state(): StateType {
    return this.#isPoll ? "StatePreCandidate" : "StateCandidate";
  }

  get #isPoll(): boolean {
    return this.#kind === "poll";
  }

  /** The term that it wants to lead. A poll is about the next one. */
  get #term(): number {
    return this.#isPoll ? this.#host.term + 1 : this.#host.term;
  }

  /**
   * RequestVote (figure 3.1). In an election the requests wait for the disk. Otherwise a crash
   * could let the member stand in this term again with a shorter log, and win by the votes for the
   * longer.
   */
  begin(): void {
    const { id, log, mailbox, membership } = this.#host;

    for (const voter of membership.all) {
      if (voter === id || !membership.isVoter(voter)) continue;
      const request = this.#host.message(this.#isPoll ? "MsgPreVote" : "MsgVote", voter);
      request.term = this.#term;
      request.index = log.lastIndex;
      request.logTerm = log.lastTerm;
      if (this.#kind === "handover") request.context = HANDOVER;

      if (this.#isPoll) mailbox.send(request);
      else mailbox.promise(request);
    }

    this.#supporters.add(id);
    this.countVotes();
  }

  /** The time that the disk takes before the requests leave does not count. */
  tick(): void {
    if (this.#isWaitingForDisk) return;
    if (++this.#ticks >= this.#host.electionTimeout) this.#host.campaign();
  }

  get #isWaitingForDisk(): boolean {
    return !this.#isPoll && !this.#host.isTermStored;
  }

  receive({ type, term, from, reject }: Message): void {
    const answerType = this.#isPoll ? "MsgPreVoteResp" : "MsgVoteResp";
    if (type !== answerType || term !== this.#term || reject) return;

    this.#supporters.add(from);
    this.countVotes();
  }

  /** Goes on to the election, or takes the lead, if a majority is in favour. */
  countVotes(): void {
    if (this.#isWaitingForDisk || !this.#host.membership.isMajority(this.#supporters)) return;

    if (this.#isPoll) this.#host.campaign("election");
    else this.#host.becomeLeader();
  }
}
