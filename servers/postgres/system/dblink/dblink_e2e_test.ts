import { assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../../../../orm/postgres/_test_cluster.ts";
import { Engine } from "../../engine.ts";

postgresTest("`dblink` queries the PostgreSQL that its URL names", async () => {
  await using db = await Engine.open();
  await db.query("CREATE EXTENSION dblink");
  const { rows } = await db.query(
    "SELECT * FROM dblink($1, $2) r (is_engine bool, numbers int[])",
    [await cluster.createDatabase(), "SELECT version() LIKE '%groundwork%', ARRAY[1, NULL]"],
  );
  assertEquals(rows, [{ is_engine: false, numbers: [1, null] }]);
});
