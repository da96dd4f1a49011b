import { assertEquals, assertGreater } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../../_internal/testing/settings.ts";
import { LISTS, listWorkload } from "../_test_lists.ts";
import { simulate } from "./simulate.ts";

/** The other counts are those of the injected faults. */
const MEASURES = ["regions", "regionsThatSawAMerge", "memberChanges", "snapshots", "packets"];

const run = (seed: number, durationMs?: number) =>
  simulate({ seed, durationMs, commands: LISTS, workload: listWorkload() });

Deno.test("regions stay linearizable and converge under every fault (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    const workload = listWorkload();
    const { violation, counts } = await simulate({ seed, commands: LISTS, workload });
    assertEquals(violation, undefined);
    if (IS_SHORT_FORM) {
      assertGreater(workload.appended, 0);
      assertGreater(Object.keys(counts).filter((name) => !MEASURES.includes(name)).length, 1);
    }
  }
});

Deno.test("a seed always gives the same run", async () => {
  const durationMs = IS_SOAK ? undefined : 500;
  assertEquals(await run(7, durationMs), await run(7, durationMs));
});
