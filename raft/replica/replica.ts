/**
 * A member at work: the core, its log on disk and its state machine, wired together. Like the core it
 * has no clock and no network, and what takes time calls back, so that the simulator runs this code.
 */
import { captureContext } from "../../_internal/async_context.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { decodeConfChange, encodeConfChangeV1 } from "../conf_change.ts";
import { type CoreOptions, type CoreStatus, RaftCore } from "../core.ts";
import { checkResults, checkSnapshot, isDurable, refusePromise } from "./machine_checks.ts";
import { alignLog, assertSameHistory, type Lead, openWithLog } from "./_durable_start.ts";
import type { Settled } from "./deadline.ts";
import type { Stamper } from "./leadership.ts";
import type { SnapshotPacer } from "./snapshot_pacer.ts";
import { Membership } from "../protocol/membership.ts";
import { inDoubt, RaftError } from "../errors.ts";
import {
  DurableLogStore,
  type LogStore,
  type LogStoreOptions,
  VolatileLogStore,
} from "../storage/log_store.ts";
import type { DurableStateMachine, SnapshotPosition, StateMachine } from "../state_machine.ts";
import { entriesBytes, type Storage } from "../storage.ts";
import {
  type ConfState,
  EMPTY_CONF_STATE,
  type Entry,
  type HardState,
  type MemberId,
  type Message,
  NO_MEMBER,
  type Snapshot,
} from "../types.ts";

/**
 * Where an entry stands in the log.
 *
 * @category Members and state machines
 */
export interface Position {
  /** Its index. */
  index: number;
  /** The term in which it was proposed. */
  term: number;
}

/**
 * The outcome of a proposal.
 *
 * @category Members and state machines
 */
export interface Outcome<Result> extends Position {
  /** The state machine's result for it. */
  result: Result;
}

export interface ReplicaOptions<Result> {
  core: Omit<CoreOptions, "storage" | "applied" | "asyncStorageWrites">;
  /** The members of a new group; none for a member that joins one. */
  members: readonly { id: MemberId; context: Uint8Array }[];
  /** Where the log is kept; in memory where it is missing. */
  store: LogStoreOptions | undefined;
  stateMachine: StateMachine<Result> | DurableStateMachine<Result>;
  /** Entries between snapshots. */
  snapshotEntries: number;
  /** Bytes of proposals between snapshots. Default: no limit. */
  snapshotBytes?: number;
  /** Entries kept behind a snapshot for followers that are a little late. */
  catchUpEntries: number;
  /** The most bytes that those may have. Default: no limit. */
  catchUpBytes?: number;
  /** Chooses the moment for a snapshot that is due. Default: at once. */
  pacer?: SnapshotPacer | undefined;
  /** Completes each proposal as the leader appends it. */
  stamp?: Stamper | undefined;
  /** A `MsgSnap` lacks its data: that is the state of the machine during this call. */
  send: (message: Message) => void;
  /** Takes each `MsgSnap` in place of `send`. Its data are those of the saved snapshot that it names. */
  sendSavedSnapshot?: ((message: Message) => void) | undefined;
  /** Called when `snapshot()` has failed, and will be tried again. */
  snapshotFailed?: (error: Error) => void;
  /** Called when the member had to stop: nothing more comes from it. */
  failed: (error: Error) => void;
  /** Called when the role, the term or the leader changed. */
  changed?: () => void;
  /** Called when a change of membership is applied. */
  membersChanged?: (entry: Entry, before: ConfState, after: ConfState) => void;
}

/** Ticks after which a read that got no answer is asked again. */
const READ_RETRY_HEARTBEATS = 3;
/** Ticks between attempts to write to a full disk. */
const WRITE_RETRY_TICKS = 10;
/** What the log needs for an entry beside its data, with a hard state. */
const ENTRY_OVERHEAD_BYTES = 128;
/** Results of entries that are kept for proposals whose position is not known here yet. */
const MAX_RECENT_RESULTS = 4096;
/** Heartbeats for which the log is kept for a member that has taken a snapshot, and is catching up. */
const CATCH_UP_HEARTBEATS = 300;
/** The wait before a `snapshot()` that failed is called again. A replica has no clock, so it counts heartbeats. */
const SNAPSHOT_BACKOFF = { baseMs: 20, maxMs: 1200, jitter: 0 };

interface SnapshotRequest {
  /** The entry that the snapshot must cover. */
  index: number;
  done: (error: Error | undefined, position?: SnapshotPosition) => void;
}

/** An entry that is applied. With an `error`, its result is not known. */
interface Applied<Result> {
  term: number;
  result: Result;
  error?: RaftError | undefined;
}

