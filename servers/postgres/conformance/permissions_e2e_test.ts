import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM, noteTolerated } from "../../../_internal/testing/seeds.ts";
import { findPrograms } from "../../../orm/postgres/_test_cluster.ts";
import { run } from "../../../orm/testdata/run.ts";
import { DATABASE } from "../_test_cases.ts";
import { Client } from "../_test_client.ts";
import { startPostgres } from "../_test_incumbent.ts";
import { Engine } from "../mod.ts";
import {
  comparePermissions,
  type Comparison,
  isFailure,
  type Verdict,
} from "./permissions/compare.ts";
import { CASES_PER_SEED, generateScenario } from "./permissions/generator.ts";
import { SCHEMA } from "./permissions/schema.ts";

/** The refusals that a run must meet. */
const REFUSALS = [
  "permission denied for table",
  "permission denied for view",
  "must be owner",
  "violates row-level security",
  "infinite recursion",
  "invalid input syntax",
];

/** So many cases meet all of them, whatever their seeds. */
const AMPLE_CASES = 5_000;

const programs = findPrograms();
const banner = programs && await run(`${programs}/postgres`, ["--version"]);
const version = Number(banner?.match(/\d+/)?.[0]);

function describe(seed: number, { sql, verdict, ours, theirs }: Comparison): string {
  return `Seed ${seed}, ${verdict}: ${sql}\n  here: ${ours.error ?? ours.rows}\n` +
    `  PostgreSQL: ${theirs.error ?? theirs.rows}`;
}

async function startBoth(stack: AsyncDisposableStack): Promise<[ours: Client, theirs: Client]> {
  const engine = stack.use(await Engine.open(undefined, { database: DATABASE, version }));
  const server = stack.use(await startPostgres({ version }, programs));
  const ours = await Client.start(engine.socket(), DATABASE);
  const theirs = await Client.start(server.socket(), DATABASE);
  for (const client of [ours, theirs]) {
    stack.defer(() => client.close());
    assertEquals((await client.query(SCHEMA)).filter((line) => line.startsWith("ERROR")), []);
  }
  return [ours, theirs];
}

async function compare(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [ours, theirs] = await startBoth(stack);

  const totals: Partial<Record<Verdict, number>> = {};
  let unmet = REFUSALS;
  let cases = 0;
  for (const seed of drawSeeds(20)) {
    const failures: string[] = [];
    for (const comparison of await comparePermissions(ours, theirs, generateScenario(seed))) {
      const { verdict, isSetup, theirs: { error } } = comparison;
      if (!isSetup) totals[verdict] = (totals[verdict] ?? 0) + 1;
      if (isFailure(verdict)) failures.push(describe(seed, comparison));
      if (verdict === "another order of conditions") noteTolerated();
      unmet = unmet.filter((refusal) => !error?.includes(refusal));
    }
    assert(failures.length === 0, failures.join("\n"));
    cases += CASES_PER_SEED;
  }

  console.log(totals);
  if (IS_SHORT_FORM) assertEquals(totals["another order of conditions"], undefined);
  if (IS_SHORT_FORM || cases >= AMPLE_CASES) {
    assertEquals(unmet, []);
    assert(totals["allowed by both"]! > cases / 4, "Too few statements were allowed");
  }
}

ifAllowed.test({
  name: "random roles may do what PostgreSQL lets them (seeded)" +
    (programs ? "" : " (ignored: needs PostgreSQL)"),
  ignore: !programs,
  fn: compare,
});

ifAllowed.test({
  name: "a policy's error may depend on the order of conditions, but its rows may not" +
    (programs ? "" : " (ignored: needs PostgreSQL)"),
  ignore: !programs,
  async fn() {
    await using stack = new AsyncDisposableStack();
    const [ours, theirs] = await startBoth(stack);

    /** The engine gets another policy, which imitates another order or a fault. */
    async function verdictWith(theirPolicy: string, ourPolicy: string): Promise<Verdict> {
      const engine = { query: (sql: string) => ours.query(sql.replace(theirPolicy, ourPolicy)) };
      const comparisons = await comparePermissions(engine as Client, theirs, {
        setup: [
          "SET app.org = ''; GRANT SELECT ON docs TO ann; ALTER TABLE docs ENABLE ROW LEVEL SECURITY",
          `CREATE POLICY p ON docs USING (${theirPolicy})`,
        ],
        cases: ["SET SESSION AUTHORIZATION ann; SELECT id FROM docs"],
      });
      return comparisons.at(-1)!.verdict;
    }

    const settingFirst = "CASE WHEN org = tenant_pl() THEN id > 9 END";
    assertEquals(await verdictWith(settingFirst, "id > 9"), "another order of conditions");
    assertEquals(await verdictWith("id > 9", settingFirst), "another order of conditions");

    assertEquals(await verdictWith(settingFirst, "true"), "allowed only here");
    assertEquals(await verdictWith("org = tenant_pl()", "true"), "allowed only here");
    assertEquals(await verdictWith("org = tenant_pl()", "org = 1"), "allowed only here");
    assertEquals(await verdictWith("org = tenant_pl()", "false"), "allowed only here");
    assertEquals(await verdictWith("id < 9", "org = tenant_pl()"), "refused only here");
  },
});
