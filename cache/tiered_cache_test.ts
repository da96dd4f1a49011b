// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { Database, MemoryFileSystem } from "../kv/mod.ts";
import { MemoryChannelBackend } from "../web/mod.ts";
import { LruCache, redisStore, TieredCache } from "./mod.ts";
import { RedisServer } from "../servers/redis/mod.ts";
import { RedisClient } from "./redis_client/mod.ts";
import { over } from "./tests/_test_tiers.ts";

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
  const adapter = {
    get: (key) => redis.get(key),
    set: (key, value) => redis.set(key, value),
    delete: (key) => redis.del(key),
  };
  for (const store of [adapter, redis, redisStore(redis)]) {
    await redis.del("k");
    assertEquals(await over(store).getOrLoad("k", () => "loaded"), "loaded");
    assertEquals(await over(store).getOrLoad("k", () => "again"), "loaded");
    await over(store).set("k", "new", { ttlMs: 60_000 });
    assertEquals(await redis.pttl("k") > 0, store !== adapter);
    await over(store).delete("k");
    assertEquals(await redis.get("k"), null);
  }
  // These can tell a stored `null` from none.
  for (const store of [new Map(), redisStore(redis)]) {
    await over(store).getOrLoad("nobody", () => null);
    assertEquals(await over(store).getOrLoad("nobody", () => "again"), null);
  }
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

ifAllowed.test("`redisStore()` tells the rest of a lifetime, and keeps plain values as JSON", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  const store = redisStore(redis);

  await store.set("short", { list: [1, "two", null], missing: undefined }, 600_000);
  await store.set("long", 25);
  const short = await store.remainingMs("short");
  assertEquals(short > 0 && short <= 600_000, true);
  assertEquals([await store.remainingMs("long"), await store.remainingMs("none")], [Infinity, 0]);
  assertEquals(await redis.mget("short", "long"), ['{"list":[1,"two",null]}', "25"]);

  // A release that reads only JSON must fail on the other format, not return it.
  await store.set("dated", { at: new Date(0) });
  const text = await redis.get("dated");
  assertEquals(text, '2{"hasTypes":true}\n{"at":{"$":"Date","of":0}}');
  assertThrows(() => JSON.parse(text), SyntaxError);
});

ifAllowed.test("with a reviver, the process that loads gets what the others get", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  class Money {
    constructor(cents) {
      this.cents = cents;
    }
  }
  const reviver = (key, value) => key === "price" ? new Money(value.cents) : value;
  const load = () => ({ price: new Money(5), at: new Date(0) });
  const expected = { price: new Money(5), at: "1970-01-01T00:00:00.000Z" };

  for (const _ of ["loads", "reads"]) {
    const cache = over(redisStore(redis, { reviver }));
    assertEquals(await cache.getOrLoad("k", load, { tags: ["t"] }), expected);
  }
  await assertRejects(() => over(redis).set("k", load()), TypeError, "give redisStore() a reviver");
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
  for (const store of [db, redis, new Map()]) {
    await over(store, { prefix: "users:" }).set(7, "Ada");
    assertEquals(await over(store, { prefix: "goods:" }).getOrLoad(7, () => "Tea"), "Tea");
    assertEquals(await over(store, { prefix: "users:" }).get(7), "Ada");
    assertEquals(await over(store).get(7), undefined);
  }

  const own = { get() {}, set() {}, delete() {} };
  assertThrows(() => over(own, { prefix: "a" }), TypeError, "needs a Redis client");
  assertThrows(() => over(redis, { namespace: "a" }), TypeError, "namespace");
});

Deno.test("a second `TieredCache` without a prefix is refused, until the first is disposed of", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const client = { command: () => Promise.resolve(null) };
  const own = { get() {}, set() {}, delete() {} };
  const localCache = () => new LruCache({ maxEntries: 9, ttlMs: 100 });
  const map = new Map();
  const pairs = [[db, db], [client, client], [redisStore(client), client], [map, map], [own, own]];
  for (const [one, other] of pairs) {
    {
      using _first = new TieredCache(localCache(), one);
      assertThrows(() => new TieredCache(localCache(), other), TypeError, "without a prefix");
      new TieredCache(localCache(), other, { prefix: "" });
    }
    using _second = new TieredCache(localCache(), other);
  }

  const local = localCache();
  new TieredCache(local, map, { prefix: "users:" });
  assertThrows(
    () => new TieredCache(local, map, { prefix: "posts:" }),
    TypeError,
    "another prefix",
  );
});

