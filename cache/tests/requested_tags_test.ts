// @ts-nocheck: tests need no type annotations
/** `getOrLoad()` returns only values that its tags can invalidate. */
import { assertEquals, assertRejects } from "@std/assert";
import { Database, MemoryFileSystem } from "../../kv/mod.ts";
import { MemoryChannelBackend } from "../../web/mod.ts";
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

Deno.test("concurrent loads leave an entry with the tags of all their callers", async () => {
  await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem(), ttl: true });
  for (const store of [new Map(), db]) {
    for (const invalidated of ["shop", "seller"]) {
      for (const order of ["at once", "first ends first", "first ends last"]) {
        const cache = over(store, { prefix: `${invalidated} ${order}:` });
        const [shop, seller, started] = [0, 1, 2].map(() => Promise.withResolvers());
        const first = cache.getOrLoad("k", () => {
          started.resolve();
          return shop.promise;
        }, { tags: ["shop"] });
        if (order !== "at once") await started.promise;
        const second = cache.getOrLoad("k", () => seller.promise, { tags: ["seller"] });

        const loads = [[shop, first], [seller, second]];
        for (const [loader, result] of order === "first ends last" ? loads.reverse() : loads) {
          loader.resolve("old");
          await result;
        }
        assertEquals(await cache.getOrLoad("k", () => "not a hit", { tags: ["shop"] }), "old");
        await cache.invalidate(invalidated);
        assertEquals(await cache.get("k"), undefined, `${invalidated}, ${order}`);
      }
    }
  }
});

Deno.test("the tags of a load that failed are not taken for those of a later entry", async () => {
  const cache = over(new Map());
  await assertRejects(() => cache.getOrLoad("k", () => Promise.reject(new Error("down")), TAGGED));
  await cache.getOrLoad("k", () => "old");
  await cache.getOrLoad("k", () => "old", TAGGED);

  await cache.invalidate("seller:7");
  assertEquals(await cache.get("k"), undefined);
});

for (const source of ["the store", "a copy"]) {
  Deno.test(`a value from ${source} is a miss if its tags cannot be computed`, async () => {
    const cache = over(new Map());
    await cache.set("k", { user: 7 });
    if (source === "a copy") await cache.get("k");

    const tags = ({ users }) => users.map(String);
    assertEquals(await cache.getOrLoad("k", () => ({ users: [7] }), { tags }), { users: [7] });
  });
}

Deno.test("`invalidate()` reaches a copy whose tag only another replica has requested", async () => {
  for (const isShared of [false, true]) {
    for (const tags of [undefined, ["shop"]]) {
      for (const event of ["nothing", "eviction", "invalidation during the load"]) {
        const entries = new Map();
        const backend = new MemoryChannelBackend();
        await using db = await Database.open("/db", { fileSystem: new MemoryFileSystem() });
        using first = isShared ? over(entries, { backend }) : over(db);
        using second = isShared ? over(entries, { backend }) : over(db);
        await first.getOrLoad("k", () => "old", { tags });
        await first.getOrLoad("other", () => "kept", { tags });
        if (event === "eviction") entries.delete("k");

        const isEarly = event === "invalidation during the load";
        await second.getOrLoad("k", async () => {
          if (isEarly) await first.invalidate("seller:7");
          return "old";
        }, TAGGED);
        if (!isEarly) await first.invalidate("seller:7");
        assertEquals(await first.get("k"), undefined, `${isShared}, ${tags}, ${event}`);
        assertEquals(await first.getOrLoad("other", () => "not a hit", { tags }), "kept");
      }
    }
  }
});

const BY_USER = { tags: ({ user }) => [`user:${user}`] };

for (const source of ["the store", "a copy", "a running load"]) {
  Deno.test(`a value from ${source} is a miss if it lacks a computed tag`, async () => {
    const cache = over(new Map());
    const old = { user: 7, name: "old" };
    const slow = Promise.withResolvers();
    const running = source === "a running load" && cache.getOrLoad("k", () => slow.promise);
    if (!running) await cache.set("k", old);
    if (source === "a copy") await cache.get("k");

    const read = (name) => cache.getOrLoad("k", () => ({ user: 7, name }), BY_USER);
    const reads = [read("new"), read("not joined")];
    slow.resolve(old);
    await running;
    assertEquals((await Promise.all(reads)).map(({ name }) => name), ["new", "new"]);
    assertEquals((await read("not a hit")).name, "new");

    await cache.invalidate("user:7");
    assertEquals(await cache.get("k"), undefined);
  });
}

for (const source of ["the store", "a copy"]) {
  Deno.test(`a value from ${source} is a miss if its tags cannot be computed`, async () => {
    const cache = over(new Map());
    await cache.set("k", { user: 7 });
    if (source === "a copy") await cache.get("k");

    const tags = ({ users }) => users.map(String);
    assertEquals(await cache.getOrLoad("k", () => ({ users: [7] }), { tags }), { users: [7] });
  });
}

Deno.test("`invalidate()` reaches a copy whose tag only another replica has computed", async () => {
  const [entries, backend] = [new Map(), new MemoryChannelBackend()];
  using first = over(entries, { backend });
  using second = over(entries, { backend });
  await first.getOrLoad("k", () => ({ user: 7 }));
  await second.getOrLoad("k", () => ({ user: 7 }), BY_USER);

  await first.invalidate("user:7");
  assertEquals(await first.get("k"), undefined);
});
