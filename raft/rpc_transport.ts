/**
 * Members as an `rpc` service. Each dials each other one, and streams batches of frames in one call that lasts as
 * long as the connection. A snapshot is a call on a connection of its own, so that it delays no heartbeat. Every call
 * names its cluster, which leaves room for several groups on one connection.
 */
import { defined } from "../_internal/defined.ts";
import type { Address } from "../_internal/net/address.ts";
import { dial } from "../_internal/net/dial.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { microtask } from "../_internal/time.ts";
import { RpcServer, type RpcStream, StreamRpcClient } from "../rpc/core/internal.ts";
import { PeerLink } from "./network/peer_link.ts";
import { TlsDialer } from "./network/tls_dialer.ts";
import { parseAddress } from "./network/address.ts";
import { MEMBER_ID, POLICY, requiring } from "./_options.ts";
import { RaftError } from "./errors.ts";
import type { Transport, TransportHandler } from "./transport.ts";
import { checkTransportTls, type TransportTls } from "./transport_tls.ts";
import type { MemberId } from "./types.ts";

/** The version of the protocol between members. */
const VERSION = 2;
/** The oldest version that this one works with. Members can be upgraded one at a time while their ranges overlap. */
const OLDEST_VERSION = 2;
const CONNECT_TIMEOUT_MS = 2000;
/** A connection that is silent for this long is probed, and closed after twice the time. */
const KEEP_ALIVE_MS = 5000;

/**
 * Limits of the connections between members.
 *
 * @category Transports
 */
export interface TransportLimits {
  /**
   * Bytes that wait for a member before more frames are dropped. No frame can be longer.
   *
   * @default {67108864}
   */
  maxQueuedBytes: number;
}

/**
 * The defaults of {@linkcode TransportLimits}.
 *
 * @category Transports
 */
export const DEFAULT_TRANSPORT_LIMITS: TransportLimits = { maxQueuedBytes: 64 * 2 ** 20 };

/**
 * Options of an {@linkcode RpcTransport}.
 *
 * @category Transports
 */
export interface RpcTransportOptions {
  /** The member's own id. */
  id: MemberId;
  /** Connections of other clusters are refused. */
  clusterId: bigint;
  /**
   * Where to listen: `host:port`, or `unix:` and a path. Without it, hand connections to
   * `accept()`.
   *
   * @default {none}
   */
  listen?: string;
  /**
   * Limits; those not given are {@linkcode DEFAULT_TRANSPORT_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<TransportLimits>;
  /**
   * Encrypts the connections, and admits only peers with a certificate. It does not cover those of
   * `connect` and `accept()`.
   *
   * @default {no TLS}
   */
  tls?: TransportTls;
  /** Opens a connection, for a tunnel or tests. Default: TCP or a Unix socket, by the address. */
  connect?: (address: string) => Promise<RpcStream>;
  /**
   * Receives a line when a member cannot be reached.
   *
   * @default {lasting failures of TLS go to standard error, and nothing else is logged}
   */
  log?: (text: string) => void;
}

const RULES: OptionRules<RpcTransportOptions> = {
  id: MEMBER_ID,
  clusterId: "bigint",
  listen: "string",
  limits: "object",
  // Checked by itself, so that `null` is refused and does not mean plain text.
  tls: "any",
  connect: "function",
  log: "log",
};
const LIMIT_RULES: OptionRules<TransportLimits> = { maxQueuedBytes: "positive" };

interface Route {
  clusterId: bigint;
  from: MemberId;
  to: MemberId;
  /** A call that names no versions speaks version 1. */
  version?: number;
  oldestVersion?: number;
}

function placeOf(address: string): Address {
  return address.startsWith("unix:") ? { path: address.slice(5) } : parseAddress(address);
}