type Job =
  | { kind: "append"; message: Message }
  | { kind: "mark"; snapshot: Snapshot }
  | { kind: "change" };

export class Replica<Result> {
  readonly core: RaftCore;
  readonly #options: ReplicaOptions<Result>;
  readonly #store: LogStore;
  readonly #machine: StateMachine<Result> | DurableStateMachine<Result>;
  #stopped = false;
  /** The state machine works for all callers, and so runs in the context of none of them. */
  readonly #context = captureContext();
  /** Why the member had to stop. */
  #failure: unknown;
  /** The entries on which `apply()` failed, as words to follow the reason. Otherwise empty. */
  failedAt = "";
  /** Set if a durable machine was ahead of the log at the start. */
  readonly #lead: Lead | undefined;
  /** The term that was told to `changed`. */
  #term = 0;

  #proposals: { entry: Pick<Entry, "type" | "data">; placed: Settled<Position> }[] = [];

  #jobs: Job[] = [];
  /** The jobs that are being written. */
  #writing: Job[] = [];
  #syncing = false;
  #writeRetryTicks = 0;
  /** The size for which the disk had no room when it was last asked. */
  #wantedBytes = 0;
  /** Why the disk takes nothing at the moment. */
  diskError: Error | undefined;

  #applied: Position;
  #confState: ConfState;
  #unsyncedChanges = 0;
  #snapshotIndex: number;
  /** The size of the last snapshot, and of the proposals since. */
  #snapshotBytes = 0;
  #appliedBytes = 0;
  #snapshotting = false;
  /** Whether a snapshot waits for its moment, which no further entry may bring. */
  #isSnapshotPending = false;
  #snapshotFailures = 0;
  #snapshotRetryTick = 0;
  #snapshotRequests: SnapshotRequest[] = [];
  /** Calls of an asynchronous `snapshot()` that are pending, and the entries that wait for them. */
  #encodings = 0;
  readonly #heldApplies: Message[] = [];
  #ticks = 0;
  /** Members that were sent a snapshot. If the log behind it went meanwhile, they would need another, and so on. */
  readonly #catchingUp = new Map<MemberId, { index: number; lastTick: number }>();

  #waiting = new Map<number, { term: number; settled: Settled<Outcome<Result>> }[]>();
  /** How many proposals are on their way to a leader; see {@linkcode recall}. */
  #forwarded = 0;
  #recent = new Map<number, Applied<Result>>();

  #readContext: number;
  /** The first question for the reads that wait: over a slow link it is answered after it was repeated. */
  #firstReadContext = Infinity;
  #readTicks = 0;
  #nextReads: Settled<number>[] = [];
  #askedReads: Settled<number>[] = [];
  #confirmedReads: { index: number; settled: Settled<number> }[] = [];

  private constructor(options: ReplicaOptions<Result>, store: LogStore, lead: Lead | undefined) {
    this.#options = options;
    this.#lead = lead;
    this.#store = store;
    this.#machine = options.stateMachine;
    const { restored, storage } = store;
    store.restored = undefined;
    if (restored !== undefined) this.#restoreMachine(restored);
    this.#applied = { index: restored?.index ?? 0, term: restored?.term ?? 0 };
    this.#confState = restored?.confState ?? EMPTY_CONF_STATE;
    this.#snapshotIndex = this.#applied.index;
    // An answer to a question from before a restart must not be taken for one to a new question.
    this.#readContext = options.core.random(2 ** 48);
    this.core = new RaftCore({
      ...options.core,
      storage,
      applied: this.#applied.index,
      asyncStorageWrites: true,
    });
  }

  /** Opens the log, restores the state machine, and calls back with a member that can take messages. */
  static open<Result>(
    options: ReplicaOptions<Result>,
    done: (error: Error | undefined, replica?: Replica<Result>) => void,
  ): void {
    const { stateMachine: machine } = options;
    const fail = (store: LogStore, error: unknown) => {
      store.close();
      done(error as Error);
    };
    const start = (store: LogStore, lead?: Lead) => {
      let replica: Replica<Result>;
      try {
        replica = new Replica(options, store, lead);
      } catch (error) {
        return fail(store, error);
      }
      done(undefined, replica);
      replica.flush();
    };
    const found = (store: LogStore, next: () => void) => {
      if (!store.isNew || options.members.length === 0) return next();
      // As in etcd, the log of a new group begins with its members, the same on each of them.
      const entries = options.members.toSorted((a, b) => a.id < b.id ? -1 : 1)
        .map(({ id, context }, i): Entry => ({
          term: 1,
          index: i + 1,
          type: "EntryConfChange",
          data: encodeConfChangeV1({ type: "ConfChangeAddNode", nodeId: id }, context),
        }));
      // The first leader continues these entries in their own term, since all members have them.
      store.append({ term: 0, vote: NO_MEMBER, commit: entries.length }, entries);
      store.write();
      store.sync((error) => error === undefined ? next() : fail(store, error));
    };
    const openMachine = (store: LogStore) => {
      if (!isDurable(machine)) return found(store, () => start(store));

      const opening = { machine, store, place: options.store, id: options.core.id };
      const align = (index: number) =>
        alignLog(opening, index).then((lead) => start(store, lead), (error) => fail(store, error));
      openWithLog(opening, options.members.length)
        .then((index) => found(store, () => align(index)))
        .catch((error) => fail(store, error));
    };
    if (options.store === undefined) return openMachine(new VolatileLogStore());
    DurableLogStore.open(
      options.store,
      (error, store) => store === undefined ? done(error) : openMachine(store),
    );
  }

