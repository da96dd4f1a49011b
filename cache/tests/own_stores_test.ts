// @ts-nocheck: tests need no type annotations
/** Objects that a program passes as the store of a `TieredCache`. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { LruCache, TieredCache } from "../mod.ts";

Deno.test("`TieredCache` takes a proxy as its store", async () => {
  const map = new Map();
  // It has a method of every name, as the client of a remote service has.
  const store = new Proxy({}, {
    get: (_, name) => (...args) => Promise.resolve(map[name]?.(...args)),
  });
  await new TieredCache(new LruCache({ maxEntries: 2, ttlMs: 600_000 }), store).set("a", 1);
  assertEquals([...map], [["a", 1]]);
});

Deno.test("`TieredCache` refuses a promise as its store", () => {
  const store = Promise.resolve(new Map());
  assertThrows(
    () => new TieredCache(new LruCache({ maxEntries: 1, ttlMs: 600_000 }), store),
    TypeError,
  );
});

Deno.test("a store of one's own gets the cache's lifetime, and no keys but the program's", async () => {
  const calls = [];
  const record = (name) => (...args) => void calls.push([name, ...args].join());
  const store = { get: record("get"), set: record("set"), delete: record("delete") };
  const cache = new TieredCache(new LruCache({ maxEntries: 2, ttlMs: 5_000 }), store);
  await cache.set(7, "Ada");
  await cache.get(7);
  assertEquals(calls, ["set,7,Ada,5000", "get,7"]);

  assertThrows(() => cache.set(7, "Ada", { tags: ["a"] }), TypeError, "Cannot use tags");
  await assertRejects(() => cache.clear(), TypeError, "no method clear()");
});

Deno.test("`TieredCache` takes another cache as its store, and clears it", async () => {
  const store = new LruCache({ maxEntries: 9, now: () => 0 });
  const cache = new TieredCache(new LruCache({ maxEntries: 2, ttlMs: 5_000 }), store);
  await cache.set("a", 1);
  assertEquals([await cache.get("a"), store.remainingMs("a")], [1, 5_000]);

  await cache.clear();
  assertEquals([await cache.get("a"), store.size], [undefined, 0]);
});
