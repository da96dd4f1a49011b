import { defined } from "../../_internal/defined.ts";
import type { OptionRules } from "../../_internal/options.ts";
import { deadline, sleep, type Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import type { ByteStream, ConnectionInfo, Http2ServerStream } from "../../web/http2/mod.ts";
import { type EtcdApi, etcdApi } from "./_etcd_api.ts";
import { type EtcdMessage, KeyValue, type WatchEvent } from "./client.ts";
import {
  MemoryNetwork,
  type NodeStatus,
  RaftError,
  RealDisk,
  type Transport,
} from "../../raft/internal.ts";
import { RaftNode } from "../../raft/mod.ts";
import { Backend, INTERNAL } from "./_backend.ts";
import { decodeBackup, streamBackup } from "./_backup.ts";
import { encodeMember, initialMember } from "./_cluster_member.ts";
import { Dispatcher } from "./_dispatcher.ts";
import { etcdError } from "./_errors.ts";
import { Gateway } from "./_gateway.ts";
import { Housekeeper } from "./_housekeeper.ts";
import { measureRoundTrips, serveLeaderRequest } from "./_leader_requests.ts";
import { monitor } from "./_monitoring.ts";
import { checkHealth, probe } from "./_probes.ts";
import { checkEtcdOptions, ETCD_RULES, type EtcdMemberOptions } from "./member_options.ts";

/** The figures of a store. */
export interface EtcdStats {
  /** The current revision. */
  revision: number;
  /** Bytes of keys and values with their history; the quota applies to them. */
  keyBytes: number;
  /** The number of leases. */
  leases: number;
  /** The number of watches on this member. */
  watchers: number;
}

const RULES: OptionRules<EtcdMemberOptions> = {
  ...ETCD_RULES,
  transport: "object",
  isTransportExposed: "boolean",
  hasFixedMembers: "boolean",
};

const HOUSEKEEPING_MS = 200;
/** The time between measurements of the round trip to each member. */
const ROUND_TRIP_MS = 5000;
/** A single member that cannot write starts all the same after this time. */
const SINGLE_START_MS = 5000;
/** Election timeouts without a leader before streams that require one are ended, as in etcd. */
const LEADERLESS_TIMEOUTS = 3;

/**
 * A member of a replicated store with etcd's API, without a port of its own: give `onStream` and `fetch` to
 * an HTTP server. `EtcdServer` does that.
 *
 * @example
 * ```ts
 * import { EtcdMember } from "@groundwork/std/servers/etcd";
 * import { assertEquals } from "@std/assert";
 *
 * await using member = await EtcdMember.start();
 * const { header } = await member.call("KV", "put", { key: new TextEncoder().encode("name") });
 * assertEquals(header.revision, 2n);
 * ```
 */
export class EtcdMember implements AsyncDisposable {
  readonly #backend: Backend;
  readonly #transport: Transport;
  readonly #dispatcher: Dispatcher;
  readonly #gateway: Gateway;
  readonly #housekeeper: Housekeeper;
  #timer: Timer | undefined;
  #published!: Promise<boolean>;
  #finished!: Promise<void>;
  /** The last term that had a leader. */
  #leaderTerm = 0;
  #leaderlessMs = 0;
  #roundTripDueMs = 0;

  private constructor(options: EtcdMemberOptions, transport: Transport, api: EtcdApi) {
    this.#transport = transport;
    this.#backend = new Backend(api, options, () => this.#learnAddresses());
    this.#dispatcher = new Dispatcher(this.#backend);
    this.#gateway = new Gateway(this.#backend, this.#dispatcher);
    this.#housekeeper = new Housekeeper(this.#backend);
  }

  /** Opens the log and starts; a single member leads when this resolves. Rejects like `RaftNode.start()`. */
  static async start(options: EtcdMemberOptions = {}): Promise<EtcdMember> {
    options = checkEtcdOptions("EtcdMember.start", options, RULES);
    const { transport = new MemoryNetwork().transport(options.id ?? 1n) } = options;
    const member = new EtcdMember(options, transport, await etcdApi());
    await outsideTrace(() => member.#start());
    return member;
  }

  async #start(): Promise<void> {
    const backend = this.#backend;
    const { state, options } = backend;
    const { id = 1n, members = new Map([[id, ""]]), preferredRegion, clusterId, join } = options;
    const { dataDir, heartbeatMs, electionMs, snapshotEntries, snapshotBytes, log } = options;
    backend.node = await RaftNode.start({
      id,
      members,
      transport: this.#transport,
      clock: backend.clock,
      disk: backend.latencies.measure(options.disk ?? new RealDisk()),
      stateMachine: backend.durable ?? state,
      maxProposalBytes: backend.limits.maxRequestBytes,
      memberContext: (id, address) => encodeMember(initialMember(id, address)),
      onRequest: (request) => serveLeaderRequest(backend, request),
      onStatus: (status) => this.#statusChanged(status),
      isPreferredLeader: (id) =>
        preferredRegion === undefined || state.members.get(id)?.region === preferredRegion,
      ...defined({ clusterId, join, dataDir, heartbeatMs, electionMs, log }),
      ...defined({ snapshotEntries, snapshotBytes }),
    });
    this.#finished = backend.node.finished.finally(() => this.#stopServing());
    this.#finished.catch(() => {});
    this.#learnAddresses();
    this.#timer = backend.clock.every(HOUSEKEEPING_MS, () => this.#tick());
    this.#published = this.#publish();
    if (state.members.size === 1 && state.members.has(id)) {
      await deadline(this.#published, SINGLE_START_MS, () => false);
    }
  }

  /** The member's Raft node. */
  get node(): RaftNode {
    return this.#backend.node as RaftNode;
  }

  /** Resolves to true when the cluster has recorded this member's name and URLs, false if it stops before. */
  get published(): Promise<boolean> {
    return this.#published;
  }

  /** Resolves when the member is closed or removed from its cluster; rejects when it had to stop. */
  get finished(): Promise<void> {
    return this.#finished;
  }

  /** False while a client that posed as a member would get around authentication. */
  get admitsPeers(): boolean {
    return !(this.#backend.options.isTransportExposed && this.#dispatcher.authenticator.isActive);
  }

  /** Whether a member was removed from the cluster. */
  wasRemoved(id: bigint): boolean {
    return this.#backend.state.removed.has(id);
  }

  /** Serves an HTTP/2 stream if it is a gRPC call, and tells whether it was. */
  onStream(stream: Http2ServerStream, connection: ByteStream): boolean {
    return this.#dispatcher.onStream(stream, connection);
  }

  /** Serves the JSON gateway, the probes, `/metrics` and `/version`. It does not check `Origin` or `Host`. */
  async fetch(request: Request, info: ConnectionInfo): Promise<Response> {
    return await this.#gateway.fetch(request, info) ??
      await probe(new URL(request.url), this.#backend) ??
      await monitor(new URL(request.url).pathname, this.#backend, this.#dispatcher) ??
      new Response("404 page not found\n", { status: 404 });
  }

  /** Calls a unary method as `root`, with messages like those of `EtcdClient.call()`. */
  async call(service: string, method: string, request: EtcdMessage): Promise<EtcdMessage> {
    const run = this.#dispatcher.services.get(service)?.unary[method];
    if (run === undefined) {
      throw new RaftError("invalid_argument", `There is no unary method ${service}.${method}`);
    }
    // Encoded both ways, so that defaults are filled in and the caller shares no bytes with the store.
    const { input, output } = this.#backend.api[service].method(method);
    return output.decode(output.encode(await run(input.decode(input.encode(request)), INTERNAL)));
  }

  /** The latest events that have not been compacted, newest first. Their bytes must not be changed. */
  recentEvents(limit: number): WatchEvent[] {
    const { store } = this.#backend.state;
    return [...store.changesFrom(store.revision - limit + 1)]
      .flatMap(({ versions }) => versions.slice(-limit)).slice(-limit).reverse()
      .map((one) => ({
        type: one.version === 0 ? "delete" : "put",
        kv: new KeyValue(store.read(one)),
        previous: one.previous && new KeyValue(store.read(one.previous)),
      }));
  }

  /** Resolves if the member has a quorum and no alarm; rejects with the reason otherwise. */
  check(): Promise<void> {
    return checkHealth(this.#backend);
  }

  /**
   * A backup of what this member has applied, as `etcdctl snapshot save` writes it: a bbolt database followed
   * by its SHA-256. It needs no quorum; after `node.readIndex()` it has every acknowledged write.
   * For a large store, use {@linkcode snapshotStream}.
   */
  async snapshot(): Promise<Uint8Array> {
    let backup: Uint8Array | undefined;
    let at = 0;
    const { state, api } = this.#backend;
    for await (const { blob, remainingBytes } of streamBackup(state, api)) {
      (backup ??= new Uint8Array(blob.length + Number(remainingBytes))).set(blob, at);
      at += blob.length;
    }
    return backup!;
  }

  /** @internal Gives a single member in memory the keys with their history, the leases and the users of a backup. */
  adopt(backup: Uint8Array): void {
    const { state, api } = this.#backend;
    const { members, removed, alarms, index } = state;
    state.replace({ ...decodeBackup(backup, api), members, removed, alarms, index });
  }

  /**
   * The backup of {@linkcode snapshot} as a stream, made as fast as it is read. It has the state as of the first
   * read. Compacted values stay on disk until it ends or is cancelled.
   */
  snapshotStream(): ReadableStream<Uint8Array> {
    const pieces = streamBackup(this.#backend.state, this.#backend.api);
    return new ReadableStream({
      async pull(controller) {
        const { done, value } = await pieces.next();
        if (done) controller.close();
        else controller.enqueue(value.blob);
      },
      cancel: async () => void await pieces.return(undefined),
    }, { highWaterMark: 0 });
  }

  /** @internal Whether authentication is on. */
  get isAuthEnabled(): boolean {
    return this.#backend.state.auth.enabled;
  }

  /** The figures of the store. */
  stats(): EtcdStats {
    const { state, hub } = this.#backend;
    const { revision, sizeBytes } = state.store;
    return { revision, keyBytes: sizeBytes, leases: state.leases.size, watchers: hub.size };
  }

  /** Addresses in the options win over those in the log, until `member update` changes them. */
  #learnAddresses(): void {
    const { state, options } = this.#backend;
    for (const [id, { peerURLs, isMoved }] of state.members) {
      if (peerURLs.length > 0 && (isMoved || !options.members?.has(id))) {
        this.#transport.setAddress(id, peerURLs.join(","));
      }
    }
  }

  async #publish(): Promise<boolean> {
    const { node, options, closing } = this.#backend;
    const id = node.id.toString(16);
    const { name = `node-${id}`, advertiseClientUrls: clientURLs = [], region } = options;
    const Val = JSON.stringify({ name, clientURLs, region });
    while (!closing.signal.aborted) {
      try {
        await this.#backend.propose("v2", {
          Method: "PUT",
          Path: `/0/members/${id}/attributes`,
          Val,
        }, INTERNAL);
        return true;
      } catch {
        await sleep(HOUSEKEEPING_MS, { signal: closing.signal });
      }
    }
    return false;
  }

  #statusChanged(status: NodeStatus): unknown {
    const backend = this.#backend;
    if (status.leader !== undefined && status.term !== this.#leaderTerm) {
      this.#leaderTerm = status.term;
      backend.leaderChanges++;
      if (status.role === "leader") backend.restartLeases();
    }
    return backend.options.onStatus?.(status);
  }

  #tick(): void {
    const backend = this.#backend;
    const { node, state } = backend;
    if (state.removed.has(node.id)) {
      backend.log("error", "the member has been removed from the cluster");
      return void this.close();
    }
    for (const id of state.removed) this.#transport.setAddress(id, undefined);
    this.#leaderlessMs = node.leader === undefined ? this.#leaderlessMs + HOUSEKEEPING_MS : 0;
    if (this.#leaderlessMs > LEADERLESS_TIMEOUTS * backend.electionMs) {
      backend.leaderLost.abort(etcdError("no leader"));
      backend.leaderLost = new AbortController();
    }
    this.#dispatcher.authenticator.expireTokens();
    this.#housekeeper.run();
    if (node.leader === undefined || (this.#roundTripDueMs -= HOUSEKEEPING_MS) > 0) return;
    this.#roundTripDueMs = ROUND_TRIP_MS;
    measureRoundTrips(backend);
  }

  #stopServing(): void {
    this.#backend.closing.abort(etcdError("server stopped"));
    this.#timer?.cancel();
  }

  /** Hands leadership over if the member leads, ends all calls, and stops the member. */
  async close(): Promise<void> {
    const resigning = this.node.resign();
    if (resigning !== undefined) await resigning;

    this.#stopServing();
    await this.node.close();
    await this.#published;
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
