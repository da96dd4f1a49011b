import { assert, assertEquals, assertRejects } from "@std/assert";
import {
  asc,
  bigint,
  DatabaseError,
  eq,
  type InferInsert,
  integer,
  now,
  numeric,
  open,
  sql,
  table,
  text,
  timestamp,
} from "../mod.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";

const accounts = table("accounts", {
  id: integer().primaryKey(),
  name: text().notNull().unique(),
  balance: numeric().notNull().default("0"),
});

/** A relay that ends both connections when the client sends a text. */
function relay(port: number, fatal: string) {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const open = new Set<Deno.Conn>();
  const serve = async () => {
    for await (const client of listener) {
      const server = await Deno.connect({ hostname: "127.0.0.1", port });
      open.add(client).add(server);
      const end = () => {
        for (const one of [client, server]) {
          if (open.delete(one)) one.close();
        }
      };
      const pump = async (from: Deno.Conn, to: Deno.Conn, watch: boolean) => {
        const buffer = new Uint8Array(65_536);
        try {
          for (;;) {
            const count = await from.read(buffer);
            if (count === null) break;
            const bytes = buffer.subarray(0, count);
            if (watch && new TextDecoder().decode(bytes).includes(fatal)) break;
            for (let at = 0; at < count;) at += await to.write(bytes.subarray(at));
          }
        } catch {
          // The other direction has ended both.
        }
        end();
      };
      running.push(pump(client, server, true), pump(server, client, false));
    }
  };
  const running: Promise<void>[] = [];
  const serving = serve().catch(() => {});
  return {
    port: (listener.addr as Deno.NetAddr).port,
    async [Symbol.asyncDispose]() {
      listener.close();
      await serving;
      await Promise.all(running);
    },
  };
}

serverTest(
  "A connection lost within a transaction is told from one lost while it commits",
  async () => {
    const url = await cluster.createDatabase();
    await using direct = open(url);
    await direct.createTables(accounts);
    for (
      const [fatal, code] of [["pg_sleep", "connection"], ["COMMIT", "unknown_outcome"]] as const
    ) {
      const through = new URL(url);
      await using lossy = relay(Number(through.port), fatal);
      through.port = String(lossy.port);
      await using db = open(through.href);
      const error = await assertRejects(() =>
        db.transaction(async (tx) => {
          await tx.insert(accounts).values({ name: "lost" }).run();
          await tx.run(sql`SELECT pg_sleep(0)`);
        }), DatabaseError);
      assertEquals(error.code, code);
      // A statement of its own that changes rows may have happened, too.
      const insert = (name: string) => db.insert(accounts).values({ name }).run();
      await insert(`before ${code}`);
      const alone = await assertRejects(() => insert(fatal), DatabaseError);
      assertEquals(alone.code, "unknown_outcome");
    }
    const names = await direct.select({ name: accounts.name }).from(accounts).orderBy(accounts.id)
      .find();
    assertEquals(names, [{ name: "before connection" }, { name: "before unknown_outcome" }]);
  },
);

serverTest("Transactions that fail to serialize run again", async () => {
  await using db = open(await cluster.createDatabase());
  await db.createTables(accounts);
  await db.insert(accounts).values([{ name: "a", balance: "10" }, { name: "b", balance: "10" }])
    .run();
  let runs = 0;
  let arrived = 0;
  const both = Promise.withResolvers<void>();
  const withdraw = (name: string) =>
    db.transaction(async (tx) => {
      runs++;
      const [row] = await tx.query<{ sum: number }>(
        sql`SELECT sum(balance)::integer AS sum FROM accounts`,
      );
      // Both are here before either goes on, at their first attempt.
      if (++arrived === 2) both.resolve();
      await both.promise;
      if (row!.sum < 20) return false;
      await tx.update(accounts).set({ balance: sql`balance - 10` })
        .where(eq(accounts.name, name)).run();
      return true;
    }, { isolation: "serializable", retries: 10 });
  const done = await Promise.all([withdraw("a"), withdraw("b")]);
  assertEquals(done.filter(Boolean).length, 1);
  assert(runs >= 3, `${runs} runs`);
  const twice = () =>
    db.transaction(async (tx) => {
      await tx.select().from(accounts).find();
      throw new DatabaseError("serialization", "again");
    }, { retries: 2 });
  assertEquals((await assertRejects(twice, DatabaseError)).code, "serialization");
});

