import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { findPrograms } from "../../postgres/_test_cluster.ts";
import { run } from "../../testdata/run.ts";
import { DATABASE } from "../_test_cases.ts";
import { Client } from "../_test_client.ts";
import { startPostgres } from "../_test_incumbent.ts";
import { Engine } from "../mod.ts";
import { comparePermissions, type Comparison, type Verdict } from "./permissions/compare.ts";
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

/**
 * The known difference, by its seed. PostgreSQL drops the table of an unused LEFT JOIN, and with it
 * a policy that fails. The engine reads that table.
 */
const KNOWN_REFUSAL = /^Seed 154, refused only here: .* LEFT JOIN notes .*\n +here: ERROR 22P02/;

const FIRST_SEED = Number(setting("GROUNDWORK_SEED") ?? 1);
const programs = findPrograms();
const banner = programs && await run(`${programs}/postgres`, ["--version"]);
const version = Number(banner?.match(/\d+/)?.[0]);

function describe(seed: number, { sql, verdict, ours, theirs }: Comparison): string {
  return `Seed ${seed}, ${verdict}: ${sql}\n  here: ${ours.error ?? ours.rows}\n` +
    `  PostgreSQL: ${theirs.error ?? theirs.rows}`;
}

async function compare(count: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const engine = stack.use(await Engine.open(undefined, { database: DATABASE, version }));
  const server = stack.use(await startPostgres({ version }, programs));
  const ours = await Client.start(engine.socket(), DATABASE);
  const theirs = await Client.start(server.socket(), DATABASE);
  for (const client of [ours, theirs]) {
    stack.defer(() => client.close());
    assertEquals((await client.query(SCHEMA)).filter((line) => line.startsWith("ERROR")), []);
  }

  const totals: Partial<Record<Verdict, number>> = {};
  const failures: string[] = [];
  let unmet = REFUSALS;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + count / CASES_PER_SEED; seed++) {
    for (const comparison of await comparePermissions(ours, theirs, generateScenario(seed))) {
      const { verdict, isSetup, theirs: { error } } = comparison;
      if (!isSetup) totals[verdict] = (totals[verdict] ?? 0) + 1;
      if (!verdict.endsWith("by both")) failures.push(describe(seed, comparison));
      unmet = unmet.filter((refusal) => !error?.includes(refusal));
    }
  }

  console.log(totals);
  const unknown = failures.filter((failure) => !KNOWN_REFUSAL.test(failure));
  assert(unknown.length === 0, unknown.join("\n"));
  assertEquals(unmet, []);
  assert(totals["allowed by both"]! > count / 4, "Too few statements were allowed");
}

ifAllowed.test({
  name: `random roles may do what PostgreSQL lets them${
    programs ? "" : " (ignored: needs PostgreSQL)"
  }`,
  ignore: !programs,
  fn: () => compare(500),
});

ifAllowed.test({
  name: "5,000 random cases have the permissions of PostgreSQL 17 (soak)" +
    (version === 17 ? "" : " (ignored: needs that version in GROUNDWORK_POSTGRES_BIN)"),
  ignore: version !== 17,
  fn: () => compare(5000),
});
