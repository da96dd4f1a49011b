import { assert, assertGreater } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { findPrograms } from "../../../orm/postgres/_test_cluster.ts";
import { run } from "../../../orm/testdata/run.ts";
import { DATABASE } from "../_test_cases.ts";
import { Client } from "../_test_client.ts";
import { startPostgres } from "../_test_incumbent.ts";
import { Engine } from "../mod.ts";
import { compareEffects, prepare, type Verdict } from "./effects/compare.ts";
import { generateStatement } from "./effects/generator.ts";

const programs = setting("GROUNDWORK_POSTGRES_17_BIN") || findPrograms();
const banner = programs && await run(`${programs}/postgres`, ["--version"]);
const version = Number(banner?.match(/\d+/)?.[0]);
const needs = programs ? "PostgreSQL 17 in GROUNDWORK_POSTGRES_17_BIN" : "PostgreSQL";
/** Only the short form's statements are known to have the same effects in every version. */
const isPossible = IS_SHORT_FORM ? Boolean(programs) : version === 17;

async function compare(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const engine = stack.use(await Engine.open(undefined, { database: DATABASE, version }));
  const server = stack.use(await startPostgres({ version }, programs));
  const ours = await Client.start(engine.socket(), DATABASE);
  const theirs = await Client.start(server.socket(), DATABASE);
  for (const client of [ours, theirs]) {
    stack.defer(() => client.close());
    await prepare(client);
  }

  const totals: Partial<Record<Verdict, number>> = {};
  for (const seed of drawSeeds(40)) {
    const sql = generateStatement(seed);
    const { verdict, details } = await compareEffects(ours, theirs, sql);
    totals[verdict] = (totals[verdict] ?? 0) + 1;
    assert(!details, `Seed ${seed}: ${sql}\n  ${details}`);
  }
  console.log(totals);
  if (IS_SHORT_FORM) assertGreater(totals.same ?? 0, 20);
}

ifAllowed.test({
  name: "random statements have PostgreSQL's effects (seeded)" +
    (isPossible ? "" : ` (ignored: needs ${needs})`),
  ignore: !isPossible,
  fn: compare,
});
