/** Cluster mode: runs the protocol on the bus, and keeps the server's role, keys and clients in step with it. */
import { resolve } from "@std/path";
import { isAnyAddress } from "../../../_internal/net/address.ts";
import { type Clock, systemClock, type Timer } from "../../../_internal/time.ts";
import { SLOTS } from "../../../cache/internal.ts";
import type { Config } from "../_config.ts";
import type { Effects } from "../_effects.ts";
import type { RedisLogEntry } from "../_log.ts";
import type { Pause } from "../_pause.ts";
import { reasonOf } from "../persistence/files.ts";
import type { Followers } from "../replication/followers.ts";
import { randomId } from "../replication/history.ts";
import type { Replication } from "../replication/replication.ts";
import { Bus, type BusHost } from "./bus.ts";
import { Channels, type ChannelsHost } from "./channels.ts";
import { applyClaim } from "./claims.ts";
import type { ClusterContext } from "./context.ts";
import { Failover } from "./failover.ts";
import { FailureDetector } from "./failure_detector.ts";
import { Gossiper } from "./gossip.ts";
import type { Link } from "./link.ts";
import type { ClusterNode } from "./node.ts";
import { NodesFile } from "./nodes_file.ts";
import { type Header, NODE_FLAG, type Packet } from "./packet.ts";
import { migrateIfSpare } from "./replica_migration.ts";
import { Router, type RouterHost } from "./router.ts";
import { SlotKeys } from "./slots.ts";
import { Topology } from "./topology.ts";

/** The distance of the bus from the clients' port, unless `cluster-port` says otherwise. */
export const BUS_PORT_OFFSET = 10_000;

const TICK_MS = 100;
/** A gap between two ticks that shows that this process, not its peers, has stood still. */
const STALL_MS = 500;
/** How long a restarted primary refuses clients, in case it has been replaced meanwhile. */
const RESTART_MS = 2_000;
/** The same, after it has been cut off from most primaries: the node timeout, within these bounds. */
const REJOIN_MS = { min: 500, max: 5_000 };

/** The parts of the engine that cluster mode needs. */
export interface ClusterHost extends RouterHost, ChannelsHost {
  now: number;
  isReplica: boolean;
  dirty: number;
  readonly loading: boolean;
  readonly clock: Clock;
  readonly effects: Pick<Effects, "add" | "deletion">;
  readonly followers: Pick<
    Followers,
    "count" | "disconnect" | "history" | "offset" | "requestAcks"
  >;
  readonly pause: Pick<Pause, "holdsWrites" | "tick">;
  readonly replication: Pick<Replication, "follow" | "link" | "promote">;
  log(level: RedisLogEntry["level"], message: string): void;
  logSeldom(message: string): void;
  finish(): void;
}

/** The ports that a server listens on for clients; 0 for one that it lacks. */
export interface ClientPorts {
  readonly plain: number;
  readonly tls: number;
}

/** A server's part in a cluster. */
export class Cluster implements ClusterContext, BusHost {
  readonly config: Config;
  readonly topology: Topology;
  readonly bus: Bus = new Bus(this);
  readonly detector: FailureDetector = new FailureDetector(this);
  readonly gossiper: Gossiper = new Gossiper(this, this.detector);
  readonly failover: Failover = new Failover(this);
  readonly keys: SlotKeys = new SlotKeys();
  readonly router: Router;
  readonly channels: Channels;
  readonly #file: NodesFile | undefined;
  #timer: Timer | undefined;
  #tickedMs = 0;
  /** Until when this node, as a primary, does not trust its view enough to serve. */
  #unsureUntilMs = 0;
  /** The versions of the topology that the file has, and that keys and clients reflect. */
  #savedVersion = -1;
  #appliedVersion = -1;
  #holdsWrites = false;
  /** Whether this node has changed shards, so that its place in the old stream means nothing. */
  #hasLeftShard = false;
  #mustAnnounce = false;

