/** Random queries, sorts and aggregations over the same documents here and in OpenSearch. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { Client, open } from "./_test_client.ts";
import { startOpenSearch } from "./_test_programs.ts";
import { compareSearches, makeDocuments, MAPPINGS, OPENSEARCH_INDEX } from "./_test_random.ts";

const obstacle = !IS_SOAK
  ? "only `deno task soak` runs it"
  : !findProgram("opensearch") && "needs opensearch";

ifAllowed.test(
  `10,000 random searches have OpenSearch's hits, scores and buckets${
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
    const differences = await compareSearches([ours, theirs], [...Array(10_000).keys()]);
    assertEquals(differences.slice(0, 5), [], `${differences.length} searches differ`);
  },
);
