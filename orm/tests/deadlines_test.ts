// @ts-nocheck: tests need no type annotations
/** Signals and timeouts of queries, streams and transactions. */
import { assertEquals, assertRejects } from "@std/assert";
import { startRelay } from "../../_internal/testing/relay.ts";
import { until } from "../../_internal/testing/until.ts";
import { DatabaseError, eq, integer, open, Schema, sql, table } from "../mod.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { directAndPooledTest, outcomeOf } from "../postgres/_test_pooled.ts";
import { Gate, StoppedClock } from "../postgres/_test_waits.ts";
import { postgres } from "../postgres/database.ts";
import { PostgresPool } from "../postgres/mod.ts";

const items = table("items", { id: integer().primaryKey() });
const schema = new Schema({ items }, {});
const PATIENT = { cancelTimeoutMs: 60_000 };
const never = () => new Promise(() => {});

const ORM_CALLS = [
  (db, how) => db.select().from(items).find(how),
  (db, how) => db.select().from(items).first(how),
  (db, how) => db.select().from(items).count(how),
  (db, how) => db.select().from(items).explain(how),
  (db, how) => db.select().from(items).orderBy(items.id).page({ limit: 1, ...how }),
  (db, how) => db.select().from(items).stream(how).next(),
  (db, how) => db.select().from(items).prepare().find({}, how),
  (db, how) => db.insert(items).values({ id: 1 }).run(how),
  (db, how) => db.insert(items).values({ id: 1 }).returning().first(how),
  (db, how) => db.insert(items).values({ id: 1 }).prepare().run({}, how),
  (db, how) => db.update(items).set({ id: 2 }).all().run(how),
  (db, how) => db.delete(items).where(eq(items.id, 1)).returning().find(how),
  (db, how) => db.query(sql`SELECT * FROM items`, how),
  (db, how) => db.queryAs(items, sql`SELECT * FROM items`, how),
  (db, how) => db.script("INSERT INTO items VALUES (1)", how),
  (db, how) => db.transaction((tx) => tx.insert(items).values({ id: 1 }).run(), how),
  (db, how) => schema.find(db, "items", how),
  (db, how) => schema.page(db, "items", { orderBy: [items.id], limit: 1, ...how }),
];

const DRIVER_CALLS = [
  (pool, how) => pool.query("INSERT INTO items VALUES ($1)", [1], how),
  (pool, how) => pool.script("INSERT INTO items VALUES (1)", how),
  (pool, how) => pool.batch([{ text: "INSERT INTO items VALUES (1)" }], how),
  (pool, how) => pool.copyIn("COPY items FROM STDIN", ["1\n"], how),
  (pool, how) => pool.copyOut("COPY items TO STDOUT", how).then(Array.fromAsync),
  (pool, how) => pool.cursor("TABLE items", [], how).next(),
  (pool, how) => pool.begin((tx) => tx.savepoint((inner) => inner.query("TABLE items")), how),
  (pool, how) => pool.begin((tx) => tx.query("TABLE items", [], how)),
  (pool, how) => pool.begin((tx) => tx.copyIn("COPY items FROM STDIN").rowCount, how),
  (pool, how) => pool.begin((tx) => tx.copyOut("COPY items TO STDOUT").getReader().read(), how),
];

directAndPooledTest("a deadline cancels its own statement and no other", async (url, directUrl) => {
  await using db = postgres(url, { maxConnections: 1, postgres: PATIENT });
  await using pool = new PostgresPool(url, { max: 1, ...PATIENT });
  await db.createTables(items);
  await using gate = await Gate.close(directUrl);
  await gate.connection.script("BEGIN; LOCK items");

  for (const [target, calls] of [[db, ORM_CALLS], [pool, DRIVER_CALLS]]) {
    for (const call of calls) {
      const controller = new AbortController();
      const outcome = outcomeOf(call(target, { signal: controller.signal }));
      await gate.untilWaiting();
      const neighbor = outcomeOf(target.script("SELECT pg_sleep(0.005)"));
      controller.abort();
      assertEquals([await outcome, await neighbor], ["aborted", "ok"], String(call));

      assertEquals(await outcomeOf(call(target, { timeoutMs: 10 })), "aborted", String(call));
      await target.script("SELECT");
      await gate.untilWaiting(0);
    }
  }

  await gate.connection.script("COMMIT");
  assertEquals(await db.select().from(items).count(), 0);
});

Deno.test("a database's `timeoutMs` ends each wait for SQLite", async () => {
  await using db = open("sqlite::memory:", { timeoutMs: 5, waitTimeoutMs: 0 });
  await db.createTables(items);

  const session = await db.reserve();
  for (const call of ORM_CALLS) {
    const error = await assertRejects(() => call(db), DatabaseError, "timed out", String(call));
    assertEquals([error.code, error.cause.name], ["aborted", "TimeoutError"]);
  }

  const unlimited = db.select().from(items).count({ timeoutMs: 0 });
  assertEquals(await outcomeOf(db.ping({ timeoutMs: 20 })), "aborted");
  session.release();
  assertEquals(await unlimited, 0);
});

Deno.test("a call with an aborted signal or a wrong option does not run", async () => {
  await using db = open("sqlite::memory:");
  await db.createTables(items);

  for (const call of ORM_CALLS) {
    const wrong = [{ signal: AbortSignal.abort() }, { timeout: 1 }, { timeoutMs: -1 }];
    const outcomes = wrong.map((how) => outcomeOf(Promise.resolve().then(() => call(db, how))));
    assertEquals(await Promise.all(outcomes), ["aborted", "bad_query", "bad_query"], String(call));
  }
  assertEquals(await db.select().from(items).count(), 0);
});

