import { existsSync, readdirSync } from "node:fs";
import { join } from "@std/path";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { tryParseJson } from "../../_internal/is_json.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { checkOptions, integer, type OptionRules, pickOptions } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { sleep } from "../../_internal/time.ts";
import { all } from "./_region_calls.ts";
import { ShardedClient } from "./sharded_client.ts";
import { ShardedNode, type ShardedNodeOptions } from "./sharded_node.ts";
import { placeIn } from "./store/repair.ts";
import { ShardedError } from "./store/sharded_error.ts";

/** Options of {@linkcode ShardedCluster.start}. */
export interface ShardedClusterOptions
  extends Pick<ShardedNodeOptions, "historyMs" | "settings" | "log" | "clock"> {
  /** The number of stores of a new cluster. Default: 3. */
  stores?: number;
  /** The access token. Default: a random one. */
  token?: string;
  /** A folder, in which each store gets one of its own. If it holds a cluster, that one starts. Default: in memory. */
  path?: string;
}

const NODE_RULES = {
  historyMs: "positive",
  settings: "object",
  log: "log",
  clock: "clock",
} as const;
const RULES: OptionRules<ShardedClusterOptions> = {
  ...NODE_RULES,
  stores: integer(1, 100),
  token: "string",
  path: "string",
};
const POLL_MS = 5;
/** The stores share a thread with whatever else is starting. */
const START_TIMEOUT_MS = 120_000;

/** In the cluster's folder: `{ "version": 1, "members": Member[] }`. */
const MEMBERS_FILE = "members.json";

interface Member {
  /** The name of its folder. */
  readonly folder: number;
  readonly port: number;
  readonly place: Pick<ShardedNodeOptions, "region" | "zone">;
}

function readJson(file: string): { version: number; members: Member[] } | undefined {
  return existsSync(file) ? tryParseJson(Deno.readTextFileSync(file)) : undefined;
}

/** Asks the stores' folders what a file of members that is missing or damaged would have said. */
async function membersIn(path: string): Promise<Member[]> {
  const members: Member[] = [];
  for (const name of existsSync(path) ? readdirSync(path) : []) {
    const known = /^\d+$/.test(name) ? await placeIn(join(path, name)) : undefined;
    if (known === undefined) continue;
    const { address, region, zone } = known;
    const place = { ...region && { region }, ...zone && { zone } };
    members.push({ folder: Number(name), port: Number(address.split(":").at(-1)), place });
  }
  return members;
}

/** A whole cluster in this process, on free ports of 127.0.0.1, for tests. */
export class ShardedCluster implements AsyncDisposable {
  /** The access token. */
  readonly token: string;
  readonly #options: ShardedClusterOptions;
  readonly #path: string | undefined;
  /** Keeps a copy of the folder from taking this cluster's nodes for its own. */
  readonly #secret = crypto.randomUUID();
  readonly #members = new Map<number, Member>();
  readonly #stores = new Map<number, { node: ShardedNode; folder: number; isRunning: boolean }>();
  #folders = 0;

  private constructor(options: ShardedClusterOptions) {
    this.#options = options;
    this.#path = options.path === undefined ? undefined : absolutePath(options.path);
    this.token = options.token ?? crypto.randomUUID();
  }

  /** Starts the stores, and resolves once a new cluster's data has up to three replicas. */
  static async start(options: ShardedClusterOptions = {}): Promise<ShardedCluster> {
    options = checkOptions("ShardedCluster.start()", options, RULES, { guards: ["token", "path"] });
    const { stores = 3 } = options;
    const cluster = new ShardedCluster(options);
    try {
      const saved = await cluster.#saved();
      if (saved.length > 0) await cluster.#resumeAll(saved);
      else {
        await cluster.add();
        await all(Array.from({ length: stores - 1 }, () => cluster.add()));
        await cluster.#untilReplicated(Math.min(stores, 3));
      }
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async #untilReplicated(replicas: number): Promise<void> {
    const options = { token: this.token, timeoutMs: START_TIMEOUT_MS };
    await using client = await ShardedClient.connect(this.urls, options);
    for (;;) {
      const { regions, schedulerVoters } = await client.admin.status();
      const groups = [schedulerVoters, ...regions.map(({ voters }) => voters)];
      if (regions.length > 0 && groups.every(({ length }) => length >= replicas)) return;
      await sleep(POLL_MS);
    }
  }

  /** The nodes that run, by id. */
  get nodes(): ShardedNode[] {
    const running = [...this.#stores.values()].filter(({ isRunning }) => isRunning);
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

  async #saved(): Promise<Member[]> {
    if (this.#path === undefined) return [];
    const file = join(this.#path, MEMBERS_FILE);
    const { version, members } = readJson(file) ??
      { version: 1, members: await membersIn(this.#path) };
    if (version !== 1) {
      throw new ShardedError("corrupted", `Cannot read ${file}: it is of another version`);
    }
    for (const member of members) this.#members.set(member.folder, member);
    this.#folders = Math.max(0, ...this.#members.keys());
    return members;
  }

  async #startNode({ folder, port, place }: Member): Promise<ShardedNode> {
    const node = await ShardedNode.start({
      ...pickOptions(this.#options, NODE_RULES),
      ...this.#path !== undefined && { dataDir: join(this.#path, String(folder)) },
      ...place,
      port,
      password: this.token,
      clusterSecret: this.#secret,
      join: this.urls,
    });
    this.#stores.set(node.id, { node, folder, isRunning: true });
    this.#members.set(folder, { folder, port: node.port, place });
    if (this.#path !== undefined) {
      const members = [...this.#members.values()];
      replaceContents(join(this.#path, MEMBERS_FILE), JSON.stringify({ version: 1, members }));
    }
    return node;
  }

  /** A store with an empty folder joins the others, once they run: alone it would start a new cluster. */
  async #resumeAll(saved: readonly Member[]): Promise<void> {
    const isEmpty = ({ folder }: Member) => !existsSync(join(this.#path!, String(folder), "rows"));
    await all(saved.filter((member) => !isEmpty(member)).map((member) => this.#resume(member)));
    for (const member of saved.filter(isEmpty)) await this.#resume({ ...member, port: 0 });
  }

  /** Starts a store on its old port, where the others look for it, or else on a free one. */
  #resume(member: Member): Promise<ShardedNode> {
    return this.#startNode(member).catch((error) => {
      if (!(error instanceof ListenError)) throw error;
      return this.#startNode({ ...member, port: 0 });
    });
  }

  /** Starts one more store. */
  async add(options: Pick<ShardedNodeOptions, "region" | "zone"> = {}): Promise<ShardedNode> {
    const place = checkOptions("add()", options, { region: "string", zone: "string" });
    return await this.#startNode({ folder: ++this.#folders, port: 0, place });
  }

  /** Stops the store with this id. */
  async stop(id: number): Promise<void> {
    const member = this.#stores.get(id);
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
    return await this.#resume(this.#members.get(this.#stores.get(id)!.folder)!);
  }

  /** Stops all stores. */
  async close(): Promise<void> {
    await Promise.all([...this.#stores.keys()].map((id) => this.stop(id)));
  }

  /** Calls {@linkcode ShardedCluster.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
