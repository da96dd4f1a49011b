/**
 * Heartbeats: how nodes meet, learn of each other, and notice silence. Source: the Redis cluster specification,
 * "Heartbeat and gossip messages".
 */
import { randomId } from "../replication/history.ts";
import { applyRole } from "./claims.ts";
import type { ClusterContext } from "./context.ts";
import type { FailureDetector } from "./failure_detector.ts";
import type { Link } from "./link.ts";
import type { ClusterNode } from "./node.ts";
import { type Gossip, type Header, type Heartbeat, NODE_FLAG, type NodeAddress } from "./packet.ts";

/** The most nodes that are known at once; the specification is meant for a thousand. */
const MAX_NODES = 16_384;
/** A heartbeat tells of a tenth of the nodes, and of at least this many. */
const MIN_GOSSIP = 5;
const MIN_HANDSHAKE_MS = 3_000;
/** How often the node that was heard from least recently is pinged, however long the node timeout is. */
const EXTRA_PING_MS = 1_000;
/** How long a forgotten node stays out. */
const FORGET_MS = 60_000;

/** The membership protocol of a node. */
export class Gossiper {
  #extraPingMs = 0;

  /**
   * @param context The node.
   * @param detector Hears of answers and reports.
   */
  constructor(readonly context: ClusterContext, readonly detector: FailureDetector) {}

  /** Starts a handshake with whoever is at an address; with `mustMeet`, that is asked to join. */
  greet(address: NodeAddress, mustMeet: boolean, nowMs: number): void {
    const { topology } = this.context;
    if (topology.nodes.size >= MAX_NODES) return;
    for (const { handshake, ip, busPort } of topology.nodes.values()) {
      if (handshake && ip === address.ip && busPort === address.busPort) return;
    }
    const node = topology.add(randomId());
    node.moveTo(address);
    node.handshake = { sinceMs: nowMs, mustMeet };
    this.ping(node, nowMs);
  }

  /** Removes a node, and keeps gossip from bringing it back for a while. */
  forget(node: ClusterNode, nowMs: number, forMs = FORGET_MS): void {
    this.context.topology.forgotten.set(node.id, nowMs + forMs);
    this.remove(node);
  }

  /** Removes a node and its links. */
  remove(node: ClusterNode): void {
    this.context.bus.disconnect(node);
    this.context.topology.remove(node);
  }

  /** Pings a node, on a new link if there is none. A ping that cannot be delivered counts as unanswered. */
  ping(node: ClusterNode, nowMs: number): void {
    const { bus } = this.context;
    node.pingSentMs ||= nowMs;
    this.send(
      bus.linkTo(node) ?? bus.connect(node),
      node.handshake?.mustMeet ? "meet" : "ping",
      nowMs,
    );
  }

  /** Sends a heartbeat. */
  send(link: Link, type: Heartbeat["type"], nowMs: number): void {
    const { topology: { myself, forgotten }, bus } = this.context;
    const isExtended = link.node?.knowsExtensions ?? false;
    bus.send([link], {
      type,
      gossip: this.#pickGossip(link.node),
      hostname: myself.hostname,
      nodeName: isExtended ? myself.nodeName : "",
      shardId: isExtended ? myself.shardId : "",
      forgotten: [...isExtended ? forgotten : []]
        .map(([id, untilMs]) => ({ id, ttlSeconds: Math.floor((untilMs - nowMs) / 1000) }))
        .filter(({ ttlSeconds }) => ttlSeconds > 0),
    });
  }

