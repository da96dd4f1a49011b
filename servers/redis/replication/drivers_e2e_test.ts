/** The Sentinel clients of ioredis and node-redis, writing through failovers of a replica set. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { Redis } from "npm:ioredis@5.4.2";
import { createSentinel } from "npm:redis@6.3.1";
import { until } from "../../../_internal/testing/until.ts";
import { sleep } from "../../../_internal/time.ts";
import { RedisServer } from "../server.ts";
import { call } from "./_test_nodes.ts";
import type { RedisReplicaSet } from "./replica_set.ts";

// The drivers leave timers and sockets to end after they have been closed.
const OPTIONS = { sanitizeOps: false, sanitizeResources: false };

/** Asserts that every acknowledged write is there after two failovers. */
async function assertLosesNothing(
  set: RedisReplicaSet,
  add: (member: string) => Promise<unknown>,
): Promise<void> {
  const acknowledged: string[] = [];
  let isOver = false;
  const writers = Promise.all([1, 2, 3].map(async (writer) => {
    for (let i = 0; !isOver; i++) {
      const member = `${writer}:${i}`;
      await add(member).then(() => acknowledged.push(member), () => sleep(5));
    }
  }));
  try {
    for (let round = 0; round < 3; round++) {
      if (round > 0) await set.failover();
      const enough = acknowledged.length + 50;
      await until("writes are acknowledged", () => acknowledged.length >= enough);
    }
  } finally {
    isOver = true;
  }
  await writers;
  const stored = new Set(await call(set.primary, "smembers", "members") as string[]);
  assertEquals(acknowledged.filter((member) => !stored.has(member)), []);
}

Deno.test("ioredis' Sentinel client loses nothing through failovers", OPTIONS, async () => {
  await using set = await RedisServer.startReplicaSet();
  const sentinels = [{ host: "127.0.0.1", port: set.sentinel.port }];
  const redis = new Redis({ name: set.name, sentinels }).on("error", () => {});
  try {
    await assertLosesNothing(set, (member) => redis.sadd("members", member));
  } finally {
    redis.disconnect();
  }
});

Deno.test("node-redis' Sentinel client loses nothing through failovers", OPTIONS, async () => {
  await using set = await RedisServer.startReplicaSet();
  const sentinelRootNodes = [{ host: "127.0.0.1", port: set.sentinel.port }];
  const redis = createSentinel({ name: set.name, sentinelRootNodes }).on("error", () => {});
  await redis.connect();
  try {
    await assertLosesNothing(set, (member) => redis.sAdd("members", member));
  } finally {
    await redis.destroy();
  }
});
