/** A whole cluster in one process, for tests. */
import { checkOptions } from "../../../_internal/options.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { systemClock } from "../../../_internal/time.ts";
import { SETTLE_MS, until } from "../_until.ts";
import { keySlot, SLOTS } from "../../../cache/internal.ts";
import { checkReserved, RECORD } from "../_configure.ts";
import type { Engine } from "../_engine.ts";
import type { RedisLogEntry } from "../_log.ts";
import type { RedisServerOptions } from "../options.ts";
import type { RedisServer } from "../server.ts";
import type { Cluster } from "./cluster.ts";
import type { ClusterNode } from "./node.ts";
import { Targets } from "./targets.ts";

const MAX_NODES = 64;
/** Keys that one `MIGRATE` takes. */
const BATCH_KEYS = 100;

function wholeNumber(least: number): { expected: string; test(value: unknown): boolean } {
  return {
    expected: `a whole number from ${least} to ${MAX_NODES}`,
    test: (value) =>
      Number.isInteger(value) && Number(value) >= least && Number(value) <= MAX_NODES,
  };
}

const RULES = {
  nodes: wholeNumber(1),
  replicas: wholeNumber(0),
  password: "string",
  parameters: RECORD,
  log: "log",
} as const;

/** Options of {@linkcode RedisServer.startCluster}. */
export interface RedisServerClusterOptions {
  /** The number of servers, primaries and replicas together. Default 6. */
  nodes?: number;
  /** The replicas of each primary; servers that are left over become replicas too. Default 1 from six nodes on, else 0. */
  replicas?: number;
  /** The password of all nodes. */
  password?: string;
  /** Parameters of all nodes, by their redis.conf names. */
  parameters?: Record<string, string>;
  /** Takes the log entries of all nodes. By default they are dropped, since tests cause failures on purpose. */
  log?: (entry: RedisLogEntry) => void;
}

/** The servers of a cluster, in memory on free ports of 127.0.0.1. Changes run one at a time, in the order of the calls. */
export interface RedisServerCluster extends AsyncDisposable {
  /** The servers that have not been stopped. */
  readonly nodes: readonly RedisServer[];
  /** Those of them that are primaries now. */
  readonly primaries: readonly RedisServer[];
  /** Those of them that are replicas now. */
  readonly replicas: readonly RedisServer[];
  /** The URLs of {@linkcode RedisServerCluster.nodes}, without the password. */
  readonly urls: string[];
  /**
   * Returns the primary of a slot, or of a key's slot. It is a stopped server if no replica could replace it.
   *
   * @throws {RangeError} For a number that is not a slot.
   */
  primaryOf(slotOrKey: number | string | Uint8Array): RedisServer;
  /**
   * Swaps a primary with a replica without losing a write, as `CLUSTER FAILOVER` does.
   *
   * @param node The primary to replace or the replica to promote. By default the first replica is promoted.
   * @returns The new primary, once all nodes know of it.
   * @throws {Error} If there is no such replica.
   */
  failover(node?: RedisServer): Promise<RedisServer>;
  /**
   * Stops a server, and resolves once the others know of it, without waiting for the node timeout. The replica that
   * has the most replaces a primary; without one, the cluster is down.
   *
   * @throws {TypeError} For a server of another cluster.
   */
  stop(node: RedisServer): Promise<void>;
  /**
   * Moves a slot with its keys as `redis-cli --cluster reshard` does, so that clients get `ASK` and then `MOVED`.
   *
   * @param slotOrKey A slot, or a key that stands for its slot.
   * @param to A primary. By default the one after the slot's owner.
   * @returns The new owner, once all nodes know of it.
   * @throws {Error} If there is no such primary, or the cluster is down.
   */
  moveSlot(slotOrKey: number | string | Uint8Array, to?: RedisServer): Promise<RedisServer>;
  /** Stops all servers. */
  close(): Promise<void>;
}

interface Member {
  readonly server: RedisServer;
  readonly engine: Engine;
  readonly cluster: Cluster;
  /** Its own view of itself. */
  readonly node: ClusterNode;
}

/** Starts a server, and gives access to its state. */
type StartNode = (options: RedisServerOptions) => Promise<Pick<Member, "server" | "engine">>;

function slotFor(slotOrKey: number | string | Uint8Array): number {
  if (typeof slotOrKey === "string" || slotOrKey instanceof Uint8Array) return keySlot(slotOrKey);
  if (Number.isInteger(slotOrKey) && slotOrKey >= 0 && slotOrKey < SLOTS) return slotOrKey;
  throw new RangeError(
    `Cannot use ${slotOrKey} as a slot: give a key, or a number from 0 to ${SLOTS - 1}`,
  );
}