  /** Picks some nodes at random, and all that seem to be down. */
  #pickGossip(receiver: ClusterNode | undefined): Gossip[] {
    const { topology, bus } = this.context;
    const candidates = topology.peers.filter((node) =>
      node !== receiver && (node.health !== "up" || node.slotCount > 0 || bus.linkTo(node)?.isOpen)
    );
    let wanted = Math.max(MIN_GOSSIP, Math.floor(topology.nodes.size / 10));
    const picked = candidates.filter((node, at) => {
      if (node.health === "suspected") return true;
      return Math.random() * (candidates.length - at) < wanted && wanted-- > 0;
    });
    return picked.map(({ id, ip, port, otherPort, busPort, flags, pingSentMs, pongReceivedMs }) => (
      { id, ip, port, otherPort, busPort, flags, pingSentMs, pongReceivedMs }
    ));
  }

  /** Takes a heartbeat; `sender` is undefined if that is not a member. */
  receive(
    link: Link,
    sender: ClusterNode | undefined,
    header: Header,
    body: Heartbeat,
    nowMs: number,
  ): void {
    const { topology, config } = this.context;
    const { myself } = topology;
    const { port, otherPort, busPort } = header;
    const address = { ip: header.ip || link.remoteIp, port, otherPort, busPort };
    if (link.direction === "to") sender = this.#checkIdentity(link.node!, sender, header, address);
    else if (body.type !== "pong") {
      const learnsIp = body.type === "meet" || myself.ip === "";
      if (learnsIp && config.text("cluster-announce-ip") === "" && myself.ip !== link.localIp) {
        myself.ip = link.localIp;
        topology.version++;
      }
      if (sender !== undefined) this.#move(sender, address);
      else if (body.type === "meet" && header.sender !== myself.id) {
        this.greet(address, false, nowMs);
      }
    }
    if (sender !== undefined) {
      if (link.direction === "to" && body.type === "pong") this.detector.answered(sender, nowMs);
      applyRole(this.context, sender, header, body.shardId);
      this.#takeDetails(sender, header, body, nowMs);
      for (const entry of body.gossip) this.#takeGossip(sender, entry, nowMs);
    }
    if (body.type !== "pong") this.send(link, "pong", nowMs);
  }

  /** Compares the node that a link was opened to with the one that answers; returns it if they are the same. */
  #checkIdentity(
    node: ClusterNode,
    sender: ClusterNode | undefined,
    header: Header,
    address: NodeAddress,
  ): ClusterNode | undefined {
    const { topology } = this.context;
    if (sender === node) return node;
    if (node.handshake === undefined) {
      this.context.log("notice", `Another node answers at the address of ${node.label}`);
      this.#move(node, { ip: "", port: 0, otherPort: 0, busPort: 0 });
    } else if (topology.nodes.has(header.sender)) {
      if (sender !== undefined) this.#move(sender, address);
      this.remove(node);
    } else {
      node.handshake = undefined;
      node.moveTo({ ...address, ip: node.ip, busPort: node.busPort });
      topology.rename(node, header.sender);
      topology.forgotten.delete(node.id);
      return node;
    }
    return undefined;
  }

  #move(node: ClusterNode, address: NodeAddress): void {
    if (!node.moveTo(address)) return;
    this.context.bus.disconnect(node, "to");
    this.context.topology.version++;
  }

  #takeDetails(sender: ClusterNode, { flags }: Header, body: Heartbeat, nowMs: number): void {
    const { topology } = this.context;
    const { hostname, nodeName } = body;
    const noFailover = (flags & NODE_FLAG.noFailover) !== 0;
    sender.knowsExtensions ||= (flags & NODE_FLAG.knowsExtensions) !== 0 || body.shardId !== "";
    if (
      hostname !== sender.hostname || nodeName !== sender.nodeName ||
      noFailover !== sender.noFailover
    ) {
      Object.assign(sender, { hostname, nodeName, noFailover });
      topology.version++;
    }
    for (const { id, ttlSeconds } of body.forgotten) {
      const node = topology.nodes.get(id);
      if (node === undefined || [topology.myself, topology.shardPrimary, sender].includes(node)) {
        continue;
      }
      this.forget(node, nowMs, Math.min(FORGET_MS, ttlSeconds * 1000));
    }
  }

  #takeGossip(sender: ClusterNode, entry: Gossip, nowMs: number): void {
    const { topology } = this.context;
    const hasAddress = entry.ip !== "" && (entry.flags & NODE_FLAG.noAddress) === 0;
    let node = topology.nodes.get(entry.id);
    if (node === undefined) {
      if (!hasAddress || topology.forgotten.has(entry.id) || topology.nodes.size >= MAX_NODES) {
        return;
      }
      node = topology.add(entry.id);
      node.moveTo(entry);
      node.isReplica = (entry.flags & NODE_FLAG.replica) !== 0;
      return this.ping(node, nowMs);
    }
    if (node === topology.myself) return;
    const isDown = (entry.flags & (NODE_FLAG.suspected | NODE_FLAG.failed)) !== 0;
    this.detector.report(sender, node, isDown, nowMs);
    // The sender reaches it and this node does not, so it may have moved.
    if (!isDown && hasAddress && node.health !== "up") this.#move(node, entry);
  }

  /** Runs the periodic work: reconnects, pings, and gives up on those who do not answer. */
  tick(nowMs: number): void {
    const { topology, bus, config, timeoutMs } = this.context;
    const intervalMs = config.number("cluster-ping-interval") || timeoutMs / 2;
    let quietest: ClusterNode | undefined;
    for (const [id, untilMs] of topology.forgotten) {
      if (untilMs < nowMs) topology.forgotten.delete(id);
    }
    for (const node of topology.nodes.values()) {
      if (node === topology.myself) continue;
      if (node.handshake === undefined) this.detector.check(node, nowMs);
      else if (nowMs - node.handshake.sinceMs > Math.max(MIN_HANDSHAKE_MS, timeoutMs)) {
        this.remove(node);
        continue;
      }
      const link = bus.linkTo(node);
      // A node whose address another has taken cannot answer, and must fail like any that does not.
      if (node.ip === "") node.pingSentMs ||= nowMs;
      else if (link === undefined) this.ping(node, nowMs);
      else if (node.pingSentMs !== 0) {
        // The link may be broken where the node is not, and a new one has half of the timeout to show that.
        const isSilent = nowMs - Math.max(node.pingSentMs, link.heardMs) > timeoutMs / 2;
        if (isSilent && nowMs - link.createdMs > Math.max(timeoutMs, EXTRA_PING_MS)) link.close();
      } else if (nowMs - node.pongReceivedMs > intervalMs) this.ping(node, nowMs);
      else if (node.pongReceivedMs < (quietest?.pongReceivedMs ?? Infinity)) quietest = node;
    }
    if (quietest !== undefined && nowMs - this.#extraPingMs >= EXTRA_PING_MS) {
      this.#extraPingMs = nowMs;
      this.ping(quietest, nowMs);
    }
  }
}
