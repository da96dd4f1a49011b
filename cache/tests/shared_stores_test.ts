// @ts-nocheck: tests need no type annotations
/** One contract for the stores that replicas share: Redis, and Deno KV in a file or on a server. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisRateLimitStore, SharedRateLimiter, SlidingLog } from "../../web/rate_limit/mod.ts";
import { RATE_LIMITERS } from "../../web/rate_limit/internal.ts";
import { RedisClient } from "../redis_client/mod.ts";
import { keysIn, onEachDenoKv } from "./_test_deno_kv.ts";
import { over } from "./_test_tiers.ts";

const HOUR_MS = 3_600_000;
/** Keys that Deno KV would refuse, or take for one another. */
const AWKWARD_KEYS = ["", "\0".repeat(2_000), "€".repeat(256), "a".repeat(9_000)]
  .flatMap((key) => [key, `${key}b`]);

const limitsIn = (store) => store instanceof RedisClient ? new RedisRateLimitStore(store) : store;

/** Each case gets the connections of two replicas. */
const CONTRACT = {
  async "a value is loaded once, replaced and removed"(a, b) {
    for (const value of ["text", "", 0, null, { list: [1] }]) {
      assertEquals(await over(a).getOrLoad("k", () => value), value);
      assertEquals(await over(b).getOrLoad("k", () => "again"), value);
      await over(b).set("k", "new");
      assertEquals(await over(a).get("k"), "new");
      await over(a).delete("k");
      assertEquals(await over(b).get("k"), undefined);
    }
  },
  async "a TTL of 0 removes a value, and any other is accepted"(a, b) {
    for (const ttlMs of [HOUR_MS + 0.5, 2 ** 50, Infinity, 0]) {
      await over(a).set("k", ttlMs + "", { ttlMs });
      assertEquals(await over(b).get("k"), ttlMs === 0 ? undefined : ttlMs + "");
    }
  },
  async "keys and prefixes of any length stay apart"(a, b) {
    for (const [index, key] of AWKWARD_KEYS.entries()) {
      await over(a, { prefix: `${key}:` }).set(key, index);
    }
    for (const [index, key] of AWKWARD_KEYS.entries()) {
      assertEquals(await over(b, { prefix: `${key}:` }).get(key), index);
      assertEquals(await over(b).get(key), undefined);
    }
  },
  async "a large value is read whole while another replica replaces it"(a, b) {
    const values = [10, 65_519, 65_520, 65_521, 600_000, 140_000]
      .map((length, index) => `${index}`.repeat(length));
    await over(a).set("k", values[0]);
    for (const value of values) {
      const [, seen] = await Promise.all([over(a).set("k", value), over(b).get("k")]);
      assert(values.includes(seen));
      assert(await over(b).get("k") === value);
    }
  },
  async "a slow load undoes neither `set()` nor `delete()`"(a, b) {
    await over(a).getOrLoad("set", () => over(b).set("set", "new").then(() => "old"));
    await over(a).getOrLoad("deleted", () => over(b).delete("deleted").then(() => "old"));
    assertEquals([await over(a).get("set"), await over(a).get("deleted")], ["new", undefined]);
  },
  async "loads that overlap leave a value, and none is seen before"(a, b) {
    await over(a).getOrLoad("k", async () => {
      assertEquals(await over(b).get("k"), undefined);
      return await over(b).getOrLoad("k", () => "inner") + " then outer";
    });
    assertEquals(await over(a).get("k"), "inner");
  },
  async "each algorithm grants its limit once to all replicas"(a, b) {
    for (const [name, create] of RATE_LIMITERS) {
      const limit = create({ rate: 3, burst: 3, windowMs: 1e12 });
      const [one, other] = [a, b].map((store) =>
        new SharedRateLimiter(limit, limitsIn(store), { prefix: "rate:" })
      );
      const key = AWKWARD_KEYS.at(-1);
      const allowed = await Promise.all([one, other, one, other].map((each) => each.allow(key)));
      assertEquals(allowed.filter(Boolean).length, limit.algorithm.limit, name);
      await one.reset(key);
      await one.wait(key);
      assertEquals((await other.status(key)).remaining, limit.algorithm.limit - 1, name);
    }
  },
  async "a hot key is granted exactly its limit, in spite of conflicts"(a, b) {
    let allowed = 0;
    await Promise.all([a, b, a, b, a, b].map(async (store) => {
      const limiter = new SharedRateLimiter(new SlidingLog(40, HOUR_MS), limitsIn(store), {
        prefix: "rate:",
      });
      for (let i = 0; i < 10; i++) if (await limiter.allow("hot")) allowed++;
    }));
    assertEquals(allowed, 40);
  },
  async "a long log of grants is kept"(a, b) {
    const limit = new SlidingLog(10_000, HOUR_MS);
    assert(await new SharedRateLimiter(limit, limitsIn(a)).allow("k", 9_999));
    assertEquals(
      (await new SharedRateLimiter(limit, limitsIn(b), { prefix: "rate:" }).status("k")).remaining,
      1,
    );
  },
};