async function abortStalledFunctions(url) {
  await using db = open(url, { maxConnections: 1, postgres: PATIENT });
  await db.createTables(items);
  const stall = async (session) => {
    const controller = new AbortController();
    let handle;
    const outcome = await outcomeOf(session.transaction(async (tx) => {
      handle = tx;
      await tx.insert(items).values({ id: 1 }).run();
      controller.abort();
      await never();
    }, { signal: controller.signal, retries: 3 }));
    assertEquals([outcome, await outcomeOf(handle.ping())], ["aborted", "aborted"]);
  };

  await stall(db);
  await db.transaction(async (tx) => {
    await stall(tx);
    await tx.insert(items).values({ id: 2 }).run();
  });
  assertEquals(await db.select().from(items).find(), [{ id: 2 }]);
}

Deno.test("an aborted transaction or savepoint rolls back on SQLite", () =>
  abortStalledFunctions("sqlite::memory:"));

serverTest("an aborted transaction or savepoint rolls back", async () => {
  await abortStalledFunctions(await cluster.createDatabase());
});

async function retryAfterLeaving(url) {
  await using db = open(url, { maxConnections: 1 });
  const client = new AbortController();
  const options = { acquireSignal: client.signal, retries: 2 };
  let attempts = 0;
  const run = () => {
    client.abort();
    if (++attempts < 3) throw new DatabaseError("serialization", "Try again");
    return attempts;
  };

  assertEquals(await db.transaction(run, options), 3);
  assertEquals([await outcomeOf(db.transaction(run, options)), attempts], ["aborted", 3]);
}

Deno.test("`acquireSignal` leaves a transaction's retries alone on SQLite", () =>
  retryAfterLeaving("sqlite::memory:"));

serverTest(
  "`acquireSignal` leaves a transaction's retries alone",
  () => retryAfterLeaving(cluster.url),
);

serverTest("an aborted stream frees its connection while its reader stalls", async () => {
  await using db = open(cluster.url, { maxConnections: 1, postgres: PATIENT });
  const controller = new AbortController();
  const options = { signal: controller.signal, batchRows: 1 };
  const rows = db.queryStream(sql`SELECT generate_series(1, 1000)`, options);
  await rows.next();

  controller.abort();
  await db.ping();
  assertEquals(await outcomeOf(rows.next()), "aborted");
});

serverTest("an aborted stream does not hide a write", async () => {
  await using pool = new PostgresPool(await cluster.createDatabase(), { max: 1, ...PATIENT });
  await pool.script(`CREATE TABLE t (n int);
    CREATE FUNCTION add() RETURNS int LANGUAGE sql AS 'INSERT INTO t VALUES (1) RETURNING n'`);
  const cases = [
    ["SELECT add() FROM generate_series(1, 9)", "aborted", 0],
    ["INSERT INTO t VALUES (1) RETURNING n", "unknown_outcome", 1],
  ];

  for (const [text, ...expected] of cases) {
    const controller = new AbortController();
    const batches = pool.cursor(text, [], { signal: controller.signal, batchRows: 2 });
    await batches.next();
    controller.abort();
    assertEquals(
      [await outcomeOf(batches.next()), (await pool.query("TABLE t")).rowCount],
      expected,
    );
  }
});

serverTest("a deadline frees the pool from a server that hangs", async () => {
  const cases = [
    ["unknown_outcome", (db, hang) => hang(db.run(sql`CREATE TABLE t ()`))],
    ["aborted", (db, hang) => hang(db.transaction(never))],
    ["aborted", (db, hang) => db.transaction((tx) => hang(tx.ping()))],
    ["aborted", (db, hang) => db.transaction(() => hang(never()))],
    ["unknown_outcome", (db, hang) => db.transaction(() => hang())],
  ];
  const url = new URL(await cluster.createDatabase());

  for (const [expected, call] of cases) {
    using clock = new StoppedClock();
    await using relay = await startRelay(cluster.port);
    url.port = relay.port;
    let isClosed = false;
    const onClose = () => isClosed = true;
    await using db = open(url.href, { timeoutMs: 500, postgres: { onClose } });
    await db.ping();

    const hangs = Promise.withResolvers();
    const outcome = outcomeOf(call(db, (work) => {
      relay.stall();
      setTimeout(hangs.resolve);
      return work;
    }));
    await hangs.promise;
    clock.advance(500);
    await until(() => clock.hasTimer(1_000));
    clock.advance(1_000);

    assertEquals(await outcome, expected, String(call));
    await until(() => isClosed);
  }
});

serverTest("work that outlives its transaction may use the database", async () => {
  await using db = open(cluster.url);
  const [began, committed, finished] = [1, 2, 3].map(() => Promise.withResolvers());
  const other = db.transaction(() => {
    began.resolve();
    return finished.promise;
  });
  await began.promise;

  let later;
  await db.transaction(() => {
    later = outcomeOf(committed.promise.then(() => db.ping()));
  });
  committed.resolve();
  finished.resolve(later);
  assertEquals(await other, "ok");
});

serverTest("A query takes an empty list in place of its options", async () => {
  await using db = open(cluster.url);
  assertEquals(await db.query(sql`SELECT 1 AS n`, []), [{ n: 1 }]);
});
