import { statfsSync } from "node:fs";
import { concat } from "@std/bytes";
import { resolve } from "@std/path";
import { bindContext } from "../../_internal/async_context.ts";
import { type FileSystem, RealFileSystem } from "../../_internal/disk/file_system.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { hostnameOf } from "../../_internal/net/address.ts";
import { CLIENT_TLS_RULES, type ClientTls } from "../../_internal/net/dial.ts";
import { listen, type Listener } from "../../_internal/net/listen.ts";
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { type Clock, microtask, systemClock, type Timer } from "../../_internal/time.ts";
import {
  BrokerLogError,
  type CallHandler,
  groupOf,
  LogReplica,
  LogStore,
  type Replication,
  type WritableLog,
} from "../broker/log/mod.ts";
import { RaftError } from "../../raft/internal.ts";
import {
  CallError,
  type Channel,
  FIRST_POSITION,
  firstMembers,
  type Greeting,
  type GroupMachine,
  type IncomingSnapshot,
  jsonBytes,
  MAX_STORE,
  MultiRaft,
  type Network,
  parseJson,
  Peers,
  realRuntime,
  type Runtime,
  SNAPSHOT_METHOD,
  TcpNetwork,
} from "../multi_raft/internal.ts";
import { Handshakes } from "./_handshakes.ts";
import { groupIdOf, type GroupOwner, LogGroup, type SnapshotHeader } from "./_log_group.ts";
import {
  type MemberFile,
  openMemberFile,
  saveMemberFile,
  type StoredGroup,
} from "./_member_file.ts";

/** Options of {@linkcode RaftReplication.start}. */
export interface RaftReplicationOptions {
  /** This broker's id, one of those in `peers`. */
  id: number;
  /** The `host:port` at which each broker, this one too, hears from the others. The ids are for good. */
  peers: Readonly<Record<number, string>>;
  /** The brokers prove to each other that they know it. */
  secret: string;
  /** This broker's data folder. */
  path: string;
  /** Takes the place of a broker whose folder is lost: `path` is a fresh copy of another's. See the manual. */
  fromCopy?: boolean | undefined;
  /** The address to listen on. Default: this broker's host in `peers`. */
  hostname?: string | undefined;
  /** Encrypts the traffic between brokers: this one's certificate, and the authorities of the others. */
  tls?: (ClientTls & { cert: string; key: string }) | undefined;
  /** The interval of heartbeats. A silent leader is replaced after ten. Default: 100. */
  tickMs?: number | undefined;
  /** How much of Raft's log is kept. A broker that falls further behind copies segments. Default: 256 MiB. */
  logBytes?: number | undefined;
  /** Gives records their timestamps. Elections keep real time. */
  clock?: Clock | undefined;
  /** Hears of refused brokers and torn tails. */
  log?: Log | undefined;
}

const RULES = {
  id: integer(0, MAX_STORE - 1),
  peers: "object",
  secret: "string",
  path: "string",
  fromCopy: "boolean",
  hostname: "string",
  tls: "object",
  tickMs: "positive",
  logBytes: "positive",
  clock: "clock",
  log: "log",
} as const;
const [SERVICE_METHOD, PIECE_METHOD] = [1, 2];
/** A call may wait for records, or for the members of a group. */
const CALL_MS = 300_000;
const PIECE_MS = 10_000;
/** Both stay clear of the limits at which Raft would drop a proposal. */
const MAX_PROPOSED_BYTES = 2 ** 25;
const MAX_BATCH_BYTES = 2 ** 24 + 2 ** 20;
/** Raft cannot go on once a write has failed, so records are refused before the disk is full. */
const RESERVED_BYTES = 2 ** 27;
const DISK_CHECK_MS = 500;

/** Raft counts its stores from 1, and Kafka its brokers from 0. */
const storeOf = (broker: number): number => broker + 1;

type Introduction = Greeting & Pick<MemberFile, "folders">;

/** The machine that a broker runs on, which a simulator replaces. */
interface Surroundings {
  readonly disk: FileSystem;
  readonly runtime: Runtime;
  readonly network: Network & { close?(): Promise<void> };
  freeBytes(): number;
}

function freeBytesAt(path: string): number {
  try {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize;
  } catch {
    // Without the figure, the first write that fails stops the broker.
    return Infinity;
  }
}

function addressOf(text: unknown): { hostname: string; port: number } {
  const url = typeof text === "string" ? URL.parse(`tcp://${text}`) : null;
  if (url?.port) return { hostname: hostnameOf(url), port: Number(url.port) };
  throw new TypeError(`Cannot use RaftReplication.start(): the peer "${text}" is not HOST:PORT`);
}

