import { assertEquals } from "@std/assert";
import { IS_SOAK, setting } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { compareRandomQueries } from "./random_queries.ts";

const COUNT = Number(
  setting("GROUNDWORK_QUERIES") ?? (IS_SOAK ? 100_000 : 60),
);
const FIRST_SEED = Number(setting("GROUNDWORK_SEED") ?? 1);

postgresTest("random queries give PostgreSQL's rows under every planner setting", async () => {
  const failures: string[] = [];
  let total = 0;
  for await (
    const [difference] of compareRandomQueries(await cluster.createDatabase(), FIRST_SEED)
  ) {
    if (difference) failures.push(difference);
    if (++total % 1000 === 0) console.log(`${total - failures.length} of ${total} queries agree`);
    if (total === COUNT || failures.length === 3) break;
  }
  assertEquals(failures.length, 0, failures.join("\n"));
});
