/** The store of a folder: a sharded one of four nodes. */
import { existsSync, rmSync } from "node:fs";
import { join } from "@std/path";
import { ShardedCluster } from "../../../servers/denokv/mod.ts";
import type { KvStore } from "./driver.ts";

export const CLUSTER_SHAPE = {
  /** One more than there are replicas, so that those of a stopped store have somewhere to go. */
  stores: 4,
  /** Small and quick, so that the console has something to show. */
  settings: {
    regionBytes: 4 * 2 ** 20,
    storeTimeoutMs: 5_000,
    memoryBytes: 16 * 2 ** 20,
    logBytes: 16 * 2 ** 20,
    reserveBytes: 8 * 2 ** 20,
  },
} as const;

/** A backup of the stack holds this file in place of the stores. */
const BACKUP_FILE = "entries.backup";

function onlyInMemory(): never {
  throw new Error("Only a store in memory can be reset or made to refuse writes");
}

export async function openCluster(
  path: string,
  token: string,
  log: (line: string) => void,
): Promise<KvStore> {
  await using resources = new AsyncDisposableStack();
  const cluster = resources.use(
    await ShardedCluster.start({
      path,
      ...CLUSTER_SHAPE,
      token,
      log: ({ level, message }) => level === "error" && log(message),
    }),
  );
  const client = resources.use(await cluster.connect());
  const backup = join(path, BACKUP_FILE);
  if (existsSync(backup)) {
    await client.admin.restore(backup, { overwrite: true });
    rmSync(backup);
  }
  const owned = resources.move();

  return {
    sharded: { cluster, client },
    findNode: () => cluster.nodes[0],
    capture: onlyInMemory,
    restore: onlyInMemory,
    setReadOnly: onlyInMemory,
    // deno-lint-ignore require-await -- errors must reject
    async check() {
      const { nodes } = cluster;
      if (nodes.length < 2) throw new Error("there is no quorum; start its stores in the console");
      if (nodes.some((node) => node.stats().isFull)) throw new Error("the disk is full");
    },
    stats() {
      const all = cluster.nodes.map((node) => node.stats());
      const total = (name: "leaders" | "reads" | "writes" | "watches") =>
        all.reduce((sum, one) => sum + one[name], 0);
      return {
        nodes_running: all.length,
        regions: total("leaders"),
        watches: total("watches"),
        reads_total: total("reads"),
        writes_total: total("writes"),
      };
    },
    backup: async (folder) => void await client.admin.backup(join(folder, BACKUP_FILE)),
    // Every block that is read is checked against its checksum.
    async verify() {
      for await (const _ of client.keys());
    },
    close: () => owned.disposeAsync(),
  };
}
