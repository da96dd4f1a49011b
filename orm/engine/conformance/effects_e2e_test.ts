import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { findPrograms } from "../../postgres/_test_cluster.ts";
import { run } from "../../testdata/run.ts";
import { DATABASE } from "../_test_cases.ts";
import { Client } from "../_test_client.ts";
import { startPostgres } from "../_test_incumbent.ts";
import { Engine } from "../mod.ts";
import { compareEffects, prepare, type Verdict } from "./effects/compare.ts";
import { generateStatement } from "./effects/generator.ts";

const FIRST_SEED = Number(setting("GROUNDWORK_SEED") ?? 1);
const programs = findPrograms();
const banner = programs && await run(`${programs}/postgres`, ["--version"]);
const version = Number(banner?.match(/\d+/)?.[0]);

async function compare(count: number): Promise<void> {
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
  const failures: string[] = [];
  for (let seed = FIRST_SEED; seed < FIRST_SEED + count; seed++) {
    const sql = generateStatement(seed);
    const { verdict, details } = await compareEffects(ours, theirs, sql);
    totals[verdict] = (totals[verdict] ?? 0) + 1;
    if (details) failures.push(`Seed ${seed}: ${sql}\n  ${details}`);
  }
  console.log(totals);
  assertEquals(failures, []);
}

ifAllowed.test({
  name: `random statements have PostgreSQL's effects${
    programs ? "" : " (ignored: needs PostgreSQL)"
  }`,
  ignore: !programs,
  fn: () => compare(40),
});

ifAllowed.test({
  name: "5,000 random statements have the effects of PostgreSQL 17 (soak)" +
    (version === 17 ? "" : " (ignored: needs that version in GROUNDWORK_POSTGRES_BIN)"),
  ignore: version !== 17,
  fn: () => compare(5000),
});
