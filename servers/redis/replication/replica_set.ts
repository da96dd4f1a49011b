/** A primary, its replicas and a Sentinel in one process, for tests. */
import { checkOptions } from "../../../_internal/options.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { until } from "../_until.ts";
import { checkReserved, RECORD } from "../_configure.ts";
import type { Engine } from "../_engine.ts";
import type { RedisLogEntry } from "../_log.ts";
import { utf8 } from "../data/values.ts";
import type { RedisServerOptions } from "../options.ts";
import type { RedisServer } from "../server.ts";
import { announceSwitch, becomeSentinel, type Watched } from "./sentinel.ts";

const RULES = {
  replicas: {
    expected: "a whole number from 0 to 64",
    test: (value: unknown) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 64,
  },
  name: {
    expected: "a name without spaces",
    test: (value: unknown) => typeof value === "string" && /^\S+$/.test(value),
  },
  password: "string",
  parameters: RECORD,
  log: "log",
} as const;

/** Options of {@linkcode RedisServer.startReplicaSet}. */
export interface RedisReplicaSetOptions {
  /** The number of replicas. Default 2. */
  replicas?: number;
  /** The name under which the Sentinel knows the primary. Default `mymaster`. */
  name?: string;
  /** The password of the primary and the replicas. The Sentinel has none. */
  password?: string;
  /** Parameters of the primary and the replicas, by their redis.conf names. */
  parameters?: Record<string, string>;
  /** Takes the log entries of all servers. By default they are dropped, since tests cause failures on purpose. */
  log?: (entry: RedisLogEntry) => void;
}

/** A primary, its replicas and a Sentinel, in memory on free ports of 127.0.0.1. */
export interface RedisReplicaSet extends AsyncDisposable {
  /** The name under which the Sentinel knows the primary. */
  readonly name: string;
  /** The current primary. */
  readonly primary: RedisServer;
  /** The current replicas, without those that were stopped. */
  readonly replicas: readonly RedisServer[];
  /** The server that answers `SENTINEL` commands and publishes `+switch-master`. */
  readonly sentinel: RedisServer;
  /**
   * Promotes a replica without losing a write, and makes the old primary a replica. As with Sentinel, the clients
   * of both are disconnected.
   *
   * @param node The replica to promote. By default, or given the primary, it is the one that has the most.
   * @returns The new primary, once all replicas follow it.
   * @throws {Error} If there is no such replica.
   * @throws {TypeError} For a server of another set.
   */
  failover(node?: RedisServer): Promise<RedisServer>;
  /**
   * Stops a server. If it is the primary, the replica that has the most is promoted.
   *
   * @throws {TypeError} For a server of another set.
   */
  stop(node: RedisServer): Promise<void>;
  /** Stops all servers. */
  close(): Promise<void>;
}

interface Node {
  readonly server: RedisServer;
  readonly engine: Engine;
  isStopped: boolean;
}

/** Starts a server, and gives access to its state. */
type StartNode = (options: RedisServerOptions) => Promise<Omit<Node, "isStopped">>;

function watched({ server: { hostname, port }, engine, isStopped }: Node): Watched {
  return {
    hostname,
    port,
    runId: engine.runId,
    isDown: isStopped,
    isLinked: engine.replication.link?.state === "connected",
    priority: engine.config.number("replica-priority"),
    offset: engine.followers.offset,
  };
}

class ReplicaSet implements RedisReplicaSet {
  readonly #nodes: readonly Node[];
  readonly #sentinel: Node;
  #primary: Node;
  /** Changes run one at a time. */
  readonly #changes = new Mutex();

  constructor(readonly name: string, sentinel: Node, nodes: readonly Node[]) {
    this.#sentinel = sentinel;
    this.#nodes = nodes;
    this.#primary = nodes[0]!;
    // A server also ends by its own `close()`, or by `SHUTDOWN`.
    for (const node of nodes) node.server.finished.then(() => node.isStopped = true);
    becomeSentinel(sentinel.engine, [{
      quorum: 1,
      usableSentinels: 1,
      knownSentinels: 1,
      hasQuorum: true,
      name: utf8(name),
      primary: () => watched(this.#primary),
      replicas: () => nodes.filter((node) => node !== this.#primary).map(watched),
      failover: () =>
        void this.failover().catch((error) => sentinel.engine.log("warning", error.message)),
    }]);
  }

  get primary(): RedisServer {
    return this.#primary.server;
  }

  get replicas(): RedisServer[] {
    return this.#replicas.map(({ server }) => server);
  }

  get sentinel(): RedisServer {
    return this.#sentinel.server;
  }

  get #replicas(): Node[] {
    return this.#nodes.filter((node) => node !== this.#primary && !node.isStopped);
  }

  /** The replica that has the most of the stream. */
  get #best(): Node | undefined {
    return this.#replicas.filter(({ engine }) => !engine.loading)
      .sort((a, b) => b.engine.followers.offset - a.engine.followers.offset)[0];
  }

