import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { relative } from "@std/path";
import { DatabaseSync } from "node:sqlite";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import {
  DatabaseError,
  eq,
  integer,
  type LogEntry,
  memory,
  open,
  type OpenOptions,
  sql,
  sqlite,
  type SqliteDatabaseOptions,
  table,
  text,
  timestamp,
  type TransactionOptions,
} from "./mod.ts";

const items = table("items", { id: integer().primaryKey(), name: text().notNull() });

Deno.test("`Database.transaction()` commits on return and rolls back on throw", async () => {
  await using db = memory();
  await db.createTables(items);
  const id = await db.transaction(async (tx) => {
    await tx.insert(items).values({ name: "a" }).run();
    return 7;
  });
  assertEquals(id, 7);
  await assertRejects(
    () =>
      db.transaction(async (tx) => {
        await tx.insert(items).values({ name: "b" }).run();
        throw new Error("no");
      }),
    Error,
    "no",
  );
  assertEquals(await db.select().from(items).count(), 1);
});

Deno.test("`Transaction.transaction()` is a savepoint", async () => {
  await using db = memory();
  await db.createTables(items);
  await db.transaction(async (tx) => {
    await tx.insert(items).values({ name: "outer" }).run();
    await assertRejects(() =>
      tx.transaction(async (inner) => {
        await inner.insert(items).values({ name: "inner" }).run();
        throw new Error("no");
      })
    );
    await tx.transaction(async (inner) => {
      await inner.insert(items).values({ name: "kept" }).run();
      const refused = await assertRejects(() => tx.select().from(items).find(), DatabaseError);
      assertEquals(refused.code, "bad_query");
    });
  });
  const names = (await db.select().from(items).find()).map((item) => item.name);
  assertEquals(names, ["outer", "kept"]);
});

Deno.test("`Transaction.transaction()` keeps parallel savepoints apart", async () => {
  await using db = memory();
  await db.createTables(items);
  await db.transaction(async (tx) => {
    await Promise.allSettled([0, 1, 2, 3].map((n) =>
      tx.transaction(async (inner) => {
        await inner.insert(items).values({ name: `${n}` }).run();
        await Promise.resolve();
        if (n % 2 === 1) throw new Error("odd");
      })
    ));
  });
  assertEquals((await db.select().from(items).find()).map((item) => item.name), ["0", "2"]);
});

Deno.test("A query on the outer handle inside a transaction is refused", async () => {
  await using db = memory();
  await db.createTables(items);
  await db.transaction(async () => {
    for (
      const run of [
        () => db.select().from(items).find(),
        () => db.transaction(() => Promise.resolve()),
        () => db.close(),
      ]
    ) {
      const error = await assertRejects(async () => await run(), DatabaseError);
      assertEquals(error.code, "bad_query");
    }
  });
});

Deno.test("A query beside a transaction waits and does not see it", async () => {
  await using db = memory();
  await db.createTables(items);
  const order: string[] = [];
  const { promise, resolve } = Promise.withResolvers<void>();
  const transaction = db.transaction(async (tx) => {
    await tx.insert(items).values({ name: "a" }).run();
    await promise;
    order.push("end");
    throw new Error("back");
  });
  await Promise.resolve();
  const beside = db.select().from(items).count().then((n) => order.push(`count ${n}`));
  resolve();
  await assertRejects(() => transaction, Error, "back");
  await beside;
  assertEquals(order, ["end", "count 0"]);
});

Deno.test("A transaction's handle is closed after its function", async () => {
  await using db = memory();
  await db.createTables(items);
  const kept = await db.transaction((tx) => Promise.resolve(tx));
  const error = await assertRejects(() => kept.select().from(items).find(), DatabaseError);
  assertEquals(error.code, "closed");
});

Deno.test("`Database.transaction()` runs again after a busy database", async () => {
  await using db = memory();
  let runs = 0;
  const result = await db.transaction(() => {
    if (++runs < 3) throw new DatabaseError("busy", "locked");
    return Promise.resolve(runs);
  }, { retries: 5 });
  assertEquals(result, 3);
});

ifAllowed.test("Two processes' writers exclude each other", async () => {
  const path = await Deno.makeTempFile();
  try {
    await using one = sqlite(path, { busyTimeoutMs: 0 });
    await using two = sqlite(path, { busyTimeoutMs: 0 });
    await one.createTables(items);
    assertEquals(await two.hasTable(items), true);
    await one.transaction(async (tx) => {
      await tx.insert(items).values({ name: "a" }).run();
      const error = await assertRejects(
        () => two.insert(items).values({ name: "b" }).run(),
        DatabaseError,
      );
      assertEquals(error.code, "busy");
      assertEquals(await two.select().from(items).count(), 0);
    });
    assertEquals(await two.select().from(items).count(), 1);
  } finally {
    for (const end of ["", "-wal", "-shm"]) await Deno.remove(path + end).catch(() => {});
  }
});

