// @ts-nocheck: tests need no type annotations
/** Callers that share a pool get what they would get alone. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { until } from "../../_internal/testing/until.ts";
import { LruCache } from "../../cache/mod.ts";
import {
  Database,
  DatabaseError,
  integer,
  open,
  postgresDialect,
  PostgresDriver,
  raw,
  sql,
  table,
} from "../mod.ts";
import { cluster, postgresTest, serverTest } from "../postgres/_test_cluster.ts";
import { outcomeOf } from "../postgres/_test_pooled.ts";
import { Gate, StoppedClock, WAITS } from "../postgres/_test_waits.ts";
import { postgres } from "../postgres/database.ts";
import { asPgPool, PostgresConnection, PostgresListener, PostgresPool } from "../postgres/mod.ts";

serverTest("`BEGIN`, `SET` and locks on a pool are refused before they run", async () => {
  const url = await cluster.createDatabase();
  await using db = open(url);
  await using small = postgres(url);
  await using pool = new PostgresPool(url);
  const adapter = asPgPool(pool);
  await db.script("CREATE TABLE w (n int)");

  const ways = [
    (text) => db.script(text),
    (text) => small.run(raw(text)),
    (text) => pool.query(text),
    (text) => adapter.query(text),
  ];
  const refusals = [
    ["/* job */ BEGIN", "a transaction open"],
    ["INSERT INTO w VALUES (1); START TRANSACTION", "a transaction open"],
    ["SET ROLE postgres", "SET or LISTEN"],
    ["INSERT INTO w VALUES (1); SET search_path = other", "SET or LISTEN"],
    ["SELECT set_config('app.tenant', 'a', false)", "SET or LISTEN"],
    ["SELECT current_user, set_config('role', 'postgres', false)", "SET or LISTEN"],
    ["SELECT set_config('role', rolname, false) FROM pg_roles LIMIT 1", "SET or LISTEN"],
    ["SELECT * FROM pg_catalog.set_config('role', lower('postgres'), false)", "SET or LISTEN"],
    ["WITH r AS (SELECT set_config('role', 'postgres', false)) TABLE r", "SET or LISTEN"],
    ["SELECT set_config('role', lower('postgres'), true) AS r FROM w", "SET or LISTEN"],
    ["LISTEN news", "SET or LISTEN"],
    ["SELECT pg_try_advisory_lock(42)", "advisory lock"],
  ];
  for (const run of ways) {
    await run("SELECT 'BEGIN; pg_advisory_lock(1)', pg_advisory_xact_lock(1)");
    await run("SELECT set_config('app.tenant', 'a', true), current_setting('app.tenant')");
    await run("SELECT set_config('app.tenant', 'a', true), n FROM w WHERE false");
    await run("ROLLBACK");

    for (const [text, message] of refusals) {
      const error = await assertRejects(() => run(text), DatabaseError, message);
      assertEquals(error.code, "bad_query");
    }
  }
  assertEquals(await db.query(sql`TABLE w`), []);

  await db.script("BEGIN; SET LOCAL lock_timeout = '5s'; INSERT INTO w VALUES (2); COMMIT");
  await db.script("SET lock_timeout = '5s'; INSERT INTO w VALUES (3)");
  assertEquals(await db.query(sql`TABLE w`), [{ n: 2 }, { n: 3 }]);
});

postgresTest("no statement is queued behind another caller's wait for a lock", async () => {
  const url = await cluster.createDatabase();
  await using pool = new PostgresPool(url, { max: 2 });
  await using holder = await PostgresConnection.connect(url);
  await holder.script("CREATE TABLE w AS SELECT 1 AS n");
  await holder.script("BEGIN; UPDATE w SET n = 2");

  await using first = await pool.acquire();
  await using second = await pool.acquire();
  const update = pool.query("UPDATE w SET n = n + 1");
  const reads = [1, 2, 3, 4].map(() => pool.query("SELECT 1"));
  await first.release();
  assertEquals(pool.statistics.waiting, 4);

  await second.release();
  // The lock's holder awaits the reads, so one that is behind the update would never end.
  await Promise.all(reads);

  await holder.script("COMMIT");
  await update;
  assertEquals((await pool.query("TABLE w")).rows, [{ n: 3 }]);
});

postgresTest("callers that wait are queued behind a read that has been quick", async () => {
  using _clock = new StoppedClock();
  await using pool = new PostgresPool(cluster.url, { max: 2 });
  await using _busy = await pool.acquire();
  const burst = () => Array.from({ length: 12 }, () => pool.query("SELECT 1"));

  for (const expected of [11, 0]) {
    const lease = await pool.acquire();
    const reads = burst();
    await lease.release();
    assertEquals(pool.statistics.waiting, expected);
    await Promise.all(reads);
  }
});