/** Replicates a broker's logs to a fixed set of brokers, with a Raft group for each group of logs. */
export class RaftReplication implements Replication, AsyncDisposable {
  /** This broker's copies of the logs. */
  readonly store: LogStore;
  /** This broker's id. */
  readonly self: number;
  /** The ids of all brokers. */
  readonly members: readonly number[];
  /** Resolves when it has been closed, and rejects if it has stopped because its disk has failed. */
  readonly finished: Promise<void>;
  readonly #options: RaftReplicationOptions;
  readonly #surroundings: Surroundings;
  readonly #file: MemberFile;
  readonly #greeting: Introduction;
  readonly #peers: Peers;
  readonly #raft: MultiRaft;
  readonly #owner: GroupOwner;
  readonly #groups = new Map<string, LogGroup>();
  readonly #handlers = new Map<string, CallHandler>();
  readonly #listeners = new Set<(group: string) => void>();
  readonly #end = Promise.withResolvers<void>();
  readonly #timer: Timer;
  #listener: Listener | undefined;
  #syncing: Promise<void> = Promise.resolve();
  #closed: Promise<void> | undefined;
  #isFull = false;

  private constructor(
    options: RaftReplicationOptions,
    store: LogStore,
    surroundings: Surroundings,
  ) {
    const { id, path, tickMs, logBytes, clock = systemClock } = this.#options = options;
    const { disk, runtime, network } = this.#surroundings = surroundings;
    const members = Object.keys(options.peers).map(Number);
    [this.store, this.self, this.members] = [store, id, members];
    this.finished = this.#end.promise;
    this.finished.catch(() => {});
    this.#file = openMemberFile(disk, path, {
      id,
      members,
      fromCopy: options.fromCopy ?? false,
    }, store.names().length > 0);
    this.#owner = {
      self: id,
      store,
      clock,
      timers: runtime.clock,
      proposedBytes: 0,
      admit: (name, sizeBytes) => this.#admit(name, sizeBytes),
      // Listeners propose, and may throw, which must not happen inside Raft.
      changed: (name) => microtask(() => this.#listeners.forEach((listener) => listener(name))),
    };
    const { folders } = this.#file;
    const address = options.peers[id]!;
    this.#greeting = { cluster: "broker", store: storeOf(id), address, isPeer: true, folders };
    this.#peers = new Peers({
      self: this.#greeting,
      network: { dial: async (...given) => this.#recognise(await network.dial(...given)) },
      runtime,
      addressOf: (store) => options.peers[store - 1],
      call: (method, request, from) => this.#answer(method, request, from.store - 1),
    });
    const application = {
      accepts: ({ header }: IncomingSnapshot) => this.#groups.has((header as SnapshotHeader).name),
      restore: this.#restore.bind(this),
      removed() {},
      sync: () => this.#sync(),
      failed: (error: unknown) => this.#fail(error),
    };
    const shared = { fileSystem: disk, peers: this.#peers, runtime, application, tickMs, logBytes };
    const mustExist = this.#file.groups.length > 0 && !options.fromCopy;
    this.#raft = new MultiRaft({ path: `${path}/raft`, ...shared, log: options.log, mustExist });
    for (const stored of this.#file.groups) this.#start(stored);
    this.#timer = runtime.clock.every(DISK_CHECK_MS, () => this.#checkDisk()).unref();
  }

  /**
   * Opens a broker's folder, and listens for the others. They need not be up yet.
   *
   * @throws {RaftError} `invalid_argument` if the folder is another broker's; `corrupted` if it has lost data.
   */
  static async start(options: RaftReplicationOptions): Promise<RaftReplication> {
    const owner = "RaftReplication.start()";
    options = checkOptions(owner, options, RULES, { required: ["id", "peers", "secret", "path"] });
    const tls = checkOptions(owner, options.tls, CLIENT_TLS_RULES, {
      required: options.tls ? ["cert", "key"] : [],
    });
    const members = Object.keys(options.peers).map((id) =>
      checkValue(owner, "peers", +id, RULES.id)
    );
    Object.values(options.peers).forEach(addressOf);
    if (!members.includes(options.id)) {
      throw new TypeError(`Cannot use ${owner}: "peers" lacks the id ${options.id}`);
    }
    const { clock, log } = options;
    const path = resolve(options.path);
    // Raft's log is what makes a record durable.
    const store = LogStore.open(path, { sync: "never", clock, log, isReplica: true });
    let replication: RaftReplication | undefined;
    try {
      const handshakes = new Handshakes(
        new TcpNetwork({ secret: options.secret, tls: options.tls }),
      );
      const made = replication = new RaftReplication({ ...options, path }, store, {
        disk: new RealFileSystem(),
        runtime: realRuntime(),
        network: handshakes,
        freeBytes: () => freeBytesAt(path),
      });
      const own = addressOf(options.peers[options.id]);
      const { hostname = own.hostname } = options;
      const place = { ...own, hostname, tls: tls && { cert: tls.cert, key: tls.key } };
      made.#listener = await listen(place, (stream) => {
        handshakes.accept(stream, made.#greeting).then((channel) => made.#adopt(channel)).catch(
          () => {},
        );
      });
      return made;
    } catch (error) {
      await (replication ?? store).close();
      if (!(error instanceof RaftError) || error.code !== "corrupted") throw error;
      throw new RaftError("corrupted", `${error.message}. ${store.advice}`, { cause: error });
    }
  }

  /** @internal Starts a broker on a simulated machine, and returns it with what takes its connections. */
  static startOn(
    options: RaftReplicationOptions,
    store: LogStore,
    surroundings: Surroundings,
  ): { replication: RaftReplication; greeting: Greeting; adopt(channel: Channel): void } {
    const replication = new RaftReplication(options, store, surroundings);
    return {
      replication,
      greeting: replication.#greeting,
      adopt: (channel) => replication.#adopt(channel),
    };
  }

  #adopt(channel: Channel): void {
    this.#peers.adopt(this.#recognise(channel));
  }

  /** A broker that has lost its folder has forgotten its votes, and another cluster's has other logs. */
  #recognise(channel: Channel): Channel {
    const { store, folders = {} } = channel.remote as Partial<Introduction> & Greeting;
    const [broker, known] = [store - 1, this.#file.folders];
    const differs = (id: number) => id in known && id in folders && known[id] !== folders[id];
    if (this.members.includes(broker) && !differs(broker) && !differs(this.self) && !this.#closed) {
      if (!(broker in known)) {
        known[broker] = folders[broker]!;
        this.#save();
      }
      return channel;
    }
    channel.close();
    if (differs(this.self) && !differs(broker)) {
      const reason = `broker ${broker} knows broker ${this.self} with another data folder`;
      this.#fail(new RaftError("invalid_argument", `Cannot join the cluster: ${reason}`));
    } else if (!this.#closed) {
      this.#options.log?.(
        logEntry("warn", "refused a broker with another data folder", { broker }),
      );
    }
    throw new CallError("unauthorized", `Broker ${broker} is not of this cluster`);
  }

  #checkDisk(): void {
    if (this.store.failure !== undefined) return this.#fail(this.store.failure);
    this.#isFull = this.#surroundings.freeBytes() < RESERVED_BYTES;
  }

  /** Logs with a `#` record what has become of messages, and go on so that room can be made. */
  #admit(name: string, sizeBytes: number): void {
    const refuse = (code: BrokerLogError["code"], reason: string) =>
      new BrokerLogError(code, `Cannot append to ${name}: ${reason}`);
    if (sizeBytes > MAX_BATCH_BYTES) throw refuse("too_large", "a cluster takes at most 17 MiB");
    if (name.includes("#")) return;
    if (this.#isFull) throw refuse("disk_full", "the disk is nearly full");
    if (this.#owner.proposedBytes > MAX_PROPOSED_BYTES) {
      throw refuse("not_leader", "the other brokers are behind");
    }
  }

  #save(): void {
    this.store.checkFolder();
    saveMemberFile(this.#surroundings.disk, this.#options.path, this.#file);
  }

  #start(stored: StoredGroup): LogGroup {
    const machine = new LogGroup(this.#owner, stored);
    this.#groups.set(stored.name, machine);
    machine.group = this.#raft.start(stored.raft, machine);
    return machine;
  }

  /** Makes the logs durable, and then stores how far each group had got. */
  #sync(isLast = false): Promise<void> {
    const synced = this.#syncing.then(async () => {
      const groups = [...this.#groups.values()].map(({ stored }) => stored);
      await this.store.sync();
      this.#file.groups = groups.filter(({ name }) => this.#groups.has(name));
      this.#file.isStopped = isLast;
      this.#save();
    });
    this.#syncing = synced.catch(() => {});
    return synced;
  }

  async #restore(
    snapshot: IncomingSnapshot,
    begin: (machine: GroupMachine) => void,
  ): Promise<void> {
    const { name, replica, sender, ends } = snapshot.header as SnapshotHeader;
    const old = this.#groups.get(name);
    old?.stop();
    const isWanted = () => old !== undefined && this.#groups.get(name) === old && !this.#closed;
    const confirmations = snapshot.chunks[Symbol.asyncIterator]();
    for (const [log, end] of ends) {
      const pull = async (offset: number) => {
        const piece = await this.#peers.callee(storeOf(sender))
          .call(PIECE_METHOD, jsonBytes([log, offset]), PIECE_MS);
        await confirmations.next();
        return piece;
      };
      if (!isWanted() || !await LogReplica.copy(this.store.log(log), end, pull)) {
        throw new CallError("gone", `Cannot copy ${log}`);
      }
    }
    if (!isWanted()) return;
    const machine = new LogGroup(this.#owner, { name, replica, raft: snapshot.state });
    this.#groups.set(name, machine);
    await this.#sync();
    begin(machine);
    machine.group = this.#raft.groups.get(snapshot.state.id);
  }

  #answer(method: number, request: Uint8Array, from: number): Uint8Array | Promise<Uint8Array> {
    if (method === SNAPSHOT_METHOD) return this.#raft.answerSnapshot(request);
    if (method === PIECE_METHOD) {
      const [name, offset] = parseJson<[string, number]>(request);
      if (this.#groups.has(groupOf(name))) return LogReplica.piece(this.store.log(name), offset);
      throw new CallError("gone", `${name} has been deleted`);
    }
    const end = request.indexOf(0);
    const handler = this.#handlers.get(new TextDecoder().decode(request.subarray(0, end)));
    if (handler === undefined) throw new CallError("unsent", "The broker is still starting");
    return handler(request.subarray(end + 1), from);
  }

  /** Takes part in a log's group. */
  join(name: string, firstLeader?: number): void {
    name = groupOf(name);
    if (this.#groups.has(name) || this.#closed) return;
    const [id, stores] = [groupIdOf(name), this.members.map(storeOf)];
    const raft = { id, members: firstMembers(stores), applied: FIRST_POSITION };
    const { group } = this.#start({ name, raft, replica: { session: 0, sequence: 0 } });
    const up = this.members.filter((member) => this.#peers.isUp(storeOf(member)));
    const candidate = up.find((member) => member === firstLeader) ?? up[id % up.length];
    // A new group does not wait for an election timeout.
    if (group?.term === FIRST_POSITION.term && candidate === this.self) group.campaign();
  }

  /** Leaves a log's group, and deletes its logs here. */
  // deno-lint-ignore require-await
  async remove(name: string): Promise<void> {
    name = groupOf(name);
    const machine = this.#groups.get(name);
    this.#groups.delete(name);
    this.#raft.destroy(groupIdOf(name));
    machine?.stop();
    // A restart must not go on from a position whose logs are gone.
    if (this.#file.groups.some((stored) => stored.name === name)) {
      this.#file.groups = this.#file.groups.filter((stored) => stored.name !== name);
      this.#save();
    }
    this.store.deleteGroup(name);
  }

  /** Returns the id of a log's leader. This broker counts once the log is writable. */
  leader(name: string): number | undefined {
    const machine = this.#groups.get(groupOf(name));
    const store = machine?.group?.leader ?? 0;
    const isReady = store !== storeOf(this.self) || machine!.replica.isLeading;
    return store !== 0 && isReady ? store - 1 : undefined;
  }

  /** Returns a log if this broker leads it. */
  writable(name: string): WritableLog | undefined {
    return this.#groups.get(groupOf(name))?.replica.writable(name);
  }

  /** Resolves when this broker has all of a group that was acknowledged before the call. */
  async catchUp(name: string): Promise<void> {
    name = groupOf(name);
    try {
      await this.#groups.get(name)!.group!.read();
    } catch (cause) {
      throw new BrokerLogError("not_leader", `Cannot read ${name}: it has no leader`, { cause });
    }
    await Promise.all(this.store.namesIn(name).map((log) => this.store.log(log).flush()));
  }

  /** Calls `listener` when a group's leader has changed. */
  onLeader(listener: (group: string) => void): () => void {
    const bound = bindContext(listener);
    this.#listeners.add(bound);
    return () => void this.#listeners.delete(bound);
  }

  /** Answers the calls to a service. */
  handle(service: string, handler: CallHandler): void {
    this.#handlers.set(service, handler);
  }

  /** Calls a service of a broker. */
  call(member: number, service: string, request: Uint8Array): Promise<Uint8Array> {
    const bytes = concat([new TextEncoder().encode(`${service}\0`), request]);
    return this.#peers.callee(storeOf(member)).call(SERVICE_METHOD, bytes, CALL_MS);
  }

  #fail(error: unknown): void {
    this.#end.reject(error);
    void this.#close(false);
  }

  #close(isSound: boolean): Promise<void> {
    return this.#closed ??= (async () => {
      this.#timer.cancel();
      const stopped = this.#raft.close();
      const greeted = this.#surroundings.network.close?.();
      this.#peers.close();
      for (const machine of this.#groups.values()) machine.stop();
      await Promise.all([stopped, greeted, this.#listener?.close()]);
      // Without this, the next start applies Raft's log once more.
      await (isSound ? this.#sync(true).catch(() => {}) : this.#syncing);
      await this.store.close();
      this.#end.resolve();
    })();
  }

  /** Leaves the cluster until the next start, and closes the store. */
  close(): Promise<void> {
    return this.#close(true);
  }

  /** Calls {@linkcode RaftReplication.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