/** Gives every member the same view, as if they had met and shared out the slots. */
function introduce(members: readonly Member[], primaries: number): void {
  for (const { cluster: { topology } } of members) {
    const nodes = members.map(({ node }) => {
      if (node === topology.myself) return node;
      const peer = topology.add(node.id);
      peer.moveTo(node);
      return peer;
    });
    nodes.forEach((node, at) => {
      if (at >= primaries) topology.demote(node, nodes[at % primaries]);
      else topology.currentEpoch = node.configEpoch = at + 1;
    });
    for (let slot = 0; slot < SLOTS; slot++) {
      topology.assign(slot, nodes[Math.floor(slot * primaries / SLOTS)]);
    }
  }
  for (const { cluster } of members) cluster.tick();
}

class ServerCluster implements RedisServerCluster {
  readonly #members: readonly Member[];
  readonly #stopped = new Set<Member>();
  readonly #targets = new Targets();
  /** Changes run one at a time. */
  readonly #changes = new Mutex();

  constructor(members: readonly Member[]) {
    this.#members = members;
    for (const member of members) member.server.finished.then(() => this.#stopped.add(member));
  }

  get #running(): Member[] {
    return this.#members.filter((member) => !this.#stopped.has(member));
  }

  get nodes(): RedisServer[] {
    return this.#running.map(({ server }) => server);
  }

  get primaries(): RedisServer[] {
    return this.#running.filter(({ node }) => !node.isReplica).map(({ server }) => server);
  }

  get replicas(): RedisServer[] {
    return this.#running.filter(({ node }) => node.isReplica).map(({ server }) => server);
  }

  get urls(): string[] {
    return this.nodes.map(({ url }) => url);
  }

  primaryOf(slotOrKey: number | string | Uint8Array): RedisServer {
    return this.#ownerOf(slotFor(slotOrKey)).server;
  }

