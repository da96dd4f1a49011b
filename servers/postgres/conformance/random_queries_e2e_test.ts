import { assertEquals } from "@std/assert";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { compareRandomQueries } from "./random_queries.ts";

/** The queries of a case, not counting those that PostgreSQL refuses. */
const QUERIES = IS_SOAK ? 600 : 60;
/** Each query has its own seed, so each case gets a range of them. */
const SEEDS_PER_CASE = 10_000;

postgresTest(
  "random queries give PostgreSQL's rows under every planner setting (seeded)",
  async () => {
    const url = await cluster.createDatabase();
    await using admin = await PostgresConnection.connect(url);

    for (const seed of drawSeeds(1)) {
      let compared = 0;
      for await (const differences of compareRandomQueries(url, 1 + (seed - 1) * SEEDS_PER_CASE)) {
        assertEquals(differences.length, 0, differences[0]);
        if (++compared === QUERIES) break;
      }
      await admin.script("DROP SCHEMA public CASCADE; CREATE SCHEMA public");
    }
  },
);
