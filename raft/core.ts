import { defined } from "../_internal/defined.ts";
import { checkOptions, numeric, type OptionRules, truthy } from "../_internal/options.ts";
import { MEMBER_ID, requiring } from "./_options.ts";
import { RaftError } from "./errors.ts";
import { applyConfChange } from "./_membership.ts";
import { Raft, type Settings } from "./_raft.ts";
import { entriesBytes, type Storage } from "./storage.ts";
import {
  type ConfChange,
  type ConfState,
  createMessage,
  type Entry,
  type HardState,
  isLocalMessage,
  isLocalTarget,
  isResponseMessage,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type MemberId,
  type Message,
  NO_MEMBER,
  type ReadState,
  type Snapshot,
  type SoftState,
} from "./types.ts";

/** Settings of a {@linkcode RaftCore}. Times are counted in ticks, whose length is the caller's choice. */
export interface CoreOptions {
  /** The member's id. */
  id: MemberId;
  /** The log on disk. */
  storage: Storage;
  /** Gives an integer from 0 up to, not including, `limit`. It spreads the election timeouts. */
  random: (limit: number) => number;
  /** Ticks without a word from the leader before an election; up to twice as many are drawn. Default: 10. */
  electionTicks?: number;
  /** Ticks between heartbeats. Default: 1. */
  heartbeatTicks?: number;
  /** The last entry that the state machine has already; it is not handed out again. */
  applied?: number;
  /** Whether a candidate asks if it could win before it starts a new term. Default: true. */
  preVote?: boolean;
  /** Whether a leader steps down when it hears of no majority for an election timeout. Default: true. */
  checkQuorum?: boolean;
  /**
   * Answers reads without a round to the members, as long as the lease of a checked quorum lasts.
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
  /** Takes a line for each event, in etcd's words. */
  log?: (level: "debug" | "info" | "warn" | "error", text: string) => void;
}

/** Work for the caller, in the order of the fields: persist, then send, then apply. */
export interface Ready {
  /** Present where the leader or the role changed. */
  softState: SoftState | undefined;
  /** To persist before any message leaves; present where it changed. */
  hardState: HardState | undefined;
  /** Reads that are linearizable now, as soon as their index is applied. */
  readStates: readonly ReadState[];
  /** To append to the log on disk, in place of entries with the same or a higher index. */
  entries: readonly Entry[];
  /** To persist and to restore the state machine from. */
  snapshot: Snapshot | undefined;
  /** To apply. */
  committedEntries: readonly Entry[];
  /** To send, once what is above is on disk. */
  messages: readonly Message[];
  /** Whether the disk must be synchronized before messages leave. */
  mustSync: boolean;
}

/** A member as it sees itself. */
export interface CoreStatus extends SoftState, HardState {
  /** Its id. */
  id: MemberId;
  /** The last entry that is applied. */
  applied: number;
  /** The last entry of its log. */
  lastIndex: number;
  /** To whom it is handing over, as leader. */
  transferee: MemberId;
  /** The members. */
  confState: ConfState;
  /** How far the others are; empty unless it leads. Each prints itself. */
  progress: ReadonlyMap<
    MemberId,
    { readonly match: number; readonly next: number; readonly state: string; toString(): string }
  >;
}

const DEFAULTS: Omit<Settings, "id" | "random"> = {
  electionTicks: 10,
  heartbeatTicks: 1,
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
  heartbeatTicks: numeric("positive"),
  applied: "nonNegative",
  preVote: truthy,
  checkQuorum: truthy,
  leaseReads: truthy,
  forwardProposals: truthy,
  stepDownOnRemoval: truthy,
  skipConfChangeValidation: truthy,
  asyncStorageWrites: truthy,
  maxMessageBytes: numeric("nonNegative"),
  maxApplyingBytes: numeric("nonNegative"),
  maxUncommittedBytes: numeric("nonNegative"),
  maxInflightMessages: numeric("positive"),
  maxInflightBytes: numeric("nonNegative"),
  log: "log",
};

