import { assertEquals } from "@std/assert";
import { IS_SOAK } from "../../../../_internal/testing/settings.ts";
import { LISTS, listWorkload } from "../_test_lists.ts";
import { simulate } from "./simulate.ts";

const run = (seed: number, durationMs?: number) =>
  simulate({ seed, durationMs, commands: LISTS, workload: listWorkload() });

Deno.test("regions stay linearizable and converge under every fault", async () => {
  for (let seed = 0; seed < (IS_SOAK ? 2_000 : 1); seed++) {
    assertEquals((await run(seed)).violation, undefined);
  }
});

Deno.test("a seed always gives the same run", async () => {
  const durationMs = IS_SOAK ? undefined : 500;
  assertEquals(await run(7, durationMs), await run(7, durationMs));
});
