// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { startRelay } from "../../_internal/testing/relay.ts";
import { until } from "../../_internal/testing/until.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { LruCache, TieredCache } from "../mod.ts";
import { ask, idOf, tell } from "../../servers/redis/cluster/_test_cluster.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient, RedisCluster } from "../redis_client/mod.ts";
import { over } from "./_test_tiers.ts";

const never = () => new Promise(() => {});
const TOLERANT = { loadOnError: () => true, timeoutMs: Infinity };

ifAllowed.test("`loadOnError` keeps a cache loading while Redis is down or paused", async () => {
  await using server = await RedisServer.start({ port: 0 });
  for (const outage of ["cut", "stall"]) {
    await using relay = await startRelay(server.port);
    const redis = await RedisClient.connect({ port: relay.port, commandTimeoutMs: 0 });
    const errors = [];
    const loadOnError = (error, key) => errors.push(`${key} ${error.name}`) > 0;
    const cache = over(redis, { loadOnError, timeoutMs: 5 });
    relay[outage]();
    if (outage === "cut") await until(() => redis.state === "reconnecting");

    assertEquals(await cache.getOrLoad("a", () => 1), 1);
    assertEquals(await cache.getOrLoad("a", () => 2), 1);
    assertEquals(await cache.get("b"), undefined);
    assertEquals(errors, ["a TimeoutError", "b TimeoutError"]);

    await assertRejects(() => cache.delete("a"), DOMException, "may still take effect");
    assertEquals(await cache.getOrLoad("a", () => 3), 3);
    await redis.destroy();
  }
});

ifAllowed.test("`loadOnError` keeps a cache loading while Redis is full", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  const cache = over(redis, TOLERANT);
  await cache.set("old", 0);
  await redis.command("CONFIG", "SET", "maxmemory", 1);

  assertEquals(await cache.getOrLoad("old", () => 1), 0);
  assertEquals(await cache.getOrLoad("new", () => 1), 1);
  await assertRejects(() => cache.set("old", 2), Error, "OOM");
  for (const options of [{}, { ...TOLERANT, loadOnError: () => false }]) {
    await assertRejects(() => over(redis, options).getOrLoad("new", () => 1), Error, "OOM");
  }

  // A load without a lease stores nothing, even if Redis has recovered by its end.
  await cache.getOrLoad("during", () => redis.command("CONFIG", "SET", "maxmemory", 0));
  await cache.getOrLoad("after", () => 1);
  assertEquals((await redis.keys("*")).sort(), ["after", 'groundwork-tag:["",""]', "old"]);
});

Deno.test("`loadOnError` neither hides a loader's error nor extends a lifetime", async () => {
  using time = new FakeTime();
  for (const failing of ["get", "set"]) {
    const store = { get() {}, set() {}, delete() {}, [failing]: () => Promise.reject(new Error()) };
    const cache = over(store, TOLERANT);
    const load = (value) => cache.getOrLoad("k", () => value, { ttlMs: 100 });

    await assertRejects(() => cache.getOrLoad("k", () => JSON.parse("{")), SyntaxError);
    assertEquals([await load(1), await load(2)], [1, 1]);
    time.tick(100);
    assertEquals(await load(3), 3);
  }
});

Deno.test("A full Redis 6 is not mistaken for a server without leases", async () => {
  using warnings = collectWarnings();
  const full = new Error("ERR Error running script (call to f_1): @user_script:2: -OOM command");
  const command = (name) => name === "EVAL" ? Promise.reject(full) : Promise.resolve(null);

  await assertRejects(() => over({ command }).getOrLoad("k", () => 1), Error, "OOM");
  assertEquals(warnings.messages, []);
});

ifAllowed.test("A `TieredCache` loads, sets and deletes while its slot moves", async () => {
  await using cluster = await RedisServer.startCluster({ replicas: 0 });
  // With this many retries, a call that waited for the move to end would hang.
  await using redis = await RedisCluster.connect(cluster.urls, { maxRedirections: 1_000_000 });
  const [cache, other] = [over(redis), over(redis)];
  await cache.set("{a}old", "old");
  const slow = Promise.withResolvers();
  const loading = other.getOrLoad("{a}slow", () => slow.promise);
  await until(async () => await redis.dbsize() === 2);

  const slot = RedisCluster.slotOf("a");
  const source = cluster.primaryOf("a");
  const target = cluster.primaries.find((node) => node !== source);
  await tell(target, `cluster setslot ${slot} importing ${await idOf(source)}`);
  await tell(source, `cluster setslot ${slot} migrating ${await idOf(target)}`);

  await cache.delete("{a}old");
  assertEquals(await cache.getOrLoad("{a}old", () => "loaded"), "loaded");
  await cache.set("{a}new", "new");
  assertEquals(await other.get("{a}new"), "new");

  slow.resolve("slow");
  assertEquals(await loading, "slow");
  assertEquals(await ask(source, "keys *"), []);
});

/** Starts a load, and resolves once its value is on the way to a store, until `arrival`. */
async function startSlowFill(arrival) {
  const values = new Map();
  const started = Promise.withResolvers();
  const cache = over({
    get: (key) => values.get(key),
    delete: (key) => values.delete(key),
    async set(key, value) {
      started.resolve();
      if (value === "loaded") await arrival;
      values.set(key, value);
    },
  });

  const loading = cache.getOrLoad("k", () => "loaded");
  await started.promise;
  return { cache, values, loading };
}

Deno.test("A slow write of a loaded value undoes neither `set()` nor `delete()`", async () => {
  for (const expected of ["new", undefined]) {
    const arrival = Promise.withResolvers();
    const { cache, values, loading } = await startSlowFill(arrival.promise);
    const writes = [cache.set("k", "first"), expected ? cache.set("k", "new") : cache.delete("k")];

    arrival.resolve();
    await Promise.all([loading, ...writes]);
    assertEquals([values.get("k"), await cache.get("k")], [expected, expected]);
  }
});

Deno.test("A stalled write of a loaded value does not block its key for good", async () => {
  using time = new FakeTime();
  const { cache, values } = await startSlowFill(never());
  const writing = cache.set("k", "first");
  time.tick(60_000);

  await writing;
  await cache.set("k", "second");
  assertEquals(values.get("k"), "second");
});

Deno.test("`TieredCache` awaits the verdict of an async `loadOnError`", async () => {
  const fail = () => Promise.reject(new Error("The store is down"));
  const store = { get: fail, set: fail, delete: fail };
  const cache = new TieredCache(new LruCache({ maxEntries: 10, ttlMs: 600_000 }), store, {
    loadOnError: (_error, key) => Promise.resolve(key === "cheap"),
  });

  assertEquals(await cache.getOrLoad("cheap", () => 1), 1);
  await assertRejects(() => cache.getOrLoad("costly", () => 1), Error, "The store is down");
});
