// @ts-nocheck: tests need no type annotations
/** A `TieredCache` whose Redis loses a token, also beside the entries and writes of version 0.7. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient, RedisCluster } from "../redis_client/mod.ts";
import { over } from "./_test_tiers.ts";

const GENERATION = 'groundwork-tag:["",""]';

const CASES = {
  async "a cleared entry stays away when the generation is evicted"(redis) {
    await over(redis).set("set", "old");
    await over(redis).getOrLoad("loaded", () => "old");
    await over(redis).clear();
    await redis.del(GENERATION);

    assertEquals(await over(redis).get("set"), undefined);
    await over(redis).set("other", "new");
    assertEquals(await over(redis).get("loaded"), undefined);
    assertEquals(await over(redis).get("other"), "new");
  },
  async "a cleared entry without marks stays away once a replica has seen the loss"(redis) {
    const cache = over(redis);
    await redis.set("k", '"old"');
    await cache.clear();
    await redis.del(GENERATION);

    assertEquals(await cache.get("k"), undefined);
    await cache.set("other", "new");
    assertEquals(await over(redis).get("k"), undefined);
  },
  async "the entries and the `clear()` of version 0.7 count"(redis) {
    await over(redis).set("new", 1);
    await redis.set("old", `2{"generation":"${await redis.get(GENERATION)}"}\n2`);
    assertEquals(await over(redis).get("old"), 2);

    await redis.set(GENERATION, "0123456789ab");
    assertEquals(await over(redis).get("old"), undefined);
    assertEquals(await over(redis).get("new"), undefined);
  },
  async "the first `set()` does not outlast a `clear()` that is called after it"(redis) {
    const cache = over(redis);
    await Promise.all([cache.set("k", "old"), cache.clear()]);
    assertEquals(await cache.get("k"), undefined);
  },
};

for (const [name, check] of Object.entries(CASES)) {
  ifAllowed.test(`On Redis, ${name}`, async () => {
    await using server = await RedisServer.start({ port: 0 });
    await using redis = await RedisClient.connect(server.url);
    await check(redis);
  });
}

ifAllowed.test("In a cluster, an entry names the runs of all shards that it depends on", async () => {
  await using cluster = await RedisServer.startCluster({ replicas: 0 });
  await using redis = await RedisCluster.connect(cluster.urls);
  // Another client gets no shortcut for a slow shard, so the outcome does not depend on time.
  const client = { command: (...words) => redis.command(...words) };
  const tags = [..."abcdefghij"];
  await over(client).set("k", 1, { tags });

  const header = JSON.parse((await redis.get("k")).split("\n")[0].slice(1));
  const keys = ["k", GENERATION, ...tags.map((tag) => `groundwork-tag:["","${tag}"]`)];
  const shards = new Set(keys.map((key) => cluster.primaryOf(key)));
  assertEquals(header.runs.split(",").length, shards.size);
  assertEquals(await over(client).get("k"), 1);
});
