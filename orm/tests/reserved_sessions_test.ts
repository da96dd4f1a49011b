// @ts-nocheck: tests need no type annotations
/** Sessions of `reserve()` beside other callers. */
import { assertEquals } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { memory, open, sql, table, text } from "../mod.ts";

ifAllowed.test("a second `release()` of a worker's session leaves the next one's writes alone", async () => {
  const items = table("items", { name: text() });
  await using db = memory({ workers: 1 });
  await db.createTables(items);
  const session = await db.reserve();
  session.release();

  await db.transaction(async (tx) => {
    await tx.insert(items).values({ name: "kept" }).run();
    session.release();
  });
  assertEquals(await db.select().from(items).count(), 1);
});

Deno.test("on the SQL engine, a write that waits for `ALTER COLUMN … TYPE` reads its values as the new type", async () => {
  await using db = open("engine::memory:");
  await db.script("CREATE TABLE t (v float8)");
  const altering = await db.reserve();
  await altering.script("BEGIN; ALTER TABLE t ALTER v TYPE text");

  const written = db.run(sql`INSERT INTO t VALUES (${"01.50"})`);
  await until(async () => (await db.query(sql`SELECT 1 FROM pg_locks WHERE NOT granted`)).length);
  await altering.script("COMMIT");
  altering.release();
  await written;
  assertEquals(await db.query(sql`SELECT v FROM t`), [{ v: "01.50" }]);
});
