/** A running node: its parts, and the loops that keep them in step with the cluster's state. */
import { type Log, logEntry } from "../../_internal/log.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { Discovery } from "./_discovery.ts";
import { httpRoutes, type Routes } from "./_http_routes.ts";
import { grpcService } from "./_grpc_service.ts";
import { lead } from "./_leader.ts";
import { restoreVolume } from "./_node_operations.ts";
import { capacityOf, checkNodeSettings, type NodeSettings, onNodePorts } from "./_node_settings.ts";
import { Operations } from "./_operations.ts";
import { keepersOf } from "./_parts.ts";
import { Registry } from "./_registry.ts";
import { statusReport } from "./_reports.ts";
import { unseal } from "./_secrets.ts";
import { RETRY_MS, Store } from "./_store.ts";
import type { PlatformApi } from "./api.ts";
import { diskProblem } from "./cluster/folder.ts";
import type { ClusterMember } from "./cluster/member.ts";
import type { Host, Peers, Route } from "./contract.ts";
import { adoptVolumes, Agent } from "./control/agent.ts";
import {
  beatIntervalMs,
  DEFAULT_NODE_TIMEOUT_MS,
  Liveness,
  nodeTimeoutMs,
} from "./control/liveness.ts";
import {
  artifactsOf,
  batch,
  type Beat,
  NODE_LEVEL,
  type NodeRecord,
  put,
  type State,
  STATE_FORMAT,
} from "./control/state.ts";
import { openHost } from "./host/host.ts";
import { type MeasuredMesh, openMesh } from "./mesh/mesh.ts";
import { openMetrics, type PlatformMetrics } from "./mesh/metrics.ts";
import { PlatformError } from "./platform_error.ts";

/** How long a start waits for a quorum, before it goes on with what it knows. */
const QUORUM_WAIT_MS = 5_000;
const KEEP_MS = 30_000;
const LOG_AGAIN_MS = 30_000;

export class PlatformNode {
  /** `failed` after `node failure`, when the process should end at once. */
  readonly finished: Promise<"stopped" | "failed">;
  api!: PlatformApi;
  readonly #member: ClusterMember;
  readonly #settings: NodeSettings;
  readonly #log: Log;
  readonly #closing = new AbortController();
  readonly #end = Promise.withResolvers<"stopped" | "failed">();
  readonly #store: Store;
  readonly #liveness: Liveness;
  readonly #registry: Registry;
  readonly #peers: Peers;
  readonly #loops: Promise<void>[] = [];
  /** Resolves when the proxy has its first routes, which a replica needs for its variables. */
  readonly #routed = Promise.withResolvers<void>();
  #host: Host | undefined;
  #discovery: Discovery | undefined;
  #mesh: MeasuredMesh | undefined;
  #metrics: PlatformMetrics | undefined;
  #httpRoutes: Routes | undefined;
  #routes: Route[] = [];
  /** Counts the changes of replicas and requests here, which the state does not show. */
  #localChanges = 0;
  #measured: Omit<Beat, "inFlight"> = { cpus: {}, storageBytes: 0, problems: [] };
  #measuring: Promise<void> | undefined;
  #isRegistered = false;
  #closed: Promise<void> | undefined;

  private constructor(member: ClusterMember, log: Log) {
    const { etcd, name } = member, { signal } = this.#closing;
    this.#member = member;
    this.#settings = checkNodeSettings(member.settings);
    this.#log = log;
    this.finished = this.#end.promise;
    this.#store = new Store(member, signal);
    this.#liveness = new Liveness(name);
    this.#registry = new Registry(etcd, name, signal);
    this.#peers = {
      name,
      others: () =>
        [...this.#store.state.nodes.values()].filter((node) => node.name !== name && !node.isLost)
          .map((node) => node.name),
      handle: (prefix, handler) => member.handle(prefix, handler),
      fetch: async (node, path, init) => {
        const address = node === name
          ? member.address
          : this.#store.state.nodes.get(node)?.addresses.api;
        if (!address) throw new PlatformError("not_found", `There is no node "${node}"`);
        return await member.fetch(node, address, path, init);
      },
    };
  }

  /** Starts a node on a member, which the caller closes after it. Without a quorum, it serves what it last knew. */
  static async start(member: ClusterMember, log: Log = () => {}): Promise<PlatformNode> {
    const node = new PlatformNode(member, log);
    try {
      await node.#start();
      return node;
    } catch (error) {
      await node.close("leave");
      throw error;
    }
  }

  get httpUrl(): string {
    return `http://${this.#mesh!.addresses.http}`;
  }