serverTest("Isolation levels, read-only transactions, and locks on rows", async () => {
  await using db = open(await cluster.createDatabase());
  await db.createTables(accounts);
  await db.insert(accounts).values([{ name: "a" }, { name: "b" }]).run();
  for (const isolation of ["read committed", "repeatable read", "serializable"] as const) {
    const level = await db.transaction(
      (tx) => tx.query(sql`SHOW transaction_isolation`),
      { isolation, readOnly: true },
    );
    assertEquals(level, [{ transaction_isolation: isolation }]);
  }
  const refused = await assertRejects(
    () => db.transaction((tx) => tx.delete(accounts).all().run(), { readOnly: true }),
    DatabaseError,
  );
  assertEquals(refused.sqlState, "25006");
  await db.transaction(async (tx) => {
    await tx.select().from(accounts).where(eq(accounts.name, "a")).forUpdate().find();
    const others = db.transaction((other) =>
      other.select().from(accounts).orderBy(asc(accounts.id)).forUpdate({ skipLocked: true }).find()
    );
    // The other transaction is another's: it may not be started from within this one.
    assertEquals((await assertRejects(() => others, DatabaseError)).code, "bad_query");
  });
  const locked = Promise.withResolvers<void>();
  const release = Promise.withResolvers<void>();
  const holder = db.transaction(async (tx) => {
    await tx.select().from(accounts).where(eq(accounts.name, "a")).forUpdate().find();
    locked.resolve();
    await release.promise;
  });
  await locked.promise;
  const skipping = await db.transaction((tx) =>
    tx.select({ name: accounts.name }).from(accounts).forUpdate({ skipLocked: true }).find()
  );
  assertEquals(skipping, [{ name: "b" }]);
  const busy = await assertRejects(
    () =>
      db.transaction((tx) => tx.select().from(accounts).forNoKeyUpdate({ noWait: true }).find()),
    DatabaseError,
  );
  assertEquals(busy.code, "busy");
  release.resolve();
  await holder;
});

postgresTest("Values at the edges come back as they were", async () => {
  await using db = open(await cluster.createDatabase());
  const edges = table("edges", {
    id: bigint().primaryKey(),
    exact: numeric(),
    at: timestamp(),
    words: text(),
    made: timestamp().notNull().default(now()),
  });
  await db.createTables(edges);
  const rows = [
    {
      id: 2n ** 63n - 1n,
      exact: `0.${"0".repeat(40)}1`,
      at: new Date("9999-12-31T23:59:59.999Z"),
      words: "",
    },
    { id: -(2n ** 63n), exact: "9".repeat(60), at: new Date(-6e13), words: "\u0001é日😀\r\n\\" },
    { id: 0n, exact: "-0.10", at: new Date("0099-01-01T00:00:00.999Z"), words: "'\"" },
  ];
  await db.insert(edges).values(rows).run();
  const all = await db.select().from(edges).orderBy(asc(edges.exact)).find();
  const read = all.map(({ made, ...row }) => {
    assert(Math.abs(made.valueOf() - Date.now()) < 60_000, made.toISOString());
    return row;
  });
  assertEquals(read, [2, 0, 1].map((index) => rows[index]!));
  const far = await assertRejects(
    () => db.insert(edges).values({ id: 1n, at: new Date(8.64e15) }).run(),
    DatabaseError,
  );
  assertEquals(far.code, "bad_value");
});

serverTest("`Select.explain()` and `Database.ping()` on PostgreSQL", async () => {
  await using db = open(await cluster.createDatabase());
  await db.ping();
  await db.createTables(accounts);
  const plan = await db.select().from(accounts).where(eq(accounts.name, "a")).explain();
  assert(plan[0]!.includes("accounts"), plan.join("\n"));
  assert(plan.slice(1).some((line) => /^ {2}Index Cond|^ {2}Filter|^ {2}Recheck/.test(line)));
  await db.dropTable(accounts);
  await db.dropTable(accounts, { ifExists: true });
  assertEquals(
    (await assertRejects(() => db.dropTable(accounts), DatabaseError)).code,
    "missing_table",
  );
});

postgresTest(
  "Rows with more parameters than a statement may have are inserted all or none",
  async () => {
    await using db = open(await cluster.createDatabase());
    await db.createTables(accounts);
    const rows = Array.from(
      { length: 33_000 },
      (_, index) => ({ name: `n${index}`, balance: "1" }),
    );
    const twice = [...rows, { name: "n0", balance: "1" }];
    assertEquals(
      (await assertRejects(() => db.insert(accounts).values(twice).run(), DatabaseError)).code,
      "unique",
    );
    assertEquals(await db.select().from(accounts).count(), 0);
    assertEquals(db.insert(accounts).values(rows).compile().length, 2);
    assertEquals(await db.insert(accounts).values(rows).run(), 33_000);
    let seen = 0;
    for await (const row of db.select().from(accounts).orderBy(asc(accounts.id)).stream()) {
      if (++seen === 1_000) {
        assertEquals(row.name, "n999");
        break;
      }
    }
    await db.ping();
  },
);

