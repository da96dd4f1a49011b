import { assertEquals } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { simulate } from "./_test_simulation.ts";

const SEEDS = IS_SOAK ? 10_000 : 20;

Deno.test(`${SEEDS} simulated clusters converge after kills, partitions and pauses`, () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed++) for (const kind of simulate(seed)) seen.add(kind);
  const kinds =
    "crashed deployed deploying lost placed ready removed returned rolled_back scaled stopping succeeded waiting";
  assertEquals([...seen].sort(), kinds.split(" "));
});
