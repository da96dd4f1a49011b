import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import {
  DatabaseError,
  integer,
  memory,
  open,
  outsideTransaction,
  sql,
  table,
  type Transaction,
} from "./mod.ts";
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

databaseTest("A write on `db` without `await` fails only its transaction", async (db) => {
  await db.createTables(numbers);
  const insert = () => db.insert(numbers).values({ n: 2 });
  const prepared = insert().prepare();
  const slips = [
    () => insert().run(),
    () => insert().returning().first(),
    () => prepared.run(),
    () => db.run(sql`INSERT INTO numbers VALUES (2)`),
    () => db.queryAs(numbers, sql`INSERT INTO numbers VALUES (2) RETURNING n`),
    () => db.script("INSERT INTO numbers VALUES (2)"),
    () => db.transaction((tx) => tx.insert(numbers).values({ n: 2 }).run()),
  ];
  for (const hasHook of [false, true]) {
    // A hook must not delay the write until the transaction is over.
    if (hasHook) db.hook("before", "insert", numbers, () => new Promise((go) => setTimeout(go)));
    for (const slip of slips) {
      const run = async (tx: Transaction) => {
        await tx.insert(numbers).values({ n: 1 }).run();
        slip();
      };
      await assertRejects(() => db.transaction(run), DatabaseError, "Refused to leave", `${slip}`);
      assertEquals(await db.select().from(numbers).count(), 0);
    }
  }

  await db.transaction(() => Promise.resolve(void insert().run().catch(() => {})));
});

databaseTest("A singleton that a failed transaction has started can still write", async (db) => {
  await db.createTables(numbers);
  const tick = Promise.withResolvers<void>();
  let flushed: Promise<number> | undefined;
  await assertRejects(() =>
    db.transaction(() => {
      flushed = tick.promise.then(() => db.insert(numbers).values({ n: 1 }).run());
      return Promise.reject(new Error("Undo"));
    })
  );
  tick.resolve();
  assertEquals(await flushed, 1);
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

databaseTest("`afterCommit()` calls back in order, and only for what has committed", async (db) => {
  await db.createTables(numbers);
  const calls: unknown[] = [];
  const undo = (name: string) => (tx: Transaction) => {
    tx.afterCommit(() => calls.push(name));
    return Promise.reject(new Error("Undo"));
  };

  await assertRejects(() => db.transaction(undo("rolled back")));
  let attempts = 0;
  const ended = await db.transaction(async (tx) => {
    const attempt = ++attempts;
    tx.afterCommit(() => calls.push(`attempt ${attempt}`));
    if (attempt === 1) throw new DatabaseError("serialization", "Again");

    await tx.insert(numbers).values({ n: 1 }).run();
    await assertRejects(() => tx.transaction(undo("savepoint")));
    await assertRejects(() =>
      tx.transaction(async (outer) => {
        await outer.transaction((inner) => Promise.resolve(inner.afterCommit(() => calls.push(0))));
        throw new Error("Undo");
      })
    );
    await tx.transaction((inner) => Promise.resolve(inner.afterCommit(() => calls.push("kept"))));
    tx.afterCommit(async () => calls.push(await db.select().from(numbers).count()));
    assertEquals(calls, []);
    return tx;
  }, { retries: 1 });

  assertEquals(calls, ["attempt 2", "kept", 1]);
  assertThrows(() => ended.afterCommit(() => {}), DatabaseError, "has ended");
});

Deno.test("`afterCommit()` reports a callback's error, and the transaction succeeds", async () => {
  await using db = memory();
  const seen: unknown[] = [];
  const { error } = console;
  console.error = (_, cause) => seen.push(cause.message);
  try {
    const result = await db.transaction((tx) => {
      tx.afterCommit(() => Promise.reject(new Error("No mail")));
      tx.afterCommit(() => seen.push("next"));
      return Promise.resolve("committed");
    });
    assertEquals([result, seen], ["committed", ["No mail", "next"]]);
  } finally {
    console.error = error;
  }
});

serverTest("`afterCommit()` does not call back when the commit itself fails", async () => {
  await using db = open(await cluster.createDatabase());
  let calls = 0;
  await assertRejects(() =>
    db.transaction(async (tx) => {
      tx.afterCommit(() => calls++);
      await tx.run(sql`SELECT 1 / 0`).catch(() => {});
    })
  );
  assertEquals(calls, 0);
});

serverTest("`outsideTransaction()` reads and writes beside the transaction", async () => {
  await using db = open(await cluster.createDatabase());
  await db.createTables(numbers);
  const undone = db.transaction(async (tx) => {
    await tx.insert(numbers).values({ n: 1 }).run();
    assertEquals(await outsideTransaction(() => db.select().from(numbers).count()), 0);
    await outsideTransaction(() => db.insert(numbers).values({ n: 2 }).run());
    await db.ping();
  });
  await assertRejects(() => undone, DatabaseError, "outsideTransaction()");
  assertEquals(await db.select().from(numbers).find(), [{ n: 2 }]);
});

databaseTest(
  "`outsideTransaction()` lets a transaction start work that outlasts it",
  async (db) => {
    await db.createTables(numbers);
    const { work } = await db.transaction(async (tx) => {
      const work = outsideTransaction(() => db.insert(numbers).values({ n: 2 }).run());
      await tx.insert(numbers).values({ n: 1 }).run();
      return { work };
    });
    await work;
    assertEquals(await db.select().from(numbers).count(), 2);
  },
);

Deno.test("`outsideTransaction()` on SQLite fails with `busy` if the transaction waits for it", async () => {
  await using db = memory({ waitTimeoutMs: 1 });
  const waiting = db.transaction(() => outsideTransaction(() => db.ping()));
  assertEquals((await assertRejects(() => waiting, DatabaseError)).code, "busy");
});
