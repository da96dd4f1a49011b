// @ts-nocheck: tests need no type annotations
/** The guard against lost updates after very large reads. */
import { assertEquals, assertRejects } from "@std/assert";
import { add, DatabaseError, eq, integer, lte, open, table } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";

postgresTest("`transaction()` guards 100,000 rows in a heap of 128 MB", async () => {
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--v8-flags=--max-old-space-size=128",
      `--import-map=${import.meta.resolve("../../import_map.json")}`,
      import.meta.resolve("./_test_large_read.ts"),
      await cluster.createDatabase(),
    ],
  }).output();
  const decode = (bytes) => new TextDecoder().decode(bytes).trim();
  assertEquals(decode(stdout), '["serialization",1,100000]', decode(stderr));
});

postgresTest("`transaction()` refuses only a write that it cannot check any more", async () => {
  const items = table("items", { id: integer().primaryKey(), n: integer(), unread: integer() });
  await using db = open(await cluster.createDatabase());
  await db.createTables(items);
  await db.script("INSERT INTO items SELECT generate_series(1, 100000), 0");

  await db.transaction(async (tx) => {
    const select = tx.select({ id: items.id, n: items.n }).from(items);
    const update = (set) => tx.update(items).set(set).where(eq(items.id, 1)).run();
    for (let count = 0; count < 10; count++) await select.find();
    assertEquals(await update({ n: 1 }), 1);

    assertEquals((await select.where(lte(items.id, 100)).find()).length, 100);
    const error = await assertRejects(() => update({ n: 2 }), DatabaseError, "forUpdate()");
    assertEquals([error.code, error.column], ["bad_query", "n"]);
    assertEquals(await update({ n: add(items.n, 1) }), 1);
    assertEquals(await update({ unread: 1 }), 1);
  });
});
