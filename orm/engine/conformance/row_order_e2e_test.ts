import { assert, assertEquals } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";
import { Engine } from "../mod.ts";
import { compareOrders, KINDS } from "./row_order.ts";

const SEEDS = Array.from({ length: IS_SOAK ? 100 : 2 }, (_, i) => i + 1);

postgresTest("95 % of queries on small tables give their rows in PostgreSQL's order", async (t) => {
  await using server = await PostgresConnection.connect(await cluster.createDatabase());
  const { rows: [facts] } = await server.query<{ version: number; locale: string }>(`
    SELECT current_setting('server_version_num')::int / 10000 AS version, datcollate::text AS locale
    FROM pg_database WHERE datname = current_database()`);
  await using engine = await Engine.open(undefined, facts);

  const lines = ({ rows }: { rows: readonly object[] }) =>
    rows.map((row) => Object.values(row).join());
  for (const kind of KINDS) {
    await t.step(kind, async () => {
      const { compared, reordered, wrong } = await compareOrders(
        async (sql) => lines(await engine.query(sql)),
        async (sql) => lines(await server.query(sql)),
        kind,
        SEEDS,
      );
      if (IS_SOAK) console.log(`${compared - reordered.length} of ${compared}`);
      assertEquals(wrong, []);
      assert(reordered.length <= 0.05 * compared, `Of ${compared}:\n${reordered.join("\n")}`);
    });
  }
});
