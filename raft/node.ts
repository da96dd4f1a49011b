import { randomBytes } from "node:crypto";
import { captureContext } from "../_internal/async_context.ts";
import { callSafely } from "../_internal/call_safely.ts";
import { logEntry } from "../_internal/log.ts";
import { INVENTORY_FILE } from "../_internal/disk/inventory.ts";
import { checkOptions, checkValue } from "../_internal/options.ts";
import {
  type Clock,
  immediate,
  microtask,
  sleep,
  systemClock,
  type Timer,
} from "../_internal/time.ts";
import { outsideTrace } from "../_internal/trace/tracer.ts";
import { absolutePath } from "../_internal/platform.ts";
import { AddressBook } from "./network/address_book.ts";
import { checkChange } from "./network/check_change.ts";
import { encodeBackup } from "./storage/backup_file.ts";
import { withAdvice, withDiskPath } from "./storage/damage.ts";
import { refuseUnfinished } from "./storage/data_folder.ts";
import { Deadline, type LateCode, type OperationOptions } from "./replica/deadline.ts";
import { type Disk, RealDisk } from "./disk.ts";
import { diskFullError, inDoubt, RaftError, removedError } from "./errors.ts";
import {
  decodeFrame,
  encodeError,
  encodeGreeting,
  encodeMessage,
  encodeProbe,
  encodeProgress,
  type Frame,
  rosterOf,
} from "./network/frames.ts";
import { handOver, type HandoverHost, successorOf } from "./replica/handover.ts";
import { Identity, type IdentityHost, membersOf } from "./replica/identity.ts";
import { IdentityFile } from "./storage/identity_file.ts";
import { Membership } from "./protocol/membership.ts";
import {
  checkNodeOptions,
  type NodeLogEntry,
  type NodeStatus,
  type RaftNodeOptions,
} from "./node_options.ts";
import { MEMBER_ID, OPERATION_RULES, POLICY } from "./_options.ts";
import { Outbox } from "./network/outbox.ts";
import { type Outcome, type Position, Replica } from "./replica/replica.ts";
import { isDurable } from "./replica/machine_checks.ts";
import {
  assertReachable,
  entryOf,
  isSettled,
  type MemberChange,
  readChanges,
} from "./replica/member_change.ts";
import { addMember } from "./replica/add_member.ts";
import { attach, PeerClocks, type Stamper } from "./replica/leadership.ts";
import { Requests } from "./replica/requests.ts";
import { Responder } from "./replica/responder.ts";
import { SnapshotTransfer } from "./replica/snapshot_transfer.ts";
import { SnapshotPacer } from "./replica/snapshot_pacer.ts";
import { chunksOf, exportState } from "./replica/snapshot_stream.ts";
import type { DurableStateMachine, SnapshotPosition } from "./state_machine.ts";
import { RpcTransport } from "./rpc_transport.ts";
import type { Transport } from "./transport.ts";
import { type EntryType, type MemberId, NO_BYTES, NO_MEMBER } from "./types.ts";
import { SEGMENT_BYTES, WriteAheadLog } from "./storage/wal.ts";

const TICKS_PER_HEARTBEAT = 5;
/** Entries kept behind a snapshot for followers that are a little late, as in etcd. */
const CATCH_UP_ENTRIES = 5000;
/** The most bytes that those may have: twice what can be on its way to a follower. */
const CATCH_UP_BYTES = 16 * 2 ** 20;
/** Bytes of entries on their way to one follower. It may have to write them all in one turn of its event loop. */
const MAX_INFLIGHT_BYTES = 8 * 2 ** 20;

/** What etcd stores for a member of a new cluster. */
function etcdMember(id: MemberId, address: string): Uint8Array {
  const [url, name] = [JSON.stringify(`http://${address}`), `node-${id.toString(16)}`];
  return new TextEncoder().encode(`{"id":${id},"peerURLs":[${url}],"name":"${name}"}`);
}

/**
 * Options of {@linkcode RaftNode.propose}.
 *
 * @category Members and state machines
 */
export interface ProposeOptions extends OperationOptions {
  /**
   * Rejects with `no_leader`, rather than forward the proposal, unless this member leads in this
   * term.
   *
   * @default {a follower forwards the proposal}
   */
  leaderTerm?: number;
  /** With false the log keeps the array itself, which must then never change. Default: true. */
  copy?: boolean;
}

/**
 * Options of {@linkcode RaftNode.readIndex}.
 *
 * @category Members and state machines
 */
export interface ReadOptions extends OperationOptions {
  /**
   * Accepts a state that is at most this many milliseconds old, by this member's own clock. A
   * distant member then asks the leader once in that time, and serves the other reads itself.
   * Default: 0.
   */
  maxStalenessMs?: number;
}

const PROPOSE_RULES = { ...OPERATION_RULES, leaderTerm: "number", copy: "boolean" } as const;
const READ_RULES = { ...OPERATION_RULES, maxStalenessMs: "number" } as const;
const ASK_RULES = { ...OPERATION_RULES, to: MEMBER_ID };
const MEMBERSHIP_RULES = { ...PROPOSE_RULES, context: "bytes" } as const;

/** Longer than the transport's longest backoff and a default election timeout together. */
const START_GRACE_MS = 600;
/** Ticks between checks whether another member should lead. */
const HANDOVER_TICKS = 20 * TICKS_PER_HEARTBEAT;
/** Ticks for which a new leader holds proposals back for a voter that it has never heard from. */
const FIRST_CONTACT_TICKS = 4 * TICKS_PER_HEARTBEAT;
/** The longest that a leader waits for its successor when it is closed, however long elections take. */
const MAX_HANDOVER_MS = 5000;
/** The default timeout of the operations that take longer with a larger state. */
const LONG_TIMEOUT_MS = 60_000;

/**
 * A member of a replicated group. A proposal that has resolved survives the loss of any minority of
 * the members, `kill -9` and power cuts included.
 *
 * Needs `--allow-net` for the addresses, and `--allow-read` and `--allow-write` for `dataDir`.
 *
 * `heartbeatMs` is 50 and `electionMs` is 150 by default, so a dead leader is replaced after 150 to
 * 300 ms. On a slow network, set `electionMs` to at least ten times the round trip. A proposal may
 * be up to 16 MiB, and up to 256 MiB of proposals may wait for a majority.
 *
 * If `apply()` or `restore()` throws or returns a promise, the member stops. `finished` then
 * rejects with the reason, and so does a `start()` in progress. Its operations reject with a
 * `RaftError` whose `cause` is that reason. An entry that `apply()` refuses by throwing stays in
 * the log, so the cluster comes back only with an `apply()` that accepts it. If the program has no
 * `log` and never uses `finished`, the reason goes to standard error.
 *
 * @example A counter on three members of one process
 * ```ts
 * import { MemoryNetwork, RaftNode, type StateMachine } from "@groundwork/std/raft";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter implements StateMachine<number> {
 *   total = 0;
 *   apply(entries: readonly { data: Uint8Array }[]): number[] {
 *     return entries.map(({ data }) => this.total += data[0] ?? 0);
 *   }
 *   snapshot(): Uint8Array {
 *     return new TextEncoder().encode(String(this.total));
 *   }
 *   restore(data: Uint8Array): void {
 *     this.total = Number(new TextDecoder().decode(data));
 *   }
 * }
 *
 * const network = new MemoryNetwork();
 * const members = new Map([[1n, ""], [2n, ""], [3n, ""]]);
 * const start = (id: bigint, stateMachine: Counter) =>
 *   RaftNode.start({ id, members, stateMachine, transport: network.transport(id) });
 * await using one = await start(1n, new Counter());
 * await using two = await start(2n, new Counter());
 * const counter = new Counter();
 * await using three = await start(3n, counter);
 *
 * await one.propose(Uint8Array.of(40));
 * const { result } = await two.propose(Uint8Array.of(2));
 * assertEquals(result, 42);
 * await three.readIndex(); // now the third has all that was committed
 * assertEquals(counter.total, 42);
 * ```
 *
 * @category Start here
 */
