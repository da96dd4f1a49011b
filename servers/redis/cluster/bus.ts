/** The cluster bus of a node: its listeners, and two links with each other node. */
import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { isPortTaken } from "../../../_internal/net/free_port.ts";
import {
  connectionOf,
  listen,
  type Listener,
  listenSockets,
  type SocketListener,
} from "../../../_internal/net/listen.ts";
import { outsideTrace } from "../../../_internal/trace/tracer.ts";
import type { Config } from "../_config.ts";
import { parseBind } from "../_listeners.ts";
import { busTls, replicationTls } from "../_tls.ts";
import { Link, type LinkListener } from "./link.ts";
import type { ClusterNode } from "./node.ts";
import { type Body, encodePacket, type Header, type Packet, PacketError } from "./packet.ts";

/** Accepted connections whose sender is not a member. */
const MAX_STRANGERS = 2_000;
/** The least time for which one may be silent, and for which a connection may take to open. */
const MIN_PATIENCE_MS = 5_000;

/** The node that a bus works for. */
export interface BusHost {
  readonly config: Config;
  /** Returns the state that the next packet tells. */
  header(): Header;
  receive(link: Link, packet: Packet): void;
  warnSeldom(message: string): void;
}

/** The sockets of a node. */
export class Bus implements LinkListener {
  /** Packets that were sent, by type. */
  readonly sent: Map<string, number> = new Map<string, number>();
  /** Packets that were received, by type. */
  readonly received: Map<string, number> = new Map<string, number>();
  /** Links that were closed for exceeding `cluster-link-sendbuf-limit`. */
  overflows = 0;
  /** The type of packets that `DEBUG DROP-CLUSTER-PACKET-FILTER` discards. */
  droppedType: string | undefined;
  /** Whether discarding one closes its link. */
  closesOnDrop = false;
  /** All links that are open or opening. */
  readonly links: Set<Link> = new Set<Link>();
  readonly #byNode = { to: new Map<ClusterNode, Link>(), from: new Map<ClusterNode, Link>() };
  readonly #ending = new Set<Promise<void>>();
  readonly #plain: Listener[] = [];
  readonly #secure: SocketListener[] = [];
  #isServing = false;

  /** @param host The node. */
  constructor(readonly host: BusHost) {}

  /** The first address that it listens on. */
  get listener(): Listener {
    return this.#plain[0] ?? this.#secure[0]!;
  }

  /** The longest packet: a channel and a message of the greatest length. */
  get maxPacketBytes(): number {
    return 2 * this.host.config.number("proto-max-bulk-len") + 2 ** 20;
  }

