import { join } from "@std/path";
import { checkOptions, integer, type OptionRules, pickOptions } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { sleep } from "../../_internal/time.ts";
import { all } from "./_region_calls.ts";
import { ShardedClient } from "./sharded_client.ts";
import { ShardedNode, type ShardedNodeOptions } from "./sharded_node.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** Options of {@linkcode ShardedCluster.start}. */
export interface ShardedClusterOptions
  extends Pick<ShardedNodeOptions, "historyMs" | "settings" | "log" | "clock"> {
  /** The number of stores. Default: 3. */
  stores?: number;
  /** The access token. Default: a random one. */
  token?: string;
  /** A folder, in which each store gets one of its own. Default: in memory. */
  path?: string;
}

const NODE_RULES = {
  historyMs: "positive",
  settings: "object",
  log: "function",
  clock: "clock",
} as const;
const RULES: OptionRules<ShardedClusterOptions> = {
  ...NODE_RULES,
  stores: integer(1, 100),
  token: "string",
  path: "string",
};
const POLL_MS = 5;

interface Member {
  readonly node: ShardedNode;
  readonly folder: number;
  readonly place: Partial<ShardedNodeOptions>;
  isRunning: boolean;
}

/** A whole cluster in this process, on free ports of 127.0.0.1, for tests. */
export class ShardedCluster implements AsyncDisposable {
  /** The access token. */
  readonly token: string;
  readonly #options: ShardedClusterOptions;
  readonly #path: string | undefined;
  readonly #members = new Map<number, Member>();
  #folders = 0;

  private constructor(options: ShardedClusterOptions) {
    this.#options = options;
    this.#path = options.path === undefined ? undefined : absolutePath(options.path);
    this.token = options.token ?? crypto.randomUUID();
  }

  /** Starts the stores of a new cluster, and resolves once its data has up to three replicas. */
  static async start(options: ShardedClusterOptions = {}): Promise<ShardedCluster> {
    options = checkOptions("ShardedCluster.start()", options, RULES, { guards: ["token", "path"] });
    const { stores = 3 } = options;
    const cluster = new ShardedCluster(options);
    try {
      if (
        cluster.#path !== undefined &&
        await Deno.stat(join(cluster.#path, "1")).catch(() => undefined)
      ) {
        throw new ShardedError(
          "invalid_argument",
          `Cannot start a new cluster in ${cluster.#path}: it holds one`,
        );
      }
      await cluster.add();
      await all(Array.from({ length: stores - 1 }, () => cluster.add()));
      await cluster.#untilReplicated(Math.min(stores, 3));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async #untilReplicated(replicas: number): Promise<void> {
    await using client = await this.connect();
    for (;;) {
      const { regions } = await client.admin.status();
      if (regions.length > 0 && regions.every(({ voters }) => voters.length >= replicas)) return;
      await sleep(POLL_MS);
    }
  }

  /** The nodes that run, by id. */
  get nodes(): ShardedNode[] {
    const running = [...this.#members.values()].filter(({ isRunning }) => isRunning);
    return running.map(({ node }) => node).sort((a, b) => a.id - b.id);
  }

  /** The URLs of the nodes that run. */
  get urls(): string[] {
    return this.nodes.map(({ url }) => url);
  }

  /** Connects a client, which the caller closes. */
  connect(): Promise<ShardedClient> {
    return ShardedClient.connect(this.urls, { token: this.token });
  }

  async #startNode(folder: number, own: Partial<ShardedNodeOptions>): Promise<ShardedNode> {
    const node = await ShardedNode.start({
      ...pickOptions(this.#options, NODE_RULES),
      ...this.#path !== undefined && { path: join(this.#path, String(folder)) },
      port: 0,
      token: this.token,
      join: this.urls,
      ...own,
    });
    this.#members.set(node.id, { node, folder, place: own, isRunning: true });
    return node;
  }

  /** Starts one more store. */
  async add(options: Pick<ShardedNodeOptions, "region" | "zone"> = {}): Promise<ShardedNode> {
    return await this.#startNode(
      ++this.#folders,
      checkOptions("add()", options, { region: "string", zone: "string" }),
    );
  }

  /** Stops the store with this id. */
  async stop(id: number): Promise<void> {
    const member = this.#members.get(id);
    if (member === undefined) throw new ShardedError("invalid_argument", `There is no store ${id}`);
    member.isRunning = false;
    await member.node.close();
  }

  /** Stops a store if it runs, and starts it again on its folder and port. The cluster needs a `path`. */
  async restart(id: number): Promise<ShardedNode> {
    if (this.#path === undefined) {
      throw new ShardedError(
        "invalid_argument",
        `Cannot restart a store in memory: give the cluster a "path"`,
      );
    }
    await this.stop(id);
    const { node: { port }, folder, place } = this.#members.get(id)!;
    return await this.#startNode(folder, { ...place, port });
  }

  /** Stops all stores. */
  async close(): Promise<void> {
    await Promise.all([...this.#members.keys()].map((id) => this.stop(id)));
  }

  /** Calls {@linkcode ShardedCluster.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
