import { type Log, logEntry } from "../../_internal/log.ts";
import { authorityOf, isAnyAddress, urlOf } from "../../_internal/net/address.ts";
import { listen, type Listener } from "../../_internal/net/listen.ts";
import {
  checkServerTls,
  PEM_TEXT,
  type ServerTls,
  type TlsFiles,
} from "../../_internal/net/server_tls.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { type Clock, deadline, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { KvConnectHandler, type KvConnectLimits, type KvConnectStats } from "../kv_connect/mod.ts";
import { ADDRESSES, DEFAULT_PORT, parseAddresses } from "./_addresses.ts";
import { collectGarbage } from "./_collector.ts";
import { COMMANDS } from "./_commands.ts";
import { ConnectBackend } from "./_connect_backend.ts";
import { Coordinator } from "./_coordinator.ts";
import { Entrance } from "./_entrance.ts";
import { grpcServer } from "./_grpc.ts";
import type { StoreSettings } from "./store/settings.ts";
import { ShardedError } from "./store/sharded_error.ts";
import { Store } from "./store/store.ts";

/** Options of {@linkcode ShardedNode.start}. */
export interface ShardedNodeOptions {
  /** The access token that clients must know. */
  password: string;
  /** What nodes prove to each other. Default: the password, so that any client could join as a node. */
  clusterSecret?: string;
  /** The data folder. Default: in memory. */
  dataDir?: string;
  /** Nodes of the cluster to join. Without any, an empty folder starts a new cluster. */
  join?: string | readonly string[];
  /** Default: 4512. 0 picks a free port. */
  port?: number;
  /** Default: 127.0.0.1. */
  hostname?: string;
  /** The `host:port` at which nodes and clients reach this node. Default: where it listens. */
  advertise?: string;
  /** Its geographic region, for placement rules. */
  region?: string;
  /** Its zone: replicas are spread over zones. */
  zone?: string;
  /** A certificate and its key, as PEM text or in files, and the authority that signed those of the other nodes. */
  tls?: ({ cert: string; key: string } | TlsFiles) & { ca?: string };
  /** How long old versions are kept, which bounds the age of a transaction or an iterator. Default: 10 minutes. */
  historyMs?: number;
  /** Sizes and times of regions. All nodes should have the same. */
  settings?: Partial<StoreSettings>;
  /** Bounds on KV Connect requests. */
  limits?: Partial<KvConnectLimits>;
  /** Closes the node when it aborts. */
  signal?: AbortSignal;
  /** Receives log entries. */
  log?: Log;
  /** Default: the real time. */
  clock?: Clock;
}

/** The counters of a node. Reads, writes and watches are those of KV Connect. */
export interface ShardedNodeStats extends KvConnectStats {
  /** Open connections, of clients and other nodes. */
  connections: number;
  /** The regions that it has a replica of. */
  regions: number;
  /** The regions that it leads. */
  leaders: number;
  /** Whether its disk is full. */
  isFull: boolean;
}

const RULES: OptionRules<ShardedNodeOptions> = {
  password: "secret",
  clusterSecret: "string",
  dataDir: "string",
  join: ADDRESSES,
  port: "port",
  hostname: "string",
  advertise: "string",
  region: "string",
  zone: "string",
  tls: "object",
  historyMs: "positive",
  settings: "object",
  limits: "object",
  signal: "signal",
  log: "log",
  clock: "clock",
};
const POLICY = { required: ["password"], guards: ["password", "clusterSecret", "dataDir"] };
const TLS_RULES = {
  cert: "any",
  key: "any",
  certFile: "any",
  keyFile: "any",
  ca: PEM_TEXT,
} as const;
const DEFAULT_HISTORY_MS = 600_000;
const FLUSH_MS = 500;

function checkNodeOptions(given: ShardedNodeOptions): ShardedNodeOptions {
  const options = checkOptions("ShardedNode.start()", given ?? {}, RULES, POLICY);
  const tls = options.tls && checkOptions("tls", options.tls, TLS_RULES);
  return { ...options, ...tls && { tls } };
}

function openStore(options: ShardedNodeOptions, { hostname, port }: Listener): Promise<Store> {
  const { dataDir, password, clusterSecret, region, zone, tls, settings, clock, log } = options;
  const { advertise, join = [], historyMs = DEFAULT_HISTORY_MS } = options;
  if (advertise === undefined && isAnyAddress(hostname)) {
    throw new ShardedError(
      "invalid_argument",
      `A node that listens on ${hostname} needs "advertise": the address at which others reach it`,
    );
  }
  const seeds = Array.isArray(join) && join.length === 0 ? undefined : parseAddresses(join);
  if (seeds?.isSecure && tls === undefined) {
    throw new ShardedError("invalid_argument", `A node that joins over https needs "tls" itself`);
  }
  return Store.open({
    path: dataDir,
    token: password,
    clusterSecret,
    region,
    zone,
    settings,
    clock,
    log,
    address: parseAddresses(advertise ?? authorityOf(hostname, port)).addresses[0]!,
    hasFixedAddress: dataDir !== undefined && options.port !== 0,
    join: seeds?.addresses,
    tls: tls && (tls.ca === undefined ? {} : { caCerts: [tls.ca] }),
    commands: COMMANDS,
    duty: collectGarbage(historyMs, log),
  });
}

