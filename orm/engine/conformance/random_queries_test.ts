import { assert, assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { compareRandomQueries } from "./random_queries.ts";
import { openEngine } from "./targets.ts";

const COUNT = Number(
  Deno.env.get("GROUNDWORK_QUERIES") ?? (Deno.env.get("GROUNDWORK_SOAK") ? 100_000 : 60),
);

postgresTest("random queries give PostgreSQL's rows under every planner setting", async () => {
  await using engine = await openEngine(import.meta.dirname!);
  const { total, failures } = await compareRandomQueries(
    engine.url,
    await cluster.createDatabase(),
    COUNT,
  );
  console.log(`${total - failures.length} of ${total} queries agree`);
  assertEquals(
    failures.length,
    0,
    failures.sort((a, b) => a.length - b.length).slice(0, 5).join("\n"),
  );
  assert(total > COUNT * 0.95);
});
