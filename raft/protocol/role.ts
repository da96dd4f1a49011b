/** The contract between a member and the role that it plays (§3.3). */
import type { ApplyQueue } from "../replica/apply_queue.ts";
import type { Settings } from "./core_options.ts";
import type { Mailbox } from "./_mailbox.ts";
import type { MemberLog } from "./member_log.ts";
import type { Membership } from "./membership.ts";
import type { MemberId, Message, MessageType, StateType } from "../types.ts";

/**
 * A follower, a candidate or a leader. A role lasts for one term at most, and all that it knows is
 * dropped with it.
 */
export interface Role {
  readonly state: StateType;
  /** The leader of this term, if it is known. */
  readonly leader: MemberId;
  /** Whether that leader was at work within the shortest election timeout. */
  readonly hasLiveLeader: boolean;
  tick(): void;
  /** Takes a message of the current term. */
  receive(message: Message): void;
}

/**
 * - `poll`: asks whether the member could win, and changes no term (Pre-Vote, §9.6).
 * - `election`: starts a new term (§3.4).
 * - `handover`: an election that the leader has asked for (§3.10).
 */
export type Campaign = "poll" | "election" | "handover";

/** The member, as its role sees it. */
export interface RoleHost {
  readonly id: MemberId;
  readonly settings: Settings;
  readonly term: number;
  /** Whether the current term, and a vote cast on entering it, are on disk. */
  readonly isTermStored: boolean;
  readonly electionTimeout: number;
  readonly log: MemberLog;
  readonly applyQueue: ApplyQueue;
  readonly membership: Membership;
  readonly mailbox: Mailbox;

  /** Makes a message from this member in its current term. */
  message(type: MessageType, to: MemberId): Message;
  report(level: "debug" | "info" | "warn" | "error", text: string): void;

  /**
   * Stands for election, if the member may. By default, the settings say whether it polls first.
   */
  campaign(kind?: Campaign): void;
  becomeLeader(): void;
  becomeFollower(): void;
}

/** Formats an id for the log, in hexadecimal as the command lines do. */
export function nameOf(id: MemberId): string {
  return `member ${id.toString(16)}`;
}
