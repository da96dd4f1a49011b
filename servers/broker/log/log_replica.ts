/**
 * A group of logs as a replicated state machine, whatever consensus orders its commands.
 *
 * ```text
 * command: version u8 (1) | kind u8 | session i64 | sequence i64 | name's length i32 | name | body
 * begin:   no name and no body; starts a session, which is known by the command's index
 * append:  a record batch with its offset
 * drop:    an offset, i64
 * ```
 *
 * A leader gives out offsets before its commands are committed. A command therefore counts only if it
 * is the next of the current session: once one is lost, so are all that built on it. Applying a command
 * again changes nothing, so the logs may be ahead of the stored {@linkcode ReplicaState}.
 */
import { Deque } from "@std/data-structures";
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import type { Clock } from "../../../_internal/time.ts";
import { copyLog, encodePiece } from "./_copy.ts";
import type { WritableLog } from "./log.ts";
import { BrokerLogError } from "./log_error.ts";
import type { LogStore } from "./log_store.ts";
import {
  encodeBatch,
  int32At,
  int64At,
  type LogRecord,
  type NewRecord,
  nextOffsetAt,
  setInt64,
} from "./record_batch.ts";
import { readRecords, type SegmentLog } from "./segment_log.ts";

/** The state of a {@linkcode LogReplica} beside its logs. It survives JSON. */
export interface ReplicaState {
  /** The index of the last command that began a session. */
  readonly session: number;
  /** The number of that session's commands. */
  readonly sequence: number;
}

/** The consensus of one group, on its leader. */
export interface Proposer {
  /** Resolves with what `apply()` returned for the command here. */
  propose(command: Uint8Array): Promise<unknown>;
  /** Throws if a log cannot take so many bytes at present. */
  admit(name: string, sizeBytes: number): void;
}

const VERSION = 1;
const [BEGIN, APPEND, DROP] = [0, 1, 2];
const HEADER_BYTES = 22;
const encoder = new TextEncoder();

function encode(kind: number, state: ReplicaState, name: string, body: Uint8Array): Uint8Array {
  const nameBytes = encoder.encode(name);
  const command = new Uint8Array(HEADER_BYTES + nameBytes.length + body.length);
  command.set([VERSION, kind]);
  setInt64(command, 2, state.session);
  setInt64(command, 10, state.sequence);
  writeU32(command, 18, nameBytes.length);
  command.set(nameBytes, HEADER_BYTES);
  command.set(body, HEADER_BYTES + nameBytes.length);
  return command;
}

/** A leader's time of writing. */
class Session {
  readonly logs = new Map<string, WritableLog>();
  readonly ended = new AbortController();
  readonly proposer: Proposer;
  readonly #id: number;
  #sequence = 0;

  constructor(id: number, proposer: Proposer) {
    this.#id = id;
    this.proposer = proposer;
  }

  end(): void {
    const message = "Cannot write the log: this broker no longer leads it";
    this.ended.abort(new BrokerLogError("not_leader", message));
  }