  #ownerOf(slot: number): Member {
    const owner = [...this.#running, ...this.#stopped].find(({ cluster, node }) =>
      cluster.topology.owners[slot] === node
    );
    if (owner === undefined) throw new Error(`No node serves the slot ${slot}`);
    return owner;
  }

  #memberOf(server: RedisServer): Member {
    const member = this.#members.find((each) => each.server === server);
    if (member === undefined) {
      throw new TypeError("Cannot use a server that is not in this cluster");
    }
    return member;
  }

  /** Lists the running replicas of a primary, those with the most of its stream first. */
  #replicasOf(primary: Member): Member[] {
    return this.#running.filter(({ node }) => node.primary?.id === primary.node.id)
      .sort((a, b) => b.cluster.offset - a.cluster.offset);
  }

  #change<T>(run: () => Promise<T>): Promise<T> {
    return this.#changes.run(run);
  }

  /** Whether a member has the same view of another as that has of itself, and could send it a message. */
  #knows({ cluster: { topology, bus } }: Member, { node, cluster }: Member): boolean {
    const view = topology.nodes.get(node.id);
    if (view === undefined || view === node) return true;
    return bus.linkTo(view)?.isOpen === true && view.primary?.id === node.primary?.id &&
      view.slotCount === node.slotCount && (view.offset > 0 || cluster.offset === 0);
  }

  /** Waits until the replicas follow their primaries and all nodes agree, hurrying what waits for a tick. */
  async converge(): Promise<void> {
    const isFollowing = ({ node, engine, cluster }: Member): boolean =>
      !this.#running.some((other) => other.node.id === node.primary?.id) ||
      (engine.replication.link?.state === "connected" && cluster.offset > 0);
    await until("replicate", () => {
      for (const { cluster, engine } of this.#running) {
        if (!engine.isReplica && cluster.offset === 0 && engine.followers.size > 0) cluster.tick();
      }
      return this.#running.every(isFollowing);
    });
    for (const { cluster } of this.#running) cluster.announce();
    await until(
      "agree",
      () => this.#running.every((a) => this.#running.every((b) => this.#knows(a, b))),
    );
  }

  failover(server?: RedisServer): Promise<RedisServer> {
    return this.#change(async () => {
      const given = server === undefined
        ? this.#running.find(({ node }) => node.isReplica)
        : this.#memberOf(server);
      const replica = given?.node.isReplica === false ? this.#replicasOf(given)[0] : given;
      if (replica === undefined || this.#stopped.has(replica)) {
        throw new Error("Cannot fail over: there is no replica");
      }
      const { cluster, node } = replica;
      await until("fail over", () => {
        // An attempt ends after five seconds, as when the primary runs a long script.
        if (node.isReplica && !cluster.failover.isManual) {
          cluster.failover.request(false, systemClock.now());
        }
        return !node.isReplica;
      });
      await until("follow", () => this.#running.every((other) => this.#knows(other, replica)));
      await this.converge();
      return replica.server;
    });
  }

  stop(server: RedisServer): Promise<void> {
    return this.#change(async () => {
      const member = this.#memberOf(server);
      this.#stopped.add(member);
      await server.close({ save: false });
      // They apply what is still on its way first.
      await until(
        "notice the stop",
        () =>
          this.#replicasOf(member).every(({ engine }) =>
            engine.replication.link?.state !== "connected" && !engine.loading
          ),
      );
      const [heir] = this.#replicasOf(member);
      if (heir !== undefined) {
        heir.cluster.failover.takeOver();
        heir.cluster.tick();
        await until("follow", () => this.#running.every((other) => this.#knows(other, heir)));
      }
      for (const { cluster } of this.#running) {
        const view = cluster.topology.nodes.get(member.node.id);
        if (view !== undefined) cluster.detector.fail(view, systemClock.now(), "it was stopped");
        cluster.tick();
      }
      await this.converge();
    });
  }

  moveSlot(slotOrKey: number | string | Uint8Array, to?: RedisServer): Promise<RedisServer> {
    return this.#change(async () => {
      const slot = slotFor(slotOrKey);
      const source = this.#ownerOf(slot);
      const { primaries } = this;
      to ??= primaries[(primaries.indexOf(source.server) + 1) % primaries.length];
      if (to === undefined || !primaries.includes(to) || primaries.length < 2) {
        throw new Error(
          `Cannot move the slot ${slot}: the target must be another running primary of this cluster`,
        );
      }
      const target = this.#memberOf(to);
      if (target === source) return to;
      if (source.cluster.router.isDown || this.#stopped.has(source)) {
        throw new Error(`Cannot move the slot ${slot}: the cluster is down`);
      }
      const setSlot = ["CLUSTER", "SETSLOT", String(slot)];
      await this.#call(target, [...setSlot, "IMPORTING", source.node.id]);
      await this.#call(source, [...setSlot, "MIGRATING", target.node.id]);
      const migrate = [
        "MIGRATE",
        to.hostname,
        String(to.port),
        "",
        "0",
        String(SETTLE_MS),
        ...loginOf(target),
        "KEYS",
      ];
      while (source.cluster.keys.count(slot) > 0) {
        await this.#call(source, [...migrate, ...source.cluster.keys.list(slot, BATCH_KEYS)]);
      }
      await this.#call(target, [...setSlot, "NODE", target.node.id]);
      await until(
        "agree",
        () =>
          this.#running.every(({ cluster }) =>
            cluster.topology.owners[slot]?.id === target.node.id
          ),
      );
      await this.converge();
      return to;
    });
  }

  /** Runs a command as a client would, so that it takes its turn among theirs. */
  async #call(member: Member, request: string[]): Promise<void> {
    const { hostname, port } = member.server;
    const login = loginOf(member);
    const target = {
      hostname,
      port,
      timeoutMs: SETTLE_MS,
      greeting: login.length > 0 ? [login] : [],
    };
    const { replies: [reply], refusal, failure } = await this.#targets.exchange(target, [request]);
    if (reply?.startsWith("+")) return;
    throw new Error(
      `Cannot run ${request[0]} on ${member.server.url}: ${
        reply ?? refusal ?? `${failure} failed`
      }`,
    );
  }

  close(): Promise<void> {
    return this.#change(async () => {
      this.#targets.close();
      await closeAll(this.#members);
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function loginOf({ engine }: Member): string[] {
  const password = engine.config.text("requirepass");
  return password === "" ? [] : ["AUTH", password];
}

async function closeAll(members: readonly Member[]): Promise<void> {
  await Promise.all(members.map(({ server }) => server.close({ save: false })));
}

/** Starts a cluster, and resolves when all slots are served and all replicas follow. */
export async function startCluster(
  options: RedisServerClusterOptions,
  start: StartNode,
): Promise<RedisServerCluster> {
  options = checkOptions("RedisServer.startCluster()", options, RULES, { guards: ["password"] });
  const { nodes = 6, replicas = nodes >= 6 ? 1 : 0, log = () => {}, parameters = {}, ...login } =
    options;
  checkReserved("RedisServer.startCluster()", parameters, { "cluster-enabled": "yes" });
  if (replicas >= nodes) {
    throw new RangeError(
      `Cannot use RedisServer.startCluster(): ${replicas} replicas need at least ${
        replicas + 1
      } nodes`,
    );
  }
  const masterauth = login.password ?? parameters.requirepass ?? "";
  const each = {
    ...login,
    port: 0,
    log,
    parameters: { masterauth, ...parameters, "cluster-enabled": "yes" },
  };
  const members: Member[] = [];
  try {
    while (members.length < nodes) {
      const { server, engine } = await start(each);
      members.push({
        server,
        engine,
        cluster: engine.cluster!,
        node: engine.cluster!.topology.myself,
      });
    }
    introduce(members, Math.floor(nodes / (replicas + 1)));
    const cluster = new ServerCluster(members);
    await cluster.converge();
    return cluster;
  } catch (error) {
    await closeAll(members);
    throw error;
  }
}
