// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { collectWarnings } from "../_internal/testing/warnings.ts";
import { Database, MemoryFileSystem } from "../kv/mod.ts";
import { LruCache, redisStore, TieredCache } from "./mod.ts";
import { RedisServer } from "../servers/redis/mod.ts";
import { RedisClient } from "./redis_client/mod.ts";

const over = (store: Map<string, number>, options?) =>
  new TieredCache(new LruCache<string, number>({ maxEntries: 9 }), store, options);

Deno.test("`TieredCache` loads once for all who share the store, then reads its own copy", async () => {
  const store = new Map<string, number>();
  const [one, other] = [over(store), over(store)];
  assertEquals([await one.getOrLoad("a", () => 1), await other.getOrLoad("a", () => 2)], [1, 1]);
  await one.delete("a");
  assertEquals([await one.getOrLoad("a", () => 3), await other.getOrLoad("a", () => 4)], [3, 1]);
});

Deno.test("`TieredCache.set()` during a load is not undone by it", async () => {
  const store = new Map<string, number>();
  const cache = over(store);
  await cache.getOrLoad("a", () => cache.set("a", 2).then(() => 1));
  assertEquals([store.get("a"), await cache.getOrLoad("a", () => 3)], [2, 2]);
});

ifAllowed.test("`TieredCache` works with Redis, and takes `null` from a store for a miss", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  const cacheOn = (store) => new TieredCache(new LruCache({ maxEntries: 9 }), store);
  const adapter = {
    get: (key) => redis.get(key),
    set: (key, value) => redis.set(key, value),
    delete: (key) => redis.del(key),
  };
  for (const store of [adapter, redis, redisStore(redis)]) {
    await redis.del("k");
    assertEquals(await cacheOn(store).getOrLoad("k", () => "loaded"), "loaded");
    assertEquals(await cacheOn(store).getOrLoad("k", () => "again"), "loaded");
    await cacheOn(store).set("k", "new", { ttlMs: 60_000 });
    assertEquals(await redis.pttl("k") > 0, store !== adapter);
    await cacheOn(store).delete("k");
    assertEquals(await redis.get("k"), null);
  }
  // These can tell a stored `null` from none.
  for (const store of [new Map(), redisStore(redis)]) {
    await cacheOn(store).getOrLoad("nobody", () => null);
    assertEquals(await cacheOn(store).getOrLoad("nobody", () => "again"), null);
  }
});

Deno.test("`redisStore()` refuses a value that JSON would empty", () => {
  const store = redisStore({ command: () => Promise.resolve("OK") });

  assertThrows(() => store.set("k", { seen: new Set([1]) }), TypeError, '"seen" is');
});

Deno.test("a local copy of `TieredCache` ends with the lifetime in the store", async () => {
  using time = new FakeTime();
  const shared = new LruCache({ maxEntries: 9 });
  const plain = {
    get: (key) => shared.get(key),
    set: (key, value, ttlMs) => shared.set(key, value, { ttlMs }),
    delete: (key) => shared.delete(key),
  };
  const cache = over(plain);
  const other = over({ ...plain, remainingMs: (key) => shared.remainingMs(key) });

  await cache.getOrLoad("loaded", () => 1, { ttlMs: 100 });
  await cache.set("set", 1, { ttlMs: 100 });
  await cache.set("lasting", 1, { ttlMs: 100 });
  await cache.set("lasting", 1);
  const readAll = (reader) =>
    Promise.all(["loaded", "set", "lasting"].map((key) => reader.getOrLoad(key, () => 2)));

  time.tick(60);
  assertEquals([await readAll(cache), await readAll(other)], [[1, 1, 1], [1, 1, 1]]);
  time.tick(60);
  assertEquals([await readAll(cache), await readAll(other)], [[2, 2, 1], [2, 2, 1]]);
});

