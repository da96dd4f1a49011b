// @ts-nocheck: tests need no type annotations
/** `getOrLoad()` returns only values that its tags can invalidate. */
import { assertEquals } from "@std/assert";
import { over } from "./_test_tiers.ts";

const TAGGED = { tags: ["seller:7"] };

Deno.test("`invalidate()` reaches a key that was stored without the requested tag", async () => {
  for (const tags of [undefined, ["other"]]) {
    const cache = over(new Map());
    await cache.set("k", "old", { tags });
    await cache.get("k");
    await cache.invalidate("seller:7");
    assertEquals(await cache.getOrLoad("k", () => "new", TAGGED), "new");
    assertEquals(await cache.getOrLoad("k", () => "not a hit", TAGGED), "new");

    await cache.invalidate("seller:7");
    assertEquals(await cache.get("k"), undefined);
  }
});

Deno.test("`getOrLoad()` joins only a load that has its tags", async () => {
  const cache = over(new Map());
  const [started, old] = [Promise.withResolvers(), Promise.withResolvers()];
  const slow = cache.getOrLoad("k", () => {
    started.resolve();
    return old.promise;
  });
  await started.promise;
  await cache.invalidate("seller:7");

  const later = ["new", "not joined"].map((value) => cache.getOrLoad("k", () => value, TAGGED));
  old.resolve("old");
  assertEquals(await slow, "old");
  assertEquals(await Promise.all(later), ["new", "new"]);
  assertEquals(await cache.getOrLoad("k", () => "new", TAGGED), "new");
});

Deno.test("callers with different tags come to share one entry", async () => {
  const store = new Map();
  let loads = 0;
  for (const tag of ["a", "b", "a", "b"]) {
    await over(store).getOrLoad("k", () => ++loads, { tags: [tag] });
  }
  assertEquals(loads, 2);
});
