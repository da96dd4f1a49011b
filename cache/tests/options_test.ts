import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Group, LruCache, PeerPool, TieredCache } from "../mod.ts";
import { RedisServer, ReplyParser } from "../../servers/redis/mod.ts";
import { RedisClient, RedisCluster, RedisUsageError } from "../redis_client/mod.ts";

Deno.test("caches refuse values that they would misread, and keep those that work", async () => {
  assertThrows(() => new LruCache({ maxEntries: 1, ttlMs: "5" as never }), RangeError, "ttlMs");
  assertThrows(() => new LruCache({ maxEntries: 1, renewOnUse: 1 as never }), Error, "renewOnUse");
  assertThrows(() => new Group({ name: "a", maxBytes: 8, load: 1 as never }), Error, "load");
  assertThrows(() => new PeerPool({ self: "http://a", peers: "http://b" }), TypeError, "peers");
  assertThrows(() => new ReplyParser({ maxDepht: 1 } as never), TypeError, '"maxDepth"');
  assertThrows(() => new LruCache({ maxBytes: "10" as never }), RangeError, '"maxBytes" must be');
  const cache = new LruCache<string, number>({ maxBytes: 10, sizeOf: () => 6 });
  cache.set("a", 1);
  cache.set("b", 2);
  assertEquals([...cache.keys()], ["b"]);
  await assertRejects(() => cache.getOrLoad("b", () => 3, { ttl: 1 } as never), TypeError, "ttlMs");
  const tiered = new TieredCache(cache, new Map<string, number>(), { ttlMs: 1_000 });
  assertThrows(() => tiered.set("a", 1, { ttl: 1 } as never), TypeError, "ttlMs");
});

ifAllowed.test("Redis clients refuse values that they would misread, and keep those that work", async () => {
  await using server = await RedisServer.start({ port: 0 });
  for (const wrong of [{ tls: "false" }, { db: "1" }, { reconnect: { maxMs: "soon" } }]) {
    await assertRejects(() => RedisClient.connect(server.url, wrong as never), RedisUsageError);
  }
  const replicas = { readFrom: "replicas" as never };
  await assertRejects(() => RedisCluster.connect([server.url], replicas), RedisUsageError);
  await using redis = await RedisClient.connect(server.url);
  assertThrows(() => redis.set("a", 1, { keepttl: "false" as never }), TypeError, "keepttl");
  assertThrows(() => redis.zrange("a", 0, 1, { by: "SCORE" as never }), TypeError, "by");
  assertEquals(await redis.set("a", 1, { ex: "600", only: "NX", px: null } as never), true);
  assertEquals(await redis.ttl("a") > 0, true);
});