function settingsOf(options: CoreOptions): Settings {
  const invalid = (reason: string): never => {
    throw new RaftError("invalid_argument", `Cannot start a member: ${reason}`);
  };
  const { id, random, storage: _, log: __, applied: ___, ...given } = options;
  const settings: Settings = { ...DEFAULTS, ...defined(given), id, random };
  if (!(settings.electionTicks > settings.heartbeatTicks)) {
    invalid("electionTicks must be greater than heartbeatTicks");
  }
  if (settings.leaseReads && !settings.checkQuorum) invalid("leaseReads needs checkQuorum");
  return settings;
}

/**
 * The consensus protocol of one member, as a deterministic state machine: messages, ticks and
 * proposals go in, {@linkcode Ready} says what to store, send and apply. It has no clock, no
 * randomness and no I/O of its own, so a run can be replayed.
 *
 * The caller repeats `ready()`, the work in it, `advance()`. With `asyncStorageWrites` the work of
 * the disk and of the state machine comes as messages to two local addresses instead; each carries
 * the responses to deliver once it is done, and there is no `advance()`.
 *
 * @example A group of one member
 * ```ts
 * import { MemoryStorage, RaftCore } from "@groundwork/std/raft";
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
 */
export class RaftCore {
  readonly #raft: Raft;
  readonly #asynchronous: boolean;
  #softState: SoftState;
  #hardState: HardState;
  #stepsOnAdvance: Message[] = [];

  /** Starts from what the storage has. */
  constructor(options: CoreOptions) {
    options = checkOptions("RaftCore", options, RULES, requiring("id", "storage", "random"));
    const settings = settingsOf(options);
    this.#raft = new Raft(options, settings);
    this.#asynchronous = settings.asyncStorageWrites;
    this.#softState = this.#currentSoftState();
    this.#hardState = this.#currentHardState();
  }

  #currentSoftState(): SoftState {
    return { lead: this.#raft.lead, state: this.#raft.state };
  }

  #currentHardState(): HardState {
    return { term: this.#raft.term, vote: this.#raft.vote, commit: this.#raft.log.committed };
  }

  /** The member's id. */
  get id(): MemberId {
    return this.#raft.id;
  }

  /** The leader, or {@linkcode NO_MEMBER}. */
  get lead(): MemberId {
    return this.#raft.lead;
  }

  /** The role. */
  get state(): SoftState["state"] {
    return this.#raft.state;
  }

  /** The current term. */
  get term(): number {
    return this.#raft.term;
  }

  /** The highest entry known to be committed. */
  get committed(): number {
    return this.#raft.log.committed;
  }

  /** The last entry of the log, whether it is on disk or not. */
  get lastIndex(): number {
    return this.#raft.log.lastIndex();
  }

  /** The last entry that may hold a change of membership which is not applied yet; no other is taken before. */
  get pendingConfIndex(): number {
    return this.#raft.pendingConfIndex;
  }

  /**
   * The ticks without a word from the leader after which it campaigns. It is drawn at each change of
   * role; a shorter one favours the member, such as one in the region where the leader should be.
   */
  get electionTimeout(): number {
    return this.#raft.electionTimeout;
  }
  set electionTimeout(ticks: number) {
    this.#raft.electionTimeout = ticks;
  }

  /** The term of an entry; undefined where it is compacted or not there yet. */
  termOf(index: number): number | undefined {
    return this.#raft.log.term(index);
  }

  /** Lets a tick of time pass. */
  tick(): void {
    this.#raft.tick();
  }

  /** Starts an election. */
  campaign(): void {
    this.#raft.step(createMessage("MsgHup", NO_MEMBER));
  }

  /**
   * Proposes data for the log. On a leader the entry has the index `lastIndex` afterwards.
   * Throws a `RaftError` with the code `proposal_dropped` where it is certain not to be appended.
   */
  propose(data: Uint8Array): void {
    this.#propose([{ term: 0, index: 0, type: "EntryNormal", data }]);
  }

  /** Proposes several entries that follow each other in the log. All are dropped, or none. */
  proposeEntries(entries: readonly Pick<Entry, "type" | "data">[]): void {
    if (entries.length === 0) throw new RaftError("invalid_argument", "Nothing was proposed");
    this.#propose(entries.map(({ type, data }) => ({ term: 0, index: 0, type, data })));
  }

  #propose(entries: Entry[]): void {
    const message = createMessage("MsgProp", NO_MEMBER);
    message.from = this.id;
    message.entries = entries;
    if (!this.#raft.step(message)) throw droppedError();
  }

