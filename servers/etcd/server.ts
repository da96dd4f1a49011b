/**
 * A member of a replicated key-value store that serves etcd's API on its ports. `servers/etcd` has its parts.
 *
 * @module
 */
import { type LogEntry, logEntry } from "../../_internal/log.ts";
import { authorityOf, urlOf } from "../../_internal/net/address.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import type { TlsFiles } from "../../_internal/net/server_tls.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { pickOptions } from "../../_internal/options.ts";
import { sleep } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { RpcStream } from "../../rpc/mod.ts";
import type { ConnectionInfo, Handler, Http2Options } from "../../web/http2/mod.ts";
import type { NodeStatus } from "../../raft/internal.ts";
import { RpcTransport } from "../../raft/mod.ts";
import { setRootPassword } from "./_root_password.ts";
import { urlsOf } from "./_cluster_member.ts";
import { listen, type Listener } from "./_listeners.ts";
import { connectPeer, GONE, MEMBERS_PATH, PEER_PATH, PeerRefusal } from "./_peer_client.ts";
import { servePeer } from "./_peer_server.ts";
import { checkServerOptions } from "./_server_options.ts";
import { EtcdMember, type EtcdStats } from "./member.ts";
import { ETCD_RULES, type EtcdOptions } from "./member_options.ts";

/** TLS of a listener, as PEM text. */
export interface EtcdTls {
  /** The certificate chain, the server's own first. */
  cert: string;
  /** The private key. */
  key: string;
  /** Requires a client certificate from one of these authorities. */
  authorities?: readonly string[];
  /** Lists of client certificates that were revoked. */
  revocationLists?: readonly string[];
}

/** TLS between members: the certificate and the authorities serve for both ends of a connection. */
export interface EtcdPeerTls extends EtcdTls {
  /** The common name that the certificate of a connecting member must have. */
  allowedCommonName?: string;
  /** A host name that it must be valid for. */
  allowedHostname?: string;
  /** Encrypts without checking who is dialled, for self-signed certificates. Default: false. */
  insecureSkipVerify?: boolean;
  /** Admits a member whose certificate names other hosts than the one that it connects from. Default: false. */
  skipClientSanVerification?: boolean;
}

/** Options of an {@linkcode EtcdServer}. URLs are `http://host:port`, `https://host:port` or `unix://path`. */
export interface EtcdServerOptions extends EtcdOptions {
  /** The port; 0 for a free one. Default: 2379. */
  port?: number;
  /** The address to listen on. Default: 127.0.0.1. */
  hostname?: string;
  /** Where to listen for clients, instead of `hostname` and `port`. */
  listenClientUrls?: readonly string[];
  /** Where to listen for members. Default: they share the listeners of clients. */
  listenPeerUrls?: readonly string[];
  /** Further listeners, for `/metrics`, `/health`, `/livez` and `/readyz` only. */
  listenMetricsUrls?: readonly string[];
  /** TLS for clients, with the certificate as text or in files. */
  tls?: EtcdTls | (TlsFiles & Omit<EtcdTls, "cert" | "key">);
  /**
   * The password of the user `root`. The server creates that user or changes its password, and enables
   * authentication, which stays enabled in the data. It serves no client before that.
   */
  password?: string;
  /** TLS between members. */
  peerTls?: EtcdPeerTls;
  /** A secret that all members know, and require of each other. */
  peerSecret?: string;
  /** Concurrent calls on one connection; each watch stream is one. Default: 10,000. */
  maxConcurrentStreams?: number;
  /** Closes the server. */
  signal?: AbortSignal;
}

/** Less than the time after which a listener that is closing cuts off the other members too. */
const DRAIN_MS = 500;
/** Long enough for a request that a client sent before it was told to leave. */
const DRAIN_POLL_MS = 20;
const RETRY_MS = 500;
const MONITORING_PATH = /^\/(?:metrics|health|(?:livez|readyz)(?:\/\w+)?)$/;

function stillStarting(): Response {
  return new Response("The member is starting\n", { status: 503 });
}

/**
 * A member of a replicated key-value store that speaks etcd's API (version 3.4): gRPC, the JSON
 * gateway, `/health`, `/metrics` and `/version`. `etcdctl` and etcd's clients work with it.
 *
 * Needs `--allow-net`, and `--allow-read` and `--allow-write` for `dataDir`.
 *
 * @example
 * ```ts
 * import { EtcdServer } from "@groundwork/std/servers/etcd/server";
 * import { EtcdClient } from "@groundwork/std/servers/etcd/client";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await EtcdServer.start({ port: 0 });
 * await using client = await EtcdClient.connect(server.url);
 * await client.put("name", "Alice");
 * assertEquals((await client.get("name"))?.text(), "Alice");
 * ```
 */