export class RaftNode<Result = unknown> implements AsyncDisposable {
  /** The member's id. */
  readonly id: MemberId;
  /** The cluster's id. */
  readonly clusterId: bigint;
  readonly #options: RaftNodeOptions<Result>;
  /** The state machine, if it has storage of its own. */
  readonly #durable: DurableStateMachine<Result> | undefined;
  readonly #pacer: SnapshotPacer | undefined;
  readonly #clock: Clock;
  /** That of `start()`, for the functions in the options. */
  readonly #context = outsideTrace(captureContext);
  readonly #transport: Transport;
  readonly #finish: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #outbox = new Outbox((message) => {
    // Another transport may keep or transfer the whole buffer of a frame.
    const mayShare = this.#transport instanceof RpcTransport;
    this.#transport.send(message.to, encodeMessage(message, this.#identity.stamp, mayShare));
  });
  #replica!: Replica<Result>;
  #identity!: Identity;
  readonly #addressBook: AddressBook;
  readonly #requests: Requests<Result>;
  readonly #responder: Responder<Result>;
  readonly #snapshots: SnapshotTransfer<Result>;
  /** The last entry that each member has applied, by its last answer to a probe. */
  readonly #appliedBy = new Map<MemberId, number>();
  readonly #peerClocks: PeerClocks;
  /** Set for a state machine whose entries carry the leader's time. */
  #stamp: Stamper | undefined;
  #wasRemoved = false;
  /** Whether the program has taken `finished`, and so learns of a failure. */
  #isWatched = false;
  #timer: Timer | undefined;
  #disk: Disk | undefined;
  #closed = false;
  readonly #closing = new AbortController();
  #resigning: Promise<void> | undefined;
  #failure: Error | undefined;
  #flushing = false;
  #proposalsSinceIdle = 0;
  readonly #deadlines = new Set<Deadline>();
  /** Ends each wait of `#pause()`. */
  readonly #pauses = new Set<() => void>();
  #ticks = 0;
  /** The tick at which it last became the leader. */
  #ledAtTick = 0;
  /** The tick at which each member's last frame arrived. */
  readonly #heardAt = new Map<MemberId, number>();
  /** The index applied at the last check for a handover: a successor must have come this far. */
  #handoverIndex = Infinity;
  /** When the last confirmed read began: the state has all that was committed before. */
  #freshAt = -Infinity;
  /** Woken when the leader changes. */
  readonly #leaderWaiters = new Set<() => void>();

  private constructor(options: RaftNodeOptions<Result>) {
    const { id, clusterId = 1n, members, transport, stateMachine, tls } = options;
    this.id = id;
    this.clusterId = clusterId;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#peerClocks = new PeerClocks(this.#clock);
    this.#finish.promise.catch(() => {});
    if (isDurable(stateMachine)) this.#durable = stateMachine;
    else this.#pacer = this.#createPacer();

    if (transport !== undefined) this.#transport = transport;
    else {
      const listen = members.get(id);
      this.#transport = new RpcTransport({
        id,
        clusterId,
        ...(listen && { listen }),
        ...(tls !== undefined && { tls }),
        ...(options.log && { log: (message: string) => this.#log("warn", message) }),
      });
    }
    this.#addressBook = new AddressBook(this.#transport, (...alert) => this.#alert(...alert));

    const host = {
      transport: this.#transport,
      replica: () => this.#replica,
      identity: () => this.#identity,
      assertOpen: () => this.#assertOpen(),
    };
    this.#requests = new Requests({
      ...host,
      electionTicks: this.#electionTicks,
      leader: () => this.leader,
      ticks: () => this.#ticks,
      heardAt: (id) => this.#heardAt.get(id) ?? -Infinity,
    });
    const { onRequest } = options;
    this.#responder = new Responder({
      ...host,
      id,
      outbox: this.#outbox,
      onRequest: onRequest && ((data, from) => this.#context.run(() => onRequest(data, from))),
      sendRoster: (to) => this.#sendRoster(to),
      flush: () => this.#flush(),
      logError: (message) => this.#log("error", message),
    });
    this.#snapshots = new SnapshotTransfer({
      ...host,
      stateMachine,
      signal: this.#closing.signal,
      warn: (message) => this.#log("warn", message),
      fail: (error) => this.#fail(error),
    });
  }

  #createPacer(): SnapshotPacer {
    const { heartbeatMs = 50, electionMs = 150 } = this.#options;
    return new SnapshotPacer({
      nowMs: () => this.#clock.monotonic(),
      status: () => this.#replica.status(),
      handOver: () => {
        const host = this.#handoverHost();
        const successor = successorOf(host);
        if (successor !== undefined) host.transferLeadership(successor);
        return successor !== undefined;
      },
      heartbeatMs,
      electionMs,
    });
  }

  /**
   * Opens the log, restores the state machine and begins to listen. A leader may not be known yet.
   *
   * Rejects with a `RaftError`: `corrupted` where files are damaged, `wrong_member` and `wrong_cluster`
   * where they belong to others, `locked` where another process has them, `disk` if the disk is full,
   * `invalid_argument`.
   *
   * Some problems with the data folder are detected only after contact with other members. The node
   * then stops, and `finished` rejects: with `wrong_member` if it has lost the data that it once
   * had, with `wrong_cluster` if it has those of another cluster.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * assertEquals((await node.propose(Uint8Array.of(7, 7))).result, 2);
   * ```
   */
  static async start<Result>(options: RaftNodeOptions<Result>): Promise<RaftNode<Result>> {
    const node = new RaftNode(checkNodeOptions(options));
    await outsideTrace(() => node.#start());
    return node;
  }

  async #start(): Promise<void> {
    try {
      await this.#open();
      await new Promise<void>((resolve) => this.#identity.start(resolve));
      if (this.#failure !== undefined) throw this.#failure;
      this.#addressBook.begin(this.#options.members);
      this.#rosterChanged();
      await this.#transport.start({
        receive: (from, frame) => this.#receive(from, frame),
        receiveSnapshot: (from, frame, chunks) => this.#snapshots.receive(from, frame, chunks),
        unreachable: (to, unsent) => this.#unreachable(to, unsent),
      });
      if (this.#failure !== undefined) throw this.#failure;
      const port = this.#transport instanceof RpcTransport ? this.#transport.port : undefined;
      if (port !== undefined) this.#addressBook.notePort(this.id, port);
    } catch (thrown) {
      // A member that stops meanwhile closes its transport, whose error would hide the cause.
      const error = this.#failure ?? thrown;
      await this.#stop();
      const { dataDir } = this.#options;
      if (dataDir === undefined) throw error;
      const directory = absolutePath(dataDir);
      throw withDiskPath(withAdvice(error, directory), "start a member in", directory);
    }
    this.#timer = this.#clock.every(this.#tickMs, () => this.#tick());
    // A single voter need not wait for an election timeout.
    if (this.#isAlone()) this.#replica.core.campaign();
    this.#flush();
  }

  /** Resolves when the node is closed; rejects when it had to stop. */
  get finished(): Promise<void> {
    this.#isWatched = true;
    return this.#finish.promise;
  }

  /** The leader, where one is known. A member that has stopped knows none. */
  get leader(): MemberId | undefined {
    const { lead } = this.#replica.core;
    const isOutdated = this.#closed && (lead === this.id || this.#failure !== undefined);
    return lead === NO_MEMBER || isOutdated ? undefined : lead;
  }

  /** The current term. */
  get term(): number {
    return this.#replica.core.term;
  }

  /**
   * Names the history that the log's indexes belong to, and is the same on members that are in
   * contact. It changes after a restore or a recovery, which use indexes again, so keep it with any
   * index that leaves the cluster. A change of members leaves it as it is.
   */
  get epoch(): string {
    return this.#identity.roster.epoch.toString(16);
  }

  /** Why nothing can be written at the moment, such as a full disk. */
  get diskError(): Error | undefined {
    return this.#replica.diskError ?? this.#durable?.diskError;
  }

  /** Whether a member was heard from within the longest election timeout. Only a leader hears from all. */
  isActive(id: MemberId): boolean {
    const silentTicks = this.#ticks - (this.#heardAt.get(id) ?? -Infinity);
    return id === this.id || silentTicks <= 2 * this.#electionTicks;
  }

  /** A leader that loses its majority steps down, so any live leader stands for one. */
  #hasQuorum(): boolean {
    const { leader } = this;
    return leader === undefined ? this.#isAlone() : this.isActive(leader);
  }

  /** @internal Whether any proposal, read or request is pending. */
  get isBusy(): boolean {
    return this.#deadlines.size > 0;
  }

  /** @internal Sets room aside on the disk for a proposal. If there is none, `diskError` says so. */
  reserve(sizeBytes: number): boolean {
    return this.#replica.reserve(sizeBytes);
  }

  /**
   * Starts an election without waiting for the timeout. It does not depose a leader that still has
   * a quorum.
   */
  campaign(): void {
    this.#assertOpen();
    this.#replica.core.campaign();
    this.#flush();
  }

  #tick(): void {
    const now = this.#clock.monotonic();
    for (const deadline of this.#deadlines) deadline.poll(now);
    this.#pacer?.tick(now);
    this.#requests.expire();
    if (this.#ticks % TICKS_PER_HEARTBEAT === 0) this.#askForClocks();
    if (++this.#ticks % HANDOVER_TICKS === 0) {
      if (this.leader === this.id) this.#seekBetterLeader();
      this.#identity.save();
      // Whether this member is the odd one out depends on all the others, including those that are silent.
      if (this.#identity.hasDispute || this.#mayHaveMissedRemoval()) this.#greetAll();
      const { leader = this.id } = this;
      if (leader !== this.id) this.#addressBook.checkLeader(leader);
    }
    // A founder finds out before its first election whether the cluster exists already. It waits
    // for a heartbeat, since members that start together are not listening yet. A restored member
    // asks too: if it was restored with another list, its log may not name the others.
    const isFounder = this.term === 0 && !this.#options.join || this.#identity.roster.isRestored;
    if (isFounder && this.#ticks === TICKS_PER_HEARTBEAT) this.#greetAll();
    if (!this.#isListeningFirst()) {
      this.#replica.tick(this.#identity.replaysPredecessor(this.#replica.core));
    }
  }

  /** A leader asks the voters for their time: every heartbeat until they have answered, and then rarely. */
  #askForClocks(): void {
    if (this.#stamp === undefined || this.leader !== this.id) return;
    const others = this.#otherVoters();
    const isComplete = this.#peerClocks.read(others).length === others.length;
    if (isComplete && this.#ticks % HANDOVER_TICKS !== 0) return;
    for (const id of others) this.#transport.send(id, encodeProbe());
  }

  #otherVoters(): MemberId[] {
    return this.#replica.position.confState.voters.filter((id) => id !== this.id);
  }

  #attachMachine(): Stamper | undefined {
    return attach(this.#options.stateMachine, {
      clock: this.#clock,
      term: () => this.leader === this.id ? this.term : undefined,
      hasOlderMember: () => this.#identity.olderMembers.size > 0,
      clocks: () => {
        const others = this.#otherVoters();
        // A voter that has never been heard from may need an older format.
        const isEarly = this.#ticks < this.#ledAtTick + FIRST_CONTACT_TICKS;
        if (isEarly && !others.every((id) => this.#heardAt.has(id))) return undefined;

        const clocks = [this.#clock.now(), ...this.#peerClocks.read(others)];
        return 2 * clocks.length > others.length + 1 ? clocks : undefined;
      },
    });
  }

  /** A voter learns of its removal when it campaigns. A learner would just hear no more. */
  #mayHaveMissedRemoval(): boolean {
    if (this.#hasQuorum() || this.#identity.isRemoved) return false;
    return this.#replica.position.confState.learners.includes(this.id);
  }

  /** After its start a member gives the others time to reach it. One does not wait, so a cold start is quick. */
  #isListeningFirst(): boolean {
    const { core } = this.#replica;
    return this.#ticks * this.#tickMs < START_GRACE_MS && this.leader === undefined &&
      core.state === "StateFollower" && core.status().confState.voters.some((id) => id < this.id);
  }

  /** Leaves leadership to a better member: one that is preferred, or any if this one cannot write. */
  #seekBetterLeader(): void {
    const canWrite = this.diskError === undefined;
    if (canWrite && this.#isPreferredLeader(this.id)) return;
    const { core } = this.#replica;
    const { progress, confState } = core.status();
    const successor = confState.voters.find((id) =>
      id !== this.id && this.isActive(id) && progress.get(id)!.match >= this.#handoverIndex &&
      (!canWrite || this.#isPreferredLeader(id))
    );
    this.#handoverIndex = this.#replica.applied;
    if (successor !== undefined) core.transferLeadership(successor);
  }

  #isPreferredLeader(id: MemberId): boolean {
    let isPreferred = true;
    const { isPreferredLeader: ask = () => true } = this.#options;
    this.#call("isPreferredLeader", () => isPreferred = ask(id));
    return isPreferred;
  }

  get #electionTicks(): number {
    return Math.round((this.#options.electionMs ?? 150) / this.#tickMs);
  }

  get #tickMs(): number {
    return (this.#options.heartbeatMs ?? 50) / TICKS_PER_HEARTBEAT;
  }

  #isAlone(): boolean {
    const { voters, votersOutgoing } = this.#replica.status().confState;
    return voters.length === 1 && votersOutgoing.length === 0 && voters[0] === this.id;
  }

  #open(): Promise<void> {
    const { id, members, join, dataDir, stateMachine, snapshotEntries = 10_000 } = this.#options;
    const disk = this.#disk = this.#options.disk ?? new RealDisk();
    const { leaseReads = false, log } = this.#options;
    const { maxUncommittedBytes = 256 * 2 ** 20, memberContext = etcdMember } = this.#options;
    // A machine with its own storage only has to sync it, so it can afford to keep less of the log in memory.
    const { snapshotBytes = (this.#durable ? 8 : 64) * 2 ** 20 } = this.#options;
    const directory = dataDir === undefined ? undefined : absolutePath(dataDir);
    if (directory !== undefined) refuseUnfinished(disk, directory);
    const file = directory === undefined ? undefined : new IdentityFile(disk, directory);
    const isLogNew = directory === undefined ||
      !WriteAheadLog.exists(disk, `${directory}/member/wal`);
    if (isLogNew && !join && members.size === 1) refuseLostLog(disk, directory);
    this.#stamp = this.#attachMachine();
    return new Promise((resolve, reject) => {
      Replica.open({
        core: {
          id,
          random: (limit) => Math.floor(Math.random() * limit),
          heartbeatTicks: TICKS_PER_HEARTBEAT,
          electionTicks: this.#electionTicks,
          leaseReads,
          maxUncommittedBytes,
          maxInflightBytes: MAX_INFLIGHT_BYTES,
          ...(log && { log: (level, message) => this.#log(level, message) }),
        },
        members: join
          ? []
          : Array.from(members, ([id, address]) => ({ id, context: memberContext(id, address) })),
        store: directory === undefined ? undefined : {
          disk,
          directory,
          metadata: { memberId: id, clusterId: this.clusterId },
          segmentBytes: SEGMENT_BYTES,
          log: log && ((entry) => log({ ...entry, time: new Date(this.#clock.now()) })),
        },
        stateMachine,
        snapshotEntries,
        snapshotBytes,
        catchUpEntries: Math.min(CATCH_UP_ENTRIES, snapshotEntries),
        catchUpBytes: (this.#options.snapshotBytes ?? 2 * CATCH_UP_BYTES) / 2,
        pacer: this.#pacer,
        stamp: this.#stamp,
        send: (message) => {
          if (message.type === "MsgSnap") this.#snapshots.send(message, false);
          else this.#outbox.send(message);
        },
        // The snapshot of a durable machine is only a note, and its export is cheap.
        sendSavedSnapshot: this.#durable ? undefined : (sent) => this.#snapshots.send(sent, true),
        snapshotFailed: (error) =>
          this.#alert("error", `snapshot() has failed, trying again: ${error.message}`, error),
        failed: (error) => this.#fail(error),
        changed: () => this.#changed(),
        membersChanged: (entry, before, after) => {
          // If this is a leader that is being removed, the others can learn of the commit only now.
          this.#outbox.flush();
          this.#identity.applyChange(entry, before, after);
        },
      }, (error, replica) => {
        if (replica === undefined) return reject(error);
        this.#replica = replica;
        try {
          this.#identity = this.#openIdentity(file, isLogNew);
          resolve();
        } catch (error) {
          replica.stop();
          reject(error);
        }
      });
    });
  }

  #openIdentity(file: IdentityFile | undefined, isLogNew: boolean): Identity {
    const host: IdentityHost = {
      id: this.id,
      file,
      randomId: () => randomBytes(8).readBigUInt64BE() | 1n,
      isFresh: () => this.term === 0,
      hasQuorum: () => this.#hasQuorum(),
      confState: () => this.#replica.status().confState,
      ticks: () => this.#ticks,
      recentTicks: 2 * this.#electionTicks,
      changed: () => this.#rosterChanged(),
      logError: (message) => this.#log("error", message),
      alert: (message) => this.#alert("error", message),
      stop: (error) => this.#fail(error),
    };
    return new Identity(host, this.#replica.storage, isLogNew);
  }

  /** The members in the options and in the log, without those that were removed. */
  #knownMembers(): Set<MemberId> {
    const { seats } = this.#identity.roster;
    const listed = [...this.#options.members.keys()].filter((id) => !seats.get(id)?.isRemoved);
    return new Set([this.id, ...listed, ...membersOf(this.#replica.status().confState)]);
  }

  #rosterChanged(): void {
    this.#addressBook.follow(this.#identity.roster);

    const { isRemoved } = this.#identity;
    if (isRemoved !== this.#wasRemoved) this.#announceStatus();
    // A new member that reuses an id is told of its predecessor's removal.
    if (isRemoved && !this.#wasRemoved && this.term > 0) {
      const message = "the member has been removed from its cluster";
      if (this.#options.onStatus === undefined) this.#alert("warn", message);
      else this.#log("warn", message);
    }
    this.#wasRemoved = isRemoved;
    if (!isRemoved) return;

    for (const wake of this.#leaderWaiters) wake();
    this.#leaderWaiters.clear();
  }

  /** Asks the other members for their rosters. */
  #greetAll(): void {
    for (const id of this.#knownMembers()) if (id !== this.id) this.#greet(id);
  }

  #greet(id: MemberId): void {
    this.#transport.send(id, encodeGreeting(this.#identity.stamp, "question"));
  }

  #sendRoster(to: MemberId): void {
    const purpose = this.#hasQuorum() ? "reply with quorum" : "reply";
    this.#transport.send(to, encodeGreeting(this.#identity.stamp, purpose));
  }

  #fail(error: Error): void {
    if (this.#closed) return;
    const message = `the member has stopped: ${error.message}${this.#replica.failedAt}`;
    // Until the timer runs, `start()` rejects with the error.
    const isStarted = this.#timer !== undefined;
    if (this.#isWatched || !isStarted) this.#log("error", message);
    else this.#alert("error", message, error);

    this.#failure = error;
    this.#stop();
    if (isStarted) this.#announceStatus();
  }

  #log(level: NodeLogEntry["level"], message: string): void {
    this.#options.log?.(logEntry(level, message, {}, this.#clock));
  }

  /** Logs a problem that would otherwise go unnoticed: to standard error, if there is no `log`. */
  #alert(level: NodeLogEntry["level"], message: string, error?: Error): void {
    if (this.#options.log !== undefined) return this.#log(level, message);
    console.error(`Raft member ${this.id.toString(16)}: ${message}`, ...error ? [error] : []);
  }

  /** Calls a function of the options, whose failure only gets into the log. */
  #call(name: string, run: () => unknown): void {
    const report = (error: unknown) => this.#log("error", `${name}() has failed: ${error}`);
    callSafely(() => this.#context.run(run), report);
  }

  #changed(): void {
    const { lead } = this.#replica.core;
    this.#requests.followLeader(lead);
    if (lead === this.id) {
      this.#ledAtTick = this.#ticks;
      this.#identity.lead(this.term);
      this.#askForClocks();
    }

    if (lead !== NO_MEMBER) {
      for (const wake of this.#leaderWaiters) wake();
      this.#leaderWaiters.clear();
    }
    this.#announceStatus();
  }

  #announceStatus(): void {
    const { onStatus } = this.#options;
    if (onStatus === undefined) return;

    // Of the calls that are due when the member stops, only the one that tells of that is made.
    const tellsOfStop = this.#closed && this.#failure !== undefined;
    microtask(() => {
      if (tellsOfStop || !this.#closed) this.#call("onStatus", () => onStatus(this.status()));
    });
  }

  /** Lets the replica work after this turn of the event loop, for all that has come up in it. */
  #flush(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    // The work is that of many callers, and belongs to the trace of none.
    outsideTrace(this.#scheduleFlush);
  }

  readonly #flushSoon = (): void => microtask(() => this.#replica.flush());

  readonly #scheduleFlush = (): void =>
    immediate(() => {
      this.#flushing = false;
      this.#replica.flush();
    });

  /**
   * Describes the member at this moment.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * await node.readIndex();
   * assertEquals(node.status().role, "leader");
   * ```
   */
  status(): NodeStatus {
    const { core, applied } = this.#replica;
    const { state, term, commit, lastIndex, confState, progress } = core.status();
    const members = membersOf(confState);
    return {
      id: this.id,
      state: this.#state,
      error: this.#failure,
      role: this.#closed ? "follower" : ROLES[state],
      leader: this.leader,
      term,
      commit,
      applied,
      lastIndex,
      snapshotIndex: this.#replica.storage.snapshot()!.index,
      members: confState,
      addresses: new Map([...this.#addressBook.addresses].filter(([id]) => members.includes(id))),
      progress: new Map(this.#closed ? [] : Array.from(progress, ([id, { match }]) => [id, match])),
      diskError: this.diskError,
    };
  }

  get #state(): NodeStatus["state"] {
    if (this.#failure !== undefined) return "stopped";
    if (this.#closed) return "closed";
    return this.#identity.isRemoved ? "removed" : "running";
  }

  /**
   * Resolves to the leader's id as soon as this member knows one. Rejects with a `RaftError`:
   * `no_leader` after `timeoutMs`, `closed` or `removed`.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = { apply: () => [], snapshot: () => new Uint8Array(), restore() {} };
   * const members = new Map([[1n, ""]]);
   * const transport = new MemoryNetwork().transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * assertEquals(await node.waitForLeader(), 1n);
   * ```
   */
  async waitForLeader(options: OperationOptions = {}): Promise<MemberId> {
    options = checkOptions("RaftNode.waitForLeader()", options, OPERATION_RULES, POLICY);
    this.#assertOpen();
    this.#assertMember();
    using deadline = this.#explained("RaftNode.waitForLeader()", this.#deadline(options));
    return await this.#findLeader(deadline);
  }

  /**
   * Resolves when a member, such as a new learner, has applied all that was committed before the
   * call. Any member can wait for any other. `timeoutMs` is 60,000 by default.
   *
   * Rejects with a `RaftError`: `invalid_argument` if the id is not a member's, `timeout`,
   * `no_leader`, `closed` or `removed`.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = { apply: () => [], snapshot: () => new Uint8Array(), restore() {} };
   * const members = new Map([[1n, ""]]);
   * const transport = new MemoryNetwork().transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * const { index } = await node.propose(Uint8Array.of(7));
   * await node.waitForCatchUp(1n);
   * assertEquals(node.status().applied, index);
   * ```
   */
  async waitForCatchUp(id: MemberId, options: OperationOptions = {}): Promise<void> {
    checkValue("RaftNode.waitForCatchUp()", "id", id, MEMBER_ID, POLICY);
    using deadline = this.#longDeadline("RaftNode.waitForCatchUp()", options);
    const index = await this.#read(deadline);
    this.#appliedBy.delete(id);
    if (id !== this.id) {
      deadline.progress = () => describeCatchUp(id, this.#appliedBy.get(id), index);
    }

    for (let ticks = 0; id !== this.id && (this.#appliedBy.get(id) ?? 0) < index; ticks++) {
      this.#assertOpen();
      this.#assertMember();
      if (!membersOf(this.#replica.position.confState).includes(id)) {
        const reason = `Cannot wait for ${id.toString(16)}: it is not a member`;
        throw new RaftError("invalid_argument", reason);
      }
      if (ticks % TICKS_PER_HEARTBEAT === 0) this.#transport.send(id, encodeProbe());
      await this.#pause(deadline, "timeout");
    }
  }

  /**
   * Saves a snapshot of all that this member has applied, so that a restart replays none of it.
   * From then on it sends the snapshot, and not those entries, to any member that lacks them.
   * A leader whose last snapshot blocked it for about `electionMs` hands over first. `timeoutMs` is
   * 60,000 by default.
   *
   * Rejects with the error of the state machine's `snapshot()`, or with a `RaftError`: `disk`,
   * `timeout` or `closed`.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = { apply: () => [], snapshot: () => new Uint8Array(), restore() {} };
   * const members = new Map([[1n, ""]]);
   * const transport = new MemoryNetwork().transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * const { index } = await node.propose(Uint8Array.of(7));
   * assertEquals((await node.snapshot()).index, index);
   * ```
   */
  async snapshot(options: OperationOptions = {}): Promise<SnapshotPosition> {
    using deadline = this.#longDeadline("RaftNode.snapshot()", options);
    const position = await this.#snapshot(deadline);
    this.#replica.dropEntries(position.index);
    return position;
  }

  #snapshot(deadline: Deadline): Promise<SnapshotPosition> {
    deadline.progress = () => {
      const { applied, snapshotIndex, diskError } = this.status();
      const cause = diskError === undefined ? "" : `. It cannot write: ${diskError.message}`;
      return `it has applied entry ${applied}, and its newest saved snapshot is of entry ` +
        `${snapshotIndex}${cause}`;
    };
    return deadline.wait<SnapshotPosition>((settled) => {
      // The caller may be the state machine itself, in the middle of a batch.
      microtask(() => this.#replica.snapshot((error, at) => settled(error as RaftError, at)));
    }, "timeout");
  }

  /**
   * Returns a backup with all that was committed before the call, for {@linkcode restoreBackup}.
   * It needs a quorum, but no room on the member's disk. Read the stream to its end, or cancel it. `timeoutMs` is 60,000 by default,
   * and does not cover the reading.
   *
   * Rejects like {@linkcode readIndex} and {@linkcode snapshot}.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   *
   * const stateMachine = { apply: () => [], snapshot: () => new Uint8Array(), restore() {} };
   * const members = new Map([[1n, ""]]);
   * const transport = new MemoryNetwork().transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * await Deno.writeFile(await Deno.makeTempFile(), await node.backup());
   * ```
   */
  async backup(options: OperationOptions = {}): Promise<ReadableStream<Uint8Array>> {
    using deadline = this.#longDeadline("RaftNode.backup()", options);
    await this.#read(deadline);
    if (this.#durable === undefined && await this.#trySnapshot(deadline)) {
      const newest = this.#replica.storage.snapshot()!;
      const data = await this.#replica.readSnapshot(newest);
      return encodeBackup({ ...newest, isDurable: false }, chunksOf(data));
    }

    this.#assertOpen();
    const header = { ...this.#replica.position, isDurable: this.#durable !== undefined };
    return encodeBackup(header, await exportState(this.#options.stateMachine, this.#replica));
  }

  /** Saves a snapshot, for which a slow leader first hands over. Returns false if the disk has no room for it. */
  async #trySnapshot(deadline: Deadline): Promise<boolean> {
    if (this.diskError !== undefined) return false;
    try {
      await this.#snapshot(deadline);
      return true;
    } catch (error) {
      if (error instanceof RaftError && error.code === "disk") return false;
      throw error;
    }
  }

  #longDeadline(owner: string, options: OperationOptions): Deadline {
    options = checkOptions(owner, options, OPERATION_RULES, POLICY);
    this.#assertOpen();
    const timeoutMs = options.timeoutMs ?? LONG_TIMEOUT_MS;
    return this.#explained(owner, this.#deadline({ ...options, timeoutMs }));
  }

  /** Makes a timeout name the operation and this member. Later steps replace the `progress`. */
  #explained(owner: string, deadline: Deadline): Deadline {
    deadline.subject = `${owner} on member ${this.id.toString(16)}`;
    deadline.progress = () => {
      const { leader, applied } = this.status();
      const view = leader === undefined
        ? "it knows no leader"
        : `it waits for leader ${leader.toString(16)}`;
      return `${view}, and has applied entry ${applied}`;
    };
    return deadline;
  }

  /**
   * Appends data to the replicated log. Resolves when a majority has it on disk and this member's state
   * machine has applied it. The data is copied, so the caller may reuse the array at once.
   *
   * Rejects with a `RaftError`: `outcome_unknown` where it may or may not be committed later. After
   * `no_leader`, `timeout`, `too_large`, `closed` and `removed` it certainly is not in the log.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * assertEquals((await node.propose(Uint8Array.of(7, 7))).result, 2);
   * ```
   */
  async propose(data: Uint8Array, options: ProposeOptions = {}): Promise<Outcome<Result>> {
    options = checkOptions("RaftNode.propose()", options, PROPOSE_RULES, POLICY);
    const { maxProposalBytes = 16 * 2 ** 20 } = this.#options;
    if (!(data instanceof Uint8Array) || data.length === 0) {
      throw new RaftError("invalid_argument", "A proposal must be a Uint8Array with some bytes");
    }
    if (data.length > maxProposalBytes) {
      const reason = `A proposal of ${data.length} bytes; the limit is ${maxProposalBytes}`;
      throw new RaftError("too_large", reason);
    }
    if (options.copy !== false) data = new Uint8Array(data);
    using deadline = this.#deadline(options);
    return await this.#propose("EntryNormal", data, deadline, options.leaderTerm);
  }

  /**
   * Makes a member that was started with `join` a voter: adds it as a learner, waits until it has
   * caught up, and promotes it. A repeated call does only the steps that are left, and none for a
   * voter. `address` is needed on a real network, and counts only for an id that is not a member yet.
   * `timeoutMs` is 60,000 by default.
   *
   * Rejects like {@linkcode changeMembership} and {@linkcode waitForCatchUp}.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = { apply: () => [], snapshot: () => new Uint8Array(), restore() {} };
   * const members = new Map([[1n, ""]]);
   * const transport = new MemoryNetwork().transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * await node.addMember(1n);
   * assertEquals(node.status().members.voters, [1n]);
   * ```
   */
  async addMember(id: MemberId, address?: string, options: OperationOptions = {}): Promise<void> {
    checkValue("RaftNode.addMember()", "id", id, MEMBER_ID, POLICY);
    options = checkOptions("RaftNode.addMember()", options, OPERATION_RULES, POLICY);
    const endMs = this.#clock.monotonic() + (options.timeoutMs ?? LONG_TIMEOUT_MS);
    const rest = () => ({ ...options, timeoutMs: Math.max(1, endMs - this.#clock.monotonic()) });

    await addMember(
      {
        readMembers: () => this.readIndex(rest()).then(() => this.#replica.position.confState),
        change: (change) => this.changeMembership([change], rest()),
        waitForCatchUp: () => this.waitForCatchUp(id, rest()),
      },
      id,
      address,
    );
  }

  /**
   * Adds, promotes and removes members. Several changes take effect together. Give a new member its `address`,
   * and start it with `join`. `ConfChangeUpdateNode` with an `address` moves a member.
   * `ConfChangeAddLearnerNode` demotes a voter, so add members with {@linkcode addMember}.
   *
   * Resolves once the old configuration is no longer needed, so you can then stop the removed
   * members. With several changes, that needs a majority of the old voters and a majority of the
   * new ones.
   *
   * Rejects like {@linkcode propose}; with `invalid_argument` for an unknown type, an id out of
   * range, a malformed address or a new voter whose address the transport lacks; and with
   * `invalid_change` where the change does not fit. That includes a voter at the address of another
   * running member, and the removal or update of an id that never was a member.
   *
   * Start new voters first. After `outcome_unknown`, keep the old voters running until
   * `status().members` shows the new `voters` and no `votersOutgoing`.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * await node.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }]);
   * assertEquals(node.status().members.learners, [2n]);
   * ```
   */
  async changeMembership(
    changes: readonly MemberChange[],
    options: OperationOptions & {
      /** Bytes of your own that are stored with the change. @default {none} */
      context?: Uint8Array;
    } = {},
  ): Promise<Position> {
    options = checkOptions("RaftNode.changeMembership()", options, MEMBERSHIP_RULES, POLICY);
    const { context = NO_BYTES, leaderTerm }: ProposeOptions & { context?: Uint8Array } = options;
    changes = readChanges(changes);
    for (const change of changes) {
      assertReachable(change, this.id, this.#addressBook, this.#transport);
    }

    const { type, data } = entryOf(changes, context);
    using deadline = this.#deadline(options);
    const checking = checkChange(changes, {
      confState: () => this.#replica.position.confState,
      // A transport of the program's own may reach several members through one address.
      addresses: () =>
        this.#transport instanceof RpcTransport ? this.#addressBook.addresses : new Map(),
      wasRemoved: (id) => this.#identity.roster.seats.get(id)?.isRemoved ?? false,
      catchUp: () => this.#read(deadline),
      isRunning: (id) => this.#isRunning(id, deadline),
    });
    if (checking !== undefined) await checking;

    const { index, term } = await this.#propose(type, data, deadline, leaderTerm);
    while (!isSettled(this.#replica, this.#identity)) {
      if (this.#identity.isRemoved) this.#greetAll();
      await this.#pause(deadline, "outcome_unknown");
      if (this.#closed) throw inDoubt(this.#closedError());
    }
    return { index, term };
  }

  /** Whether a member answers within the longest election timeout. */
  async #isRunning(id: MemberId, deadline: Deadline): Promise<boolean> {
    if (id === this.id) return true;

    const askedAt = this.#ticks;
    for (let ticks = 0; ticks <= 2 * this.#electionTicks && !this.#closed; ticks++) {
      if ((this.#heardAt.get(id) ?? -Infinity) > askedAt) return true;
      if (ticks % TICKS_PER_HEARTBEAT === 0) this.#greet(id);
      await this.#pause(deadline, "timeout");
    }
    return false;
  }

  #deadline(options: OperationOptions): Deadline {
    return new Deadline(options, this.#deadlines, this.#clock.monotonic());
  }

  /** Waits for the length of a tick, or until the member stops. */
  #pause(deadline: Deadline, lateCode: LateCode): Promise<void> {
    return deadline.wait<void>((settled) => {
      const end = () => {
        timer.cancel();
        this.#pauses.delete(end);
        settled(undefined);
      };
      const timer = systemClock.after(this.#tickMs, end);
      this.#pauses.add(end);
    }, lateCode);
  }

  async #propose(
    type: EntryType,
    data: Uint8Array,
    deadline: Deadline,
    leaderTerm?: number,
  ): Promise<Outcome<Result>> {
    for (;;) {
      this.#assertMember();
      if (this.#failure !== undefined) throw this.#closedError();
      if (leaderTerm !== undefined && (leaderTerm !== this.term || this.leader !== this.id)) {
        throw new RaftError("no_leader", `This member does not lead in term ${leaderTerm}`);
      }
      const leader = this.leader ?? await this.#findLeader(deadline);
      try {
        return await (leader === this.id
          ? this.#append(type, data, deadline)
          : this.#requests.propose(leader, type, data, deadline));
      } catch (error) {
        // Only what is certainly not in the log is tried again.
        if (!(error instanceof RaftError) || error.code !== "proposal_dropped") throw error;
        await this.#pause(deadline, "timeout");
      }
    }
  }

  #append(type: EntryType, data: Uint8Array, deadline: Deadline): Promise<Outcome<Result>> {
    return deadline.wait((settled) => {
      if (!this.reserve(data.length)) return settled(diskFullError());
      this.#replica.propose({ type, data }, (error, position) => {
        if (position === undefined) settled(error);
        else this.#replica.await(position, settled);
      });
      // While proposals come one after another, waiting for company only adds a turn of the event loop.
      const { committed, lastIndex } = this.#replica.core;
      const isIdle = !this.#flushing && committed === lastIndex;
      if (isIdle && this.#proposalsSinceIdle === 1) outsideTrace(this.#flushSoon);
      this.#proposalsSinceIdle = isIdle ? 1 : this.#proposalsSinceIdle + 1;
      this.#flush();
    }, "outcome_unknown");
  }

  async #findLeader(deadline: Deadline): Promise<MemberId> {
    while (this.#replica.core.lead === NO_MEMBER) {
      this.#assertOpen();
      this.#assertMember();
      await deadline.wait<void>((settled) => {
        this.#leaderWaiters.add(() => settled(undefined));
      }, "no_leader");
    }
    this.#assertOpen();
    return this.#replica.core.lead;
  }

  #assertOpen(): void {
    if (this.#closed) throw this.#closedError();
  }

  #closedError(): RaftError {
    const cause = this.#failure;
    if (cause === undefined) return new RaftError("closed", "The node is closed");
    const reason = `The member has stopped: ${cause.message}${this.#replica?.failedAt ?? ""}`;
    return new RaftError("closed", reason, { cause });
  }

  #assertMember(): void {
    if (this.#identity.isRemoved) throw removedError(this.id);
  }

  /**
   * Resolves when this member's state machine has all that was committed before the call, so that
   * reads of it are linearizable. Returns the log index up to which the state is current.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * const { index } = await node.propose(Uint8Array.of(7));
   * assertEquals(await node.readIndex(), index);
   * ```
   */
  async readIndex(options: ReadOptions = {}): Promise<number> {
    options = checkOptions("RaftNode.readIndex()", options, READ_RULES, POLICY);
    this.#assertOpen();
    this.#assertMember();
    const now = this.#clock.monotonic();
    if (now - this.#freshAt < (options.maxStalenessMs ?? 0)) return this.#replica.applied;
    using deadline = new Deadline(options, this.#deadlines, now);
    const index = await this.#read(deadline);
    this.#freshAt = Math.max(this.#freshAt, now);
    return index;
  }

  #read(deadline: Deadline): Promise<number> {
    this.#assertOpen();
    this.#assertMember();
    return deadline.wait<number>((settled) => {
      this.#replica.read(settled);
      this.#flush();
    }, this.#replica.core.lead === NO_MEMBER ? "no_leader" : "timeout");
  }

  /** Sends bytes to a member, by default the leader, and gives the answer of its `onRequest`. */
  async ask(
    data: Uint8Array,
    options: OperationOptions & {
      /** The member to ask. @default {the leader} */
      to?: MemberId;
    } = {},
  ): Promise<Uint8Array> {
    options = checkOptions("RaftNode.ask()", options, ASK_RULES, POLICY);
    data = new Uint8Array(checkValue("RaftNode.ask()", "data", data, "bytes", POLICY));
    using deadline = this.#deadline(options);
    const to = options.to ?? await this.#findLeader(deadline);
    if (to === this.id) return await this.#responder.answer(data, this.id);
    return await this.#requests.ask(to, data, deadline);
  }

  #unreachable(to: MemberId, unsent: readonly Uint8Array[]): void {
    if (this.#closed) return;
    this.#requests.unreachable(to, unsent);
    this.#replica.core.reportUnreachable(to);
    this.#flush();
  }

  #receive(from: MemberId, bytes: Uint8Array): void {
    if (this.#closed) return;
    let frame: Frame;
    let isAdmitted: boolean;
    try {
      frame = decodeFrame(bytes);
      isAdmitted = this.#identity.admits(from, rosterOf(frame));
    } catch (error) {
      this.#log(
        "warn",
        `member ${from.toString(16)} sent an invalid frame: ${(error as Error).message}`,
      );
      return;
    }
    // A member that is ignored learns why from the roster. So does one that was removed, when it campaigns.
    const needsRoster = frame.kind === "greeting"
      ? frame.purpose === "question"
      : !isAdmitted || frame.kind === "message" && frame.message.type === "MsgPreVote" &&
          this.#identity.roster.seats.get(from)?.isRemoved;
    if (needsRoster) this.#sendRoster(from);
    if (!isAdmitted) {
      const hasQuorum = frame.kind === "greeting" && frame.purpose === "reply with quorum";
      if (hasQuorum && this.#knownMembers().has(from)) {
        this.#identity.yieldTo(from);
        this.#identity.refuseSplit(from, this.#options.members.keys());
      }
      if (frame.kind !== "request") return;
      // It may be back on the right directory, and its next message will show that.
      const error = new RaftError("proposal_dropped", "The member's history is in dispute");
      return this.#transport.send(from, encodeError(frame.id, error));
    }
    this.#heardAt.set(from, this.#ticks);
    switch (frame.kind) {
      case "message":
        // Whoever connects speaks for itself only. A snapshot would lack its data here.
        if (
          frame.message.from === from && frame.message.to === this.id && !frame.message.snapshot
        ) {
          this.#replica.step(frame.message);
        }
        return;
      case "probe":
        return this.#transport.send(from, encodeProgress(this.#replica.applied, this.#clock.now()));
      case "progress":
        if (frame.nowMs !== undefined) this.#peerClocks.record(from, frame.nowMs);
        return void this.#appliedBy.set(from, frame.applied);
      case "response":
        return this.#requests.settle(frame.id, undefined, frame.data);
      case "error":
        return this.#requests.settle(frame.id, frame.error);
      case "request":
        return this.#responder.serve(from, frame.id, frame.purpose, frame.data);
    }
  }

  /**
   * Sets another member's address, or forgets it for `undefined`. The change is neither replicated
   * nor kept after a restart.
   */
  setAddress(id: MemberId, address: string | undefined): void {
    this.#addressBook.set(id, address);
  }

  /**
   * Hands leadership to another member, and resolves when it leads. Rejects with a `RaftError`:
   * `no_leader` where this member does not lead, `invalid_argument` where the other is not a voter,
   * `timeout` where it did not take over.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = { apply: () => [], snapshot: () => new Uint8Array(), restore() {} };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""], [2n, ""]]);
   * const start = (id: bigint) =>
   *   RaftNode.start({ id, members, stateMachine, transport: network.transport(id) });
   * await using first = await start(1n);
   * await using second = await start(2n);
   * await first.readIndex();
   *
   * const [leader, next] = first.leader === 1n ? [first, second] : [second, first];
   * await leader.transferLeadership(next.id);
   * assertEquals(leader.leader, next.id);
   * ```
   */
  async transferLeadership(to: MemberId, options: OperationOptions = {}): Promise<void> {
    checkValue("RaftNode.transferLeadership()", "to", to, MEMBER_ID, POLICY);
    options = checkOptions("RaftNode.transferLeadership()", options, OPERATION_RULES, POLICY);
    if (this.#failure !== undefined) throw this.#closedError();
    using deadline = this.#deadline(options);
    const { core } = this.#replica;
    if (core.state !== "StateLeader") {
      throw new RaftError("no_leader", "Only the leader can hand leadership over");
    }
    if (!Membership.from(core.status().confState).isVoter(to)) {
      const reason = `Cannot hand leadership to member ${to.toString(16)}: it is not a voter`;
      throw new RaftError("invalid_argument", reason);
    }

    core.transferLeadership(to);
    this.#flush();
    while (core.lead !== to) {
      this.#assertOpen();
      await deadline.wait<void>((settled) => {
        this.#leaderWaiters.add(() => settled(undefined));
      }, "timeout");
    }
  }

  /**
   * @internal The first step of {@linkcode close}, for an owner that has work to do between the two. Returns undefined
   * if there is nothing to wait for.
   */
  resign(): Promise<void> | undefined {
    if (this.#closed || this.#resigning !== undefined) return this.#resigning;

    const host = this.#handoverHost();
    if (successorOf(host) !== undefined) this.#resigning = handOver(host);
    // A leader that has just removed itself lets the news of that leave.
    else if (this.#identity.isRemoved) {
      this.#resigning = sleep(Math.min(host.heartbeatMs, host.timeoutMs));
    }
    return this.#resigning;
  }

  #handoverHost(): HandoverHost {
    const { heartbeatMs = 50, electionMs = 150 } = this.#options;
    return {
      status: () => this.#replica.status(),
      isActive: (id) => this.isActive(id),
      isPreferredLeader: (id) => this.#isPreferredLeader(id),
      transferLeadership: (to) => {
        this.#replica.core.transferLeadership(to);
        this.#flush();
      },
      forwardedCount: () => this.#responder.forwardedCount,
      signal: this.#closing.signal,
      heartbeatMs,
      timeoutMs: Math.min(2 * electionMs, MAX_HANDOVER_MS),
    };
  }

  /**
   * Stops the member. A leader first hands over to another voter, and waits for that for at most twice
   * `electionMs`, or five seconds. Pending proposals that may be in a log then reject with
   * `outcome_unknown`, and other operations with `closed`.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * const node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * assertEquals((await node.propose(Uint8Array.of(7, 7))).result, 2);
   * await node.close();
   * ```
   */
  async close(): Promise<void> {
    const resigning = this.resign();
    if (resigning !== undefined) await resigning;
    await this.#stop();
  }

  async #stop(): Promise<void> {
    if (this.#closed) return await this.#finish.promise.catch(() => {});
    this.#closed = true;
    this.#timer?.cancel();
    const reason = this.#closedError();
    this.#requests.close(reason);
    for (const wake of this.#leaderWaiters) wake();
    this.#closing.abort(reason);
    for (const end of this.#pauses) end();
    // There is none after a start that failed.
    this.#replica?.stop(reason);
    this.#outbox.flush();
    await this.#transport.close();
    await this.#identity?.close();
    await this.#snapshots.idle();
    try {
      await this.#durable?.close();
    } catch (error) {
      this.#failure ??= error as Error;
    }
    await this.#disk?.idle?.();
    if (this.#failure === undefined) this.#finish.resolve();
    else this.#finish.reject(this.#failure);
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** Nobody else can tell a member that is alone that it once had a log. */
function refuseLostLog(disk: Disk, directory: string | undefined): void {
  if (directory === undefined || !disk.list(`${directory}/member`).includes("identity")) return;
  // The inventory names the segment.
  if (disk.list(`${directory}/member/wal`).includes(INVENTORY_FILE)) return;
  throw new RaftError("corrupted", `Cannot read ${directory}/member/wal: the log is missing`);
}

function describeCatchUp(id: MemberId, applied: number | undefined, index: number): string {
  const member = `member ${id.toString(16)}`;
  if (applied !== undefined) return `${member} has applied entry ${applied} of ${index}`;
  return `${member} has not said whether it has applied entry ${index}. It is down, or ` +
    "cannot be reached";
}

const ROLES = {
  StateLeader: "leader",
  StateFollower: "follower",
  StatePreCandidate: "pre_candidate",
  StateCandidate: "candidate",
} as const;