for (const [name, check] of Object.entries(CONTRACT)) {
  ifAllowed.test(`On Redis, ${name}`, async () => {
    await using server = await RedisServer.start({ port: 0 });
    await using a = await RedisClient.connect(server.url);
    await using b = await RedisClient.connect(server.url);
    await check(a, b);
  });
  ifAllowed.test(`On Deno KV, ${name} (Deno)`, async (test) => {
    await onEachDenoKv(test, async (connect) => check(await connect(), await connect()));
  });
}

ifAllowed.test("An entry that Deno KV still returns after its TTL is a miss (Deno)", async (test) => {
  await onEachDenoKv(test, async (connect) => {
    const kv = await connect();
    const reader = over(kv);
    await over(kv).set("k", "old", { ttlMs: HOUR_MS });
    assertEquals(await over(kv).get("k"), "old");

    // Only the reader's clock moves, so the entry stays in the database.
    const laterMs = Date.now() + HOUR_MS;
    using _ = stub(Date, "now", () => laterMs);
    assertEquals(await reader.get("k"), undefined);
    assertEquals(await keysIn(kv), [["groundwork", "cache", "", "k"]]);
    assertEquals(await reader.getOrLoad("k", () => "new"), "new");
    assertEquals(await over(kv).get("k"), "new");
  });
});

ifAllowed.test("A `TieredCache` leaves nothing behind in Deno KV (Deno)", async (test) => {
  await onEachDenoKv(test, async (connect) => {
    const kv = await connect();
    const large = new Uint8Array(300_000);
    await over(kv).set("shrunk", large);
    await over(kv).set("shrunk", 1);
    await over(kv).getOrLoad("removed", () => large);
    await over(kv).delete("removed");
    await assertRejects(() => over(kv).getOrLoad("failed", () => Promise.reject(new Error())));
    await until(async () => (await keysIn(kv)).join() === "groundwork,cache,,shrunk");
  });
});

ifAllowed.test("Deno KV gets the TTL of each entry, to delete it (Deno)", async () => {
  using kv = await Deno.openKv(":memory:");
  const lifetimes = [];
  const { set } = Deno.AtomicOperation.prototype;
  using _ = stub(Deno.AtomicOperation.prototype, "set", function (key, value, options) {
    lifetimes.push(options.expireIn);
    return set.call(this, key, value, options);
  });

  await over(kv).set("k", new Uint8Array(100_000), { ttlMs: HOUR_MS - 0.5 });
  await over(kv).set("k", 1);
  assertEquals(lifetimes, [HOUR_MS, HOUR_MS, undefined]);
});

ifAllowed.test("A `TieredCache` on Deno KV keeps a value whole, or refuses it (Deno)", async () => {
  using kv = await Deno.openKv(":memory:");
  const value = { at: new Date(0), seen: new Map([[1n, new Set([Uint8Array.of(1)])]]) };
  for (const key of [1, "1", "\ud800"]) await over(kv).set(key, { key, ...value });
  for (const key of [1, "1", "\ud800"]) assertEquals(await over(kv).get(key), { key, ...value });
  assertEquals(await over(kv).get("\ud801"), undefined);

  for (const lost of [new URL("https://example.com"), Temporal.Now.instant(), JSON.rawJSON("1")]) {
    await assertRejects(() => over(kv).set("k", { lost }), TypeError, "in Deno KV");
  }
  await assertRejects(() => over(kv).set("k", new Uint8Array(700_000)), RangeError, "655350");
  assertEquals((await over(kv).getOrLoad("large", () => new Uint8Array(700_000))).length, 700_000);
  assertEquals(await over(kv).get("large"), undefined);
  await assertRejects(() => over(kv).get(["a", 1]), TypeError, "a string or a number");
  await kv.set(["groundwork", "cache", "", "foreign"], "text");
  await assertRejects(() => over(kv).get("foreign"), TypeError, "another program");
});

ifAllowed.test("The first format of records in Deno KV is read (Deno)", async () => {
  using kv = await Deno.openKv(":memory:");
  // Version 1, one entry, no expiry, and "a" in V8's form.
  const record = Uint8Array.fromHex("0101" + "7ff0000000000000" + "ff0f220161");
  await kv.set(["groundwork", "cache", "", "k"], record);
  assertEquals(await over(kv).get("k"), "a");
});