export class EtcdServer implements AsyncDisposable {
  readonly #options: EtcdServerOptions;
  readonly #listeners: Listener[] = [];
  readonly #refusals = new Set<string>();
  #guard = new SiteGuard({ browsers: "refused" });
  #draining: Promise<void> | undefined;
  #member: EtcdMember | undefined;
  #transport!: RpcTransport;
  #finished!: Promise<void>;
  /** Whether `password` has yet to take effect. */
  #isLocked: boolean;

  private constructor(options: EtcdServerOptions) {
    this.#options = options;
    this.#isLocked = options.password !== undefined;
  }

  /**
   * Starts a server, and resolves when it can be used: a single member leads by then. Rejects like
   * `RaftNode.start()`, and with a `ListenError` where a port is taken.
   */
  static async start(options: EtcdServerOptions = {}): Promise<EtcdServer> {
    options = checkServerOptions(options);
    refuseLiteralSecrets("etcd", { password: options.password });
    const server = new EtcdServer(options);
    try {
      await outsideTrace(() => server.#start());
    } catch (error) {
      await server.#member?.close();
      await server.#closeListeners();
      throw error;
    }
    const { signal } = options;
    const close = () => void server.close();
    if (signal?.aborted) close();
    signal?.addEventListener("abort", close);
    server.finished.catch(() => {}).then(() => signal?.removeEventListener("abort", close));
    return server;
  }

  async #start(): Promise<void> {
    const urls = await this.#listenAll();
    this.#warnOfPlainText("clients", this.#options.tls, urls.clients);
    this.#warnOfPlainText("members", this.#options.peerTls, urls.peers);
    // Clients pass over a port that is closed, but fail at one that cannot serve them yet. Listening first
    // has shown that the ports are free. One that the system chose is kept: no client knows it yet.
    const isDeferred = !this.#listeners.some(({ isPortAssigned }) => isPortAssigned);
    if (isDeferred) await Promise.all(this.#listeners.splice(0).map((one) => one.close()));
    const member = await this.#startMember(urls);
    const { password, members, join } = this.#options;
    if (password !== undefined) {
      // The other members may not be up yet.
      if (join || (members?.size ?? 1) > 1) void this.#unlockInCluster(password);
      else await this.#unlock(password);
    }
    if (isDeferred) await this.#listenAll();
    this.#finished = member.finished.finally(() => this.#closeListeners());
  }

  async #unlock(password: string): Promise<void> {
    await setRootPassword(this.member, password);
    this.#isLocked = false;
  }

