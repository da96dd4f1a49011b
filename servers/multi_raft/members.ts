/**
 * Who belongs to a group. A member's id is `epoch * 65536 + store`, with the epoch at which it was
 * added. So an id says where to send a message, is never used twice, and anybody who has reached
 * that epoch can tell whether the member has been removed since.
 */
import type { ConfState } from "../../raft/internal.ts";

/** The highest id of a store. */
export const MAX_STORE = 65_535;

/** The members of a group. It is plain data, which survives JSON. */
export interface Members {
  /** Grows with each change. */
  readonly epoch: number;
  /** The ids of the members that vote. */
  readonly voters: readonly number[];
  /** The ids of the members that only receive the log. */
  readonly learners: readonly number[];
}

/** A change of one member. */
export interface MemberChange {
  /** `add` makes a learner, and `promote` makes a voter of it. */
  readonly kind: "add" | "promote" | "remove";
  /** The member's store. */
  readonly store: number;
  /** The epoch for which the change was planned. At any other it has no effect. */
  readonly epoch: number;
}

/** Returns the members of a new group with a voter on each of these stores. */
export function firstMembers(stores: readonly number[]): Members {
  return { epoch: 1, voters: stores.map((store) => MAX_STORE + 1 + store), learners: [] };
}

/** Returns the store of a member. */
export function storeOf(member: number): number {
  return member % (MAX_STORE + 1);
}

/** Returns the member on a store, or 0. */
export function memberOn({ voters, learners }: Members, store: number): number {
  const isThere = (member: number) => storeOf(member) === store;
  return voters.find(isThere) ?? learners.find(isThere) ?? 0;
}

/** Tells whether these members are proof that a member was removed. */
export function wasRemoved(members: Members, member: number): boolean {
  return Math.floor(member / (MAX_STORE + 1)) <= members.epoch &&
    memberOn(members, storeOf(member)) !== member;
}

/** Returns the members after a change; `undefined` if it does not fit them. */
export function changeMembers(members: Members, change: MemberChange): Members | undefined {
  if (change.epoch !== members.epoch) return undefined;
  const epoch = members.epoch + 1;
  const member = memberOn(members, change.store);
  const voters = members.voters.filter((id) => id !== member);
  const learners = members.learners.filter((id) => id !== member);
  switch (change.kind) {
    case "add":
      if (member !== 0) return undefined;
      return { epoch, voters, learners: [...learners, epoch * (MAX_STORE + 1) + change.store] };
    case "promote":
      if (!members.learners.includes(member)) return undefined;
      return { epoch, voters: [...voters, member], learners };
    case "remove":
      return member === 0 || voters.length === 0 ? undefined : { epoch, voters, learners };
  }
}

export function confStateOf({ voters, learners }: Members): ConfState {
  return {
    voters: voters.map(BigInt),
    learners: learners.map(BigInt),
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
}
