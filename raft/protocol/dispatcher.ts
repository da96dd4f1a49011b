/** The boundary between a member and its caller, who does all I/O for it. */
import { assertRule } from "./assert_rule.ts";
import type { Member } from "./member.ts";
import {
  createMessage,
  type Entry,
  type HardState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type MemberId,
  type Message,
  type MessageType,
  type ReadState,
  type Snapshot,
  type SoftState,
} from "../types.ts";

/**
 * Work for the caller, in the order of the fields: persist, then send, then apply.
 *
 * @category Protocol core
 */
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

/** Hands out a member's work, and tells the member when it is done. */
export class Dispatcher {
  readonly #member: Member;
  /** The states that the caller was last told. */
  #softState: SoftState;
  #hardState: HardState;
  /** What `advance()` will confirm: a write with the term that it holds, and an applied entry. */
  #unconfirmedWrite: { number: number; term: number } | undefined;
  #unconfirmedIndex: number | undefined;

  constructor(member: Member) {
    this.#member = member;
    this.#softState = softStateOf(member);
    this.#hardState = hardStateOf(member);
  }

  get #hasNewRole(): boolean {
    const { leader, state } = this.#member.role;
    return leader !== this.#softState.lead || state !== this.#softState.state;
  }

  get #hasNewTermOrVote(): boolean {
    const { term, vote } = this.#member;
    return term !== this.#hardState.term || vote !== this.#hardState.vote;
  }

  get #hasNewCommitIndex(): boolean {
    return this.#member.log.commitIndex !== this.#hardState.commit;
  }

  hasWork(): boolean {
    const { log, mailbox, applyQueue } = this.#member;
    if (log.needsWrite || applyQueue.hasEntries) return true;
    if (this.#hasNewCommitIndex || this.#hasNewTermOrVote || this.#hasNewRole) return true;

    if (mailbox.isEmpty) this.#member.asLeader?.flush();
    return !mailbox.isEmpty;
  }

  takeWork(): Ready {
    const member = this.#member;
    const isConfirmed = (this.#unconfirmedWrite ?? this.#unconfirmedIndex) === undefined;
    assertRule(isConfirmed, "advance() comes between two calls of ready()");

    member.asLeader?.flush();
    const { messages, promises, readStates } = member.mailbox.collect();

    // The commit index alone needs no sync: after a crash, the leader tells it again (§3.8).
    const write = member.log.needsWrite || this.#hasNewTermOrVote
      ? member.log.beginWrite()
      : undefined;
    const ready: Ready = {
      softState: this.#takeSoftState(),
      hardState: this.#takeHardState(),
      readStates,
      entries: write?.entries ?? [],
      snapshot: write?.snapshot,
      committedEntries: member.applyQueue.take(),
      messages,
      mustSync: write !== undefined,
    };

    if (member.settings.asyncStorageWrites) {
      this.#addStorageRequest(messages, ready, promises, write?.number);
      this.#addApplyRequest(messages, ready.committedEntries);
    } else {
      // This caller sends nothing before it has written.
      for (const promise of promises) messages.push(promise);
      this.#unconfirmedWrite = write && { number: write.number, term: member.term };
      this.#unconfirmedIndex = ready.committedEntries.at(-1)?.index;
    }
    return ready;
  }

  #takeSoftState(): SoftState | undefined {
    if (!this.#hasNewRole) return undefined;
    this.#softState = softStateOf(this.#member);
    return this.#softState;
  }

  #takeHardState(): HardState | undefined {
    if (!this.#hasNewTermOrVote && !this.#hasNewCommitIndex) return undefined;
    this.#hardState = hardStateOf(this.#member);
    return this.#hardState;
  }

  /** Promises go through the storage even with nothing to write, to wait for earlier writes. */
  #addStorageRequest(
    messages: Message[],
    { hardState, entries, snapshot }: Ready,
    promises: Message[],
    writeNumber: number | undefined,
  ): void {
    if (writeNumber === undefined && hardState === undefined && promises.length === 0) return;

    const request = createMessage("MsgStorageAppend", LOCAL_APPEND_THREAD);
    request.from = this.#member.id;
    request.entries = entries;
    request.snapshot = snapshot;
    if (hardState !== undefined) {
      request.term = hardState.term;
      request.vote = hardState.vote;
      request.commit = hardState.commit;
    }

    if (writeNumber !== undefined) {
      promises.push(this.#receipt("MsgStorageAppendResp", LOCAL_APPEND_THREAD, writeNumber));
    }
    request.responses = promises;
    messages.push(request);
  }

  #addApplyRequest(messages: Message[], entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;

    const request = createMessage("MsgStorageApply", LOCAL_APPLY_THREAD);
    request.from = this.#member.id;
    request.entries = entries;
    request.responses = [this.#receipt("MsgStorageApplyResp", LOCAL_APPLY_THREAD, last.index)];
    messages.push(request);
  }

  /** Makes the message that comes back when a job is done; `index` names the job. */
  #receipt(type: MessageType, from: MemberId, index: number): Message {
    const receipt = this.#member.message(type, this.#member.id);
    receipt.from = from;
    receipt.index = index;
    return receipt;
  }

  /** With asynchronous writes: confirms one job. */
  confirm({ type, index, term }: Message): void {
    if (type === "MsgStorageAppendResp") this.#member.stored(index, term);
    else if (type === "MsgStorageApplyResp") this.#member.applied(index);
  }

  /** Without asynchronous writes: confirms all work that was handed out. */
  confirmAll(): void {
    const { asyncStorageWrites } = this.#member.settings;
    assertRule(!asyncStorageWrites, "advance() is not called with asyncStorageWrites");
    const write = this.#unconfirmedWrite;
    const index = this.#unconfirmedIndex;
    this.#unconfirmedWrite = this.#unconfirmedIndex = undefined;

    if (write !== undefined) this.#member.stored(write.number, write.term);
    if (index !== undefined) this.#member.applied(index);
  }
}

export function softStateOf({ role }: Member): SoftState {
  return { lead: role.leader, state: role.state };
}

export function hardStateOf({ term, vote, log }: Member): HardState {
  return { term, vote, commit: log.commitIndex };
}