ifAllowed.test("`redisStore()` tells the rest of a lifetime, and does not change a `Date` in silence", async () => {
  using warnings = collectWarnings();
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  const row = { at: new Date(0) };
  const store = redisStore(redis);

  await store.set("short", row, 600_000);
  await store.set("long", row);
  const short = await store.remainingMs("short");
  assertEquals(short > 0 && short <= 600_000, true);
  assertEquals([await store.remainingMs("long"), await store.remainingMs("none")], [Infinity, 0]);
  assertEquals(warnings.messages.length, 1);

  const strict = redisStore(redis, { strict: true });
  assertThrows(() => strict.set("k", row), TypeError, '"at" is an object of type Date');

  const dated = redisStore(redis, { reviver: (key, text) => key === "at" ? new Date(text) : text });
  await dated.set("k", row);
  assertEquals([await dated.get("k"), warnings.messages.length], [row, 1]);
});

Deno.test("`TieredCache.get()` reads both tiers and loads nothing", async () => {
  const store = new Map([["a", 1]]);
  const cache = over(store);
  assertEquals([await cache.get("a"), await cache.get("b")], [1, undefined]);

  store.set("a", 2);
  assertEquals(await cache.get("a"), 1);
  const [missing, loaded] = await Promise.all([cache.get("b"), cache.getOrLoad("b", () => 3)]);
  assertEquals([missing, loaded], [undefined, 3]);
});

Deno.test("`TieredCache.get()` keeps no copy of a value that was replaced meanwhile", async () => {
  const store = new Map([["a", 1]]);
  const written = Promise.withResolvers();
  const cache = over({
    get: (key) => Promise.all([store.get(key), written.promise]).then(([value]) => value),
    set: (key, value) => store.set(key, value),
    delete: (key) => store.delete(key),
  });

  const reading = cache.get("a");
  await cache.set("a", 2);
  written.resolve();
  await reading;
  assertEquals(await cache.get("a"), 2);
});

Deno.test("`TieredCache` takes a `kv` database as its store", async () => {
  await using db = await Database.open("/db", { ttl: true, fileSystem: new MemoryFileSystem() });
  using time = new FakeTime();
  const row = { joined: new Date(0) };
  await over(db).set(7, row, { ttlMs: 100 });
  await over(db, { prefix: "" }).set("7", null);

  const other = over(db, { prefix: "" });
  assertEquals([await other.get(7), await other.getOrLoad("7", () => 1)], [row, null]);
  time.tick(101);
  assertEquals(await other.get(7), undefined);
});

ifAllowed.test("two `TieredCache`s on one store keep their values apart by `prefix`", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  for (const store of [db, redis]) {
    await over(store, { prefix: "users:" }).set(7, "Ada");
    assertEquals(await over(store, { prefix: "goods:" }).getOrLoad(7, () => "Tea"), "Tea");
    assertEquals(await over(store, { prefix: "users:" }).get(7), "Ada");
    assertEquals(await over(store).get(7), undefined);
  }

  assertThrows(() => over(new Map(), { prefix: "a" }), TypeError, "needs a Redis client");
  assertThrows(() => over(redis, { namespace: "a" }), TypeError, "namespace");
});

Deno.test("`TieredCache`s without a prefix share a database's values, with one warning", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  using warnings = collectWarnings();
  await over(db).set(7, "Ada");
  assertEquals(await over(db, { prefix: "" }).get(7), "Ada");
  assertEquals(warnings.messages, []);

  assertEquals([await over(db).get(7), await over(db).get(7)], ["Ada", "Ada"]);
  assertEquals(warnings.messages.map((text) => text.includes("second TieredCache")), [true]);
});

Deno.test("a cache follows `FakeTime`, also one that was made before it", () => {
  const earlier = new LruCache({ maxEntries: 9, ttlMs: 60_000 });
  earlier.set("a", 1);
  using time = new FakeTime("2020-01-01");
  const later = new LruCache({ maxEntries: 9, ttlMs: 100 });
  later.set("a", 1);

  time.tick(99);
  assertEquals([earlier.get("a"), later.get("a")], [1, 1]);
  time.tick(2);
  assertEquals([earlier.get("a"), later.get("a")], [1, undefined]);
  time.tick(60_000);
  assertEquals(earlier.get("a"), undefined);
});
