// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { keySlot } from "../redis_slots/key_slot.ts";
import { LruCache, redisStore, TieredCache } from "../mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient } from "../redis_client/mod.ts";
import { over } from "./_test_tiers.ts";

const never = () => new Promise(() => {});

/** A cache whose entry "k" has just become stale. */
function staleCache() {
  const clock = { nowMs: 0 };
  const times = { ttlMs: 300, staleWhileRevalidateMs: 600, now: () => clock.nowMs };
  const cache = new LruCache({ maxEntries: 9, ...times });
  cache.set("k", "old");
  clock.nowMs = 350;
  return { cache, clock };
}

Deno.test("`getOrLoad()` replaces a background reload that has stalled, and aborts it", async () => {
  const { cache, clock } = staleCache();
  const signals = [];
  const load = (_key, signal) => signals.push(signal) === 1 ? never() : "new";
  assertEquals(await cache.getOrLoad("k", load), "old");

  clock.nowMs = 1_000;
  const reading = cache.getOrLoad("k", load);
  assertEquals(signals.map(({ aborted }) => aborted), [true, false]);
  assertEquals(await reading, "new");
});

Deno.test("`getOrLoad()` joins a reload that is as slow as loads have been", async () => {
  const { cache, clock } = staleCache();
  await cache.getOrLoad("slow", () => clock.nowMs += 5_000);
  clock.nowMs += 350;
  const reload = Promise.withResolvers();
  await cache.getOrLoad("slow", () => reload.promise);

  clock.nowMs += 4_000;
  const reading = cache.getOrLoad("slow", () => "a second load");
  reload.resolve("reloaded");
  assertEquals(await reading, "reloaded");
});

Deno.test("A load that outlasts all its callers gets twice the time at each attempt", () => {
  const { cache, clock } = staleCache();
  const startMinutes = [];
  const load = () => {
    startMinutes.push(clock.nowMs / 60_000);
    return never();
  };

  let earlier;
  for (clock.nowMs = 0; clock.nowMs <= 14 * 60_000; clock.nowMs += 60_000) {
    const caller = new AbortController();
    cache.getOrLoad("busy", load, { signal: caller.signal }).catch(() => {});
    earlier?.abort();
    earlier = caller;
  }
  assertEquals(startMinutes, [0, 3, 7, 13]);
});

Deno.test("`keys()` lists a stale entry for as long as `getOrLoad()` may return it", async () => {
  const { cache, clock } = staleCache();
  assertEquals([...cache], [["k", "old"]]);
  for (const key of [...cache.keys()]) cache.delete(key);
  assertEquals(await cache.getOrLoad("k", () => "new"), "new");

  clock.nowMs += 900;
  assertEquals([...cache.keys()], []);
});

/** Has `write` run while another cache loads "old", and returns what both read afterwards. */
async function afterOvertaking(storeOf, write, key = "k") {
  const [slow, other] = [over(storeOf()), over(storeOf())];
  await other.delete(key);
  await slow.getOrLoad(key, () => write(other, key).then(() => "old"));
  return [await slow.get(key), await other.get(key)];
}

const set = (cache, key) => cache.set(key, "new");
const remove = (cache, key) => cache.delete(key);

ifAllowed.test("A slow load of a `TieredCache` undoes neither `set()` nor `delete()` of another", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
  using _ = collectWarnings();
  const map = new Map();

  for (const storeOf of [() => redisStore(redis), () => redis, () => db, () => map]) {
    assertEquals(await afterOvertaking(storeOf, set), ["new", "new"]);
    assertEquals(await afterOvertaking(storeOf, remove), [undefined, undefined]);
  }
  // Another program writes without revoking the lease.
  const setPlainly = (_cache, key) => redis.set(key, '"new"');
  assertEquals(await afterOvertaking(() => redisStore(redis), setPlainly), ["new", "new"]);

  await assertRejects(() => over(redis).getOrLoad("failing", () => Promise.reject(new Error())));
  await until(async () => (await redis.keys("*")).sort().join() === 'groundwork-tag:["",""],k');
});

ifAllowed.test("A lease has the slot of its key, as a cluster needs", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  for (const key of ["a", "", "{a}b", "a{b", "a}b", "{}a{b}", "}{ä}", "{{a}}"]) {
    const slots = [];
    const command = (name, ...args) => {
      if (name === "DEL") slots.push(...args.map(keySlot));
      return redis.command(name, ...args);
    };
    await over(redisStore({ command })).delete(key);
    assertEquals(slots, [keySlot(key), keySlot(key)]);
  }
});

ifAllowed.test("`TieredCache` keeps its loads local where an ACL forbids its leases", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  for (const rules of [["~*", "+@all", "-eval"], ["resetkeys", "~k", "+@all"]]) {
    using warnings = collectWarnings();
    await redis.command("ACL", "SETUSER", "default", ...rules);
    assertEquals(await afterOvertaking(() => redisStore(redis), set), ["new", "new"]);
    assertEquals(warnings.messages.map((text) => text.includes("leases")), [true]);

    const cache = over(redis);
    await cache.delete("k");
    await cache.getOrLoad("k", async () => {
      // Another process has a client of its own.
      await over({ command: (...words) => redis.command(...words) }).delete("k");
      return "old";
    });
    assertEquals(await redis.get("k"), null);
    assertEquals(await cache.getOrLoad("k", () => "not a hit"), "old");
  }
});

ifAllowed.test("`TieredCache` stores a load through the `set()` of a wrapped `redisStore()`", async () => {
  await using server = await RedisServer.start({ port: 0 });
  await using redis = await RedisClient.connect(server.url);
  const store = redisStore(redis);
  await over({ ...store, set: (key, value) => store.set(key, `sealed ${value}`) })
    .getOrLoad("k", () => "value");
  assertEquals(await redis.get("k"), '"sealed value"');
});

Deno.test("a caller that has joined a stalled reload gets the value of the next one", async () => {
  const { cache, clock } = staleCache();
  await cache.getOrLoad("k", never);
  clock.nowMs = 901;
  const waiting = cache.getOrLoad("k", never);

  clock.nowMs = 100_000;
  assertEquals(await Promise.all([waiting, cache.getOrLoad("k", () => "new")]), ["new", "new"]);
});

Deno.test("a `TieredCache` on a closed database rejects only its caller's promise", async () => {
  const db = await Database.open("db", { fileSystem: new MemoryFileSystem(), ttl: true });
  const cache = new TieredCache(new LruCache({ maxEntries: 9, ttlMs: 600_000 }), db);
  await db.close();
  await assertRejects(() => cache.get("k"), Error, "closed");
});

Deno.test("`redisStore()` does without leases if a client's prefix moves them to another slot", async () => {
  using warnings = collectWarnings();
  const values = new Map();
  const command = (name, ...args) => {
    const keys = name === "EVAL" ? args.slice(2, 2 + args[1]) : args.slice(0, 1);
    if (new Set(keys.map((key) => keySlot(`app:${key}`))).size > 1) {
      return Promise.reject(new Error("CROSSSLOT Keys in request don't hash to the same slot"));
    }
    if (name === "SET") values.set(args[0], args[1]);
    return Promise.resolve(name === "GET" ? values.get(args[0]) ?? null : 1);
  };

  const cache = new TieredCache(
    new LruCache({ maxEntries: 9, ttlMs: 600_000 }),
    redisStore({ command }),
  );
  assertEquals(await cache.getOrLoad("k", () => 1), 1);
  assertEquals([[...values.keys()], warnings.messages.length], [['groundwork-tag:["",""]'], 1]);
});