  /** Tries until it succeeds: the leader may change, and other members do the same at the same time. */
  async #unlockInCluster(password: string): Promise<void> {
    const stopped = new AbortController();
    const { signal } = stopped;
    this.member.finished.catch(() => {}).then(() => stopped.abort());
    while (await this.member.published && this.#isLocked && !signal.aborted) {
      await this.#unlock(password).catch((error) => {
        this.#log("warn", `cannot set the password of root yet: ${error.message}`);
        return sleep(RETRY_MS, { signal });
      });
    }
  }

  #warnOfPlainText(callers: string, tls: EtcdServerOptions["tls"], urls: readonly string[]): void {
    if (tls === undefined) return;
    for (const url of urls.filter((url) => !url.startsWith("https:"))) {
      const unchecked = tls.authorities ? ", and no client certificate is required" : "";
      this.#log("warn", `TLS for ${callers} is ignored on ${url}: it is not encrypted${unchecked}`);
    }
  }

  async #listenAll(): Promise<{ clients: string[]; peers: string[] }> {
    const { port = 2379, hostname = "127.0.0.1", tls, peerTls, maxConcurrentStreams = 10_000 } =
      this.#options;
    const url = `${tls ? "https" : "http"}://${authorityOf(hostname, port)}`;
    const { listenClientUrls = [url], listenPeerUrls, listenMetricsUrls = [] } = this.#options;
    const isPeerPath = (path: string) => path === PEER_PATH || path === MEMBERS_PATH;
    const forClients: Handler = (request, info) =>
      this.#isLocked ? stillStarting() : this.member.fetch(request, info);
    const forPeers: Handler = (request, info) => this.#servePeer(request, info);
    const clients = await this.#listen(
      listenClientUrls,
      tls,
      (path) => !listenPeerUrls && isPeerPath(path) ? forPeers : forClients,
      {
        onStream: (stream, connection) =>
          !this.#isLocked && (this.#member?.onStream(stream, connection) ?? false),
        limits: { streams: maxConcurrentStreams, idleTimeoutMs: Infinity },
      },
    );
    const peers = listenPeerUrls &&
      await this.#listen(listenPeerUrls, peerTls, (path) => isPeerPath(path) && forPeers);
    await this.#listen(
      listenMetricsUrls,
      tls,
      (path) => MONITORING_PATH.test(path) && forClients,
    );
    return { clients, peers: peers ?? clients };
  }

  async #listen(
    urls: readonly string[],
    tls: EtcdServerOptions["tls"],
    route: (path: string) => Handler | false,
    http2Options?: Http2Options,
  ): Promise<string[]> {
    const handler: Handler = (request, info) => {
      if (this.#member === undefined) return stillStarting();
      const serve = route(new URL(request.url).pathname);
      if (!serve) return new Response("404 page not found\n", { status: 404 });
      return this.#guard.refuse(request, info) ?? serve(request, info);
    };
    const first = this.#listeners.length;
    const options = { tls, clock: this.#options.clock, http2Options };
    for (const url of urls) this.#listeners.push(await listen(url, handler, options));
    return this.#listeners.slice(first).map(({ url }) => url);
  }

  async #startMember(
    { clients, peers }: { clients: string[]; peers: string[] },
  ): Promise<EtcdMember> {
    const options = pickOptions(this.#options, ETCD_RULES);
    const { id = 1n, clusterId = 1n, members = new Map([[id, peers.join(",")]]) } = options;
    const address = members.get(id) ?? peers.join(",");
    const { advertiseClientUrls = peers === clients ? urlsOf(address) : clients } = options;
    const names = [...clients, ...advertiseClientUrls, ...urlsOf(address)]
      .flatMap((url) => URL.parse(url)?.hostname ?? []);
    this.#guard = new SiteGuard({ browsers: "refused", names });
    const transport = this.#transport = new RpcTransport({
      id,
      clusterId,
      connect: (peer) => this.#connect(peer, `${clusterId} ${id} ${address}`),
      log: (message) => this.#log("warn", message),
    });
    const isTransportExposed = this.#isTransportExposed;
    return this.#member = await EtcdMember.start({
      ...options,
      members,
      advertiseClientUrls,
      transport,
      isTransportExposed,
    });
  }

  get #isTransportExposed(): boolean {
    return this.#options.listenPeerUrls === undefined && this.#options.peerSecret === undefined;
  }

  async #servePeer(request: Request, info: ConnectionInfo): Promise<Response> {
    const response = await servePeer(request, info, {
      ...this.#options,
      member: this.member,
      transport: this.#transport,
    });
    if (response.status >= 400) {
      this.#logRefusal(`refused a member: ${await response.clone().text()}`);
    }
    return response;
  }

  #log(level: LogEntry["level"], message: string): void {
    this.#options.log?.(logEntry(level, message, {}, this.#options.clock));
  }

  /** Unlike a member that is down, a refusal does not pass by itself; once in the log is enough. */
  #logRefusal(message: string): void {
    if (!this.#refusals.has(message)) this.#log("error", message);
    this.#refusals.add(message);
  }

  async #connect(address: string, sender: string): Promise<RpcStream> {
    try {
      return await connectPeer(address, sender, this.#options);
    } catch (error) {
      if (!(error instanceof PeerRefusal) || error.status >= 500) throw error;
      this.#logRefusal(`${address} refuses this member: ${error.message}`);
      if (error.status === GONE) this.#member?.close();
      throw error;
    }
  }

  /** The member that is served, for backups and calls from within the process. */
  get member(): EtcdMember {
    return this.#member!;
  }

  /** The URL of the first listener for clients, as `EtcdClient.connect()` and `etcdctl` take it. */
  get url(): string {
    const listener = this.#listeners[0]!;
    const scheme = listener.url.slice(0, listener.url.indexOf(":"));
    return scheme === "unix" ? listener.url : urlOf(scheme, listener);
  }

  /** The port of the first listener for clients. */
  get port(): number {
    return this.#listeners[0]!.port;
  }

  /** The address of the first listener for clients. */
  get hostname(): string {
    return this.#listeners[0]!.hostname;
  }

  /** Resolves when the server is closed or removed from its cluster; rejects when it had to stop. */
  get finished(): Promise<void> {
    return this.#finished;
  }

  /** The member as it sees itself. */
  status(): NodeStatus {
    return this.member.node.status();
  }

  /** The figures of the store. */
  stats(): EtcdStats {
    return this.member.stats();
  }

  async #closeListeners(): Promise<void> {
    await Promise.all(this.#listeners.map((listener) => listener.close()));
  }

  /**
   * Sends clients to the other members, and lets the requests that are under way finish. A write
   * that is cut off cannot be repeated elsewhere, since its outcome is unknown.
   */
  async #drain(): Promise<void> {
    const { node } = this.member;
    await node.resign();
    if ((node.leader ?? node.id) === node.id) return;

    void this.#closeListeners();
    // Pauses are counted, so that a process which stalls does not spend them all at once.
    for (let waitedMs = 0; waitedMs < DRAIN_MS; waitedMs += DRAIN_POLL_MS) {
      await sleep(DRAIN_POLL_MS);
      if (!node.isBusy) return;
    }
  }

  /**
   * Ends all calls, and stops the member. In a cluster, it first hands leadership over if it leads,
   * and gives reads and writes half a second to finish.
   */
  async close(): Promise<void> {
    if (this.status().members.voters.length > 1) await (this.#draining ??= this.#drain());
    await this.member.close();
    await this.#finished.catch(() => {});
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