  #change<T>(run: () => Promise<T>): Promise<T> {
    return this.#changes.run(run);
  }

  /** Points all replicas at the primary, and waits until they follow it. */
  async attach(): Promise<void> {
    const { hostname, port } = this.primary;
    for (const { engine } of this.#replicas) engine.replication.follow({ hostname, port });
    const { followers } = this.#primary.engine;
    await until(
      "connect",
      () =>
        this.#primary.isStopped ||
        followers.count(({ held }) => held === null) >= this.#replicas.length &&
          this.#replicas.every(({ engine }) => engine.replication.link?.state === "connected"),
    );
  }

  #promote(node: Node): Promise<void> {
    const old = this.#primary;
    this.#primary = node;
    node.engine.replication.promote();
    for (const client of [...old.engine.clients.values(), ...node.engine.clients.values()]) {
      client.kill();
    }
    const attached = this.attach();
    announceSwitch(this.#sentinel.engine, utf8(this.name), old.server, node.server);
    return attached;
  }

  #nodeOf(server: RedisServer): Node {
    const node = [this.#sentinel, ...this.#nodes].find((each) => each.server === server);
    if (node === undefined) throw new TypeError("Cannot use a server that is not in this set");
    return node;
  }

  /** Replaces a primary that has stopped, once its replicas have applied what was still on its way. */
  async #replacePrimary(heir?: Node): Promise<void> {
    await until(
      "notice the primary's end",
      () =>
        this.#replicas.every(({ engine }) =>
          engine.replication.link?.state !== "connected" && !engine.loading
        ),
    );
    await this.#promote(heir ?? this.#best!);
  }

  failover(server?: RedisServer): Promise<RedisServer> {
    return this.#change(async () => {
      const chosen = server === undefined || server === this.primary
        ? undefined
        : this.#nodeOf(server);
      if (this.#replicas.length === 0) throw new Error("Cannot fail over: there is no replica");
      if (chosen !== undefined && !this.#replicas.includes(chosen)) {
        throw new Error(`Cannot fail over: ${chosen.server.url} is not a running replica`);
      }
      if (this.#primary.isStopped) {
        await this.#replacePrimary(chosen);
        return this.primary;
      }
      const { engine } = this.#primary;
      engine.pause.holdsWrites = true;
      try {
        await until(
          "catch up",
          () =>
            !engine.suspension.isActive && !chosen?.engine.loading &&
            (chosen ?? this.#best)?.engine.followers.offset === engine.followers.offset,
        );
        await this.#promote(chosen ?? this.#best!);
      } finally {
        engine.pause.holdsWrites = false;
      }
      return this.primary;
    });
  }

  stop(server: RedisServer): Promise<void> {
    return this.#change(async () => {
      const node = this.#nodeOf(server);
      node.isStopped = true;
      await server.close({ save: false });
      if (node === this.#primary && this.#replicas.length > 0) await this.#replacePrimary();
    });
  }

  close(): Promise<void> {
    return this.#change(() => closeAll([this.#sentinel, ...this.#nodes]));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

async function closeAll(nodes: readonly Node[]): Promise<void> {
  for (const node of nodes) node.isStopped = true;
  await Promise.all(nodes.map(({ server }) => server.close({ save: false })));
}

/** Starts a set, and resolves when all replicas follow the primary. */
export async function startReplicaSet(
  options: RedisReplicaSetOptions,
  start: StartNode,
): Promise<RedisReplicaSet> {
  options = checkOptions("RedisServer.startReplicaSet()", options, RULES, { guards: ["password"] });
  const { replicas = 2, name = "mymaster", log = () => {}, parameters = {}, ...login } = options;
  checkReserved("RedisServer.startReplicaSet()", parameters, {
    "cluster-enabled": "no",
    "replicaof": "",
  });
  const started: Node[] = [];
  try {
    const masterauth = login.password ?? parameters.requirepass ?? "";
    const data = { ...login, parameters: { masterauth, ...parameters } };
    for (let i = 0; i < replicas + 2; i++) {
      started.push({ ...await start({ port: 0, log, ...i > 0 && data }), isStopped: false });
    }
    const set = new ReplicaSet(name, started[0]!, started.slice(1));
    await set.attach();
    return set;
  } catch (error) {
    await closeAll(started);
    throw error;
  }
}
