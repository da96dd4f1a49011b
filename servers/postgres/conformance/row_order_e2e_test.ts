import { assert, assertEquals, assertGreater } from "@std/assert";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { Engine } from "../mod.ts";
import { compareOrders, KINDS } from "./row_order.ts";

/** Among fewer queries of fresh seeds, the share may be missed by chance. */
const MIN_SAMPLE = 1_000;

postgresTest(
  "95 % of queries on small tables give their rows in PostgreSQL's order (seeded)",
  async () => {
    await using server = await PostgresConnection.connect(await cluster.createDatabase());
    const { rows: [facts] } = await server.query<{ version: number; locale: string }>(`
    SELECT current_setting('server_version_num')::int / 10000 AS version, datcollate::text AS locale
    FROM pg_database WHERE datname = current_database()`);
    await using engine = await Engine.open(undefined, facts);

    const lines = ({ rows }: { rows: readonly object[] }) =>
      rows.map((row) => Object.values(row).join());
    const totals = KINDS.map((kind) => ({ kind, compared: 0, reordered: [] as string[] }));
    for (const seed of drawSeeds(2)) {
      for (const total of totals) {
        const { compared, reordered, wrong } = await compareOrders(
          async (sql) => lines(await engine.query(sql)),
          async (sql) => lines(await server.query(sql)),
          total.kind,
          [seed],
        );
        assertEquals(wrong, []);
        total.compared += compared;
        total.reordered.push(...reordered);
      }
    }

    for (const { kind, compared, reordered } of totals) {
      const figures = `${kind}: ${compared - reordered.length} of ${compared}`;
      if (IS_SHORT_FORM) assertGreater(compared, 10, figures);
      else console.log(figures);

      if (IS_SHORT_FORM || compared >= MIN_SAMPLE) {
        assert(reordered.length <= 0.05 * compared, `${figures}\n${reordered.join("\n")}`);
      }
    }
  },
);
