import type { FileSystem } from "../../_internal/disk/file_system.ts";
import type { Timer } from "../../_internal/time.ts";
import type { Message } from "../../raft/internal.ts";
import type { GroupLog } from "./_group_log.ts";
import { type Envelope, GONE, readMessage, WAKE, writeMessage } from "./_messages.ts";
import { SharedLog, type SharedLogOptions } from "./_shared_log.ts";
import { OpenSnapshots, pullSnapshot } from "./_snapshots.ts";
import { Group, type GroupHost } from "./group.ts";
import type { Application, GroupMachine, GroupState, IncomingSnapshot } from "./machine.ts";
import { memberOn, storeOf } from "./members.ts";
import { CallError } from "./network.ts";
import type { Peers } from "./peers.ts";
import type { Runtime } from "./runtime.ts";

/** Each sleeping group checks on its leader once in so many ticks, in case a notice was lost. */
const ROUND_TICKS = 1_200;
const MAX_INCOMING_SNAPSHOTS = 2;
const SNAPSHOT_RETRY_TICKS = 3;
/** A tombstone that covers every member of a group. */
const ALL_MEMBERS = Number.MAX_SAFE_INTEGER;

/** Options of {@linkcode MultiRaft}. */
export interface MultiRaftOptions extends SharedLogOptions {
  /** The folder of the shared log. The caller makes sure that nobody else has it open. */
  path: string;
  /** Where that folder is. */
  fileSystem: FileSystem;
  /** The connections to the other stores. Its calls with `SNAPSHOT_METHOD` go to `answerSnapshot()`. */
  peers: Peers;
  /** The source of time. */
  runtime: Runtime;
  /** The owner of the groups. */
  application: Application;
  /** The interval of heartbeats. A silent leader is replaced after ten. Default: 100. */
  tickMs?: number | undefined;
  /** How much log is kept for members that fall behind, for all groups together. Default: 256 MiB. */
  logBytes?: number | undefined;
}

/** Counters of a {@linkcode MultiRaft}. */
export interface MultiRaftStats {
  /** The groups that have a member here. */
  groups: number;
  /** Those of them that tick. */
  awake: number;
  /** The size of the shared log. */
  logBytes: number;
  /** The calls of fsync for it. */
  syncs: number;
  /** The snapshots that were received. */
  snapshots: number;
}

/**
 * Many Raft groups on one store. They share one log with one fsync, one connection to each other
 * store and one timer, and a group in which nothing happens stops ticking.
 *
 * A store that is spoken to as a member of a group for which it has no state fetches a snapshot
 * from the speaker. That one rule brings in new members, members that have fallen behind the log,
 * and those that missed a split.
 */
export class MultiRaft {
  /** While it is set, commands are neither proposed nor accepted, except by essential machines. */
  isFull = false;
  readonly #peers: Peers;
  readonly #runtime: Runtime;
  readonly #application: Application;
  readonly #log: SharedLog;
  readonly #host: GroupHost;
  readonly #timer: Timer;
  readonly #groups = new Map<number, Group>();
  /** For each group, the last member that has left, while its tombstone is not written yet. */
  readonly #retiring = new Map<number, number>();
  readonly #awake = new Set<Group>();
  readonly #outgoing: OpenSnapshots;
  /** The groups whose snapshots are on their way here. */
  readonly #incoming = new Map<number, Promise<void>>();
  /** The groups whose snapshots have just been refused. */
  readonly #refused = new Set<number>();
  #touched = new Set<Group>();
  /** Responses that wait for the next fsync, and for the one that is running. */
  #unsynced: [Group, readonly Message[]][] = [];
  #syncing: [Group, readonly Message[]][] | undefined;
  #neighbours: Set<number> | undefined;
  #isFlushDue = false;
  #isCompacting = false;
  #isClosed = false;
  #ticks = 0;
  #snapshots = 0;