  get applied(): number {
    return this.#applied.index;
  }

  /** The last entry that is applied, with the members at that point. */
  get position(): SnapshotPosition {
    return this.#position;
  }

  get storage(): Storage {
    return this.#store.storage;
  }

  status(): CoreStatus {
    return this.core.status();
  }

  /** Advances time by one tick. With `holdsElectionTimer`, it passes for all but the protocol. */
  tick(holdsElectionTimer = false): void {
    this.#guard(() => {
      this.#checkFiles();
      this.#ticks++;
      if (this.#wantedBytes > 0 && this.#ticks % WRITE_RETRY_TICKS === 0) this.#retryReserve();
      if (!holdsElectionTimer) this.core.tick();
      if (this.#isSnapshotPending) this.#maybeSnapshot();
      if (this.#writeRetryTicks > 0 && --this.#writeRetryTicks === 0) this.#write();
      const retryTicks = READ_RETRY_HEARTBEATS * (this.#options.core.heartbeatTicks ?? 1);
      if (this.#askedReads.length > 0 && ++this.#readTicks >= retryTicks) this.#askReads();
    });
  }

  /** Takes a message of another member. What does not belong is dropped. */
  step(message: Message): void {
    // The leader sends it again. The entries that are held would be applied on top of it.
    if (message.type === "MsgSnap" && this.#encodings > 0) return;
    this.#guard(() => {
      try {
        this.core.step(message);
      } catch (error) {
        if (!(error instanceof RaftError) || error.code === "invariant") throw error;
        this.#options.core.log?.("debug", `dropped a ${message.type}: ${error.message}`);
      }
    });
  }

  /**
   * Proposes an entry, on the leader only, with all others that come before the next
   * {@linkcode flush}. Calls back with its position, or with an error that says that it is not in
   * the log.
   */
  propose(entry: Pick<Entry, "type" | "data">, placed: Settled<Position>): void {
    if (this.#stopped) placed(this.#stoppedError());
    else if (entry.type !== "EntryNormal" && this.#isBehindOnChanges) {
      placed(new RaftError("proposal_dropped", "The leader has yet to apply earlier entries"));
    } else this.#proposals.push({ entry, placed });
  }

  /**
   * Whether the core would refuse a change for a reason that passes by itself: another member may
   * have applied the last change first, and a new leader suspects a change in all that it inherits.
   */
  get #isBehindOnChanges(): boolean {
    const { core } = this;
    const index = core.pendingConfIndex;
    if (index <= this.#applied.index) return false;
    return index <= core.committed || core.termOf(index) !== core.term;
  }

  /** Whether the disk has the commit index of every change of membership that is applied. */
  get areChangesDurable(): boolean {
    return this.#unsyncedChanges === 0;
  }

  /** Sets room aside for a proposal, so that one which a full disk refuses never gets into the log. */
  reserve(sizeBytes: number): boolean {
    if (this.#stopped) return true;
    try {
      this.#store.reserve?.(sizeBytes + ENTRY_OVERHEAD_BYTES);
      return true;
    } catch (error) {
      this.#wantedBytes = sizeBytes;
      this.#noteDiskError(error as Error);
      return false;
    }
  }

  #retryReserve(): void {
    if (!this.reserve(this.#wantedBytes)) return;
    this.#wantedBytes = 0;
    if (this.#writeRetryTicks === 0) this.diskError = undefined;
  }

  /** Writes to files that were deleted would succeed, and be lost. */
  #checkFiles(): void {
    const reason = this.#store.vanished?.();
    if (reason !== undefined) throw new RaftError("disk", reason);
  }

  /** Does what has been asked for since the last event. */
  flush(): void {
    this.#guard(() => {});
  }

  #submitProposals(): void {
    const proposals = this.#proposals;
    this.#proposals = [];
    const drop = (error: RaftError) => {
      for (const { placed } of proposals) placed(error);
    };
    if (this.core.state !== "StateLeader") {
      return drop(new RaftError("proposal_dropped", "This member does not lead"));
    }
    const entries = this.#stamp(proposals.map(({ entry }) => entry));
    if (entries === undefined) {
      return drop(new RaftError("proposal_dropped", "The leader has yet to learn the time"));
    }
    try {
      this.core.proposeEntries(entries);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== "proposal_dropped") throw error;
      return drop(error);
    }
    const { term, lastIndex, pendingConfIndex } = this.core;
    proposals.forEach(({ entry, placed }, i) => {
      const index = lastIndex - proposals.length + 1 + i;
      if (entry.type === "EntryNormal" || pendingConfIndex === index) {
        return placed(undefined, { index, term });
      }
      const reason =
        "The change does not fit the present members, or another one is not applied yet";
      placed(new RaftError("invalid_change", reason));
    });
  }

  /** Returns undefined until the leader has applied what it inherited, and its machine is ready. */
  #stamp(entries: Pick<Entry, "type" | "data">[]): Pick<Entry, "type" | "data">[] | undefined {
    const { stamp } = this.#options;
    if (stamp === undefined) return entries;
    if (this.#applied.term !== this.core.term) return undefined;

    const stamped = [];
    for (const entry of entries) {
      const data = entry.type === "EntryNormal" ? stamp(entry.data) : entry.data;
      if (data === undefined) return undefined;
      stamped.push({ type: entry.type, data });
    }
    return stamped;
  }

  /** Calls back with the result of the entry at a position, once it is applied here. */
  await({ index, term }: Position, settled: Settled<Outcome<Result>>): void {
    if (this.#stopped) return settled(inDoubt(this.#stoppedError()));
    if (index <= this.#applied.index) {
      const recent = this.#recent.get(index);
      if (recent === undefined) {
        return settled(
          new RaftError("outcome_unknown", `Entry ${index} was applied before it was asked for`),
        );
      }
      return this.#settle({ term, settled }, index, recent);
    }
    getOrInsert(this.#waiting, index, () => []).push({ term, settled });
  }

  /**
   * Keeps results from now on, until the function that it returns is called: a proposal that the
   * leader appends can be applied here before the leader's answer says where it is.
   */
  recall(): () => void {
    this.#forwarded++;
    let released = false;
    return () => {
      if (released) return;
      released = true;
      if (--this.#forwarded === 0) this.#recent.clear();
    };
  }

  #settle(
    { term, settled }: { term: number; settled: Settled<Outcome<Result>> },
    index: number,
    applied: Applied<Result>,
  ): void {
    if (applied.term !== term) {
      const reason = `Another leader replaced the proposal at ${index}`;
      settled(new RaftError("proposal_dropped", reason));
    } else if (applied.error !== undefined) settled(applied.error);
    else settled(undefined, { index, term, result: applied.result });
  }

  /** Calls back once the state machine has all that was committed before the call. */
  read(settled: Settled<number>): void {
    if (this.#stopped) return settled(this.#stoppedError());
    this.#nextReads.push(settled);
  }

  /** One question at a time, for all reads that have come since the last. */
  #askNextReads(): void {
    if (this.#nextReads.length === 0 || this.#askedReads.length > 0) return;
    this.#askedReads = this.#nextReads;
    this.#nextReads = [];
    this.#firstReadContext = this.#readContext + 1;
    this.#askReads();
  }

  #askReads(): void {
    this.#readTicks = 0;
    const context = new Uint8Array(8);
    new DataView(context.buffer).setFloat64(0, ++this.#readContext);
    this.core.readIndex(context);
  }

  #guard(run: () => void): void {
    if (this.#stopped) return;
    try {
      this.#context.run(() => {
        run();
        this.#work();
      });
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(thrown: unknown): void {
    if (this.#stopped) return;
    const error = toError(thrown);
    const reason = `The member has stopped: ${error.message}${this.failedAt}`;
    this.stop(new RaftError("outcome_unknown", reason, { cause: error }));
    this.#options.failed(error);
  }

  #stoppedError(): RaftError {
    const cause = this.#failure;
    if (!(cause instanceof Error)) return new RaftError("closed", "The member has stopped");
    const reason = `The member has stopped: ${cause.message}${this.failedAt}`;
    return new RaftError("closed", reason, { cause });
  }

  /** Ends the member at once. What was acknowledged is on disk. */
  stop(reason: RaftError = new RaftError("closed", "The member was stopped")): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#failure = reason.cause;
    this.#store.close();
    for (const { placed } of this.#proposals) placed(reason);
    for (const { done } of this.#snapshotRequests.splice(0)) done(this.#stoppedError());
    const unknown = inDoubt(reason);
    for (const waiting of this.#waiting.values()) {
      for (const { settled } of waiting) settled(unknown);
    }
    const confirmed = this.#confirmedReads.map(({ settled }) => settled);
    for (const settled of [...this.#nextReads, ...this.#askedReads, ...confirmed]) settled(reason);
  }

  /** Does what the core hands out, until there is nothing more. */
  #work(): void {
    if (this.#proposals.length > 0) this.#submitProposals();
    this.#askNextReads();
    while (!this.#stopped && this.core.hasReady) {
      const { messages, readStates, softState, hardState } = this.core.ready();
      if (softState !== undefined || hardState !== undefined && hardState.term !== this.#term) {
        this.#term = this.core.term;
        this.#options.changed?.();
        // A read that waits for a leader need not wait for its retry.
        if (this.#askedReads.length > 0 && this.core.lead !== NO_MEMBER) this.#readTicks = Infinity;
      }
      for (const { index, context } of readStates) this.#confirmReads(index, context);
      for (const message of messages) {
        if (message.type === "MsgStorageAppend") this.#jobs.push({ kind: "append", message });
        else if (message.type === "MsgStorageApply") this.#apply(message);
        else if (message.type === "MsgSnap") this.#sendSnapshot(message);
        else this.#options.send(message);
      }
      this.#write();
    }
  }

  get #position(): SnapshotPosition {
    const { index, term } = this.#applied;
    return { index, term, confState: this.#confState };
  }

  /** The core names the last snapshot that is saved. The current state serves as well, and knows members added since. */
  #sendSnapshot(message: Message): void {
    const snapshot = message.snapshot!;
    this.#catchingUp.set(message.to, { index: snapshot.index, lastTick: Infinity });
    const { sendSavedSnapshot } = this.#options;
    if (sendSavedSnapshot === undefined) {
      return this.#options.send({ ...message, snapshot: { ...snapshot, ...this.#position } });
    }

    // A member ignores a snapshot that does not list it. As a learner it counts in no majority, and
    // the entry that added it follows in the log.
    const { confState } = snapshot;
    const isListed = Membership.from(confState).has(message.to);
    const learners = isListed ? confState.learners : [...confState.learners, message.to];
    const listing = { ...confState, learners };
    sendSavedSnapshot({ ...message, snapshot: { ...snapshot, confState: listing } });
  }

  /** Reads the data of a saved snapshot. Rejects if it is damaged, or has been replaced. */
  readSnapshot(position: Position): Promise<Uint8Array> {
    return this.#store.readSnapshot(position);
  }

  /** Tells whether a `MsgSnap` has arrived. Until then nothing more is replicated to the member. */
  reportSnapshot(to: MemberId, arrived: boolean): void {
    const member = this.#catchingUp.get(to);
    const ticks = arrived ? CATCH_UP_HEARTBEATS * (this.#options.core.heartbeatTicks ?? 1) : 0;
    if (member !== undefined) member.lastTick = this.#ticks + ticks;
    this.#guard(() => this.core.reportSnapshot(to, arrived));
  }

  /** The last entry that followers who are a little late can do without. */
  #lastDispensable(): number {
    const { catchUpEntries, catchUpBytes = Infinity } = this.#options;
    const { storage } = this.#store;
    const oldest = Math.max(this.#snapshotIndex - catchUpEntries, 0);
    let index = this.#snapshotIndex;
    for (let bytes = 0; index > oldest; index--) {
      const entries = storage.entries(index, index + 1, Infinity);
      if (entries === undefined) return oldest;
      if ((bytes += entriesBytes(entries)) > catchUpBytes) break;
    }
    return index;
  }

  #compact(): void {
    const usual = this.#lastDispensable();
    let last = usual;
    for (const [id, { index, lastTick }] of this.#catchingUp) {
      const match = this.core.status().progress.get(id)?.match ?? Infinity;
      if (match >= usual || this.#ticks >= lastTick) this.#catchingUp.delete(id);
      else last = Math.min(last, Math.max(index, match));
    }
    this.#store.compact(last);
  }

  /** Keeps no entries up to a saved snapshot for late followers, which therefore get the snapshot. */
  dropEntries(snapshotIndex: number): void {
    this.#guard(() => this.#store.storage.compact(snapshotIndex));
  }

  #confirmReads(index: number, context: Uint8Array): void {
    if (context.length !== 8) return;
    const number = new DataView(context.buffer, context.byteOffset, 8).getFloat64(0);
    if (number < this.#firstReadContext || number > this.#readContext) return;
    for (const settled of this.#askedReads) this.#confirmedReads.push({ index, settled });
    this.#askedReads = [];
    this.#settleReads();
    this.#askNextReads();
  }

  #settleReads(): void {
    if (this.#confirmedReads.length === 0) return;
    const applied = this.#applied.index;
    const ready = this.#confirmedReads.filter(({ index }) => index <= applied);
    if (ready.length === 0) return;
    this.#confirmedReads = this.#confirmedReads.filter(({ index }) => index > applied);
    for (const { settled, index } of ready) settled(undefined, index);
  }

  /** The log writer: one write and one sync at a time, for all that has come up meanwhile. */
  #write(): void {
    if (this.#syncing || this.#writeRetryTicks > 0) return;
    if (this.#writing.length === 0 && !this.#takeJobs()) return;
    const first = this.#writing[0]!;
    if (first.kind === "append" && first.message.snapshot !== undefined) {
      return this.#saveLeaderSnapshot(first.message, first.message.snapshot);
    }
    this.#checkFiles();
    try {
      this.#store.write();
    } catch (error) {
      return this.#retryWrite(error as Error);
    }
    if (this.#wantedBytes === 0) this.diskError = undefined;
    const promised = (job: Job) => job.kind !== "append" || job.message.responses.length > 0;
    if (this.#store.needsSync && this.#writing.some(promised)) this.#sync();
    else this.#written();
  }

  /** A snapshot replaces the log, so it is written alone. */
  #takeJobs(): boolean {
    const isSnapshot = (job: Job) => job.kind === "append" && job.message.snapshot !== undefined;
    const next = this.#jobs.findIndex(isSnapshot);
    const count = next === 0 ? 1 : next < 0 ? this.#jobs.length : next;
    this.#writing = this.#jobs.splice(0, count);
    if (next === 0) return true;
    for (const job of this.#writing) {
      if (job.kind === "append") this.#store.append(hardStateOf(job.message), job.message.entries);
      else if (job.kind === "change") this.#store.keepCommitIndex?.();
      else if (job.snapshot.index > this.#snapshotIndex) {
        this.#snapshotIndex = job.snapshot.index;
        this.#store.markSnapshot(job.snapshot);
      }
    }
    return count > 0;
  }

  /** A full disk can have room again. Nothing was acknowledged, so the others see a slow member. */
  #retryWrite(error: Error): void {
    this.#noteDiskError(error);
    this.#writeRetryTicks = WRITE_RETRY_TICKS;
  }

  #noteDiskError(error: Error): void {
    if (this.diskError === undefined) {
      this.#options.core.log?.("error", `cannot write, trying again: ${error.message}`);
    }
    this.diskError = error;
  }

  #sync(): void {
    this.#syncing = true;
    this.#store.sync((error) => {
      this.#syncing = false;
      if (this.#stopped) return;
      // After a failed sync nobody knows what is on disk; trying again would only seem to work.
      if (error !== undefined) return this.#fail(error);
      this.#guard(() => this.#written());
    });
  }

  #written(): void {
    const jobs = this.#writing;
    this.#writing = [];
    for (const job of jobs) {
      if (job.kind === "append") this.#respond(job.message);
      else if (job.kind === "change") this.#unsyncedChanges--;
      else {
        this.#snapshotting = false;
        this.#compact();
        this.#maybeSnapshot();
      }
    }
    this.#write();
  }

  #respond({ responses }: Message): void {
    for (const response of responses) {
      if (response.to === this.core.id) this.core.step(response);
      else this.#options.send(response);
    }
  }

  /** Replaces log and state by a leader's snapshot. */
  #saveLeaderSnapshot(message: Message, snapshot: Snapshot): void {
    this.#syncing = true;
    this.#store.saveSnapshot(snapshot, (error) => {
      this.#syncing = false;
      if (this.#stopped) return;
      if (error !== undefined) return this.#retryWrite(error);
      this.#guard(() => {
        this.#store.replaceLog(snapshot, hardStateOf(message)!);
        this.#restore(snapshot);
        // The references are written like any other record.
        this.#writing = [{ kind: "append", message: { ...message, snapshot: undefined } }];
        this.#write();
      });
    });
  }

  /** A durable machine has the state already, from `open()` or `importState()`. */
  #restoreMachine({ data, ...position }: Snapshot): void {
    if (isDurable(this.#machine)) return;
    this.#options.pacer?.begin();
    refusePromise("restore", this.#machine.restore(data, position));
    this.#options.pacer?.end();
    this.#snapshotBytes = data.length;
  }

  #restore(snapshot: Snapshot): void {
    const { index, term, confState } = snapshot;
    this.#restoreMachine(snapshot);
    this.#applied = { index, term };
    this.#confState = confState;
    this.#snapshotIndex = index;
    this.#recent.clear();
    for (const [at, waiting] of this.#waiting) {
      if (at > index) continue;
      this.#waiting.delete(at);
      const reason = new RaftError("outcome_unknown", `Entry ${at} came with a snapshot`);
      for (const { settled } of waiting) settled(reason);
    }
    this.#settleReads();
  }

  #apply(message: Message): void {
    if (this.#encodings > 0) return void this.#heldApplies.push(message);

    const { entries } = message;
    if (this.#lead !== undefined) assertSameHistory(this.#lead, entries);
    let from = 0;
    // What the machine has to do with goes to it in one call, up to the next entry of another kind.
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      if (entry.term > this.#applied.term) this.#dropOvertaken(entry);
      this.#applied = entry;
      if (entry.type === "EntryNormal" && entry.data.length > 0) continue;
      this.#applyProposals(entries.slice(from, i));
      from = i + 1;
      if (entry.type !== "EntryNormal") this.#applyConfChange(entry);
      this.#finish(entry, undefined as Result);
    }
    this.#applyProposals(from === 0 ? entries : entries.slice(from));
    this.#respond(message);
    this.#settleReads();
    this.#maybeSnapshot();
  }

  #applyProposals(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    this.#appliedBytes += entriesBytes(entries);
    let results: readonly Result[];
    try {
      results = this.#machine.apply(entries);
      checkResults(results);
    } catch (error) {
      const [first, last] = [entries[0]!.index, entries.at(-1)!.index];
      this.failedAt = first === last ? ` (at entry ${first})` : ` (in entries ${first} to ${last})`;
      this.#applied = { index: first - 1, term: this.#applied.term };
      throw error;
    }

    // Nobody can tell whose result is missing. The state is sound, so the member goes on.
    const isMiscounted = results.length > 0 && results.length !== entries.length;
    const error = isMiscounted ? miscountError(results.length, entries.length) : undefined;
    for (let i = 0; i < entries.length; i++) this.#finish(entries[i]!, results[i]!, error);
  }

  #applyConfChange(entry: Entry): void {
    const change = decodeConfChange(entry);
    const before = this.#confState;
    this.#confState = this.core.applyConfChange(change);
    this.#options.membersChanged?.(entry, before, this.#confState);

    // If a crash brought the earlier members back, it might need the votes of some that are gone.
    this.#jobs.push({ kind: "change" });
    this.#unsyncedChanges++;

    const { index, term } = entry;
    const at = { index, term, confState: this.#confState };
    const returned: unknown = this.#machine.changeMembership?.(change, at);
    if (returned instanceof Promise) returned.catch((error) => this.#fail(error));
  }

  /** Tells whoever waits for an entry. */
  #finish({ index, term }: Entry, result: Result, error?: RaftError): void {
    const applied = { term, result, error };
    if (this.#forwarded > 0) {
      this.#recent.set(index, applied);
      this.#recent.delete(index - MAX_RECENT_RESULTS);
    }
    const waiting = this.#waiting.get(index);
    if (waiting === undefined) return;
    this.#waiting.delete(index);
    for (const one of waiting) this.#settle(one, index, applied);
  }

  /**
   * Terms only rise along the log: behind an entry of a later term, a proposal of an earlier one cannot
   * be committed any more, whoever still has it.
   */
  #dropOvertaken({ index, term }: Entry): void {
    for (const [at, waiting] of this.#waiting) {
      if (at <= index) continue;
      const left = waiting.filter((one) => one.term >= term);
      if (left.length === waiting.length) continue;
      if (left.length > 0) this.#waiting.set(at, left);
      else this.#waiting.delete(at);
      const reason = new RaftError("proposal_dropped", "Another leader replaced the proposal");
      for (const one of waiting) if (one.term < term) one.settled(reason);
    }
  }

  /**
   * Saves the state after so many entries or bytes, so that the log before it can go; a large state only when the log
   * has as many bytes, or most of the work would be for snapshots.
   */
  #maybeSnapshot(): void {
    if (this.#snapshotting) return;
    if (this.#snapshotRequests.length > 0) this.#answerSnapshotRequests();

    const entries = this.#applied.index - this.#snapshotIndex;
    const { snapshotEntries, snapshotBytes = Infinity, pacer } = this.#options;
    const isRequested = this.#snapshotRequests.length > 0;
    const isDue = (entries >= snapshotEntries || this.#appliedBytes >= snapshotBytes) &&
      this.#appliedBytes >= this.#snapshotBytes;
    this.#isSnapshotPending = isDue || isRequested;
    if (!isRequested && (!isDue || this.#ticks < this.#snapshotRetryTick)) return;
    if (pacer?.mayBegin(isRequested) ?? true) this.#snapshot();
  }

  /** Calls back once a snapshot with all that is applied now is saved, or with the reason why it is not. */
  snapshot(done: SnapshotRequest["done"]): void {
    if (this.#stopped) return done(this.#stoppedError());
    this.#snapshotRequests.push({ index: this.#applied.index, done });
    this.#guard(() => this.#maybeSnapshot());
  }

  #answerSnapshotRequests(): void {
    const { index, term, confState } = this.storage.snapshot()!;
    const requests = this.#snapshotRequests;
    this.#snapshotRequests = requests.filter((request) => request.index > index);
    for (const request of requests) {
      if (request.index <= index) request.done(undefined, { index, term, confState });
    }
  }

  /** Calls the machine's `snapshot()`, and keeps entries from changing a state that it may still read. */
  encodeState(): Uint8Array | Promise<Uint8Array> {
    const returned = this.#machine.snapshot();
    if (typeof returned === "function") return returned();
    if (returned instanceof Uint8Array || isDurable(this.#machine)) return returned;

    this.#encodings++;
    return Promise.resolve(returned).finally(() => {
      this.#encodings--;
      this.#guard(() => this.#heldApplies.splice(0).forEach((message) => this.#apply(message)));
    });
  }

  #snapshot(): void {
    const { pacer } = this.#options;
    const position = this.#position;
    const coveredBytes = this.#appliedBytes;
    this.#snapshotting = true;
    this.#isSnapshotPending = false;
    this.#appliedBytes = 0;

    const taken = (data: Uint8Array) => {
      pacer?.end();
      if (!this.#stopped) this.#saveSnapshot({ ...position, data: checkSnapshot(data) });
    };
    const failed = (thrown: unknown) => {
      pacer?.end();
      this.#appliedBytes += coveredBytes;
      this.#retrySnapshot(toError(thrown));
    };

    let data: Uint8Array | Promise<Uint8Array>;
    pacer?.begin();
    try {
      data = this.encodeState();
    } catch (error) {
      return failed(error);
    }
    if (data instanceof Uint8Array) taken(data);
    else Promise.resolve(data).then(taken, failed).catch((error) => this.#fail(error));
  }

  /** Nothing has diverged, and the log is whole, so the member goes on. */
  #retrySnapshot(error: Error): void {
    // This was a sync, after whose failure nobody knows what is on disk.
    if (isDurable(this.#machine)) throw error;
    if (this.#stopped) return;

    const heartbeats = backoffMs(this.#snapshotFailures++, SNAPSHOT_BACKOFF);
    this.#snapshotRetryTick = this.#ticks + heartbeats * (this.#options.core.heartbeatTicks ?? 1);
    this.#isSnapshotPending = true;
    this.#options.snapshotFailed?.(error);
    this.#abandonSnapshot(error);
  }

  #abandonSnapshot(error: Error): void {
    this.#snapshotting = false;
    for (const { done } of this.#snapshotRequests.splice(0)) done(error);
  }

  #saveSnapshot(snapshot: Snapshot): void {
    this.#snapshotFailures = this.#snapshotRetryTick = 0;
    this.#snapshotBytes = snapshot.data.length;
    this.#store.saveSnapshot(snapshot, (error) => {
      if (this.#stopped) return;
      if (error !== undefined) {
        // The log goes on without it, and the next entries bring another attempt.
        const reason = `cannot save a snapshot: ${error.message}`;
        this.#options.core.log?.("error", reason);
        return this.#abandonSnapshot(new RaftError("disk", reason, { cause: error }));
      }
      this.#jobs.push({ kind: "mark", snapshot });
      this.#guard(() => this.#write());
    });
  }
}

function miscountError(resultCount: number, entryCount: number): RaftError {
  const reason = "The proposal was applied, but has no result: apply() returned " +
    `${resultCount} results for ${entryCount} entries. Return exactly one for each`;
  return new RaftError("outcome_unknown", reason);
}

function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown), { cause: thrown });
}

function hardStateOf({ term, vote, commit }: Message): HardState | undefined {
  return term === 0 && vote === NO_MEMBER && commit === 0 ? undefined : { term, vote, commit };
}
