import { assertEquals } from "@std/assert";
import { LruCache, TieredCache } from "./mod.ts";

const over = (store: Map<string, number>) =>
  new TieredCache(new LruCache<string, number>({ maxEntries: 9 }), store);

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
