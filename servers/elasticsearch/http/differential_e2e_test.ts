/** Random queries, sorts and aggregations over the same documents here and in OpenSearch. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { Client, open } from "./_test_client.ts";
import { startOpenSearch } from "./_test_programs.ts";
import { compareSearches, makeDocuments, MAPPINGS, OPENSEARCH_INDEX } from "./_test_random.ts";

const obstacle = !IS_SOAK
  ? "only `deno task soak` runs it"
  : !findProgram("opensearch") && "needs opensearch";

ifAllowed.test(
  `random searches have OpenSearch's hits, scores and buckets (seeded)${
    obstacle ? ` (ignored: ${obstacle})` : ""
  }`,
  { ignore: Boolean(obstacle) },
  async () => {
    await using program = await startOpenSearch();
    await using ours = await open();
    const theirs = new Client(program.url), documents = makeDocuments(800);
    await theirs.ok("PUT /random", OPENSEARCH_INDEX);
    await ours.ok("PUT /random", { mappings: MAPPINGS });
    for (const client of [ours, theirs]) await client.load("random", documents);

    for (const seed of drawSeeds(10_000, { first: 0 })) {
      assertEquals(await compareSearches([ours, theirs], [seed]), []);
    }
  },
);