  get #patienceMs(): number {
    return Math.max(MIN_PATIENCE_MS, 2 * this.host.config.number("cluster-node-timeout"));
  }

  /** Listens on the addresses of `bind`. After a failure, the caller closes the bus. */
  async listen(port: number): Promise<void> {
    const { config } = this.host;
    const tls = config.yes("tls-cluster") ? busTls(config) : undefined;
    for (const { hostname, optional } of parseBind(config.text("bind"))) {
      const options = { hostname, port, tls, keepAlive: true };
      try {
        if (tls === undefined) {
          this.#plain.push(await listen(options, (conn) => this.#accept(conn)));
        } else {this.#secure.push(
            await listenSockets(options, (each) => this.#accept(connectionOf(each))),
          );}
        port = this.listener.port;
      } catch (error) {
        if (!optional || isPortTaken(error)) throw error;
      }
    }
    if (this.#plain.length + this.#secure.length === 0) throw new Error("bind names no address");
  }

  /** Starts to accept connections; peers that came earlier try again. */
  serve(): void {
    this.#isServing = true;
  }

  /** Reads the certificates again, for new links. */
  reloadTls(): void {
    for (const listener of this.#secure) listener.setTls(busTls(this.host.config));
  }

  #accept(conn: Connection): void {
    const strangers = this.links.size - this.#byNode.to.size - this.#byNode.from.size;
    if (!this.#isServing || strangers >= MAX_STRANGERS) return closeStream(conn);
    this.links.add(new Link("from", undefined, () => conn, this));
  }

  /** Opens the link to a node. */
  connect(node: ClusterNode): Link {
    const open = (signal: AbortSignal): Promise<Connection> =>
      dial({ hostname: node.ip, port: node.busPort }, {
        signal,
        timeoutMs: this.#patienceMs,
        tls: replicationTls(this.host.config, "tls-cluster"),
        keepAlive: true,
      });
    const link = outsideTrace(() => new Link("to", node, open, this));
    this.links.add(link);
    this.#byNode.to.set(node, link);
    return link;
  }

  /** Returns the link that this node has opened to another. */
  linkTo(node: ClusterNode): Link | undefined {
    return this.#byNode.to.get(node);
  }

  /** Records who has opened an accepted link. An earlier link of that node is stale. */
  identify(link: Link, node: ClusterNode): void {
    if (link.node !== undefined) return;
    this.disconnect(node, "from");
    link.node = node;
    this.#byNode.from.set(node, link);
  }

  /** Closes the links with a node. */
  disconnect(node: ClusterNode, direction: "to" | "from" | "all" = "all"): void {
    if (direction !== "from") this.#byNode.to.get(node)?.close();
    if (direction !== "to") this.#byNode.from.get(node)?.close();
  }

  /** Sends a packet on links. */
  send(links: readonly Link[], body: Body): void {
    if (links.length === 0) return;
    const bytes = encodePacket({ header: this.host.header(), body });
    for (const link of links) link.send(bytes);
    this.sent.set(body.type, (this.sent.get(body.type) ?? 0) + links.length);
  }

  /** Sends a packet to those of some nodes that have a link. */
  sendTo(nodes: readonly ClusterNode[], body: Body): void {
    this.send(nodes.flatMap((node) => this.linkTo(node) ?? []), body);
  }

  /** Takes a packet from a link. */
  onPacket(link: Link, packet: Packet): void {
    const { type } = packet.body;
    this.received.set(type, (this.received.get(type) ?? 0) + 1);
    if (type !== this.droppedType) this.host.receive(link, packet);
    else if (this.closesOnDrop) link.close();
  }

  /** Forgets a link that has ended. */
  onClose(link: Link, error?: unknown): void {
    this.links.delete(link);
    if (link.node !== undefined) this.#byNode[link.direction].delete(link.node);
    this.#ending.add(link.finished);
    link.finished.then(() => this.#ending.delete(link.finished));
    if (error instanceof PacketError) {
      this.host.warnSeldom(
        "Closing a connection to the cluster bus that has sent an invalid packet",
      );
    } else if (error instanceof Error && /certificate|tls/i.test(error.message) && link.node) {
      this.host.warnSeldom(`Cannot open a TLS link of the cluster bus: ${error.message}`);
    }
  }

  /** Closes links that hold too much, and those of silent strangers. */
  tick(nowMs: number): void {
    const limit = this.host.config.number("cluster-link-sendbuf-limit") || Infinity;
    for (const link of this.links) {
      if (link.node === undefined) {
        if (nowMs - link.heardMs > this.#patienceMs || link.pendingBytes > 2 ** 20) link.close();
      } else if (link.pendingBytes > limit) {
        this.overflows++;
        this.host.warnSeldom(
          "Closing a link of the cluster bus that exceeds cluster-link-sendbuf-limit",
        );
        link.close();
      }
    }
  }

  /** Stops listening and ends all links. It can listen again afterwards. */
  async close(): Promise<void> {
    this.#isServing = false;
    for (const link of this.links) link.close();
    const listeners = [...this.#plain.splice(0), ...this.#secure.splice(0)];
    await Promise.all([...listeners.map((each) => each.close()), ...this.#ending]);
  }
}