  /**
   * @param engine The server's state.
   * @param isOnDisk Whether the topology is kept in `cluster-config-file`.
   * @throws {Error} if that file is damaged or in use.
   */
  constructor(readonly engine: ClusterHost, isOnDisk: boolean) {
    const config = this.config = engine.config;
    const path = isOnDisk ? resolve(config.path("dir"), config.path("cluster-config-file")) : "";
    this.#file = isOnDisk ? new NodesFile(path, config.yes("tls-cluster")) : undefined;
    try {
      this.topology = this.#file?.read() ?? new Topology();
    } catch (error) {
      this.#file?.close();
      throw error;
    }
    this.router = new Router(engine, this.topology);
    this.channels = new Channels(engine, this);
    engine.dbs[0]!.slotKeys = this.keys;
    // A replica loads its snapshot in a way that lets it continue its primary's stream.
    engine.isReplica = Boolean(this.topology.myself.primary?.ip);
  }

  get timeoutMs(): number {
    return this.config.number("cluster-node-timeout");
  }

  get offset(): number {
    const { followers } = this.engine;
    return followers.history.isActive && !this.#hasLeftShard ? followers.offset : 0;
  }

  get isFollowing(): boolean {
    return this.engine.replication.link?.state === "connected" && !this.#hasLeftShard;
  }

  log(level: RedisLogEntry["level"], message: string): void {
    this.engine.log(level, message);
  }

  warnSeldom(message: string): void {
    this.engine.logSeldom(message);
  }

  /** Opens the bus. With `mayBeAny`, it takes any free port unless `cluster-port` names one. @throws {Error} */
  async listen(ports: ClientPorts, mayBeAny: boolean): Promise<void> {
    const isTls = this.config.yes("tls-cluster");
    const base = isTls ? ports.tls : ports.plain;
    if (base === 0) {
      throw new Error(
        isTls
          ? "tls-cluster needs tls-port"
          : "Cluster mode needs port, or tls-port and tls-cluster",
      );
    }
    const port = this.config.number("cluster-port") || (mayBeAny ? 0 : base + BUS_PORT_OFFSET);
    if (port > 65_535) {
      throw new Error(`The cluster bus cannot listen on port ${port}: set cluster-port`);
    }
    await this.bus.listen(port);
    this.describeMyself(ports);
  }

  /** Makes this node a whole cluster, which serves at once. */
  takeAllSlots(): void {
    const { topology } = this;
    for (let slot = 0; slot < SLOTS; slot++) topology.assign(slot, topology.myself);
    this.#unsureUntilMs = 0;
    this.settle();
  }

  /** Takes over the server's ports and the parameters that it announces. */
  describeMyself(ports: ClientPorts): void {
    const { config, topology, router } = this;
    const { myself } = topology;
    const announced = config.number("cluster-announce-port");
    const isTls = config.yes("tls-cluster");
    const plain = announced || ports.plain;
    const tls = config.number("cluster-announce-tls-port") || (isTls && announced) || ports.tls;
    const { hostname: bound, port: busPort } = this.bus.listener;
    myself.moveTo({
      ip: config.text("cluster-announce-ip") || (isAnyAddress(bound) ? myself.ip : bound),
      port: isTls ? tls : plain,
      otherPort: isTls ? plain : tls,
      busPort: config.number("cluster-announce-bus-port") || busPort,
    });
    myself.hostname = config.text("cluster-announce-hostname");
    myself.nodeName = config.text("cluster-announce-human-nodename");
    myself.noFailover = config.yes("cluster-replica-no-failover");
    router.tlsPort = ports.tls;
    topology.version++;
    this.announceSoon();
  }

  /** Reconciles the keys that were loaded with the topology, and writes it. @throws {Error} if that fails. */
  open(): void {
    const { topology, keys } = this;
    const { myself, owners, importing } = topology;
    for (let slot = 0; slot < SLOTS && !myself.isReplica; slot++) {
      if (keys.count(slot) === 0 || owners[slot] === myself || importing.has(slot)) continue;
      // Nothing is deleted: `redis-cli --cluster fix` moves such keys to their owner.
      if (owners[slot] === undefined) topology.assign(slot, myself);
      else importing.set(slot, owners[slot]!);
    }
    this.#file?.write(topology);
    this.#savedVersion = topology.version;
  }

  /** Starts to take part. */
  start(): void {
    const { myself, peers } = this.topology;
    this.log("notice", `Cluster node ${myself.id}, with its bus on port ${this.bus.listener.port}`);
    this.#tickedMs = systemClock.now();
    if (peers.length > 0) this.#unsureUntilMs = this.#tickedMs + RESTART_MS;
    this.bus.serve();
    this.#timer = systemClock.every(TICK_MS, () => this.tick());
    this.tick();
  }