  /** Resolves once a command is applied here. It may also be lost, which ends the session. */
  submit(kind: number, name: string, body: Uint8Array): Promise<void> {
    const { signal } = this.ended;
    signal.throwIfAborted();
    const command = encode(kind, { session: this.#id, sequence: this.#sequence++ }, name, body);
    const applied = this.proposer.propose(command).catch(() => false).then((isApplied) => {
      if (isApplied === true) return;
      this.end();
      throw signal.reason;
    });
    applied.catch(() => {});
    return applied;
  }
}

class ReplicatedLog implements WritableLog {
  readonly name: string;
  readonly signal: AbortSignal;
  endOffset: number;
  readonly #copy: SegmentLog;
  readonly #session: Session;
  readonly #clock: Clock;
  /** The batches that the copy may not have yet. */
  readonly #pending = new Deque<Uint8Array>();
  #applied: Promise<void> = Promise.resolve();

  constructor(copy: SegmentLog, session: Session, clock: Clock) {
    ({ name: this.name, endOffset: this.endOffset } = this.#copy = copy);
    this.#session = session;
    this.#clock = clock;
    this.signal = session.ended.signal;
  }

  get startOffset(): number {
    return this.#copy.startOffset;
  }
  get durableOffset(): number {
    return Math.min(this.#copy.durableOffset, this.endOffset);
  }
  get sizeBytes(): number {
    return this.#copy.sizeBytes;
  }

  append(records: readonly NewRecord[]): number {
    return this.appendBatch(encodeBatch(records, { now: this.#clock.now() }));
  }

  appendBatch(batch: Uint8Array): number {
    const offset = this.endOffset;
    this.#session.proposer.admit(this.name, batch.length);
    setInt64(batch, 0, offset);
    this.#applied = this.#session.submit(APPEND, this.name, batch);
    this.#applied.then(() => this.#pending.popFront(), () => {});
    this.#pending.pushBack(batch);
    this.endOffset = nextOffsetAt(batch, 0);
    return offset;
  }

  async flush(): Promise<void> {
    this.signal.throwIfAborted();
    await this.#applied;
    await this.#copy.flush();
  }

  async dropBefore(offset: number): Promise<void> {
    // Each broker applies retention by itself, so the others may have what this copy has dropped.
    const body = new Uint8Array(8);
    setInt64(body, 0, offset);
    await this.#session.submit(DROP, this.name, body);
  }

  read(offset: number, maxBytes: number, end: number = this.durableOffset): Uint8Array {
    const copy = this.#copy;
    if (offset < copy.endOffset || offset >= end) return copy.read(offset, maxBytes, end);
    for (const batch of this.#pending) if (nextOffsetAt(batch, 0) > offset) return batch.slice();
    return new Uint8Array(0);
  }

  records(offset: number, end: number = this.durableOffset): IterableIterator<LogRecord> {
    return readRecords(this, offset, end);
  }

  onDurable(listener: () => void): () => void {
    return this.#copy.onDurable(listener);
  }
}

/** This broker's member of a group of logs. */
export class LogReplica {
  /** The state as of the last command. */
  state: ReplicaState;
  readonly #store: LogStore;
  readonly #clock: Clock;
  #session: Session | undefined;
  /** Counts the calls of `resign()`, which overtake a `lead()` that is under way. */
  #resignations = 0;

  /** Goes on from a state, by default that of a new group. */
  constructor(store: LogStore, clock: Clock, state: ReplicaState = { session: 0, sequence: 0 }) {
    this.#store = store;
    this.#clock = clock;
    this.state = state;
  }

  /** Applies a committed command. Throws if the disk fails. */
  apply(command: Uint8Array, index: number): unknown {
    if (command[0] !== VERSION) {
      throw new BrokerLogError("unsupported", "Cannot follow the leader: it has a newer version");
    }
    if (command[1] === BEGIN) return (this.state = { session: index, sequence: 0 }).session;
    const { session, sequence } = this.state;
    if (int64At(command, 2) !== session || int64At(command, 10) !== sequence) return false;
    this.state = { session, sequence: sequence + 1 };
    const bodyAt = HEADER_BYTES + int32At(command, 18);
    const log = this.#store.log(decodeUtf8Loosely(command, HEADER_BYTES, bodyAt));
    const offset = int64At(command, bodyAt);
    // Records that a failure leaves in place go with the next drop.
    if (command[1] === DROP) log.dropBefore(offset).catch(() => {});
    // The copy keeps the command, which may yet be sent to others, as it is.
    else if (offset === log.endOffset) log.appendBatch(new Uint8Array(command.subarray(bodyAt)));
    else if (offset > log.endOffset) {
      const message =
        `Cannot append to ${log.name}: it lacks offsets ${log.endOffset} to ${offset}`;
      throw new BrokerLogError("damaged", message);
    }
    return true;
  }

  /**
   * Begins to lead, and resolves when the logs are writable. Returns a signal that aborts when that
   * ends, which a lost command also causes; `undefined` if it has not begun.
   */
  async lead(proposer: Proposer, group: string): Promise<AbortSignal | undefined> {
    this.resign();
    const resignations = this.#resignations;
    try {
      const id = await proposer.propose(encode(BEGIN, this.state, "", new Uint8Array(0)));
      await Promise.all(this.#store.namesIn(group).map((name) => this.#store.log(name).flush()));
      if (resignations !== this.#resignations) return undefined;
      return (this.#session = new Session(id as number, proposer)).ended.signal;
    } catch {
      return undefined;
    }
  }

  /** Whether the logs are writable. */
  get isLeading(): boolean {
    return this.#session?.ended.signal.aborted === false;
  }

  /** Stops leading. */
  resign(): void {
    this.#resignations++;
    const session = this.#session;
    this.#session = undefined;
    session?.end();
  }

  /** Implements `Replication.writable()`. */
  writable(name: string): WritableLog | undefined {
    const session = this.#session;
    if (session === undefined || session.ended.signal.aborted) return undefined;
    if (!session.logs.has(name)) {
      session.logs.set(name, new ReplicatedLog(this.#store.log(name), session, this.#clock));
    }
    return session.logs.get(name);
  }

  /** Returns a piece of a log for {@linkcode LogReplica.copy}: its start offset, then batches. */
  static piece(log: SegmentLog, offset: number): Uint8Array {
    return encodePiece(log, offset);
  }

  /**
   * Fetches what a log lacks of another broker's copy, and returns whether it has reached `end`.
   * If that part has been compacted, the log also loses the records that the other copy has lost.
   */
  static copy(
    log: SegmentLog,
    end: number,
    pull: (offset: number) => Promise<Uint8Array>,
  ): Promise<boolean> {
    return copyLog(log, end, pull);
  }
}
