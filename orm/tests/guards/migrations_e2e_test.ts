/**
 * Draws guards and a change of the models, and checks on PostgreSQL that the change alters nothing else.
 */
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { RefusalCounter } from "../../../_internal/testing/refusals.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import * as orm from "../../mod.ts";
import { postgresTest } from "../../postgres/_test_cluster.ts";
import { Rig } from "./_test_rig.ts";
import { type Case, describeCase, drawCase, namedBy, shrink, without } from "./_test_draw.ts";

const REFUSED_PERCENT = 0;
const MAX_REFUSED_SHARE = 0.1;
const MIN_HIDING_SHARE = 0.3;
/** Fewer cases say nothing about shares. */
const MIN_CASES = 20;

async function explain(rig: Rig, seed: number, drawn: Case): Promise<string> {
  const smallest = await shrink(drawn, async (each) => (await rig.run(each)).faults.length > 0);
  const { faults, migration } = await rig.run(smallest);
  return [`GROUNDWORK_SEEDS=${seed}`, describeCase(smallest), ...faults, migration?.up].join("\n");
}

postgresTest("A migration changes only what the models have changed (seeded)", async () => {
  await using rig = await Rig.open(orm);
  const counts = { cases: 0, refused: 0, hidingRows: 0, guards: 0 };
  const refusals = new RefusalCounter("migrations");

  for (const seed of drawSeeds(MIN_CASES)) {
    const drawn = drawCase(seed);
    const { faults, refusal, hidesRows } = await rig.run(drawn);
    if (faults.length > 0) assertEquals(faults, [], await explain(rig, seed, drawn));

    if (refusal !== undefined) {
      const rest = await rig.run(without(drawn, namedBy(drawn, refusal)));
      const message = `GROUNDWORK_SEEDS=${seed}, without the guards that its refusal names`;
      assertEquals(rest.faults, [], message);
      assertNotEquals(rest.refusal, refusal, message);
      console.log(`Seed ${seed} is refused at ${refusal}`);
    }

    refusals.count({ isRefused: refusal !== undefined });
    counts.cases++;
    counts.guards += drawn.guards.length;
    if (refusal !== undefined) counts.refused++;
    if (hidesRows) counts.hidingRows++;
  }

  console.log(counts);
  refusals.check(REFUSED_PERCENT);
  if (counts.cases < MIN_CASES) return;
  assert(counts.refused <= counts.cases * MAX_REFUSED_SHARE, "Too many cases were refused");
  assert(counts.hidingRows >= counts.cases * MIN_HIDING_SHARE, "Too few cases isolate the tenants");
});
