import { assert, assertEquals, assertMatch } from "@std/assert";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { simulateBrokers } from "./_test_simulation.ts";

Deno.test("brokers keep every acknowledged record at its offset under every fault (seeded)", async () => {
  let acknowledged = 0;
  let faults = 0;
  let cases = 0;
  for (const seed of drawSeeds(6, { first: 0 })) {
    const { violation, counts } = await simulateBrokers(seed);
    assertEquals(violation, undefined);
    acknowledged += counts.acknowledged;
    faults += counts.faults;
    cases++;
  }
  if (cases >= 6) assert(acknowledged > 0 && faults > 0);
});

Deno.test("a follower's read ends in time although its request was lost and its group falls asleep", async () => {
  assertEquals((await simulateBrokers(263)).violation, undefined);
});

Deno.test("the simulation of brokers notices records that are acknowledged before a majority has them", async () => {
  let violation: string | undefined;
  for (let seed = 0; seed < 100 && violation === undefined; seed++) {
    ({ violation } = await simulateBrokers(seed, () => Promise.resolve()));
  }
  assertMatch(violation ?? "", /had value-\d+ at \d+, and now has|lacks some/);
});
