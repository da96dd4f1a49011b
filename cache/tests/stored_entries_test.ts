// @ts-nocheck: tests need no type annotations
/** The entries of a `TieredCache` that releases have left in Redis, a `kv` database and Deno KV. */
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Buffer } from "node:buffer";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  factsOf,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { Database } from "../../kv/mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { LruCache, TieredCache } from "../mod.ts";
import { RedisClient } from "../redis_client/mod.ts";

const IN_REDIS = { folder: new URL("../testdata/folders/redis/", import.meta.url), format: 2 };
const IN_KV = { folder: new URL("../testdata/folders/database/", import.meta.url), format: 2 };
const IN_DENO_KV = { folder: new URL("../testdata/folders/deno_kv/", import.meta.url), format: 2 };
const START_MS = Date.parse("2025-03-01T00:00Z");
const HOUR_MS = 3_600_000;

const VALUES = {
  json: { name: "Ada", list: [1.5, null, true] },
  dollar: { $: "date", of: "not a date" },
  typed: {
    paidAt: new Date(1e12),
    cents: 2n ** 70n,
    bytes: Uint8Array.of(0, 255),
    sizes: new Map([["s", new Set([1, Infinity])]]),
    gaps: [undefined],
  },
};

/** Returns a replica without local copies. */
function createCache(store, prefix) {
  const local = new LruCache({ maxEntries: 100 });
  return new TieredCache(local, store, { prefix, ttlMs: 10 * HOUR_MS, timeoutMs: 120_000 });
}

async function writeEntries(store) {
  const pages = createCache(store, "pages");
  for (const [key, value] of Object.entries(VALUES)) await pages.set(key, value);
  await pages.set("brief", "Brief", { ttlMs: HOUR_MS });
  await pages.getOrLoad("tea", () => "Tea", { tags: ["seller:7", "drinks"] });
  await pages.set("mug", "Mug", { tags: ["seller:8"] });
  await pages.set("invalidated", "Old", { tags: ["seller:9"] });
  await pages.invalidate("seller:9");
  await pages.set("deleted", "Old");
  await pages.delete("deleted");

  const users = createCache(store, "users");
  await users.set("cleared", "Old");
  await users.clear();
  await users.set("later", "New");
}

async function checkEntries(store, clock) {
  const read = (prefix, key) => createCache(store, prefix).get(key);
  const expected = { ...VALUES, brief: "Brief", tea: "Tea", mug: "Mug" };
  for (const [key, value] of Object.entries(expected)) {
    assertEquals(await read("pages", key), value, key);
  }
  assertEquals(await read("pages", "invalidated"), undefined);
  assertEquals(await read("pages", "deleted"), undefined);
  assertEquals(await read("users", "cleared"), undefined);
  assertEquals(await read("users", "later"), "New");

  const pages = createCache(store, "pages");
  assertEquals(await pages.getOrLoad("tea", () => "Loaded", { tags: ["drinks"] }), "Tea");
  await pages.invalidate("seller:7");
  assertEquals(await read("pages", "tea"), undefined);
  assertEquals(await pages.getOrLoad("tea", () => "Loaded"), "Loaded");

  await clock.advance(2 * HOUR_MS);
  assertEquals(await read("pages", "brief"), undefined);
  assertEquals(await read("pages", "mug"), "Mug");

  await createCache(store, "users").clear();
  assertEquals(await read("users", "later"), undefined);
}

recordFixtures("tiered caches", async () => {
  const clock = new ManualClock(START_MS);
  await using server = await RedisServer.start({ port: 0, clock });
  await using redis = await RedisClient.connect(server.url);
  await writeEntries(redis);

  const entries = [];
  for (const key of (await redis.command("KEYS", "*")).sort()) {
    const value = await redis.command("GET", key);
    entries.push({ key, value, ttlMs: await redis.command("PTTL", key) });
  }
  saveFixture(newFixture(IN_REDIS), {}, entries);

  using _now = stub(Date, "now", () => clock.now());
  using folder = temporaryFolder();
  const db = await Database.open(folder.path);
  await writeEntries(db);
  await db.close();
  saveFixture(newFixture(IN_KV), packFolder(folder.path));

  using kv = await Deno.openKv(":memory:");
  await writeEntries(kv);
  const records = await Array.fromAsync(
    kv.list({ prefix: [] }),
    ({ key, value }) => ({ key, base64: Buffer.from(value).toString("base64") }),
  );
  saveFixture(newFixture(IN_DENO_KV), {}, records);
});

ifAllowed.test("stored entries in Redis keep their types, tags and lifetimes", () =>
  checkFixtures(IN_REDIS, async (fixture) => {
    const clock = new ManualClock(START_MS);
    await using server = await RedisServer.start({ port: 0, clock });
    await using redis = await RedisClient.connect(server.url);
    for (const { key, value, ttlMs } of factsOf(fixture)) {
      await redis.command("SET", key, value, ...ttlMs > 0 ? ["PX", ttlMs] : []);
    }
    await checkEntries(redis, clock);
  }));

ifAllowed.test("stored entries in a `kv` database keep their types, tags and lifetimes", () =>
  checkFixtures(IN_KV, async (fixture) => {
    const clock = new ManualClock(START_MS);
    using _now = stub(Date, "now", () => clock.now());
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    await using db = await Database.open(folder.path);
    await checkEntries(db, clock);
  }));

ifAllowed.test("stored entries in Deno KV keep their types, tags and lifetimes (Deno)", () =>
  checkFixtures(IN_DENO_KV, async (fixture) => {
    const clock = new ManualClock(START_MS);
    using _now = stub(Date, "now", () => clock.now());
    using kv = await Deno.openKv(":memory:");
    for (const { key, base64 } of factsOf(fixture)) {
      await kv.set(key, new Uint8Array(Buffer.from(base64, "base64")));
    }
    await checkEntries(kv, clock);
  }));