Deno.test("Hooks see and change what is written", async () => {
  await using db = memory();
  await db.createTables(items);
  const seen: string[] = [];
  const remove = db.hook("before", "insert", items, ({ values }) => {
    for (const row of values) row.name = String(row.name).toUpperCase();
  });
  db.hook("after", "insert", items, ({ changes }) => void seen.push(`inserted ${changes}`));
  db.hook("before", "delete", items, () => {
    throw new Error("kept");
  });
  db.hook("after", "select", items, ({ rows }) => void seen.push(`read ${rows.length}`));
  await db.insert(items).values([{ name: "a" }, { name: "b" }]).run();
  remove();
  await db.transaction((tx) => tx.insert(items).values({ name: "c" }).run());
  await assertRejects(() => db.delete(items).all().run(), Error, "kept");
  assertEquals((await db.select().from(items).find()).map((item) => item.name), ["A", "B", "c"]);
  assertEquals(seen, ["inserted 2", "inserted 1", "read 3"]);
});

Deno.test("The log gets statements, parameters and failures", async () => {
  const entries: LogEntry[] = [];
  await using db = memory({ log: (entry) => entries.push(entry), slowMs: 0 });
  await db.query(sql`SELECT ${1} AS one`);
  await assertRejects(() => db.query(sql`SELECT absent`));
  assertEquals(entries.map(({ text, parameters, slow }) => ({ text, parameters, slow })), [
    { text: "SELECT ? AS one", parameters: [1n], slow: true },
    { text: "SELECT absent", parameters: [], slow: true },
  ]);
  assertEquals((entries[1]?.error as DatabaseError).code, "missing_column");
});

Deno.test("A soft delete marks, and everything else leaves marked rows out", async () => {
  const notes = table("notes", {
    id: integer().primaryKey(),
    body: text().notNull(),
    deletedAt: timestamp(),
    version: integer().notNull().default(1),
  }, (t) => ({ softDelete: t.deletedAt, version: t.version }));
  await using db = memory();
  await db.createTables(notes);
  await db.insert(notes).values([{ body: "a" }, { body: "b" }]).run();
  assertEquals(await db.delete(notes).where(eq(notes.id, 1)).run(), 1);
  assertEquals(await db.delete(notes).where(eq(notes.id, 1)).run(), 0);
  assertEquals((await db.select().from(notes).find()).map((note) => note.id), [2]);
  assertEquals(await db.select().from(notes).withDeleted().count(), 2);
  assertEquals(
    await db.update(notes).set({ body: "c" }).where(eq(notes.id, 2)).ifVersion(1).run(),
    1,
  );
  const error = await assertRejects(
    () => db.update(notes).set({ body: "d" }).where(eq(notes.id, 2)).ifVersion(1).run(),
    DatabaseError,
  );
  assertEquals(error.code, "stale");
  assertEquals((await db.select().from(notes).first())?.version, 2);
  assertEquals(await db.delete(notes).all().hard().run(), 2);
});

Deno.test("`createTables()` writes keys, checks, indexes and generated columns", async () => {
  const parts = table("parts", {
    a: integer().notNull(),
    b: integer().notNull(),
    total: integer().generatedAs(sql`a + b`, { stored: true }),
    note: text().named("the_note").default("it's"),
  }, (t) => ({
    primaryKey: [t.a, t.b],
    checks: { positive: sql`${t.a} > ${0}` },
    indexes: [{ columns: [t.note], unique: true, where: sql`${t.note} <> ${"it's"}` }],
  }));
  await using db = memory();
  await db.createTables(parts);
  assertEquals(await db.insert(parts).values({ a: 1, b: 2 }).returning().first(), {
    a: 1,
    b: 2,
    total: 3,
    note: "it's",
  });
  const code = (row: { a: number; b: number; note?: string }) =>
    db.insert(parts).values(row).run().then(() => "none", (error: DatabaseError) => error.code);
  assertEquals(await code({ a: 1, b: 2 }), "unique");
  assertEquals(await code({ a: 0, b: 2 }), "check");
  assertEquals(await code({ a: 1, b: 3, note: "x" }), "none");
  assertEquals(await code({ a: 1, b: 4, note: "x" }), "unique");
  await db.dropTable(parts);
  assertEquals(await db.hasTable(parts), false);
});

ifAllowed.test("A session is handed on without what the last one left open", async () => {
  const folder = await Deno.makeTempDir();
  for (const workers of [0, 1]) {
    const path = `${folder}/${workers}.db`;
    {
      await using db = sqlite(path, { workers });
      await db.createTables(items);
      await assertRejects(
        () => db.script("BEGIN; INSERT INTO items (name) VALUES ('lost'); SELECT nonsense; END"),
        DatabaseError,
        "nonsense",
      );
      await assertRejects(
        () => db.script("BEGIN; INSERT INTO items (name) VALUES ('open')"),
        DatabaseError,
        "Cannot leave a transaction open",
      );
      await db.insert(items).values({ name: "kept" });
      const session = await db.reserve();
      await session.script("BEGIN; INSERT INTO items (name) VALUES ('left')");
      session.release();
      session.release();
      await db.insert(items).values({ name: "kept, too" });
    }
    await using db = sqlite(path);
    const rows = await db.select({ name: items.name }).from(items).find();
    assertEquals(rows, [{ name: "kept" }, { name: "kept, too" }]);
  }
  await Deno.remove(folder, { recursive: true });
});

