import { assert, assertEquals } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { heapGrowthPerStep } from "../../_internal/testing/heap_growth.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

ifAllowed.test("updates and searches leave the heap level (soak)", async () => {
  const steps = IS_SOAK ? 300_000 : 6_000;
  const growth = await heapGrowthPerStep(
    `import { SearchIndex } from "${import.meta.resolve("./mod.ts")}";
    const index = await SearchIndex.open(undefined, { limits: { cacheBytes: 500_000 } });`,
    `await index.put("d" + i % 500, { text: "word" + i + " common", n: i });
    if (i % 10 === 0) await index.search({ query: "common word" + i, facets: { n: { type: "stats", field: "n" } } });`,
    steps,
  );
  assert(growth < 2_000_000 / steps, `${growth} bytes a step`);
});

ifAllowed.test("a small heap takes endless new words, and refuses a document that has too many (soak)", async () => {
  const lines = IS_SOAK ? 5_000 : 400;
  const program = `import { SearchIndex } from "${import.meta.resolve("./mod.ts")}";
    const index = await SearchIndex.open();
    let next = 0;
    const line = () => Array.from({ length: 1_000 }, () => (next++).toString(36)).join(" ");
    const huge = { text: Array.from({ length: 2_000 }, line).join(" ") };
    console.log(await index.put("huge", huge).catch((error) => error.code));
    for (let n = 0; n < ${lines}; n++) await index.put("d" + n, { text: line() });
    console.log(index.stats().segments.length > 0, await index.count((next - 1).toString(36)));`;
  assertEquals(await runWithHeap(128, program), "full\ntrue 1");
});