postgresTest(
  "a select whose connection is lost has had no effect, unless it may write",
  async () => {
    const url = await cluster.createDatabase();
    await using holder = await PostgresConnection.connect(url);
    await using db = open(url);
    const numbers = table("numbers", { n: integer() });
    await db.createTables(numbers);
    await holder.script("CREATE SEQUENCE s");
    await holder.script("BEGIN; LOCK numbers");

    for (
      const [field, code] of [[numbers.n, "connection"], [sql`nextval('s')`, "unknown_outcome"]]
    ) {
      const driver = new PostgresDriver(url, postgresDialect);
      await using lost = new Database(driver);
      const lease = await driver.pool.acquire();
      const { connection } = lease;
      await lease.release();

      const outcome = outcomeOf(lost.select({ field }).from(numbers).find());
      const waits = "SELECT FROM pg_locks WHERE NOT granted AND pid = $1";
      await until(async () => (await holder.query(waits, [connection.processId])).rowCount > 0);
      connection.destroy();
      assertEquals(await outcome, code);
    }
  },
);

serverTest("a `BEGIN` behind a comment does not take in another caller's insert", async () => {
  await using db = open(await cluster.createDatabase(), { maxConnections: 1 });
  await db.script("CREATE TABLE w (n int)");
  await Promise.all([
    db.ping(),
    assertRejects(() => db.run(sql`/* job */ BEGIN`), DatabaseError),
    db.run(sql`INSERT INTO w VALUES (7)`),
  ]);
  assertEquals(await db.query(sql`TABLE w`), [{ n: 7 }]);
});

serverTest("settings that functions and views make do not reach the next caller", async () => {
  const url = await cluster.createDatabase();
  await using auto = open(url, { maxConnections: 1 });
  await using always = open(url, { maxConnections: 1, postgres: { reset: "always" } });
  await auto.script(`
    CREATE FUNCTION enter() RETURNS text LANGUAGE sql
      AS $$ SELECT set_config('app.t', 'A', false) $$;
    CREATE VIEW entering AS SELECT enter()`);

  const read = sql`SELECT current_setting('app.t', true) AS tenant`;
  for (const [db, enter] of [[auto, sql`SELECT enter()`], [always, sql`TABLE entering`]]) {
    assertEquals((await Promise.all([db.run(enter), db.query(read)]))[1], [{ tenant: "" }]);
    await db.transaction((tx) => tx.run(enter));
    assertEquals(await db.query(read), [{ tenant: "" }]);
  }
});

serverTest("a failed `SET` does not cost the next caller the settings of `onConnect`", async () => {
  const onConnect = (connection) => connection.query("SET app.t = 'none'");
  await using pool = new PostgresPool(cluster.url, { max: 1, prepare: false, onConnect });

  const read = () => pool.query("SELECT current_setting('app.t') AS tenant");
  const [, { rows }] = await Promise.all([
    assertRejects(() => pool.script("SET typo = 1; SELECT"), DatabaseError, "typo"),
    read(),
  ]);
  assertEquals(rows, [{ tenant: "none" }]);
});

serverTest("tenants with a schema each do not share prepared statements", async () => {
  await using db = open(await cluster.createDatabase(), { maxConnections: 1 });
  for (const name of ["a", "b"]) {
    await db.script(`CREATE SCHEMA ${name}; CREATE TYPE ${name}.st AS ENUM ('${name}');
      CREATE TABLE ${name}.e (s ${name}.st)`);
  }

  for (const name of ["a", "b", "a", "b"]) {
    await db.transaction(async (tx) => {
      await tx.run(sql`SELECT set_config('search_path', ${name}, true)`);
      await tx.run(sql`INSERT INTO e VALUES (${name})`);
      assertEquals(await tx.query(sql`SELECT DISTINCT s FROM e`), [{ s: name }]);
    });
  }
});

/** Changes the schema without a command tag that says so, like another program. */
const alterUnseen = (pool, change) => pool.script(`DO $$ BEGIN ALTER TABLE ${change}; END $$`);

postgresTest("a cached statement stores what a new one stores after a retype", async () => {
  using _clock = new StoppedClock();
  await using pool = new PostgresPool(await cluster.createDatabase(), { max: 1 });
  const cases = [
    ["int", "text", "01067", "01067"],
    ["timestamp", "timestamptz", "2024-03-01T10:00:00+02:00", "2024-03-01 08:00:00+00"],
    ["float8", "numeric", "12345678901234567.89", "12345678901234567.89"],
    ["jsonb", "json", { b: 1, a: 2 }, '{"b":1,"a":2}'],
    ["int[]", "jsonb", [1], "[1]"],
    ["int[]", "jsonb", [], "[]"],
    ["text", "text[]", ["a"], "{a}"],
  ];

  for (const [at, [from, to, value, stored]] of cases.entries()) {
    const insert = `INSERT INTO t${at} VALUES ($1) RETURNING v::text`;
    await pool.script(`CREATE TABLE t${at} (v ${from})`);
    await pool.query(insert, [null]);
    await alterUnseen(pool, `t${at} ALTER v TYPE ${to} USING NULL`);
    assertEquals((await pool.query(insert, [value])).rows, [{ v: stored }], `${from} to ${to}`);
  }
});