  /** Puts a committed change of membership into force. The caller must do so when it applies one. */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.#raft, change);
  }

  /**
   * Takes a message from another member, or a response of the local storage.
   *
   * Throws a `RaftError`: `local_message` for one that may not come from outside, `unknown_peer` for
   * a response of somebody who is not a member, `proposal_dropped` for a forwarded proposal, and
   * `invariant` where the message contradicts what is committed; then the member must stop.
   */
  step(message: Message): void {
    const { type, from } = message;
    if (isLocalMessage(type) && !isLocalTarget(from)) {
      throw new RaftError("local_message", "raft: cannot step raft local message");
    }
    if (isResponseMessage(type) && !this.#raft.progressOf(from) && !isLocalTarget(from)) {
      throw new RaftError("unknown_peer", "raft: cannot step as peer not found");
    }
    if (!this.#raft.step(message)) throw droppedError();
  }

  /**
   * Asks for a linearizable read. A read state with `context` follows; it can get lost with the
   * leader, so ask again after a while.
   */
  readIndex(context: Uint8Array): void {
    const message = createMessage("MsgReadIndex", NO_MEMBER);
    message.entries = [{ term: 0, index: 0, type: "EntryNormal", data: context }];
    this.#raft.step(message);
  }

  /** Hands leadership over; it is up to the members whether that succeeds within an election timeout. */
  transferLeadership(to: MemberId): void {
    this.#stepLocal("MsgTransferLeader", to);
  }

  /** Makes a follower forget its leader, so that it grants votes at once. */
  forgetLeader(): void {
    this.#stepLocal("MsgForgetLeader", NO_MEMBER);
  }

  /** Tells a leader that the last message to a member did not arrive. */
  reportUnreachable(id: MemberId): void {
    this.#stepLocal("MsgUnreachable", id);
  }

  /** Tells a leader whether a snapshot reached the member. Without a report replication stays paused. */
  reportSnapshot(id: MemberId, succeeded: boolean): void {
    this.#stepLocal("MsgSnapStatus", id, !succeeded);
  }

  #stepLocal(type: Message["type"], from: MemberId, reject = false): void {
    const message = createMessage(type, NO_MEMBER);
    message.from = from;
    message.reject = reject;
    this.#raft.step(message);
  }

  /** Whether {@linkcode ready} has anything to say. */
  get hasReady(): boolean {
    const raft = this.#raft;
    const { log } = raft;
    return raft.messages.length > 0 || raft.messagesAfterAppend.length > 0 || log.hasNextUnstable ||
      log.hasNextCommitted(!this.#asynchronous) || raft.readStates.length > 0 ||
      log.nextSnapshot() !== undefined || this.#softStateChanged() || this.#hardStateChanged();
  }

  #softStateChanged(): boolean {
    return this.#softState.lead !== this.#raft.lead || this.#softState.state !== this.#raft.state;
  }

  #hardStateChanged(): boolean {
    const { term, vote, log } = this.#raft;
    const last = this.#hardState;
    return last.term !== term || last.vote !== vote || last.commit !== log.committed;
  }

  /** Hands out the work that has come up. It must be done, and `advance()` called, before the next. */
  ready(): Ready {
    const raft = this.#raft;
    const { log } = raft;
    if (this.#stepsOnAdvance.length > 0) {
      throw new RaftError("invariant", "ready() was called twice without advance()");
    }
    const entries = log.nextUnstable();
    const { term, vote } = this.#hardState;
    const ready = {
      softState: this.#softStateChanged() ? this.#currentSoftState() : undefined,
      hardState: this.#hardStateChanged() ? this.#currentHardState() : undefined,
      readStates: raft.readStates,
      entries,
      snapshot: log.nextSnapshot(),
      committedEntries: log.nextCommitted(!this.#asynchronous),
      messages: raft.messages,
      mustSync: entries.length > 0 || raft.vote !== vote || raft.term !== term,
    };
    if (this.#asynchronous) this.#addStorageMessages(ready);
    else this.#planAdvance(ready);
    this.#accept(ready);
    return ready;
  }

  #accept({ softState, hardState, committedEntries }: Ready): void {
    const raft = this.#raft;
    if (softState !== undefined) this.#softState = softState;
    if (hardState !== undefined) this.#hardState = hardState;
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.acceptUnstable();
    const last = committedEntries.at(-1);
    if (last !== undefined) {
      raft.log.acceptApplying(last.index, entriesBytes(committedEntries), !this.#asynchronous);
    }
  }

  /** Work is answered by `advance()`: the responses wait there. */
  #planAdvance(ready: Ready & { messages: Message[] }): void {
    for (const message of this.#raft.messagesAfterAppend) {
      (message.to === this.id ? this.#stepsOnAdvance : ready.messages).push(message);
    }
    if (this.#raft.log.hasUnstable || ready.snapshot !== undefined) {
      this.#stepsOnAdvance.push(this.#appendResponse(ready.snapshot));
    }
    if (ready.committedEntries.length > 0) {
      this.#stepsOnAdvance.push(this.#applyResponse(ready.committedEntries));
    }
  }

  /** Work goes out as messages to the log writer and the state machine, which carry the responses. */
  #addStorageMessages(ready: Ready & { messages: Message[] }): void {
    const raft = this.#raft;
    const { hardState, snapshot, entries, committedEntries, messages } = ready;
    if (
      entries.length > 0 || hardState !== undefined || snapshot !== undefined ||
      raft.messagesAfterAppend.length > 0
    ) {
      const message = createMessage("MsgStorageAppend", LOCAL_APPEND_THREAD);
      message.from = this.id;
      message.entries = entries;
      if (hardState !== undefined) {
        message.term = hardState.term;
        message.vote = hardState.vote;
        message.commit = hardState.commit;
      }
      message.snapshot = snapshot;
      // The leader's acknowledgement to itself comes first, while its entries are still in memory.
      message.responses = raft.log.hasUnstable || snapshot !== undefined
        ? [...raft.messagesAfterAppend, this.#appendResponse(snapshot)]
        : raft.messagesAfterAppend;
      messages.push(message);
    }
    if (committedEntries.length > 0) {
      const message = createMessage("MsgStorageApply", LOCAL_APPLY_THREAD);
      message.from = this.id;
      message.entries = committedEntries;
      message.responses = [this.#applyResponse(committedEntries)];
      messages.push(message);
    }
  }

  /**
   * Says that the log is on disk up to its present end. The term goes with it: if another leader has
   * replaced entries since, a write behind this one is still to change them, and the response is
   * ignored. Since each new term writes a state, and that is answered with the log's end again, the
   * entries are released then.
   */
  #appendResponse(snapshot: Snapshot | undefined): Message {
    const { log, term } = this.#raft;
    const message = createMessage("MsgStorageAppendResp", this.id);
    message.from = LOCAL_APPEND_THREAD;
    message.term = term;
    if (log.hasUnstable) {
      message.index = log.lastIndex();
      message.logTerm = log.lastTerm();
    }
    message.snapshot = snapshot;
    return message;
  }

  #applyResponse(entries: readonly Entry[]): Message {
    const message = createMessage("MsgStorageApplyResp", this.id);
    message.from = LOCAL_APPLY_THREAD;
    message.entries = entries;
    return message;
  }

  /** Says that the work of the last {@linkcode ready} is done. */
  advance(): void {
    if (this.#asynchronous) {
      throw new RaftError("invariant", "advance() has no place beside asynchronous storage writes");
    }
    const steps = this.#stepsOnAdvance;
    this.#stepsOnAdvance = [];
    for (const message of steps) this.#raft.step(message);
  }

  /** Describes the member at this moment. */
  status(): CoreStatus {
    const raft = this.#raft;
    const leads = raft.state === "StateLeader";
    return {
      id: raft.id,
      ...this.#currentHardState(),
      ...this.#currentSoftState(),
      applied: raft.log.applied,
      lastIndex: raft.log.lastIndex(),
      transferee: raft.transferee,
      confState: raft.confState(),
      progress: new Map(
        leads ? raft.peers.map(({ id, progress }) => [id, progress.copy()]) : [],
      ),
    };
  }
}

function droppedError(): RaftError {
  return new RaftError("proposal_dropped", "raft proposal dropped");
}