  save(): boolean {
    if (this.#savedVersion === this.topology.version) return true;
    try {
      this.#file?.write(this.topology);
      this.#savedVersion = this.topology.version;
      return true;
    } catch (error) {
      this.warnSeldom(`Cannot write ${this.#file!.path}, and so cannot vote: ${reasonOf(error)}`);
      return false;
    }
  }

  header(): Header {
    // No peer may learn of an epoch that a restart would take back.
    this.save();
    const { myself, shardPrimary, currentEpoch } = this.topology;
    return {
      sender: myself.id,
      ip: this.config.text("cluster-announce-ip"),
      port: myself.port,
      otherPort: myself.otherPort,
      busPort: myself.busPort,
      flags: myself.flags & ~NODE_FLAG.noAddress | NODE_FLAG.myself | NODE_FLAG.knowsExtensions,
      primaryId: myself.primary?.id ?? "",
      currentEpoch,
      configEpoch: shardPrimary.configEpoch,
      offset: this.offset,
      slots: shardPrimary.slots,
      isDown: this.router.isDown,
      // A script that is half done has yet to add its writes to the stream.
      isPaused: this.#holdsWrites && this.failover.isHandingOver &&
        !this.engine.suspension.isActive,
      isForced: this.failover.isManual,
    };
  }

  announce(nodes: readonly ClusterNode[] = this.topology.peers): void {
    for (const node of nodes) {
      const link = this.bus.linkTo(node);
      if (link !== undefined) this.gossiper.send(link, "pong", systemClock.now());
    }
  }

  /** Tells all nodes of this node's state at the next tick, once for any number of changes. */
  announceSoon(): void {
    this.#mustAnnounce = true;
  }

  replicate(primary: ClusterNode): void {
    const { topology, failover } = this;
    if (primary.shardId !== topology.myself.shardId) {
      this.#hasLeftShard = true;
      failover.syncedMs = 0;
    }
    topology.demote(topology.myself, primary);
    failover.reset();
    this.announce();
  }

  /** Leaves the cluster and gives up all slots; with `isHard`, also the ID and the epochs. */
  reset(isHard: boolean): void {
    const { topology } = this;
    const { myself } = topology;
    for (const node of topology.nodes.values()) if (node !== myself) this.gossiper.remove(node);
    topology.release(myself);
    topology.promote(myself);
    topology.forgotten.clear();
    this.failover.reset();
    if (isHard) {
      topology.currentEpoch = topology.lastVoteEpoch = myself.configEpoch = 0;
      topology.rename(myself, randomId());
    }
    topology.nameShard(myself, randomId());
  }

  receive(link: Link, { header, body }: Packet): void {
    const { topology, failover } = this;
    const nowMs = systemClock.now();
    const found = topology.nodes.get(header.sender);
    const sender = found === topology.myself || found?.handshake ? undefined : found;
    if (sender !== undefined) {
      this.bus.identify(link, sender);
      sender.heardMs = nowMs;
      sender.offset = header.offset;
      if (header.currentEpoch > topology.currentEpoch) {
        topology.currentEpoch = header.currentEpoch;
        topology.version++;
      }
      failover.observe(sender, header);
    }
    if ("gossip" in body) this.gossiper.receive(link, sender, header, body, nowMs);
    else if (sender === undefined) return;
    else if ("channel" in body) {
      this.channels.receive(body);
      return this.engine.finish();
    } else if ("id" in body) {
      const node = topology.nodes.get(body.id);
      if (node === undefined) return;
      if (body.type === "fail") this.detector.fail(node, nowMs, `reported by ${sender.id}`);
      else if (body.configEpoch > node.configEpoch) applyClaim(this, node, body);
    } else if (body.type === "auth-req") failover.vote(sender, header, nowMs);
    else if (body.type === "auth-ack") failover.count(sender, header);
    else if (body.type === "mfstart" && failover.handOver(sender, nowMs)) {
      this.settle();
      this.announce([sender]);
    }
    this.#endEvent();
  }

  /** Runs the periodic work. */
  tick(): void {
    const { topology, engine: { followers, isReplica, suspension } } = this;
    const nowMs = systemClock.now();
    const gapMs = nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    if (gapMs > STALL_MS || gapMs < 0) {
      // Answers may be waiting in the sockets, and a clock that was set says nothing about the peers.
      for (const node of topology.nodes.values()) {
        if (node.pingSentMs !== 0) node.pingSentMs += gapMs - TICK_MS;
      }
    }
    this.bus.tick(nowMs);
    this.gossiper.tick(nowMs);
    this.failover.tick(nowMs);
    if (!this.router.isDown) migrateIfSpare(this, nowMs);
    // Nodes hide a replica whose offset is 0, so the stream must not stay empty until the first ping.
    if (!isReplica && this.offset === 0 && followers.count(() => true) > 0) followers.requestAcks();
    if (this.#mustAnnounce) this.announce();
    this.#mustAnnounce = false;
    if (!suspension.isActive) this.channels.deliverHeld();
    this.#endEvent();
  }

  /** Ends work that no command has started. */
  #endEvent(): void {
    const { engine } = this;
    const heldWrites = this.#holdsWrites;
    engine.now = engine.clock.now();
    this.settle();
    if (heldWrites && !this.#holdsWrites) engine.pause.tick();
    engine.finish();
  }

  /** Brings the file, the role, the keys and the clients in step with the topology. */
  settle(): void {
    const { engine, topology, router, failover } = this;
    const nowMs = systemClock.now();
    // A script that is half done must not see its server change.
    if (!engine.suspension.isActive) {
      this.#noteSync(nowMs);
      if (!engine.loading) failover.advance(nowMs);
      const isDown = this.#isDown(nowMs);
      if (isDown !== router.isDown) {
        this.log(isDown ? "warning" : "notice", `Cluster state changed: ${isDown ? "fail" : "ok"}`);
      }
      if (isDown !== router.isDown || topology.version !== this.#appliedVersion) {
        router.isDown = isDown;
        this.#appliedVersion = topology.version;
        router.redirectBlocked();
        this.channels.dropForeign();
        this.#applyRole();
        this.#deleteLostKeys();
      }
    }
    const holdsWrites = failover.isHandingOver || (this.#holdsWrites && engine.suspension.isActive);
    if (holdsWrites !== this.#holdsWrites) {
      engine.pause.holdsWrites = this.#holdsWrites = holdsWrites;
    }
    this.save();
  }

  #noteSync(nowMs: number): void {
    if (!this.isFollowing) return;
    this.failover.syncedMs = nowMs - this.engine.replication.link!.silentSeconds * 1000;
  }

  #isDown(nowMs: number): boolean {
    const { voters, quorum, myself } = this.topology;
    if (voters.length === 0) return true;
    if (voters.filter(({ health }) => health === "up").length < quorum) {
      this.#unsureUntilMs = nowMs +
        Math.min(REJOIN_MS.max, Math.max(REJOIN_MS.min, this.timeoutMs));
      return true;
    }
    if (this.router.isDown && !myself.isReplica && nowMs < this.#unsureUntilMs) return true;
    const served = voters.reduce(
      (sum, node) => node.health === "failed" ? sum : sum + node.slotCount,
      0,
    );
    return served < SLOTS && this.config.yes("cluster-require-full-coverage");
  }

  #applyRole(): void {
    const { replication, followers } = this.engine;
    const { isReplica, primary } = this.topology.myself;
    if (!isReplica) return replication.promote();
    if (primary === undefined || primary.ip === "") return;
    const port = this.router.portOf(primary, this.config.yes("tls-replication"));
    const current = replication.link?.address;
    if (current?.hostname === primary.ip && current.port === port && !this.#hasLeftShard) return;
    replication.follow({ hostname: primary.ip, port });
    // The role is kept in nodes.conf, and CONFIG REWRITE must not write it to redis.conf.
    this.config.set("replicaof", "");
    if (!this.#hasLeftShard) return;
    this.#hasLeftShard = false;
    followers.disconnect();
    followers.history.end();
  }

  /** Deletes the keys of slots that another primary has won: they would come back, stale, with the slot. */
  #deleteLostKeys(): void {
    const { engine, topology: { lost, owners, myself } } = this;
    const db = engine.dbs[0]!;
    for (const slot of myself.isReplica ? [] : lost) {
      for (const key of owners[slot] === myself ? [] : this.keys.list(slot)) {
        db.remove(key);
        db.changed(key, null);
        engine.dirty++;
        engine.effects.add(0, [engine.effects.deletion, key]);
      }
    }
    lost.clear();
  }

  /** Leaves the bus at once, and resolves when its port and the file are free. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    await this.bus.close();
    this.#file?.close();
  }
}
