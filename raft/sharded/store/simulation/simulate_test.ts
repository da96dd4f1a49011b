import { assertEquals } from "@std/assert";
import { LISTS, listWorkload } from "../_test_lists.ts";
import { simulate } from "./simulate.ts";

const run = (seed: number) => simulate({ seed, commands: LISTS, workload: listWorkload() });

Deno.test("regions stay linearizable and converge under every fault", async () => {
  for (let seed = 0; seed < (Deno.env.has("GROUNDWORK_SOAK") ? 2_000 : 2); seed++) {
    assertEquals((await run(seed)).violation, undefined);
  }
});

Deno.test("a seed always gives the same run", async () => {
  assertEquals(await run(7), await run(7));
});
