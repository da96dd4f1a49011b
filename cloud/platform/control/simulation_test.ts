import { assertEquals } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { simulate } from "./_test_simulation.ts";

/** Fewer clusters of fresh seeds may miss a kind of event by chance. */
const MIN_SAMPLE = 200;

Deno.test("simulated clusters converge after kills, partitions and pauses (seeded)", () => {
  const seen = new Set<string>();
  let clusters = 0;
  for (const seed of drawSeeds(20)) {
    for (const kind of simulate(seed)) seen.add(kind);
    clusters++;
  }

  const kinds =
    "crashed deployed deploying lost placed ready removed returned rolled_back scaled stopping succeeded waiting";
  if (IS_SHORT_FORM || clusters >= MIN_SAMPLE) assertEquals([...seen].sort(), kinds.split(" "));
});
