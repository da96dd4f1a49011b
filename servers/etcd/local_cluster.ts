import { join } from "@std/path";
import { callSafely } from "../../_internal/call_safely.ts";
import type { OptionRules } from "../../_internal/options.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { deadline } from "../../_internal/time.ts";
import { type MemberId, MemoryNetwork, PATH, RaftError } from "../../raft/internal.ts";
import { EtcdMember } from "./member.ts";
import { checkEtcdOptions, ETCD_RULES, type EtcdOptions } from "./member_options.ts";
import { restoreBackup } from "./restore.ts";

/** Options of a {@linkcode LocalCluster}, which all its members get. Each has a folder in `dataDir`. */
export interface LocalClusterOptions
  extends Omit<EtcdOptions, "id" | "name" | "members" | "join" | "clusterId"> {
  /** Sees each message between members. */
  onMessage?: (from: MemberId, to: MemberId, kind: string) => void;
  /** Called when a member had to stop, after a failed `fsync` for example. */
  onFailure?: (id: MemberId, error: Error) => void;
}

/** A place in a {@linkcode LocalCluster}. */
export interface LocalNode {
  /** Its id, from 1 to 3. */
  readonly id: MemberId;
  /** The member, while it runs. */
  readonly member: EtcdMember | undefined;
  /** Whether it is cut off from the others. */
  readonly isPartitioned: boolean;
}

// A `name` and a `clusterId` are passed on; the cluster decides the rest of who its members are.
const { id: _id, members: _members, join: _join, ...SHARED_RULES } = ETCD_RULES;
const RULES: OptionRules<LocalClusterOptions> = {
  ...SHARED_RULES,
  dataDir: PATH,
  onMessage: "function",
  onFailure: "function",
};

const LEADER_WAIT_MS = 5000;
const IDS = [1n, 2n, 3n];
const MEMBERS = new Map(IDS.map((id) => [id, ""]));

/**
 * Three members in one process, which can be stopped, restarted and partitioned: for development, and for tests of
 * what a program does when its store loses a node.
 *
 * @example
 * ```ts
 * import { LocalCluster } from "@groundwork/std/servers/etcd";
 *
 * await using cluster = await LocalCluster.start();
 * await cluster.stop(1n);
 * // Waits for the next leader. A write during the election can end with an unknown outcome.
 * await cluster.serving?.node.readIndex();
 * await cluster.serving?.call("KV", "put", { key: new TextEncoder().encode("name") });
 * ```
 */
export class LocalCluster implements AsyncDisposable {
  readonly #options: EtcdOptions;
  readonly #onFailure: LocalClusterOptions["onFailure"];
  readonly #network: MemoryNetwork;
  readonly #members = new Map<MemberId, EtcdMember>();
  readonly #partitioned = new Set<MemberId>();
  /** Starts and stops run one after another. */
  readonly #changes = new Mutex();
  #isClosed = false;

  private constructor({ onMessage, onFailure, ...options }: LocalClusterOptions) {
    this.#options = {
      ...options,
      ...(options.dataDir && { dataDir: absolutePath(options.dataDir) }),
    };
    this.#onFailure = onFailure;
    this.#network = new MemoryNetwork(onMessage);
  }

  /** Starts the members, and waits up to five seconds for a leader. Rejects like `RaftNode.start()`. */
  static async start(options: LocalClusterOptions = {}): Promise<LocalCluster> {
    const cluster = new LocalCluster(checkEtcdOptions("LocalCluster.start", options, RULES));
    try {
      for (const id of IDS) await cluster.#start(id);
    } catch (error) {
      await cluster.close();
      throw error;
    }
    const lastIndexOf = ({ node }: EtcdMember) => node.status().lastIndex;
    const newest = [...cluster.#members.values()]
      .reduce((a, b) => lastIndexOf(b) > lastIndexOf(a) ? b : a);
    newest.node.campaign();
    // Unlike a read that began without a leader, its first write needs no tick of the `clock`.
    await deadline(newest.published, LEADER_WAIT_MS, () => false);
    return cluster;
  }

  /** Makes the `dataDir` of a cluster from a backup. Rejects like `restoreBackup()`. */
  static async restore(backup: Uint8Array | { path: string }, dataDir: string): Promise<void> {
    for (const id of IDS) {
      await restoreBackup(backup, { id, members: MEMBERS, dataDir: join(dataDir, `node-${id}`) });
    }
  }

  /** The three nodes at this moment. */
  get nodes(): LocalNode[] {
    return IDS.map((id) => ({
      id,
      member: this.#members.get(id),
      isPartitioned: this.#partitioned.has(id),
    }));
  }

  /** The best member to serve a request: one that is connected, and of those the leader. */
  get serving(): EtcdMember | undefined {
    const rank = ({ node }: EtcdMember) =>
      (this.#partitioned.has(node.id) ? 0 : 2) + (node.leader === node.id ? 1 : 0);
    return [...this.#members.values()].sort((a, b) => rank(b) - rank(a))[0];
  }

  async #start(id: MemberId): Promise<void> {
    const { dataDir } = this.#options;
    const member = await EtcdMember.start({
      ...this.#options,
      id,
      members: MEMBERS,
      transport: this.#network.transport(id),
      hasFixedMembers: true,
      ...(dataDir !== undefined && { dataDir: join(dataDir, `node-${id}`) }),
    });
    this.#members.set(id, member);
    member.finished.catch((error) => {
      this.#members.delete(id);
      callSafely(() => this.#onFailure?.(id, error));
    });
  }

  async #stop(id: MemberId): Promise<void> {
    const member = this.#members.get(id);
    this.#members.delete(id);
    await member?.close();
  }

  #change(id: MemberId, run: () => Promise<void>): Promise<void> {
    checkId(id);
    return this.#changes.run(run);
  }

  /** Stops a member. */
  stop(id: MemberId): Promise<void> {
    return this.#change(id, () => this.#stop(id));
  }

  /** Starts a member again, after stopping it if it runs. It needs a `dataDir`, to remember its votes. */
  restart(id: MemberId): Promise<void> {
    return this.#change(id, async () => {
      if (this.#isClosed) throw new RaftError("closed", "The cluster is closed");
      if (this.#options.dataDir === undefined) {
        throw new RaftError("invalid_argument", "Cannot restart a member that has no dataDir");
      }
      await this.#stop(id);
      await this.#start(id);
    });
  }

  /** Cuts a member off from the others, or connects it again. */
  partition(id: MemberId, isPartitioned = true): void {
    checkId(id);
    this.#network.isolate(id, isPartitioned);
    this.#partitioned[isPartitioned ? "add" : "delete"](id);
  }

  /** Stops all members. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(IDS.map((id) => this.stop(id)));
  }

  /** The same as {@linkcode close}. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function checkId(id: MemberId): void {
  if (!MEMBERS.has(id)) throw new RaftError("invalid_argument", `There is no node ${id}`);
}
