import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError, integer, memory, open, sql, table } from "./mod.ts";
import { cluster, serverTest } from "./postgres/_test_cluster.ts";
import { databaseTest } from "./testdata/databases.ts";

const numbers = table("numbers", { n: integer() });

databaseTest("A transaction does not end while one of its savepoints still runs", async (db) => {
  await db.createTables(numbers);
  for (
    const [failing, kept] of [["savepoint", [1]], ["transaction", []], ["neither", [
      1,
      2,
      3,
    ]]] as const
  ) {
    let savepoint: Promise<unknown> | undefined;
    const outcome = await db.transaction(async (tx) => {
      await tx.insert(numbers).values({ n: 1 });
      const begun = Promise.withResolvers<void>();
      savepoint = tx.transaction(async (inner) => {
        await inner.insert(numbers).values({ n: 2 });
        begun.resolve();
        await new Promise((resolve) => setTimeout(resolve, 20));
        await inner.insert(numbers).values({ n: 3 });
        if (failing === "savepoint") throw new Error(failing);
      }).catch((error) => error.message);
      await begun.promise;
      if (failing === "transaction") throw new Error(failing);
    }).catch((error) => error.message);
    assertEquals(await savepoint ?? outcome ?? "neither", failing);
    assertEquals(
      (await db.delete(numbers).all().returning()).map(({ n }) => n),
      [...kept],
      failing,
    );
  }
});

databaseTest("A read-only transaction refuses writes, and the next one takes them", async (db) => {
  await db.createTables(numbers);
  const write = (readOnly: boolean) =>
    db.transaction((tx) => tx.insert(numbers).values({ n: 1 }).run(), { readOnly });
  await assertRejects(() => write(true), DatabaseError, "only");
  assertEquals(await write(false), 1);
});

Deno.test("SQLite's error at COMMIT has its result code", async () => {
  await using db = memory();
  await db.script(
    "CREATE TABLE t (id PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)",
  );
  const error = await assertRejects(
    () => db.transaction((tx) => tx.run(sql`INSERT INTO t VALUES (1, 2)`)),
    DatabaseError,
  );
  assertEquals([error.code, error.sqlState], ["foreign_key", "787"]);
});

serverTest(
  "`retries` covers a changed schema, and a COMMIT that was never sent has a known outcome",
  async () => {
    await using db = open(await cluster.createDatabase(), { maxConnections: 1 });
    await db.script("CREATE TABLE t AS SELECT 1 AS a");
    const read = () =>
      db.transaction(
        async (tx) => [...await tx.query(sql`SELECT * FROM t`), ...await tx.query(sql`TABLE t`)],
        { retries: 1 },
      );
    await read();
    await db.script("ALTER TABLE t ADD b int");
    assertEquals(await read(), [{ a: 1, b: null }, { a: 1, b: null }]);
    const lost = db.transaction((tx) =>
      assertRejects(() => tx.run(sql`SELECT pg_terminate_backend(pg_backend_pid())`))
    );
    assertEquals((await assertRejects(() => lost, DatabaseError)).code, "connection");
  },
);

databaseTest("A transaction survives a caught error that a savepoint contains", async (db) => {
  const keys = table("keys", { id: integer().primaryKey() });
  await db.createTables(keys);

  await db.transaction(async (tx) => {
    await tx.insert(keys).values({ id: 1 });
    const again = tx.transaction(async (inner) => await inner.insert(keys).values({ id: 1 }));
    assertEquals((await assertRejects(() => again, DatabaseError)).code, "unique");
    await tx.insert(keys).values({ id: 2 });
  });
  assertEquals(await db.select().from(keys).count(), 2);
});