Deno.test("`TieredCache` refuses settings under which an old value could stay for ever", async () => {
  await using backend = new MemoryChannelBackend();
  const make = (local, options) => () =>
    new TieredCache(new LruCache({ maxEntries: 9, ...local }), new Map(), options);

  assertThrows(make({}, {}), TypeError, "Infinity needs a backend");
  assertThrows(make({}, { ttlMs: Infinity }), TypeError, "Infinity needs a backend");
  assertThrows(make({}, { backend }), TypeError, "which may be Infinity");
  assertThrows(make({ ttlMs: 5, renewOnUse: true }, {}), TypeError, "renewOnUse");
  assertThrows(() => new TieredCache(new Map(), new Map()), TypeError, "such as an LruCache");
  make({}, { ttlMs: 5 })();
  make({}, { backend, ttlMs: Infinity })();
  make({ ttlMs: 5 }, { ttlMs: Infinity })();
});

Deno.test("caches on a `kv` database need no lifetime, since they hear each other's writes", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const [one, other] = [0, 1].map(() =>
    new TieredCache(new LruCache({ maxEntries: 9 }), db, { prefix: "p" })
  );
  await one.set("k", 1);
  assertEquals(await other.get("k"), 1);
  await one.delete("k");
  assertEquals(await other.get("k"), undefined);
});

Deno.test("`TieredCache` reads the entries that a `kv` database has in format 1", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  const row = { at: new Date(0), png: Uint8Array.of(1, 2) };
  await db.namespace("cache:p", { keyEncoding: "tuple", valueEncoding: "structured" }).put(
    [7],
    row,
  );
  assertEquals(await over(db, { prefix: "p" }).get(7), row);
});

Deno.test("after a gap in its notices, or their end, a `TieredCache` trusts no copy", async () => {
  let subscriber;
  const backend = {
    publish: () => Promise.resolve(),
    subscribe(_channel, given) {
      (subscriber = given).onReady("1-1");
      return { [Symbol.dispose]() {} };
    },
  };
  const store = new Map([["k", 1]]);
  const cache = over(store, { backend });
  const readAfter = (value) => store.set("k", value) && cache.getOrLoad("k", () => 0);

  assertEquals([await readAfter(1), await readAfter(2)], [1, 1]);
  subscriber.onGap("2-1");
  assertEquals([await readAfter(3), await readAfter(4)], [3, 3]);
  subscriber.onClose();
  assertEquals([await readAfter(5), await readAfter(6), await cache.get("k")], [5, 6, 6]);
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

Deno.test("a `TieredCache` refuses a prefix whose keys would run into another's", () => {
  const cacheOf = (store: Map<string, unknown>, prefix: string) =>
    new TieredCache(new LruCache({ maxEntries: 9, ttlMs: 100 }), store, { prefix });
  for (const [one, other] of [["shop1", "shop12"], ["shop12", "shop1"]] as const) {
    const store = new Map();
    cacheOf(store, one);
    assertThrows(() => cacheOf(store, other), TypeError, 'End each prefix with ":"');
    for (const prefix of [one, "shop2", "sale1:", "sale12:", ""]) cacheOf(store, prefix);
  }
});

ifAllowed.test("a `TieredCache` refuses a key that lies under another cache's prefix", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect({ port: server.port });
  for (const store of [new Map(), redis]) {
    const prefs = over(store, { prefix: "user:prefs:" });
    await prefs.set(7, "dark");

    for (const [prefix, key] of [["user:", "prefs:7"], ["", "user:prefs:7"]]) {
      const outer = over(store, { prefix: prefix! });
      const calls = [
        outer.get(key),
        outer.getOrLoad(key, () => 1),
        outer.set(key, 1),
        outer.delete(key),
      ];
      await Promise.all(calls.map((call) => assertRejects(() => call, TypeError, '"user:prefs:"')));
      assertEquals(await outer.getOrLoad("posts:7", () => 1), 1);
    }
    assertEquals(await prefs.get(7), "dark");
  }
});

ifAllowed.test("no caller of a `TieredCache` can change what the next one gets", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect({ port: server.port });
  await using db = await Database.open("db", { fileSystem: new MemoryFileSystem() });
  const makeRow = () => ({
    tags: ["b", "a"],
    paid: [{ at: new Date(0) }],
    byId: new Map([[1, { name: "Ada" }]]),
    bytes: Uint8Array.of(1),
  });

  for (const store of [redis, db]) {
    const rows = over(store) as TieredCache<string, ReturnType<typeof makeRow>>;
    const loaded = makeRow();
    await rows.set("stored", makeRow());

    for (const read of [() => rows.getOrLoad("loaded", () => loaded), () => rows.get("stored")]) {
      for (let round = 0; round < 3; round++) {
        const row = (await read())!;
        assertEquals(row, makeRow());
        assertThrows(() => row.tags.sort(), TypeError);
        assertThrows(() => row.byId.get(1)!.name = "Eve", TypeError);
        row.paid.pop()!.at.setTime(5);
        row.byId.clear();
        row.bytes.fill(9);
      }
    }
    assertEquals(Object.isFrozen(loaded.tags), false);
  }

  const ring: Record<string, unknown> = { at: new Date(0) };
  ring.next = ring;
  const copy = await over(db).getOrLoad("ring", () => ring) as typeof ring;
  assertEquals(copy.next === copy, true);
});
