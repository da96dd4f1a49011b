import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals, assertGreater } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { Names } from "../catalog/names.ts";
import { CatalogReads } from "../catalog/reads.ts";
import { compareSessions, sessionsOnPostgres } from "./compare_sessions.ts";
import { randomSessions } from "./random_sessions.ts";

const STEPS = IS_SOAK ? 2_500 : 800;

function replaced(target: object, name: string, member: PropertyDescriptor): Disposable {
  const original = Object.getOwnPropertyDescriptor(target, name)!;
  Object.defineProperty(target, name, member);
  return { [Symbol.dispose]: () => void Object.defineProperty(target, name, original) };
}

postgresTest("sessions and forks that share plans give PostgreSQL's results (seeded)", async () => {
  for (const seed of drawSeeds(1)) {
    const steps = randomSessions(seed, STEPS);
    const expected = await sessionsOnPostgres(cluster.url, steps);
    const difference = await compareSessions(expected, steps);
    assertEquals(
      difference?.description,
      undefined,
      `seed ${seed}, step ${difference?.step}: ${JSON.stringify(steps[difference?.step ?? 0])}`,
    );

    const successes = expected.outcomes.filter(([tag]) => !tag?.startsWith("ERROR"));
    if (IS_SHORT_FORM) assertGreater(successes.length, STEPS / 2);
  }
});

postgresTest(
  "the comparison notices a cache that ignores definitions, settings or temporary tables (soak)",
  async () => {
    const steps = randomSessions(1, 1_100);
    const expected = await sessionsOnPostgres(cluster.url, steps);
    assertEquals(await compareSessions(expected, steps), undefined);

    const faults = {
      definitions: () => replaced(CatalogReads.prototype, "holdIn", { value: () => true }),
      settings: () => replaced(Names.prototype, "commonEnvironment", { get: () => 0 }),
      "temporary tables": () =>
        replaced(Names.prototype, "environment", {
          get(this: Names) {
            return this.commonEnvironment;
          },
        }),
    };
    for (const [name, inject] of Object.entries(faults)) {
      using _fault = inject();
      assert(await compareSessions(expected, steps), name);
    }
  },
);
