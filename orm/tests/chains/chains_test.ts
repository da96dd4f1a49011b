// @ts-nocheck: tests need no type annotations
/**
 * Chains of all methods of the builders, in any order, with two tenants, hooks, soft deletion,
 * mappings and `prepare()`. Each gives what a plain model gives, or `bad_query` for a known reason.
 */
import { assertEquals, assertGreater } from "@std/assert";
import { Random } from "../../../_internal/random.ts";
import { RefusalCounter } from "../../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { memory, postgres } from "../../mod.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { checkChange } from "./_test_changes.ts";
import { checkSelect } from "./_test_selects.ts";
import { allMethods, Chain, World } from "./_test_world.ts";

const CHAINS_PER_SEED = 300;
const REFUSED_PERCENT = { sqlite: 24.7, postgres: 30.9 };

async function check(world, recordedPercent) {
  const counts = { all: 0, withRows: 0 };
  const refusals = new RefusalCounter("chains");
  for (const seed of drawSeeds(3)) {
    await world.fill(new Random(seed));
    for (let at = 0; at < CHAINS_PER_SEED; at++) {
      const chain = new Chain(world, new Random(seed * CHAINS_PER_SEED + at));
      counts.all++;
      try {
        const rows = await (at % 3 === 0 ? checkChange : checkSelect)(chain);
        if (rows > 0) counts.withRows++;
        refusals.count({ isRefused: false });
      } catch (cause) {
        if (cause.code === "bad_query" && chain.excuses.size > 0) {
          refusals.count({ isRefused: true });
        } else throw new Error(`Seed ${seed}, chain ${at}: ${chain.calls.join(" ")}`, { cause });
      }
    }
  }

  refusals.check(recordedPercent);
  if (!IS_SHORT_FORM) return;
  assertEquals(allMethods().filter((method) => !world.called.has(method)), [], "Not drawn");
  assertGreater(counts.withRows, counts.all * 0.45);
}

Deno.test("chains of builder methods agree with a plain model (seeded) (SQLite)", async () => {
  await using red = memory();
  await using blue = memory();
  await check(await World.onSqlite(red, blue), REFUSED_PERCENT.sqlite);
});

postgresTest("chains of builder methods agree with a plain model (seeded)", async () => {
  await using db = postgres(await cluster.createDatabase());
  await check(await World.onPostgres(db), REFUSED_PERCENT.postgres);
});
