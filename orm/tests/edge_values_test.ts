// @ts-nocheck: tests need no type annotations
/** Values that the runtime and the database represent differently. */
import { assertEquals } from "@std/assert";
import { blob, interval, open, sql, table } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { PostgresPool } from "../postgres/mod.ts";

Deno.test("SQLite stores empty bytes, wherever they come from", async () => {
  const files = table("files", { data: blob() });
  await using db = open("sqlite::memory:");
  await db.createTables(files);

  for (const data of [new TextEncoder().encode(""), new Uint8Array(new ArrayBuffer(0))]) {
    const stored = await db.insert(files).values({ data }).returning().first();
    assertEquals(stored.data?.length, 0);
    const streamed = await Array.fromAsync(db.queryStream(sql`SELECT typeof(${data}) AS kind`));
    assertEquals(streamed, [{ kind: "blob" }]);
  }
});

postgresTest(
  "a `Temporal.Duration` keeps its sign, and is rounded as PostgreSQL rounds",
  async () => {
    const spans = table("spans", { span: interval() });
    await using db = open("sqlite::memory:");
    await db.createTables(spans);
    await using pool = new PostgresPool(cluster.url);

    const texts = ["P1DT2H", "P1W2DT0.123456789S", "PT0.0000005S", "PT0.0000015S", "PT59.9999999S"];
    for (const text of texts) {
      for (const sign of ["", "-"]) {
        const duration = Temporal.Duration.from(sign + text);
        const { span } = await db.insert(spans).values({ span: duration }).returning().first();
        const { rows: [[expected, ...ours]] } = await pool.query(
          `SELECT ${sign} interval '${text}', $1::interval, ($2::interval[])[1], $3::interval`,
          [duration, [duration], span],
          { asArray: true },
        );
        assertEquals(ours, [expected, expected, expected], sign + text);
      }
    }
  },
);
