// @ts-nocheck: tests need no type annotations
/** Loads that are slow, that fail, that name their own terms, and that replicas share. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { LruCache, TieredCache } from "../mod.ts";
import { RedisClient } from "../redis_client/mod.ts";
import { over } from "./_test_tiers.ts";

const HOUR_MS = 3_600_000;
const never = () => new Promise(() => {});

const CACHES = {
  LruCache: (options) => new LruCache({ maxEntries: 9, ...options }),
  TieredCache: (options) => new TieredCache(new LruCache({ maxEntries: 9, ...options }), new Map()),
};

for (const [name, create] of Object.entries(CACHES)) {
  /** Gives up on a load that has begun. A `TieredCache` then has its stale value only in the store. */
  const giveUp = async (reason) => {
    using time = new FakeTime();
    const cache = create({ ttlMs: 100, staleIfErrorMs: HOUR_MS });
    await cache.set("k", "stale");
    time.tick(200);

    const controller = new AbortController();
    const load = () => Promise.resolve().then(() => controller.abort(reason)).then(never);
    return await cache.getOrLoad("k", load, { signal: controller.signal });
  };

  Deno.test(`\`${name}\` serves a stale value after a timeout, but not after a cancellation`, async () => {
    assertEquals(await giveUp(new DOMException("Too slow", "TimeoutError")), "stale");
    await assertRejects(() => giveUp(new Error("Cancelled")), Error, "Cancelled");
  });

  Deno.test(`\`${name}\` makes only the first of 20 calls wait for a failing source`, async () => {
    using time = new FakeTime();
    const cache = create({ ttlMs: 100, staleIfErrorMs: HOUR_MS });
    await cache.set("k", "stale");
    time.tick(200);
    assertEquals(await cache.getOrLoad("k", () => Promise.reject(new Error())), "stale");

    const recovery = Promise.withResolvers();
    let loads = 0;
    for (let call = 1; call < 20; call++) {
      const reading = cache.getOrLoad("k", () => ++loads && recovery.promise);
      await time.tickAsync(1);
      assertEquals(await Promise.race([reading, "waiting"]), "stale");
    }
    recovery.resolve("new");
    await time.tickAsync(1);
    assertEquals(await cache.get("k"), "new");
    assertEquals(loads, 1);
  });

  Deno.test(`\`${name}\` refreshes an entry shorter than \`refreshAheadMs\` after half its life`, async () => {
    using time = new FakeTime();
    const cache = create({ ttlMs: HOUR_MS, refreshAheadMs: 300_000 });
    let loads = 0;
    for (const [passedMs, expected] of [[0, 1], [31_000, 2]]) {
      time.tick(passedMs);
      for (let call = 0; call < 20; call++) {
        await cache.getOrLoad("k", () => ++loads, { ttlMs: 60_000 });
        await time.tickAsync(1);
      }
      assertEquals(loads, expected);
    }
  });

  Deno.test(`\`${name}\` takes an entry's lifetime from the loaded value`, async () => {
    using time = new FakeTime();
    const cache = create({ ttlMs: 10 });
    const options = { ttlMs: (token) => token.leftMs };
    await cache.getOrLoad("k", () => ({ leftMs: 5 }), options);
    await cache.getOrLoad("expired", () => ({ leftMs: -5 }), options);
    assertEquals(await cache.get("expired"), undefined);

    time.tick(4);
    assertEquals(await cache.get("k"), { leftMs: 5 });
    time.tick(2);
    assertEquals(await cache.get("k"), undefined);
    await assertRejects(() => cache.getOrLoad("k", () => ({}), options), RangeError, "a number");
  });
}

const STORES = {
  async Redis(resources) {
    const server = resources.use(await RedisServer.start({ port: 0 }));
    return resources.use(await RedisClient.connect(server.url, { commandTimeoutMs: 0 }));
  },
  kv: async (resources) =>
    resources.use(await Database.open("/db", { fileSystem: new MemoryFileSystem() })),
  "a Map": () => new Map(),
};

const BY_SELLER = { tags: ({ seller }) => [`seller:${seller}`] };

const CASES = {
  async "an entry gets its tags from the loaded value"(store) {
    const cache = over(store);
    await cache.getOrLoad("k", () => ({ seller: 7 }), BY_SELLER);
    await cache.invalidate("seller:8");
    assertEquals(await over(store).get("k"), { seller: 7 });

    await cache.invalidate("seller:7");
    assertEquals(await cache.get("k"), undefined);
  },
  async "a load does not outlast the invalidation of a tag that it has yet to name"(store) {
    const cache = over(store);
    for (const writer of [cache, over(store)]) {
      const load = () => writer.invalidate("seller:7").then(() => ({ seller: 7 }));
      assertEquals(await cache.getOrLoad("k", load, BY_SELLER), { seller: 7 });
      assertEquals(await cache.get("k"), undefined);
    }
  },
  async "four replicas share one load"(store) {
    let loads = 0;
    const replicas = [1, 2, 3, 4].map(() => over(store, { lockMs: HOUR_MS }));
    const values = await Promise.all(replicas.map((cache) => cache.getOrLoad("k", () => ++loads)));
    assertEquals(values, [1, 1, 1, 1]);
    assertEquals(loads, 1);
  },
  async "another replica takes over a shared load that fails"(store) {
    let loads = 0;
    const load = () => ++loads === 1 ? Promise.reject(new Error("Down")) : loads;
    const replicas = [1, 2, 3].map(() => over(store, { lockMs: HOUR_MS }));
    const values = replicas.map((cache) => cache.getOrLoad("k", load).catch(() => "failed"));
    assertEquals((await Promise.all(values)).sort(), [2, 2, "failed"]);
  },
  async "a replica waits no longer than `lockMs` for a stalled load"(store) {
    const stalled = Promise.withResolvers();
    let hasBegun = false;
    const first = over(store, { lockMs: HOUR_MS })
      .getOrLoad("k", () => (hasBegun = true) && stalled.promise);
    await until(() => hasBegun);

    assertEquals(await over(store, { lockMs: 10 }).getOrLoad("k", () => "own"), "own");
    stalled.resolve("late");
    await first;
    assertEquals(await over(store).get("k"), "own");
  },
};

for (const [storeName, open] of Object.entries(STORES)) {
  for (const [name, check] of Object.entries(CASES)) {
    ifAllowed.test(`On ${storeName}, ${name}`, async () => {
      await using resources = new AsyncDisposableStack();
      await check(await open(resources));
    });
  }
}

Deno.test("A burst of reads does not wait in line for a store that has stalled", async () => {
  using time = new FakeTime();
  let reads = 0;
  const cache = over({ get: () => ++reads && never(), set() {}, delete() {} });
  for (let key = 0; key < 1_000; key++) cache.get(key);
  await time.tickAsync(0);
  assert(reads < 1_000);

  await time.tickAsync(250);
  assertEquals(reads, 1_000);
});
