import { assertEquals, assertLess } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { heapGrowthPerStep } from "../../_internal/testing/heap_growth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

const WEB = `import * as web from ${JSON.stringify(import.meta.resolve("../mod.ts"))};`;

ifAllowed.test("The generated code of a router goes with it (soak)", async () => {
  const bytes = await heapGrowthPerStep(
    WEB,
    `const router = new web.Router({ matcher: "compiled" });
    for (let route = 0; route < 10; route++) router.add("GET", "/" + i + "/" + route + "/:id", route);
    if (router.match("GET", "/" + i + "/3/x").route.value !== 3) throw new Error("Wrong route");`,
    IS_SOAK ? 100_000 : 6_000,
  );
  assertLess(bytes, IS_SOAK ? 20 : 400);
});

ifAllowed.test("`MemorySessionStore` and the proxy's cache evict before the heap is full (soak)", async () => {
  const program = `${WEB}
    const { CacheStore } = await import(${
    JSON.stringify(import.meta.resolve("../proxy/_cache_store.ts"))
  });
    const text = (index) => new TextDecoder().decode(new Uint8Array(20_000).fill(48 + index % 10));
    const sessions = new web.MemorySessionStore();
    for (let index = 0; index < 10_000; index++) sessions.set("id" + index, text(index), 600_000);
    console.log(sessions.get("id0")?.length, sessions.get("id9999")?.length);
    for (let index = 0; index < 10_000; index++) sessions.delete("id" + index);
    const cache = new CacheStore(Infinity);
    const policy = { selecting: [], matches: () => true };
    for (let index = 0; index < 10_000; index++) {
      cache.set("/" + index, [], { body: new Uint8Array(), fields: [["a", text(index)]], policy });
    }
    console.log(cache.get("/0", []) === undefined, cache.sizeBytes > 0);`;
  assertEquals(await runWithHeap(64, program), "undefined 20000\ntrue true");
});
