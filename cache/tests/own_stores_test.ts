// @ts-nocheck: tests need no type annotations
/** Objects that a program passes as the store of a `TieredCache`. */
import { assertEquals, assertThrows } from "@std/assert";
import { LruCache, TieredCache } from "../mod.ts";

Deno.test("`TieredCache` takes a proxy as its store", async () => {
  const map = new Map();
  // It has a method of every name, as the client of a remote service has.
  const store = new Proxy({}, {
    get: (_, name) => (...args) => Promise.resolve(map[name]?.(...args)),
  });
  await new TieredCache(new LruCache({ maxEntries: 2 }), store).set("a", 1);
  assertEquals([...map], [["a", 1]]);
});

Deno.test("`TieredCache` refuses a promise as its store", () => {
  const store = Promise.resolve(new Map());
  assertThrows(() => new TieredCache(new LruCache({ maxEntries: 1 }), store), TypeError);
});
