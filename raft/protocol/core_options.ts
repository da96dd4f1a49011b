import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { RaftError } from "../errors.ts";
import { MEMBER_ID, requiring } from "../_options.ts";
import type { Storage } from "../storage.ts";
import type { MemberId } from "../types.ts";

/**
 * Settings of a {@linkcode RaftCore}. Times are counted in ticks, whose length is the caller's
 * choice.
 *
 * @category Protocol core
 */
export interface CoreOptions {
  /** The member's id. */
  id: MemberId;
  /** The log on disk. */
  storage: Storage;
  /** Gives an integer from 0 up to, not including, `limit`. It spreads the election timeouts. */
  random: (limit: number) => number;
  /**
   * Ticks without a message from the leader before an election. Each wait is random, up to twice
   * this value. Default: 10.
   */
  electionTicks?: number;
  /** Ticks between heartbeats. Default: 1. */
  heartbeatTicks?: number;
  /** The last entry that the state machine has already; it is not handed out again. @default {0} */
  applied?: number;
  /** Whether a candidate asks if it could win before it starts a new term. Default: true. */
  preVote?: boolean;
  /**
   * Whether a leader steps down when it hears of no majority for an election timeout. Default:
   * true.
   */
  checkQuorum?: boolean;
  /**
   * Answers reads without a round to the members, if a majority has answered the last heartbeat.
   * Reads may be stale if clocks drift apart by more than the election timeout less one heartbeat
   * in that time, or if the process is paused. Needs `checkQuorum`. Default: false.
   */
  leaseReads?: boolean;
  /** Whether followers send proposals on to the leader. Default: true. */
  forwardProposals?: boolean;
  /** Whether a leader that is removed or made a learner steps down. Default: true. */
  stepDownOnRemoval?: boolean;
  /**
   * Lets changes of membership into the log that do not fit the present configuration. Only for
   * programs that order and check them by themselves: one that fails when applied stops the member.
   * Such a program must also store the commit index in one atomic write with the entries.
   *
   * @default {false}
   */
  skipConfChangeValidation?: boolean;
  /** Whether writes and applies are answered by messages instead of `advance()`. Default: false. */
  asyncStorageWrites?: boolean;
  /** Bytes of entries in one message. Default: 1 MiB. */
  maxMessageBytes?: number;
  /** Bytes of entries that are handed out to be applied at a time. Default: 16 MiB. */
  maxApplyingBytes?: number;
  /** Bytes of data that wait to be committed before a leader drops proposals. Default: 256 MiB. */
  maxUncommittedBytes?: number;
  /** Messages of entries under way to one follower. Default: 512. */
  maxInflightMessages?: number;
  /** Bytes of entries under way to one follower. Default: no limit. */
  maxInflightBytes?: number;
  /** Receives a line for each event, such as an election. @default {nothing is logged} */
  log?: (level: "debug" | "info" | "warn" | "error", text: string) => void;
}

/** The options, checked and with their defaults. */
export type Settings = Readonly<Required<Omit<CoreOptions, "log">> & Pick<CoreOptions, "log">>;

const DEFAULTS = {
  electionTicks: 10,
  heartbeatTicks: 1,
  applied: 0,
  preVote: true,
  checkQuorum: true,
  leaseReads: false,
  forwardProposals: true,
  stepDownOnRemoval: true,
  skipConfChangeValidation: false,
  asyncStorageWrites: false,
  maxMessageBytes: 2 ** 20,
  maxApplyingBytes: 16 * 2 ** 20,
  maxUncommittedBytes: 256 * 2 ** 20,
  maxInflightMessages: 512,
  maxInflightBytes: Infinity,
};

const RULES: OptionRules<CoreOptions> = {
  id: MEMBER_ID,
  storage: "object",
  random: "function",
  electionTicks: "positive",
  heartbeatTicks: "positive",
  applied: "nonNegative",
  preVote: "boolean",
  checkQuorum: "boolean",
  leaseReads: "boolean",
  forwardProposals: "boolean",
  stepDownOnRemoval: "boolean",
  skipConfChangeValidation: "boolean",
  asyncStorageWrites: "boolean",
  maxMessageBytes: "nonNegative",
  maxApplyingBytes: "nonNegative",
  maxUncommittedBytes: "nonNegative",
  maxInflightMessages: "positive",
  maxInflightBytes: "nonNegative",
  log: "log",
};

/** Throws a `RaftError` (`invalid_argument`). */
export function settingsOf(options: CoreOptions): Settings {
  const checked = checkOptions("RaftCore", options, RULES, requiring("id", "storage", "random"));
  const given = Object.entries(checked).filter(([, value]) => value !== undefined);
  const settings = { ...DEFAULTS, ...Object.fromEntries(given) } as Settings;

  if (!(settings.electionTicks > settings.heartbeatTicks)) {
    refuse("electionTicks must be greater than heartbeatTicks");
  }
  if (settings.leaseReads && !settings.checkQuorum) refuse("leaseReads needs checkQuorum");
  return settings;
}

function refuse(reason: string): never {
  throw new RaftError("invalid_argument", `Cannot start a member: ${reason}`);
}
