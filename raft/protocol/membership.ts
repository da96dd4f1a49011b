/**
 * Who belongs to the group, and what counts as a majority (chapter 4).
 *
 * A change of one member takes effect directly, since any majority before it overlaps any majority
 * after it (§4.1). A larger change goes through joint consensus, in which each decision needs a
 * majority of the old voters and a majority of the new ones (§4.3).
 *
 * Unlike in the dissertation, a change takes effect when it is applied, not when it is appended, so
 * it never has to be undone. Two rules keep all who decide within one change of each other: a
 * leader appends a change only when it has applied the one before, and a member stands for election
 * only when it has applied every change in its log but the last. The second rule relies on the log
 * alone, since a crash can keep an entry and lose the commit index that came with it.
 */
import { RaftError } from "../errors.ts";
import {
  type ConfChange,
  type ConfChangeSingle,
  type ConfState,
  type MemberId,
  NO_MEMBER,
} from "../types.ts";

/** The members at one position of the log. Immutable. */
export class Membership {
  /** Everyone who receives the log, in ascending order. */
  readonly all: readonly MemberId[];
  /** Whether the leader ends joint consensus without being asked. */
  readonly endsByItself: boolean;
  readonly #voters: readonly MemberId[];
  /** The voters before the change, during joint consensus. */
  readonly #oldVoters: readonly MemberId[];
  /** Members without a vote (§4.2.1). An old voter among them votes until joint consensus ends. */
  readonly #learners: readonly MemberId[];

  private constructor(
    voters: Iterable<MemberId>,
    learners: Iterable<MemberId>,
    oldVoters: Iterable<MemberId> = [],
    endsByItself = false,
  ) {
    this.#voters = ascending(voters);
    this.#learners = ascending(learners);
    this.#oldVoters = ascending(oldVoters);
    this.all = ascending([...this.#voters, ...this.#learners, ...this.#oldVoters]);
    this.endsByItself = endsByItself && this.#isJoint;
  }

  static from(state: ConfState): Membership {
    const learners = [...state.learners, ...state.learnersNext];
    return new Membership(state.voters, learners, state.votersOutgoing, state.autoLeave);
  }

  toConfState(): ConfState {
    return {
      voters: [...this.#voters],
      learners: this.#learners.filter((id) => !this.isVoter(id)),
      votersOutgoing: [...this.#oldVoters],
      learnersNext: this.#learners.filter((id) => this.isVoter(id)),
      autoLeave: this.endsByItself,
    };
  }

  get #isJoint(): boolean {
    return this.#oldVoters.length > 0;
  }

  has(id: MemberId): boolean {
    return this.all.includes(id);
  }

  isVoter(id: MemberId): boolean {
    return this.#voters.includes(id) || this.#oldVoters.includes(id);
  }

  isMajority(ids: ReadonlySet<MemberId>): boolean {
    return this.reachedByMajority((id) => ids.has(id) ? 1 : 0) === 1;
  }

  /** Returns the highest value that a majority has reached, such as an index of the log. */
  reachedByMajority(valueOf: (id: MemberId) => number): number {
    const reached = majorityValue(this.#voters, valueOf);
    return this.#isJoint ? Math.min(reached, majorityValue(this.#oldVoters, valueOf)) : reached;
  }

  /** Returns the members after a change. Throws a `RaftError` (`invalid_change`). */
  after({ transition, changes }: ConfChange): Membership {
    const isAutomatic = transition === "ConfChangeTransitionAuto";
    if (isAutomatic && changes.length === 0) {
      if (!this.#isJoint) refuse("there is no joint configuration to leave");
      return new Membership(this.#voters, this.#learners);
    }
    if (this.#isJoint) refuse("the joint configuration must be left first");

    const { voters, learners } = this.#edited(changes);
    if (voters.size === 0) refuse("no voter would be left");
    if (isAutomatic && changes.length === 1) return new Membership(voters, learners);

    if (this.#voters.length === 0) refuse("the first voter must be added alone");
    const endsByItself = transition !== "ConfChangeTransitionJointExplicit";
    return new Membership(voters, learners, this.#voters, endsByItself);
  }

  #edited(changes: readonly ConfChangeSingle[]) {
    const voters = new Set(this.#voters);
    const learners = new Set(this.#learners);

    for (const { type, nodeId } of changes) {
      if (nodeId === NO_MEMBER || type === "ConfChangeUpdateNode") continue;
      voters.delete(nodeId);
      learners.delete(nodeId);
      if (type === "ConfChangeAddNode") voters.add(nodeId);
      if (type === "ConfChangeAddLearnerNode") learners.add(nodeId);
    }
    return { voters, learners };
  }
}

/** Counts instead of sorting, which is faster for the handful of voters that a group has. */
function majorityValue(voters: readonly MemberId[], valueOf: (id: MemberId) => number): number {
  const values = voters.map(valueOf);
  let highest = 0;

  for (const value of values) {
    let count = 0;
    for (const other of values) if (other >= value) count++;
    if (count > voters.length / 2) highest = Math.max(highest, value);
  }
  return highest;
}

function ascending(ids: Iterable<MemberId>): MemberId[] {
  return [...new Set(ids)].sort((a, b) => a < b ? -1 : 1);
}

function refuse(reason: string): never {
  throw new RaftError("invalid_change", `Cannot change the members: ${reason}`);
}