/**
 * Connects members by `rpc`, over TCP, Unix sockets or any byte stream. Needs `--allow-net` for
 * their addresses.
 *
 * @example
 * ```ts
 * import { RaftNode, RpcTransport } from "@groundwork/std/raft";
 * import { assert } from "@std/assert";
 *
 * const transport = new RpcTransport({ id: 1n, clusterId: 7n, listen: "127.0.0.1:0" });
 * await using _node = await RaftNode.start({
 *   id: 1n,
 *   members: new Map([[1n, ""]]),
 *   transport,
 *   stateMachine: {
 *     apply: (entries) => entries.map(() => 0),
 *     snapshot: () => new Uint8Array(),
 *     restore() {},
 *   },
 * });
 * assert(transport.port! > 0);
 * ```
 *
 * @category Transports
 */
export class RpcTransport implements Transport {
  readonly #options: RpcTransportOptions;
  readonly #limits: TransportLimits;
  readonly #tls: TransportTls | undefined;
  readonly #tlsDialer: TlsDialer | undefined;
  readonly #links = new Map<MemberId, PeerLink>();
  /** The members without an address that have been logged. */
  readonly #missing = new Set<MemberId>();
  readonly #server: RpcServer;
  #handler: TransportHandler | undefined;

  /** Makes a transport that does nothing until it is started. */
  constructor(options: RpcTransportOptions) {
    this.#options = checkOptions("RpcTransport", options, RULES, requiring("id", "clusterId"));
    const { limits = {}, tls } = this.#options;
    this.#tls = tls === undefined ? undefined : checkTransportTls(tls);
    if (this.#tls !== undefined && this.#options.connect === undefined) {
      this.#tlsDialer = new TlsDialer(this.#tls, (message) => this.#alert(message));
    }
    this.#limits = {
      ...DEFAULT_TRANSPORT_LIMITS,
      ...defined(checkOptions("RpcTransport({ limits })", limits, LIMIT_RULES, POLICY)),
    };
    this.#server = new RpcServer({
      limits: { messageBytes: 2 * this.#limits.maxQueuedBytes, keepAliveMs: KEEP_ALIVE_MS },
      // The other member logs why it was refused, and only a new error's message is sent.
      mapError: (error) =>
        error instanceof RaftError ? new RaftError(error.code, error.message) : error,
    });
  }

  #alert(message: string): void {
    const { id, log } = this.#options;
    if (log !== undefined) log(message);
    else console.error(`Raft member ${id.toString(16)}: ${message}`);
  }

  /** The port it listens on. */
  get port(): number | undefined {
    return this.#server.port || undefined;
  }

  /** Begins to listen. Rejects with a `ListenError` where the port is taken. */
  async start(handler: TransportHandler): Promise<void> {
    this.#handler = handler;
    this.#server.register("Raft", {
      hello: (route: Route) => this.#links.get(this.#senderOf(route))?.skipBackoff(),
      frames: async (route: Route, batches: AsyncIterable<Uint8Array[]>) => {
        const from = this.#senderOf(route);
        for await (const batch of batches) for (const frame of batch) handler.receive(from, frame);
      },
      snapshot: (route: Route, frame: Uint8Array, chunks: AsyncIterable<Uint8Array>) =>
        handler.receiveSnapshot(this.#senderOf(route), frame, chunks),
    });
    const { listen } = this.#options;
    const own = this.#tls;
    const tls = own && { cert: own.cert, key: own.key, authorities: own.caCerts };
    if (listen !== undefined) await this.#server.listen({ ...placeOf(listen), ...tls && { tls } });
  }

  /** Throws unless a call is meant for this member. */
  #senderOf({ clusterId, from, to, version = 1, oldestVersion = 1 }: Route): MemberId {
    if (version < OLDEST_VERSION || oldestVersion > VERSION) {
      throw new RaftError(
        "protocol",
        `this member speaks versions ${OLDEST_VERSION} to ${VERSION} of the protocol, not ` +
          `${oldestVersion} to ${version}; stop all members, and start them on the same release`,
      );
    }
    const own = this.#options;
    const unlike = (ours: bigint, theirs: bigint) =>
      `${ours.toString(16)}, not ${theirs.toString(16)}`;
    if (clusterId !== own.clusterId) {
      throw new RaftError(
        "wrong_cluster",
        `this member belongs to cluster ${unlike(own.clusterId, clusterId)}`,
      );
    }
    if (to !== own.id) throw new RaftError("wrong_member", `this is member ${unlike(own.id, to)}`);
    return BigInt(from);
  }

  #routeTo(to: MemberId): Route {
    const { clusterId, id: from } = this.#options;
    return { clusterId, from, to, version: VERSION, oldestVersion: OLDEST_VERSION };
  }

  /** Serves a connection to its end. */
  accept(stream: RpcStream): Promise<void> {
    return this.#server.serve(stream);
  }

  /** Whether a member's address is known. */
  hasAddress(id: MemberId): boolean {
    return this.#links.has(id);
  }

  /**
   * Throws a `RaftError` (`invalid_argument`) for an address that a transport cannot dial. One with a
   * program's own `connect` or `setAddress()` may take any text.
   *
   * @internal
   */
  static checkAddress(transport: Transport, address: string): void {
    const isPlain = #options in transport && transport.#options.connect === undefined &&
      transport.setAddress === RpcTransport.prototype.setAddress;
    if (isPlain) placeOf(address);
  }

  /** Sets a member's address; `undefined` for one that has left. */
  setAddress(id: MemberId, address: string | undefined): void {
    const known = this.#links.get(id);
    if (known?.address === address) return;
    known?.close();
    this.#links.delete(id);
    if (address === undefined || id === this.#options.id) return;
    const link = new PeerLink(address, {
      maxQueuedBytes: this.#limits.maxQueuedBytes,
      withClient: (use, signal) => this.#withClient(id, address, use, signal),
      stream: (client, batches) => client.call("Raft.frames", [this.#routeTo(id), batches]),
      lost: (unsent) => microtask(() => this.#handler?.unreachable(id, unsent)),
      cannotConnect: (reason) => this.#options.log?.(`cannot connect to ${address}: ${reason}`),
    });
    this.#links.set(id, link);
  }

  async #withClient(
    to: MemberId,
    address: string,
    use: (client: StreamRpcClient) => Promise<unknown>,
    signal: AbortSignal,
  ): Promise<void> {
    const { connect = () => this.#dial(address) } = this.#options;
    let isUnanswered = false;
    const open = async () => {
      const stream = await connect(address);
      isUnanswered = true;
      return stream;
    };

    try {
      await using client = await StreamRpcClient.over(open, {
        connectTimeoutMs: CONNECT_TIMEOUT_MS,
        keepAliveMs: KEEP_ALIVE_MS,
        signal,
      });
      await client.call("Raft.hello", [this.#routeTo(to)]);
      isUnanswered = false;
      this.#tlsDialer?.forget(address);
      await use(client);
    } catch (error) {
      const isDropped = isUnanswered && (error as { code?: string }).code === "unavailable";
      if (isDropped && !signal.aborted) this.#tlsDialer?.noteDropped(address);
      throw error;
    }
  }

  #dial(address: string): Promise<RpcStream> {
    const place = placeOf(address);
    return this.#tlsDialer?.dial(address, place) ?? dial(place);
  }

  /** Sends a frame, if the member can be reached. */
  send(to: MemberId, frame: Uint8Array): void {
    if (this.#handler === undefined) return;
    const link = this.#links.get(to);
    if (link !== undefined) return link.send(frame);
    if (this.#missing.has(to)) return;
    this.#missing.add(to);
    this.#options.log?.(`cannot connect to member ${to.toString(16)}: its address is not known`);
  }

  /** Streams a snapshot on a connection of its own, as fast as the member takes it. */
  async sendSnapshot(
    to: MemberId,
    frame: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const link = this.#links.get(to);
    if (link === undefined) throw new RaftError("unknown_peer", "its address is not known");
    const send = (client: StreamRpcClient) =>
      client.call("Raft.snapshot", [this.#routeTo(to), frame, chunks]);
    await this.#withClient(to, link.address, send, link.signal);
  }

  /** Ends all connections. */
  async close(): Promise<void> {
    this.#handler = undefined;
    const links = [...this.#links.values()].map((link) => link.close());
    await Promise.all([...links, this.#server.close({ timeoutMs: 0 })]);
  }
}
