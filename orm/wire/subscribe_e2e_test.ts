import { assertEquals, assertRejects } from "@std/assert";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { DatabaseError, PostgresPool, type TableChange } from "../postgres/mod.ts";

const publications = ["All 'tables'"];

function subscribeTest(name: string, run: (pool: PostgresPool) => Promise<void>): void {
  serverTest(name, async () => {
    await using pool = new PostgresPool(await cluster.createDatabase());
    await pool.script(`CREATE TYPE mood AS ENUM ('ok');
      CREATE TABLE t (id int PRIMARY KEY, moods mood[], body text);
      ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
      CREATE PUBLICATION "All 'tables'" FOR ALL TABLES`);
    await run(pool);
  }, { needsPrivate: true });
}

async function take(changes: AsyncIterable<TableChange>, count: number): Promise<TableChange[]> {
  const taken: TableChange[] = [];
  for await (const change of changes) if (taken.push(change) === count) break;
  return taken;
}

subscribeTest("`subscribe()` gives committed changes, with typed values", async (pool) => {
  const changes = await pool.subscribe({ publications });
  await pool.script("BEGIN; INSERT INTO t VALUES (9); ROLLBACK");
  await pool.script(`INSERT INTO t VALUES (1, '{ok}', repeat('x', 9000)); UPDATE t SET id = 2;
    ALTER TABLE t REPLICA IDENTITY FULL, DROP moods; UPDATE t SET id = 3; DELETE FROM t; TRUNCATE t`);
  const body = "x".repeat(9000);
  assertEquals((await take(changes, 5)).map(({ command, row, old }) => [command, row, old]), [
    ["insert", { id: 1, moods: ["ok"], body }, undefined],
    // The engine also sends the large values that an update has left as they were.
    ["update", { id: 2, moods: ["ok"], ...cluster.isInProcess && { body } }, { id: 1 }],
    ["update", { id: 3, body }, { id: 2, body }],
    ["delete", undefined, { id: 3, body }],
    ["truncate", undefined, undefined],
  ]);
});

subscribeTest(
  "A durable slot resumes at the first transaction that was not read through",
  async (pool) => {
    const options = { publications, slot: "durable" };
    await (await pool.subscribe(options)).close();
    await pool.query("INSERT INTO t VALUES (1)");
    await pool.query(
      "INSERT INTO t SELECT i, NULL, repeat('x', 9000) FROM generate_series(2, 300) i",
    );
    assertEquals((await take(await pool.subscribe(options), 2)).map(({ row }) => row!.id), [1, 2]);
    const changes = await pool.subscribe(options);
    await pool.query("SELECT pg_terminate_backend($1)", [changes.processId]);
    await pool.query("INSERT INTO t VALUES (301)");
    const seen = new Set<unknown>();
    for await (const { row } of changes) if (seen.add(row!.id).has(301)) break;
    assertEquals([...seen], Array.from({ length: 300 }, (_, at) => at + 2));
  },
);

subscribeTest(
  "A temporary slot reports a lost connection, and ends with its signal",
  async (pool) => {
    await assertRejects(() => pool.subscribe({ publications: ["typo"] }), DatabaseError, "typo");
    const changes = await pool.subscribe({ publications });
    await pool.query("SELECT pg_terminate_backend($1)", [changes.processId]);
    await assertRejects(() => take(changes, 1), DatabaseError);
    const controller = new AbortController();
    const reading = take(await pool.subscribe({ publications, signal: controller.signal }), 1);
    controller.abort();
    assertEquals(await reading, []);
  },
);
