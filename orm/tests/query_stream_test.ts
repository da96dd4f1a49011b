import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type Database, DatabaseError, open, sql } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

async function streamsRawSql(db: Database): Promise<void> {
  await db.script("CREATE TABLE t (id bigint, name text)");
  await db.script("INSERT INTO t VALUES (1, 'a'), (2, NULL), (4611686018427387905, 'c')");
  const statement = sql`SELECT name AS "2", id FROM t WHERE id > ${0} ORDER BY id; -- all`;
  const expected = await db.query(statement);
  assertEquals(expected[2], { 2: "c", id: 4611686018427387905n });
  assertEquals(await Array.fromAsync(db.queryStream(statement, { batchRows: 2 })), expected);

  await db.transaction(async (tx) => {
    const added = tx.queryStream(sql`INSERT INTO t VALUES (5, 'e') RETURNING name`);
    assertEquals(await Array.fromAsync(added), [{ name: "e" }]);
  });
  for await (const row of db.queryStream(statement, { batchRows: 1 })) {
    assertEquals(row, expected[0]);
    break;
  }
  assertEquals(await Array.fromAsync(db.queryStream(sql`SELECT * FROM t WHERE id < 0`)), []);

  for (const wrong of [sql`SELECT id, id FROM t`, sql`SELECT 1; DELETE FROM t`, "SELECT 1"]) {
    await assertRejects(() => Array.fromAsync(db.queryStream(wrong as never)), DatabaseError);
  }
  assertEquals((await db.query(statement)).length, 4);
  const misnamed = async () => await Array.fromAsync((db.stream as CallableFunction)(statement));
  await assertRejects(misnamed, DatabaseError, "queryStream()");
}

databaseTest("`queryStream()` gives the rows of `query()`", streamsRawSql);

ifAllowed.test("`queryStream()` gives the rows of `query()` (SQLite in workers)", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await using db = open(`sqlite:${folder}/app.db`, { workers: 2 });
    await streamsRawSql(db);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
