/** The mistakes that the stores on Deno KV refuse, in their types or when they run. */
// Needs Deno: it opens Deno KV.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { createElement, safeHtml } from "../../web/jsx/mod.ts";
import { session } from "../../web/middleware/mod.ts";
import { SharedRateLimiter, TokenBucket } from "../../web/rate_limit/mod.ts";
import { LruCache, TieredCache } from "../mod.ts";

Deno.test("`TieredCache` on Deno KV has the value type of its local cache", async () => {
  using kv = await Deno.openKv(":memory:");
  const cache = new TieredCache(
    new LruCache<string, number>({ maxEntries: 1, ttlMs: 600_000 }),
    kv,
  );
  const count: number = await cache.getOrLoad("a", () => 1);
  assertEquals(count, 1);
  // @ts-expect-error: the values are numbers
  await cache.set("a", "one");
});

Deno.test("`TieredCache` on Deno KV refuses markup, which would come back as data", async () => {
  using kv = await Deno.openKv(":memory:");
  const cache = new TieredCache(
    new LruCache<string, unknown>({ maxEntries: 1, ttlMs: 600_000 }),
    kv,
  );
  const ofHono = Object.assign(new String("<p>"), { isEscaped: true });
  for (const markup of [createElement("p"), safeHtml("<p>"), ofHono]) {
    await assertRejects(() => cache.set("a", [markup]), TypeError, "Cannot keep the value");
    await assertRejects(
      () => cache.getOrLoad("a", () => markup),
      TypeError,
      "Cannot keep the value",
    );
    assertEquals(await cache.get("a"), undefined);
  }
});

Deno.test("The cache, sessions and the limiter refuse a `Deno.openKv()` without `await`", async () => {
  const opening = Deno.openKv(":memory:");
  using _kv = await opening;
  const store = opening as never;
  const constructions = [
    () => new TieredCache(new LruCache({ maxEntries: 1, ttlMs: 600_000 }), store),
    () => session({ store }),
    () => new SharedRateLimiter(new TokenBucket({ rate: 1, burst: 1 }), store),
  ];
  for (const construct of constructions) assertThrows(construct, TypeError, "await");
});