  /**
   * Opens the log. Call {@linkcode start} for each stored group before the next `await`.
   * Throws a `RaftError` (`corrupted`) if the log is damaged.
   */
  constructor(options: MultiRaftOptions) {
    const { peers, runtime } = options;
    this.#peers = peers;
    this.#runtime = runtime;
    this.#application = options.application;
    this.#log = new SharedLog(
      options.fileSystem,
      options.path,
      options.logBytes ?? 256 * 2 ** 20,
      options,
    );
    this.#outgoing = new OpenSnapshots(runtime.random());
    const isFull = () => this.isFull;
    this.#host = {
      store: peers.store,
      get isFull() {
        return isFull();
      },
      budget: { bytes: 0 },
      random: () => runtime.random(),
      isUp: (store) => peers.isUp(store),
      touch: (group) => this.#touch(group),
      send: (group, message, notice) => this.#send(group, message, notice),
      persist: (group, message) => this.#persist(group, message),
      membersChanged: () => this.#neighbours = undefined,
      fail: (error) => this.#fail(error),
    };
    peers.listener = {
      message: (reader, store) => {
        const envelope = readMessage(reader);
        const isSound = storeOf(envelope.from) === store && storeOf(envelope.to) === peers.store;
        if (isSound) this.#guard(() => this.#receive(envelope));
      },
      changed: (store, isUp) => {
        for (const group of this.#groups.values()) group.storeChanged(store, isUp);
      },
    };
    this.#timer = runtime.clock.every(options.tickMs ?? 100, () => this.#guard(() => this.#tick()));
  }

  /** The groups that run here. */
  get groups(): ReadonlyMap<number, Group> {
    return this.#groups;
  }

  /** Returns the counters. */
  stats(): MultiRaftStats {
    return {
      groups: this.#groups.size,
      awake: this.#awake.size,
      logBytes: this.#log.segments.sizeBytes,
      syncs: this.#log.syncs,
      snapshots: this.#snapshots,
    };
  }

  /** Returns the member that a state would run as; 0 if this store has moved past that state. */
  #memberFor({ id, members, applied }: GroupState): number {
    const member = memberOn(members, this.#peers.store);
    const log = this.#log.groups.get(id);
    if (this.#hasLeft(id, member)) return 0;
    if (log === undefined || log.member < member) return member;
    return log.member === member && log.baseIndex <= applied.index ? member : 0;
  }

  /**
   * Starts a group from its stored state, or a new one from `FIRST_POSITION` on each of its stores.
   * Returns `undefined` if this store has left the group: the caller then deletes the state.
   */
  start(state: GroupState, machine: GroupMachine): Group | undefined {
    const member = this.#memberFor(state);
    if (member === 0 || this.#isClosed) return undefined;
    const log = this.#log.open(state.id, member);
    const { index, term } = state.applied;
    if (log.term(index) !== term) this.#log.truncate(log, index, term);
    const commit = Math.max(index, Math.min(log.hardState.commit, log.lastIndex()));
    log.hardState = log.hardState.term < term
      ? { term, vote: 0n, commit }
      : { ...log.hardState, commit };
    const group = new Group(this.#host, log, state, machine);
    this.#groups.set(state.id, group);
    this.#neighbours = undefined;
    // The core takes all of the log for durable, but an earlier run of the group may just have written.
    group.unsyncedWrites++;
    this.#unsynced.push([group, []]);
    if (state.members.voters.length === 1) group.campaign();
    group.askForLeader();
    return group;
  }

  /** Stops a group and keeps its log, so that it goes on from a snapshot if it still exists. */
  stop(id: number): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    this.#groups.delete(id);
    this.#awake.delete(group);
    this.#neighbours = undefined;
    group.stop();
  }

  /** Stops a group for good, and forgets its log. With `member`, a later member may still come here. */
  destroy(id: number, member: number = ALL_MEMBERS): void {
    this.stop(id);
    if (this.#isClosed) return;
    this.#log.bury(id, member);
    this.#flushSoon();
  }

  /**
   * Like {@linkcode destroy}, but keeps the log until all that was applied is durable. An entry may
   * have changed other groups, as a split does, and after a crash only the log could do that again.
   */
  retire(id: number, member: number = ALL_MEMBERS): void {
    this.stop(id);
    if (this.#isClosed) return;
    this.#retiring.set(id, Math.max(member, this.#retiring.get(id) ?? 0));

    this.#application.sync().then(() =>
      this.#guard(() => {
        if (this.#retiring.get(id) === member) this.#retiring.delete(id);
        this.#log.bury(id, member);
        this.#flushSoon();
      }), (error) => this.#fail(error));
  }

  #hasLeft(id: number, member: number): boolean {
    return member <= Math.max(this.#log.tombstones.get(id) ?? 0, this.#retiring.get(id) ?? 0);
  }

  /** Answers another store's call with `SNAPSHOT_METHOD`. */
  answerSnapshot(request: Uint8Array): Promise<Uint8Array> {
    return this.#outgoing.answer(request, this.#groups);
  }

  #guard(run: () => void): void {
    try {
      if (!this.#isClosed) run();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    this.close();
    this.#application.failed(error);
  }

  #touch(group: Group): void {
    if (group.isStopped) return;
    group.isAsleep = false;
    this.#awake.add(group);
    this.#touched.add(group);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#runtime.defer(() => this.#guard(() => this.#flush()));
  }

  #flush(): void {
    do {
      const touched = this.#touched;
      this.#touched = new Set();
      for (const group of touched) group.work();
      if (this.#isClosed) return;
      // Followers write at the same time as their leader.
      this.#peers.flush();
      this.#log.write();
    } while (this.#touched.size > 0);
    this.#isFlushDue = false;
    if (this.#syncing === undefined && this.#unsynced.length > 0) this.#sync();
    if (!this.#isCompacting && this.#log.isTooLong) this.#compact();
  }

  #persist(group: Group, message: Message): void {
    const { log } = group;
    const { term, vote, commit, entries, responses } = message;
    const hasVoted = term !== 0 && (term !== log.hardState.term || vote !== log.hardState.vote);
    if (term !== 0) log.hardState = { term, vote, commit };
    if (entries.length > 0) this.#log.append(log, entries);
    // A commit index alone is not worth a write: the leader tells it again.
    if (hasVoted || entries.length > 0) {
      this.#log.saveState(log);
      group.unsyncedWrites++;
      this.#unsynced.push([group, responses]);
    } else if (group.unsyncedWrites === 0) this.#respond(group, responses);
    else if (responses.length > 0) {
      group.unsyncedWrites++;
      (this.#unsynced.length > 0 ? this.#unsynced : this.#syncing!).push([group, responses]);
    }
  }

  #respond(group: Group, responses: readonly Message[]): void {
    for (let i = 0; i < responses.length && !group.isStopped; i++) {
      const response = responses[i]!;
      if (Number(response.to) === group.member) group.deliver(response);
      else this.#send(group, response);
    }
  }

  #sync(): void {
    const batch = this.#syncing = this.#unsynced;
    this.#unsynced = [];
    this.#log.sync().then(() =>
      this.#guard(() => {
        this.#syncing = undefined;
        for (const [group, responses] of batch) {
          group.unsyncedWrites--;
          this.#respond(group, responses);
          this.#touched.add(group);
        }
        this.#flush();
      }), (error) => this.#fail(error));
  }

  async #compact(): Promise<void> {
    this.#isCompacting = true;
    const durable = new Map<GroupLog, number>();
    for (const log of this.#log.groups.values()) {
      // A log without a group waits for a snapshot. Just after a start, it may wait for a split instead.
      const unneeded = this.#ticks > ROUND_TICKS ? log.hardState.commit : 0;
      durable.set(log, this.#groups.get(log.group)?.appliedIndex ?? unneeded);
    }
    try {
      await this.#application.sync();
      this.#guard(() => this.#log.removeOldest(durable));
    } catch (error) {
      this.#fail(error);
    }
    this.#isCompacting = false;
  }

  #send(group: Group, message: Message, notice?: number): void {
    const out = this.#peers.message(storeOf(Number(message.to)));
    if (out === undefined) group.reportUnreachable(message);
    else writeMessage(out, group.id, message, notice);
  }

  #receive(envelope: Envelope): void {
    const { group: id, to, from, notice, message } = envelope;
    let group = this.#groups.get(id);
    // A message for a later member on this store proves that the present one was removed.
    if (group !== undefined && (group.member < to || group.member === to && notice === GONE)) {
      this.retire(id, group.member);
      this.#application.removed(id);
      group = undefined;
    }
    if (group === undefined) {
      const isWanted = !this.#hasLeft(id, to) && notice !== GONE && notice !== WAKE;
      if (isWanted) this.#fetch(id, storeOf(from));
    } else if (group.member !== to) return;
    else if (message.type !== "MsgSnap") group.receive(envelope);
    else if (message.index > group.appliedIndex) this.#fetch(id, storeOf(from));
  }

  #fetch(id: number, store: number): void {
    if (this.#incoming.has(id) || this.#refused.has(id)) return;
    if (this.#incoming.size >= MAX_INCOMING_SNAPSHOTS || this.isFull) return;
    const done = this.#restore(id, store).catch((error) => {
      if (error instanceof CallError) this.#refused.add(id);
      else this.#fail(error);
    }).finally(() => this.#incoming.delete(id));
    this.#incoming.set(id, done);
  }

  async #restore(id: number, store: number): Promise<void> {
    using snapshot = await pullSnapshot(() => this.#peers.callee(store), id);
    if (!this.#wants(snapshot)) return void this.#refused.add(id);
    this.stop(id);
    await this.#application.restore(snapshot, (machine) => {
      this.#snapshots++;
      if (this.start(snapshot.state, machine) === undefined && !this.#isClosed) {
        this.#application.removed(id);
      }
    });
  }

  #wants(snapshot: IncomingSnapshot): boolean {
    const { id, applied } = snapshot.state;
    return !this.#isClosed && this.#memberFor(snapshot.state) !== 0 &&
      applied.index > (this.#groups.get(id)?.appliedIndex ?? 0) &&
      this.#application.accepts?.(snapshot) !== false;
  }

  #tick(): void {
    this.#log.segments.check();
    const ticks = ++this.#ticks;
    this.#peers.tick((store) => this.#isNeighbour(store));
    this.#outgoing.tick();
    if (ticks % SNAPSHOT_RETRY_TICKS === 0) this.#refused.clear();
    if (ticks % 10 === 0) {
      // By id, since reading a thousand idle groups costs a cache miss each.
      for (const id of this.#groups.keys()) {
        if ((ticks / 10 + id) % (ROUND_TICKS / 10) !== 0) continue;
        const group = this.#groups.get(id)!;
        if (group.isAsleep && !group.isLeader) group.askForLeader();
      }
    }
    for (const group of this.#awake) {
      if (group.isAsleep) this.#awake.delete(group);
      else {
        group.tick();
        this.#touched.add(group);
      }
    }
    if (this.#touched.size > 0) this.#flush();
  }

  #isNeighbour(store: number): boolean {
    this.#neighbours ??= new Set(
      [...this.#groups.values()]
        .flatMap(({ members }) => [...members.voters, ...members.learners].map(storeOf)),
    );
    return this.#neighbours.has(store);
  }

  /** Stops all groups. Resolves once the snapshots that were being restored have ended. */
  async close(): Promise<void> {
    if (!this.#isClosed) {
      this.#isClosed = true;
      this.#timer.cancel();
      this.#peers.listener = undefined;
      for (const id of this.#groups.keys()) this.stop(id);
      this.#outgoing.close();
      this.#log.segments.close();
    }
    await Promise.all(this.#incoming.values());
  }
}