postgresTest("a retype in the middle of a pipeline changes no value", async () => {
  await using connection = await PostgresConnection.connect(await cluster.createDatabase());
  await connection.script("CREATE TABLE t (zip int)");
  const insert = (zip) => connection.query("INSERT INTO t VALUES ($1)", [zip]);

  await Promise.all([
    insert("10115"),
    alterUnseen(connection, "t ALTER zip TYPE text"),
    insert("01067"),
  ]);
  assertEquals((await connection.query("TABLE t")).rows, [{ zip: "10115" }, { zip: "01067" }]);
});

postgresTest("an outdated statement names the option, and expires by itself", async () => {
  using clock = new StoppedClock();
  await using pool = new PostgresPool(await cluster.createDatabase(), { max: 1 });
  await pool.script("CREATE TABLE t (v text)");
  const read = () => pool.begin((tx) => tx.query("TABLE t"));
  await read();

  await alterUnseen(pool, "t ALTER v TYPE varchar(500)");
  assertEquals((await assertRejects(read, DatabaseError, "prepare: false")).code, "serialization");
  assertEquals(await outcomeOf(read()), "ok");

  await alterUnseen(pool, "t ALTER v TYPE text");
  clock.advance(1_001);
  assertEquals(await outcomeOf(read()), "ok");

  await pool.script("ALTER TABLE t ADD w int");
  assertEquals(await outcomeOf(read()), "ok");
});

postgresTest("an interrupted script does not hide what it has committed", async () => {
  const url = await cluster.createDatabase();
  await using gate = await Gate.close(url);
  await using pool = new PostgresPool(url);
  const terminate = "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE NOT granted";

  for (
    const stop of [(controller) => controller.abort(), () => gate.connection.script(terminate)]
  ) {
    for (const text of [`COMMIT; ${WAITS}`, `DO $$ BEGIN COMMIT; PERFORM (${WAITS}); END $$`]) {
      const controller = new AbortController();
      const failure = pool.script(text, { signal: controller.signal }).catch((error) => error);
      await gate.untilWaiting();
      await stop(controller);

      const { code, message } = await failure;
      assertEquals(code, "unknown_outcome", text);
      assertStringIncludes(message, "may have taken effect");
      await gate.untilWaiting(0);
    }
  }
});

postgresTest("a commit that no synchronous standby has confirmed is not a success", async () => {
  const server = await cluster.startOther();
  try {
    await using pool = new PostgresPool(cluster.url, { port: server.port });
    await pool.script("ALTER SYSTEM SET synchronous_standby_names = 'absent'");
    await pool.script("SELECT pg_reload_conf()");
    await until(async () => {
      const { rows } = await pool.query("SHOW synchronous_standby_names", [], { asArray: true });
      return rows[0][0] === "absent";
    });
    // The checkpointer is the process that turns the waits on.
    await pool.script("CHECKPOINT");

    const controller = new AbortController();
    const outcome = outcomeOf(pool.script("CREATE TABLE t ()", { signal: controller.signal }));
    const waiting = "SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    await until(async () => (await pool.query(waiting)).rowCount === 1);
    controller.abort();
    assertEquals(await outcome, "unknown_outcome");
  } finally {
    await server.stop();
  }
}, { needsPrivate: true, needsReplication: true });

serverTest("callbacks run in the async context that registered them", async () => {
  const user = new AsyncLocalStorage();
  const seen = new Set();
  const listeners = (...names) =>
    Object.fromEntries(
      names.map((name) => [name, () => void seen.add(`${name} ${user.getStore()}`)]),
    );

  await using connection = await user.run("opener", () => PostgresConnection.connect(cluster.url));
  const [pool, listener] = user.run("owner", () => {
    Object.assign(connection, listeners("onNotification"));
    return [
      new PostgresPool(cluster.url, listeners("onConnect", "onNotice", "onParameter", "onClose")),
      new PostgresListener(cluster.url, listeners("onLost", "onRestored")),
    ];
  });

  await user.run("guest", async () => {
    await connection.script("LISTEN a; NOTIFY a");
    await listener.listen("a").ready;
    await pool.script(`SELECT pg_terminate_backend(${listener.processId}); COMMIT`);
    await pool.close();
    await until(() => seen.size >= 7);
    await listener.close();
  });
  assertEquals([...seen].filter((line) => !line.endsWith(" owner")), []);
});

serverTest("a caller who joins a load is not refused for its starter's transaction", async () => {
  await using db = open(cluster.url);
  const cache = new LruCache({ maxEntries: 1 });
  const [started, joined] = [Promise.withResolvers(), Promise.withResolvers()];
  const load = () =>
    cache.getOrLoad("key", async () => {
      started.resolve();
      await joined.promise;
      return await db.query(sql`SELECT 1`);
    });

  const inside = outcomeOf(db.transaction(load));
  await started.promise;
  const outside = outcomeOf(load());
  joined.resolve();
  assertEquals([await inside, await outside], ["bad_query", "ok"]);
});
