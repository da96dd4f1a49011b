import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Log, safeLog } from "../../_internal/log.ts";
import { checkOptions, integer, type OptionRules, pickOptions } from "../../_internal/options.ts";
import { PlatformNode } from "./_node.ts";
import { NODE_RULES } from "./_node_settings.ts";
import { type ClusterMember, openMember } from "./cluster/member.ts";
import { POLICY } from "./control/checks.ts";
import { PLATFORM_LIMITS } from "./limits.ts";
import { PlatformClient } from "./platform_client.ts";
import { PlatformError } from "./platform_error.ts";

/** Options of {@linkcode Platform.start}. */
export interface PlatformOptions {
  /** The number of nodes. [default: 1] */
  nodes?: number;
  /** How they run replicas. [default: `"process"`] */
  driver?: "process" | "container";
  /** The silence after which a node loses its replicas. [default: 10,000] */
  nodeTimeoutMs?: number;
  /** The memory that each node offers. [default: the machine's] */
  memoryBytes?: number;
  /** The cores that each node offers. [default: the machine's] */
  cpus?: number;
  /** Closes the cluster when it aborts. */
  signal?: AbortSignal;
  /** Receives the nodes' own log. */
  log?: Log;
}

const { driver, nodeTimeoutMs, memoryBytes, cpus } = NODE_RULES;
const SETTINGS = { driver, nodeTimeoutMs, memoryBytes, cpus };
const RULES: OptionRules<PlatformOptions> = {
  ...SETTINGS,
  nodes: integer(1, PLATFORM_LIMITS.nodes),
  signal: "signal",
  log: "log",
};

interface Running {
  member: ClusterMember;
  node?: PlatformNode;
}

async function closeAll(folder: string, running: readonly Running[]): Promise<void> {
  // The members go last: a node gives up its leases while there is still a quorum.
  await Promise.all(running.map(({ node }) => node?.close("stop")));
  await Promise.all(running.map(({ member }) => member.close()));
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
}

/**
 * A cluster in this process, for tests: its nodes listen on free ports of 127.0.0.1, and `close()` leaves nothing behind.
 *
 * @example
 * ```ts
 * import { Platform } from "@groundwork/std/cloud/platform";
 * import { assertEquals } from "@std/assert";
 *
 * await using platform = await Platform.start();
 * assertEquals((await platform.status()).nodes.map(({ name }) => name), ["node-1"]);
 * ```
 */
export class Platform extends PlatformClient {
  /** The URL of the first node's proxy, which picks the application by the request's `Host`. */
  readonly url: string;
  readonly #nodes: readonly PlatformNode[];
  readonly #stop: () => Promise<void>;
  #closed: Promise<void> | undefined;

  private constructor(reached: unknown, nodes: readonly PlatformNode[], stop: () => Promise<void>) {
    super(reached);
    this.url = nodes[0]!.httpUrl;
    this.#nodes = nodes;
    this.#stop = stop;
  }

  /** Starts the nodes `node-1`, `node-2` and so on, in a temporary folder. */
  static async start(options: PlatformOptions = {}): Promise<Platform> {
    const { nodes = 1, signal } = options = checkOptions(
      "Platform.start()",
      options,
      RULES,
      POLICY,
    );
    const log = safeLog(options.log);
    const settings = { ...pickOptions(options, SETTINGS), httpPort: 0, httpsPort: 0 };
    const folder = mkdtempSync(join(tmpdir(), "groundwork-platform-")), running: Running[] = [];
    try {
      for (let number = 1; number <= nodes; number++) {
        signal?.throwIfAborted();
        const first = running[0]?.member;
        const member = await openMember({
          folder: join(folder, String(number)),
          port: 0,
          etcdPort: 0,
          join: first && { url: first.address, token: first.joinToken },
          settings,
          log,
        });
        const entry: Running = { member };
        running.push(entry);
        entry.node = await PlatformNode.start(member, log);
        entry.node.finished.then((how) => how === "failed" ? member.close() : undefined).catch(
          () => {},
        );
      }
      const { address, token } = running[0]!.member;
      const reached = await PlatformClient.reach({ server: address, token });
      const close = () => void platform.close().catch(() => {});
      const platform = new Platform(reached, running.map(({ node }) => node!), () => {
        signal?.removeEventListener("abort", close);
        return closeAll(folder, running);
      });
      signal?.throwIfAborted();
      signal?.addEventListener("abort", close);
      return platform;
    } catch (error) {
      await closeAll(folder, running);
      throw error;
    }
  }

  /**
   * Returns a URL on which the proxy of a live node serves one application, whatever the `Host`.
   *
   * @throws {PlatformError} `not_found` if there is no such application, or if it is a worker.
   */
  async urlOf(app: string): Promise<string> {
    for (const node of this.#nodes) {
      const url = await node.urlOf(String(app));
      if (url) return url;
    }
    throw new PlatformError("not_found", `There is no application "${app}" that listens`);
  }

  /** Stops the replicas and the nodes, and deletes their folder. */
  override close(): Promise<void> {
    return this.#closed ??= super.close().finally(this.#stop);
  }
}
