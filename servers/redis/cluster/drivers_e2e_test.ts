/** The cluster clients of ioredis and node-redis, and BullMQ, working through reshards and failovers. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { Queue, Worker } from "npm:bullmq@6.2.0";
import { Cluster } from "npm:ioredis@5.4.2";
import { createCluster } from "npm:redis@6.3.1";
import { until } from "../../../_internal/testing/until.ts";
import { RedisServer } from "../server.ts";
import { ask } from "./_test_cluster.ts";
import type { RedisServerCluster } from "./server_cluster.ts";

// The drivers leave timers and sockets to end after they have been closed.
const OPTIONS = { sanitizeOps: false, sanitizeResources: false };

/** Writes while the slot of `tag` moves and its primary is replaced, twice. No write may fail. Returns what was written. */
async function writeThroughChanges(
  cluster: RedisServerCluster,
  tag: string,
  write: (item: string) => Promise<unknown>,
): Promise<string[]> {
  const written: string[] = [];
  let isOver = false;
  const writers = Promise.all([1, 2, 3].map(async (writer) => {
    for (let i = 0; !isOver; i++) {
      await write(`${writer}-${i}`);
      written.push(`${writer}-${i}`);
    }
  }));
  const move = () => cluster.moveSlot(tag);
  const failover = () => cluster.failover(cluster.primaryOf(tag));
  try {
    for (const change of [move, failover, move, failover, () => {}]) {
      const enough = written.length + 110;
      await Promise.race([
        writers,
        until("writes are acknowledged", () => written.length >= enough),
      ]);
      await change();
    }
  } finally {
    isOver = true;
  }
  await writers;
  return written.sort();
}

async function assertCountsOnce(
  cluster: RedisServerCluster,
  incr: (key: string) => Promise<number>,
): Promise<void> {
  const written = await writeThroughChanges(cluster, "tag", async (item) => {
    assertEquals(await incr(`{tag}${item}`), 1);
  });
  const stored = await ask(cluster.primaryOf("tag"), "keys *") as string[];
  assertEquals(stored.sort(), written.map((item) => `{tag}${item}`));
}

function connect(cluster: RedisServerCluster): Cluster {
  return new Cluster(cluster.nodes.map(({ port }) => ({ host: "127.0.0.1", port })));
}

Deno.test(
  "ioredis' cluster client loses nothing through reshards and failovers",
  OPTIONS,
  async () => {
    await using cluster = await RedisServer.startCluster();
    const redis = connect(cluster);
    try {
      await assertCountsOnce(cluster, (key) => redis.incr(key));
    } finally {
      redis.disconnect();
    }
  },
);

Deno.test(
  "node-redis' cluster client loses nothing through reshards and failovers",
  OPTIONS,
  async () => {
    await using cluster = await RedisServer.startCluster();
    const redis = createCluster({ rootNodes: cluster.urls.map((url) => ({ url })) }).on(
      "error",
      () => {},
    );
    await redis.connect();
    try {
      await assertCountsOnce(cluster, (key) => redis.incr(key));
    } finally {
      redis.destroy();
    }
  },
);

Deno.test("BullMQ runs every job once through reshards and failovers", OPTIONS, async () => {
  await using cluster = await RedisServer.startCluster();
  const connection = connect(cluster);
  const options = { connection, prefix: "{bull}" };
  const done: string[] = [];
  const queue = new Queue("jobs", options);
  const worker = new Worker("jobs", (job) => Promise.resolve(done.push(job.name)), {
    ...options,
    concurrency: 4,
  });
  try {
    const added = await writeThroughChanges(cluster, "bull", (item) => queue.add(item, {}));
    await until(
      "all jobs are completed",
      async () => await queue.getCompletedCount() >= added.length,
    );
    assertEquals(done.sort(), added);
  } finally {
    await worker.close(true);
    await queue.close();
    connection.disconnect();
  }
});