  /** Returns the URL that replicas here find in `NAME_URL`, or nothing for a worker or after `node failure`. */
  async urlOf(app: string): Promise<string | undefined> {
    return (await this.#mesh?.variables())?.[`${app.toUpperCase().replaceAll("-", "_")}_URL`];
  }

  async #start(): Promise<void> {
    const member = this.#member,
      store = this.#store,
      peers = this.#peers,
      log = this.#log,
      { folder } = member;
    const { driver = "process", httpHostname = member.hostname, acme } = this.#settings;
    await store.load("member").catch((error) => {
      if (error instanceof PlatformError) throw error;
    });
    const host = this.#host = await openHost({
      folder,
      driver,
      host: member.host,
      peers,
      hasTls: acme !== undefined || Boolean(this.#settings.certificates?.length),
      vanished: () => member.vanished(),
      variables: (app) =>
        this.#routed.promise.then(async () => ({
          ...await this.#discovery?.variables(),
          ...await this.#mesh?.variables(app),
        })),
      onChange: () => this.#changed(),
      log,
    });
    const { network } = host;
    this.#discovery = new Discovery(member, network);
    // Adopted containers use its ports already.
    await this.#discovery.variables();
    const mesh = await onNodePorts(member, this.#settings, async (ports) => {
      const opened = this.#mesh = await openMesh({
        ...this.#settings,
        member,
        peers,
        network,
        isInService: () => store.state.nodes.get(member.name)?.isDraining === false,
        appAt: (address) => host.appAt(address),
        httpHostname,
        ...ports,
        log,
      });
      member.remember(ports);
      return opened;
    });
    const metrics = this.#metrics = openMetrics({
      folder,
      peers,
      mesh,
      usage: () => host.usage(),
      status: () => statusReport(store.state, false),
      vanished: () => member.vanished(),
      appOf: (id) => store.state.replicas.get(id)?.app,
      log,
    });
    const parts = { member, store, host, peers, metrics };
    const api = this.api = new Operations(parts);
    member.handleAdmin("POST /cluster/volume", (request) => restoreVolume(parts, request));
    member.handleAdmin("POST /cluster/exec", ({ url, body, signal }) => {
      const { search, searchParams } = new URL(url);
      const { node = "", replica } = Object.fromEntries(searchParams);
      return peers.fetch(node, `/exec/${replica}${search}`, { method: "POST", body, signal });
    });
    const routes = this.#httpRoutes = httpRoutes(folder, api, metrics, log);
    peers.handle("/node/", (request) => this.#respond(request));
    this.#startLoops(host, mesh);
    const endMs = systemClock.monotonic() + QUORUM_WAIT_MS;
    const isReady = () => this.#isRegistered && store.state.controller() !== undefined;
    while (!isReady() && systemClock.monotonic() < endMs) await store.changed(undefined, RETRY_MS);
    member.serve({ grpc: await grpcService(api, host), http: routes.handle });
  }

  #changed(): void {
    this.#localChanges++;
    this.#store.wake();
  }

  /** Repeats a task until the node closes. */
  #loop(what: string, task: () => Promise<unknown>): void {
    const { signal } = this.#closing;
    let loggedMs = -Infinity;
    this.#loops.push((async () => {
      while (!signal.aborted) {
        try {
          await task();
        } catch (error) {
          if (signal.aborted) return;
          if (systemClock.monotonic() - loggedMs > LOG_AGAIN_MS) {
            loggedMs = systemClock.monotonic();
            this.#log(logEntry("warn", `${what} has failed, and is tried again`, { error }));
          }
          await sleep(RETRY_MS, { signal });
        }
      }
    })());
  }

  #startLoops(host: Host, mesh: MeasuredMesh): void {
    const member = this.#member, store = this.#store, { signal } = this.#closing;
    const agent = new Agent({
      name: member.name,
      host,
      mesh,
      unseal: (secret) => unseal(member.secretKey, secret),
      whenIdle: (id, done) => {
        const cancelled = new AbortController();
        mesh.idle(id, AbortSignal.any([signal, cancelled.signal])).then(
          () => {
            done();
            this.#changed();
          },
          () => {},
        );
        return () => cancelled.abort();
      },
    });
    let routed = "", stepped = "";
    const version = () => `${store.isFresh} ${store.state.shapeRevision} ${this.#localChanges}`;
    const route = () => {
      if (routed === version()) return;
      this.#routes = agent.route(store.state);
      routed = version();
      if (store.state.nodes.size > 0) this.#routed.resolve();
    };
    this.#loop("following the state", () => store.follow());
    // Routing has a loop of its own, since it must go on while a write waits for a quorum.
    this.#loop("routing", async () => {
      this.#liveness.observe(store.state, systemClock.monotonic());
      route();
      await store.changed();
    });
    this.#loop("reporting", async () => {
      if (!this.#isRegistered) return await this.#register(mesh);
      if (stepped === version()) return await store.changed();
      route();
      const actions = batch(agent.step(store.state));
      if (actions.length > 0) await store.commit(actions);
      else stepped = routed;
    });
    this.#loop("registering replicas", async () => {
      const routes = this.#routes;
      const isBusy = this.#isRegistered &&
        await this.#registry.update(routes, nodeTimeoutMs(store.state));
      if (!isBusy && routes === this.#routes) await store.changed();
    });
    this.#loop("the heartbeat", () => this.#beat(host, mesh));
    this.#loop("the controller", () => lead(member, store, this.#liveness, signal));
    this.#loop("keeping releases", () => this.#keep(host));
  }

  async #register(mesh: MeasuredMesh): Promise<void> {
    const member = this.#member, { name } = member, settings = this.#settings;
    const host = this.#host!.network?.replicaHost ?? member.host;
    const { driver = "process", labels = {}, nodeTimeoutMs } = settings;
    const cluster = (state: State) => ({
      format: STATE_FORMAT,
      nodeTimeoutMs: nodeTimeoutMs ?? state.cluster.get("")?.nodeTimeoutMs ??
        DEFAULT_NODE_TIMEOUT_MS,
    });
    await this.#store.update((state) => {
      const old = state.nodes.get(name), { isDraining = false, isLost = false } = old ?? {};
      const addresses = { api: member.address, ...mesh.addresses };
      const node: NodeRecord = {
        name,
        driver,
        host,
        addresses,
        labels,
        level: NODE_LEVEL,
        ...capacityOf(settings),
        isDraining,
        isLost,
      };
      const event = {
        app: "",
        subject: name,
        kind: old ? "started" : "joined",
        message: old ? "Started again" : "Joined the cluster",
      };
      const changes = [put("nodes", name, node), put("cluster", "", cluster(state))];
      return batch([{ changes, event }, ...adoptVolumes(state, name, this.#host!)]);
    });
    // From now on the cluster's value counts, which another node may change.
    if (nodeTimeoutMs !== undefined) member.remember({ nodeTimeoutMs: null });
    this.#isRegistered = true;
    this.#changed();
  }

  async #beat(host: Host, mesh: MeasuredMesh): Promise<void> {
    const store = this.#store, { state } = store, intervalMs = beatIntervalMs(state);
    const pause = sleep(intervalMs, { signal: this.#closing.signal });
    const problems = [...this.#measured.problems, ...mesh.problems()].slice(0, 20);
    const beat: Beat = { ...this.#measured, inFlight: {}, problems };
    for (const [app, count] of Object.entries(mesh.inFlight())) {
      if (state.apps.get(app)?.autoscaling) beat.inFlight[app] = count;
    }
    this.#measuring ??= this.#measure(host).catch(() => {}).finally(() =>
      this.#measuring = undefined
    );
    await store.write(put("beats", this.#member.name, beat), Math.max(1_000, 2 * intervalMs))
      .finally(() => pause);
  }

  /** A slow disk must not hold up the heartbeat, so that carries the last measurement. */
  async #measure(host: Host): Promise<void> {
    const { apps, replicas } = this.#store.state;
    const isWatched = (id: string) =>
      apps.get(replicas.get(id)?.app ?? "")?.autoscaling?.cpuPercent;
    const usage = [...host.statuses.keys()].some(isWatched) ? await host.usage() : [];
    const cpus = Object.fromEntries(
      usage.filter(({ id }) => isWatched(id)).map(({ id, cpus }) => [id, cpus]),
    );
    const full = diskProblem(this.#member.folder);
    this.#measured = {
      cpus,
      storageBytes: await host.storageBytes(),
      isFull: full !== undefined,
      problems: full ? [full] : [],
    };
  }

  /** Fetches the artifacts that this node is a keeper of, and deletes those that no release has. */
  async #keep(host: Host): Promise<void> {
    const { signal } = this.#closing, { name } = this.#member;
    await sleep(KEEP_MS, { signal });
    await this.#store.sync();
    const { state } = this.#store;
    const all = [...state.releases.values()].flatMap(artifactsOf);
    const artifacts = new Map(all.map((artifact) => [artifact.digest, artifact]));
    await host.prune(new Set(artifacts.keys()));
    for (const [digest, artifact] of artifacts) {
      if (signal.aborted || !keepersOf(state, digest).includes(name)) continue;
      await host.copyTo(name, artifact).catch((error) =>
        this.#log(logEntry("warn", "a release cannot be fetched", { digest, error }))
      );
    }
  }

  async #respond(request: Request): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url);
    if (pathname === "/node/sync") await this.#store.reach(Number(searchParams.get("revision")));
    else if (pathname === "/node/fail" && request.method === "POST") {
      await (this.#closed ??= this.#close("kill"));
      // The response must get out first.
      systemClock.after(RETRY_MS / 2, () => this.#end.resolve("failed"));
    } else return new Response(null, { status: 404 });
    return new Response(null, { status: 204 });
  }

  close(replicas: "leave" | "stop"): Promise<void> {
    return this.#closed ??= this.#close(replicas).finally(() => this.#end.resolve("stopped"));
  }

  async #close(replicas: "leave" | "stop" | "kill"): Promise<void> {
    this.#closing.abort(new PlatformError("unavailable", `${this.#member.name} is shutting down`));
    this.#store.wake();
    this.#routed.resolve();
    const mesh = this.#mesh;
    this.#mesh = undefined;
    // Requests end before the replicas that serve them, unless this imitates a crash.
    const meshClosed = mesh?.[Symbol.asyncDispose]();
    if (replicas !== "kill") await meshClosed;
    await Promise.all([
      meshClosed,
      this.#host?.close(replicas),
      this.#discovery?.close(),
      this.#httpRoutes?.close(),
      this.#metrics?.close(),
      ...this.#loops,
    ]);
    await Promise.all([this.#measuring, this.#registry.close()]);
  }
}
