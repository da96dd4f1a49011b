import { assert, assertEquals, assertGreater } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM, noteTolerated } from "../../../_internal/testing/seeds.ts";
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

/** Up to this seed, even the calls and the order of conditions are PostgreSQL's, and must stay so. */
const LAST_MATCHING_SEED = 5_000;

/** The last two have a cursor whose first row is not PostgreSQL's. */
const SHORT_SEEDS = [...Array.from({ length: 40 }, (_, at) => at + 1), 700_001_867, 700_002_866];

async function startBoth(stack: AsyncDisposableStack): Promise<[ours: Client, theirs: Client]> {
  const engine = stack.use(await Engine.open(undefined, { database: DATABASE, version }));
  const server = stack.use(await startPostgres({ version }, programs));
  const ours = await Client.start(engine.socket(), DATABASE);
  const theirs = await Client.start(server.socket(), DATABASE);
  for (const client of [ours, theirs]) {
    stack.defer(() => client.close());
    await prepare(client);
  }
  return [ours, theirs];
}

async function compare(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const [ours, theirs] = await startBoth(stack);

  const totals: Partial<Record<Verdict, number>> = { "other calls or order": 0 };
  for (const seed of drawSeeds(SHORT_SEEDS)) {
    const sql = generateStatement(seed);
    const { verdict, details } = await compareEffects(ours, theirs, sql);
    totals[verdict] = (totals[verdict] ?? 0) + 1;
    if (details === undefined) continue;

    const message = `Seed ${seed}, ${verdict}: ${sql}\n  ${details}`;
    assert(verdict === "other calls or order" && seed > LAST_MATCHING_SEED, message);
    console.log(message);
    noteTolerated();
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

/** A fault or a freedom of the engine, a statement, and what the engine runs in its place to imitate that. */
type Imitation = [what: string, sql: string, imitation: string];

const COUNTED: Imitation[] = [
  [
    "more calls",
    "SELECT writes(1, 2) FROM keyed",
    "SELECT writes(1, writes(1, 2)) FROM keyed",
  ],
  [
    "fewer calls",
    "SELECT notifies(1, 2) FROM keyed",
    "SELECT (SELECT notifies(1, 2)) FROM keyed",
  ],
  [
    "a cast before its guard",
    "SELECT a FROM mixed WHERE flag AND word::int > 0",
    "SELECT a FROM mixed WHERE CASE WHEN word::int > 0 THEN flag END",
  ],
  [
    "a guard before its cast",
    "SELECT a FROM mixed WHERE is_number_plpgsql(word) AND word::int > 0",
    "SELECT a FROM mixed WHERE CASE WHEN is_number_plpgsql(word) THEN word::int > 0 END",
  ],
];

const FAULTS: Imitation[] = [
  ["a wrong row", "SELECT noisy(1, a) FROM keyed", "SELECT noisy(1, noisy(1, a)) % 4 FROM keyed"],
  [
    "a wrong row behind a guard",
    "SELECT a FROM mixed WHERE is_number_plpgsql(word) AND word::int > 0",
    "SELECT a FROM mixed WHERE a = 2",
  ],
  [
    "a lost change",
    "UPDATE target t SET b = noisy(1, 7)",
    "UPDATE target t SET b = b + 0 * noisy(1, noisy(1, 7))",
  ],
  [
    "a function's lost write",
    "SELECT writes(1, 2)",
    "SELECT writes(1, 2); DO $$ BEGIN DELETE FROM log; END $$",
  ],
  [
    "a skipped refusal",
    "INSERT INTO target AS t VALUES (1, noisy(1, 1))",
    "INSERT INTO target AS t VALUES (1, noisy(1, 1)) ON CONFLICT DO NOTHING",
  ],
  [
    "a skipped error that no order avoids",
    "SELECT a FROM mixed WHERE word::int > 0",
    "SELECT a FROM mixed WHERE a > 1",
  ],
  ["a skipped trigger", "DELETE FROM watched t WHERE false", "DELETE FROM target t WHERE false"],
  ["a skipped check of a domain", "SELECT 1::checked::int", "SELECT 1"],
  [
    "a skipped check option",
    "UPDATE writable t SET b = 5",
    "UPDATE target t SET b = 5 WHERE noisy(108, a) > 0",
  ],
  ["a skipped policy", "SELECT a FROM secured", "SELECT generate_series(1, 3) a"],
  ["a hidden row that is returned", "SELECT a FROM mixed_secured", "SELECT a FROM mixed"],
  [
    "a hidden row that a function sees",
    "SELECT a FROM mixed_secured WHERE sends(1, a)",
    "SELECT a FROM mixed WHERE CASE WHEN sends(1, a) THEN flag END",
  ],
  [
    "a hidden row that an error reveals",
    "SELECT a FROM mixed_secured WHERE word::int > 0",
    "SELECT a FROM mixed WHERE word::int > 0",
  ],
];

ifAllowed.test({
  name: "only other calls and another order of conditions are counted, and faults fail" +
    (programs ? "" : " (ignored: needs PostgreSQL)"),
  ignore: !programs,
  async fn() {
    await using stack = new AsyncDisposableStack();
    const [ours, theirs] = await startBoth(stack);

    for (const imitated of [...COUNTED, ...FAULTS]) {
      const [what, sql, imitation] = imitated;
      const engine = { query: (text: string) => ours.query(text === sql ? imitation : text) };
      const { verdict, details } = await compareEffects(engine as Client, theirs, sql);
      const expected = COUNTED.includes(imitated) ? "other calls or order" : "different";
      assertEquals(verdict, expected, `${what}: ${details}`);
    }
  },
});