Deno.test("A transaction that SQLite has rolled back does not go on", async () => {
  await using db = memory();
  await db.createTables(items);
  await db.insert(items).values({ name: "first" });
  const run = db.transaction(async (tx) => {
    await tx.insert(items).values({ name: "second" });
    await tx.run(sql`INSERT OR ROLLBACK INTO items (id, name) VALUES (1, 'x')`).catch(() => {});
    await tx.insert(items).values({ name: "third" });
  });
  await assertRejects(() => run, DatabaseError, "rolled it back");
  assertEquals(await db.select().from(items).count(), 1);
  await db.transaction(async (tx) => await tx.insert(items).values({ name: "fourth" }));
  assertEquals(await db.select().from(items).count(), 2);
});

ifAllowed.test("`SELECT *` has the columns that the table has now", async () => {
  const folder = await Deno.makeTempDir();
  const path = `${folder}/a.db`;
  for (const workers of [0, 2]) {
    await using db = sqlite(path, { workers });
    await using other = sqlite(path);
    await db.script("DROP TABLE IF EXISTS t; CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 2)");
    const read = () => db.query(sql`SELECT * FROM t`);
    assertEquals(await read(), [{ a: 1, b: 2 }]);
    await other.script("ALTER TABLE t RENAME COLUMN a TO x; ALTER TABLE t ADD COLUMN c DEFAULT 3");
    assertEquals(await read(), [{ x: 1, b: 2, c: 3 }]);
    await other.script("ALTER TABLE t DROP COLUMN b");
    assertEquals(await read(), [{ x: 1, c: 3 }]);
    await db.run(sql`ALTER TABLE t RENAME COLUMN x TO y`);
    assertEquals(await read(), [{ y: 1, c: 3 }]);
  }
  await Deno.remove(folder, { recursive: true });
});

Deno.test("Options that do not exist, or protect something and are undefined, are refused", async () => {
  const wrong: [() => unknown, string][] = [
    [() => memory({ readonly: true } as SqliteDatabaseOptions), 'Did you mean "readOnly"?'],
    [() => memory({ readOnly: undefined } as unknown as SqliteDatabaseOptions), "undefined"],
    [() => open("sqlite::memory:", { read_only: true } as OpenOptions), 'Did you mean "readOnly"?'],
    [() => open("postgres://127.0.0.1", { max: 3 } as OpenOptions), "maxConnections"],
  ];
  for (const [run, message] of wrong) assertThrows(run, DatabaseError, message);
  await using db = memory();
  for (const options of [{ readonly: true }, { isolationLevel: "serializable" }]) {
    await assertRejects(
      () => db.transaction(() => Promise.resolve(), options as TransactionOptions),
      DatabaseError,
      "unknown option",
    );
  }
});

ifAllowed.test("`open()` takes SQLite's URLs as they are meant", async () => {
  const folder = await Deno.makeTempDir();
  const nearby = relative(Deno.cwd(), folder);
  try {
    for (
      const url of [
        `sqlite:${nearby}/a.db`,
        `sqlite://${nearby}/b.db`,
        `sqlite:${folder}/c.db`,
        `sqlite://${folder}/d.db`,
      ]
    ) {
      await using db = open(url);
      await db.createTables(items);
    }
    {
      await using db = open(`sqlite:${nearby}/a.db?mode=ro`);
      assertEquals(await db.select().from(items).find(), []);
      await assertRejects(async () => await db.insert(items).values({ name: "x" }), DatabaseError);
    }
    for (const url of [`sqlite:${nearby}/e.db?mode=ro`, `sqlite:${nearby}/e.db?mode=rw`]) {
      assertThrows(() => open(url), DatabaseError);
    }
    assertThrows(() => open(`sqlite:${nearby}/e.db?cache=shared`), DatabaseError, "mode=ro");
    assertThrows(() => sqlite(`${nearby}/e.db`, { create: false }), DatabaseError, "no such file");
    const names = [...Deno.readDirSync(folder)].map(({ name }) => name).filter((name) =>
      /db$/.test(name)
    );
    assertEquals(names.sort(), ["a.db", "b.db", "c.db", "d.db"]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ifAllowed.test("A file that somebody reads is opened at once", async () => {
  const path = await Deno.makeTempFile({ suffix: ".db" });
  const reader = new DatabaseSync(path);
  reader.exec("CREATE TABLE t (a); INSERT INTO t VALUES (1), (2); BEGIN");
  reader.prepare("SELECT a FROM t").all();
  {
    await using db = sqlite(path);
    assertEquals(await db.query(sql`SELECT count(*) AS n FROM t`), [{ n: 2 }]);
  }
  reader.close();
  await Deno.remove(path);
});