/** One store of a sharded cluster, with KV Connect, gRPC and the cluster's own protocol on one port. */
export class ShardedNode implements AsyncDisposable {
  /** The URL for `Deno.openKv()` and `ShardedClient.connect()`. */
  readonly url: string;
  /** The address that it listens on. */
  readonly hostname: string;
  /** The port that it listens on. */
  readonly port: number;
  /** Resolves once the node has stopped, and rejects if its store has failed. */
  readonly finished: Promise<void>;
  readonly #store: Store;
  readonly #entrance: Entrance;
  readonly #coordinator: Coordinator;
  readonly #connect: KvConnectHandler;

  private constructor(
    options: ShardedNodeOptions,
    listener: Listener,
    entrance: Entrance,
    store: Store,
  ) {
    const { password, limits, log, clock, signal, tls } = options;
    this.#store = store;
    this.#entrance = entrance;
    this.#coordinator = new Coordinator(store.router);
    this.#connect = new KvConnectHandler(new ConnectBackend(this.#coordinator), {
      token: password,
      limits,
      log,
      clock,
    });
    this.url = urlOf(tls ? "https" : "http", listener);
    this.hostname = listener.hostname;
    this.port = listener.port;
    const close = () => void this.close();
    signal?.addEventListener("abort", close);
    this.finished = store.finished.finally(async () => {
      signal?.removeEventListener("abort", close);
      await Promise.all([listener.close(), entrance.drain()]);
      entrance.close();
      await this.#coordinator.locks.flush();
    });
    this.finished.catch(() => {});
  }

  /**
   * Starts a node, and resolves once it belongs to a cluster.
   *
   * @throws {ShardedError} If the folder is in use, damaged or another cluster's, if the cluster refuses the secret,
   * or if the node would start a new cluster at the address of a running cluster's store.
   * @throws {ListenError} If the port is taken.
   */
  static async start(options: ShardedNodeOptions): Promise<ShardedNode> {
    const checked = checkNodeOptions(options);
    return await outsideTrace(() => ShardedNode.#start(checked));
  }

  static async #start(options: ShardedNodeOptions): Promise<ShardedNode> {
    const { port = DEFAULT_PORT, hostname, tls, clock = systemClock, log, signal } = options;
    const entrance = new Entrance(clock, log);
    // `ca` is for dialling: a listener would ask its clients for certificates.
    const { ca: _, ...certificate } = tls ?? {};
    const listener = await listen({
      port,
      hostname,
      clock,
      keepAlive: true,
      alpnProtocols: ["h2", "http/1.1"],
      tls: tls && checkServerTls("tls", certificate as ServerTls),
      warn: (message, details) => log?.(logEntry("warn", message, details ?? {}, clock)),
    }, (connection) => void entrance.accept(connection));
    let store: Store | undefined;
    try {
      store = await openStore(options, listener);
      signal?.throwIfAborted();
      const node = new ShardedNode(options, listener, entrance, store);
      const connect = node.#connect;
      const grpc = await grpcServer(node.#coordinator, (header) => connect.isAuthorized(header));
      const settled = store.settle();
      entrance.open({ store, connect, grpc, admits: settled.then(() => true, () => false) });
      await settled;
      // A failure before this point reaches the caller instead.
      node.finished.catch((error) =>
        log?.(logEntry("error", "the node has failed", { error }, clock))
      );
      return node;
    } catch (error) {
      entrance.close();
      await Promise.all([store?.close(), listener.close(), entrance.drain()]);
      throw error;
    }
  }

  /** The id of its store, as `status()` and `drain()` know it. */
  get id(): number {
    return this.#store.id;
  }

  /** Returns the counters. */
  stats(): ShardedNodeStats {
    const { regions, leaders, isFull, connections } = this.#store.stats();
    const all = connections + this.#entrance.connections;
    return { ...this.#connect.stats(), connections: all, regions, leaders, isFull };
  }

  /** Lets requests finish for up to two seconds, and stops. The other nodes take over its regions. */
  async close(): Promise<void> {
    await this.#entrance.drain();
    // Without a quorum the commits would wait for long, and others can finish them.
    await deadline(this.#coordinator.locks.flush(), FLUSH_MS, () => {});
    await this.#store.close();
    await this.finished.catch(() => {});
  }

  /** Calls {@linkcode ShardedNode.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