postgresTest("`open()` takes no more connections than it is allowed", async () => {
  await using db = open(await cluster.createDatabase(), { maxConnections: 2 });
  const pids = await Promise.all(
    Array.from({ length: 12 }, () => db.query(sql`SELECT pg_backend_pid() AS pid, pg_sleep(0.01)`)),
  );
  assert(new Set(pids.map(([row]) => row!.pid)).size <= 2);
});

serverTest(
  "`open()` passes on its pool's size and `prepare`, and identities can be advanced",
  async () => {
    const url = await cluster.createDatabase();
    await using db = open(url, { maxConnections: 1, prepare: false });
    const session =
      sql`SELECT pg_backend_pid() AS pid, count(*) AS kept FROM pg_prepared_statements`;
    const [first, second] = await Promise.all([db.query(session), db.query(session)]);
    assertEquals([second, first[0]!.kept], [first, 0]);
    for (const id of [integer(), bigint()]) {
      const counted = table(`counted_${id.definition.kind}`, { id: id.primaryKey() });
      await db.createTables(counted);
      await db.insert(counted).values({ id: 5 } as never);
      await db.advanceIdentity(counted);
      assertEquals(String((await db.insert(counted).values({}).returning())[0]!.id), "6");
    }
  },
);

postgresTest("A value that is left out gets a default that only the database has", async () => {
  const tasks = table("tasks", { id: integer().primaryKey(), state: text() });
  for (const url of [await cluster.createDatabase(), "sqlite::memory:", "engine::memory:"]) {
    await using db = open(url);
    await db.script("CREATE TABLE tasks (id integer PRIMARY KEY, state text DEFAULT 'new')");

    await db.insert(tasks).values({ id: 1, state: undefined }).run();
    await db.insert(tasks).values([{ id: 2 }, { id: 3, state: "done" }, { id: 4, state: null }])
      .run();
    await db.insert(tasks).values([{ id: 5, state: "done" }, { id: 6, state: undefined }]).run();
    assertEquals(
      (await db.select().from(tasks).orderBy(tasks.id).find()).map(({ state }) => state),
      ["new", "new", "done", null, "done", "new"],
      url,
    );
  }
});

postgresTest("Rows that leave out different columns are one statement", async () => {
  const nodes = table("nodes", { id: integer().primaryKey(), parent: integer(), state: text() });
  for (const url of [await cluster.createDatabase(), "sqlite::memory:", "engine::memory:"]) {
    await using db = open(url);
    const insert = (rows: InferInsert<typeof nodes>[]) => db.insert(nodes).values(rows);
    const prepared = insert([{ id: 5, parent: 6 }, { id: 6, state: "done" }]).prepare();

    for (const state of ["new", "it's ?"]) {
      await db.script(`DROP TABLE IF EXISTS nodes; CREATE TABLE nodes (id integer PRIMARY KEY,
        parent integer REFERENCES nodes, state text DEFAULT '${state.replace("'", "''")}')`);
      await insert([{ id: 1, parent: 2, state: "done" }, { id: 2 }]).run();
      await db.insert(nodes).values([{ id: 3, parent: sql`2 + 2` }, { state: "done", id: 4 }])
        .run();
      await prepared.run();
      assertEquals(
        (await db.select().from(nodes).orderBy(nodes.id).find()).map((row) => row.state),
        ["done", state, state, "done", state, "done"],
        url,
      );
    }
  }
});

Deno.test("SQLite's defaults are the same in a row among others and in an upsert", async () => {
  const t = table("t", { id: integer().primaryKey(), a: text() });
  await using db = open("sqlite::memory:");
  const presets = ["word", '"a ""b"', "[c]", "`d`", "true", "NULL", "-1", "x''", "(1 -- one\n)"];
  for (const preset of presets) {
    await db.script(`DROP TABLE IF EXISTS t; CREATE TABLE t (id INTEGER PRIMARY KEY DEFAULT 9,
      A DEFAULT ${preset}); INSERT INTO t DEFAULT VALUES`);
    await db.insert(t).values([{}, { id: 3, a: "given" }]).run();
    await db.insert(t).values({}).onConflict({}).run();
    await db.insert(t).values({ a: undefined }).onConflict({ set: { a: "set" } }).prepare().run();
    assertEquals(
      await db.query(sql`SELECT id FROM t WHERE a IS (SELECT a FROM t WHERE id = 1)`),
      [{ id: 1 }, { id: 2 }, { id: 4 }, { id: 5 }],
      preset,
    );
  }
});
