// @ts-nocheck: tests need no type annotations
/** Statements, settings and errors behind PgBouncer. */
import { assertEquals, assertRejects } from "@std/assert";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { DatabaseError, open, sql } from "../mod.ts";
import { migrateUp } from "../migrations.ts";
import { directAndPooledTest, outcomeOf, pooledTest } from "../postgres/_test_pooled.ts";
import { Gate, StoppedClock, WAITS } from "../postgres/_test_waits.ts";
import { PostgresPool } from "../postgres/mod.ts";

/** Options under which the pooler seems to send this process ID, and no telling settings. */
function disguised(url, { processId, hidesOrder }) {
  const socket = async () => {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port: +new URL(url).port });
    return {
      async read(into) {
        const count = await connection.read(into);
        const text = String.fromCharCode(...into.subarray(0, count));
        if (hidesOrder && text.includes("server_encoding")) into[text.indexOf("server_encoding")]++;

        const at = text.indexOf("K\0\0\0\x0c");
        if (at >= 0) new DataView(into.buffer, into.byteOffset).setInt32(at + 5, processId);
        return count;
      },
      write: (bytes) => connection.write(bytes),
      close: () => connection.close(),
    };
  };
  return { socket };
}

const DISGUISES = {
  "recognized by its ID": { processId: -1, hidesOrder: true },
  "recognized by its settings": { processId: 7, hidesOrder: false },
  "unrecognized": { processId: 7, hidesOrder: true },
};

for (const [kind, disguise] of Object.entries(DISGUISES)) {
  pooledTest(`no statement is mistaken for another if the pooler is ${kind}`, async (url) => {
    using _clock = new StoppedClock();
    await using a = new PostgresPool(url, disguised(url, disguise));
    await using b = new PostgresPool(url, disguised(url, disguise));
    await a.script(`CREATE TABLE users AS SELECT generate_series(1, 3) AS id;
      CREATE TABLE tokens AS TABLE users`);
    const deleteUser = (id) => b.begin((tx) => tx.query("DELETE FROM users WHERE id = $1", [id]));

    await a.begin(async (tx) => {
      await tx.query("DELETE FROM tokens WHERE id = $1", [1]);
      await deleteUser(1);
    });
    // This occupies the session that has b's statement.
    await a.begin(async () => {
      await deleteUser(2).catch(({ message }) => {
        // From version 1.21 on, PgBouncer can prepare the statement again instead.
        assertEquals([kind, message.includes("prepare: false")], ["unrecognized", true]);
        return deleteUser(2);
      });
    });

    assertEquals((await a.query("TABLE users")).rows, [{ id: 3 }]);
    assertEquals((await a.query("TABLE tokens")).rows, [{ id: 2 }, { id: 3 }]);
  });
}

async function checkSettings(url) {
  const pooled = `${url}&pgbouncer=true`;
  await using plain = open(`${pooled}&schema=public`);
  await plain.script("CREATE SCHEMA s; CREATE TABLE s.t (n int); CREATE TABLE t (n int)");
  await plain.script("CREATE INDEX CONCURRENTLY ON t (n)");

  for (const parameter of ["schema=s", "options=-c%20search_path%3Ds"]) {
    await using db = open(`${pooled}&${parameter}`);
    const insert = sql`INSERT INTO t VALUES (length(${Uint8Array.of(1)}::bytea)) RETURNING n`;
    await Promise.all([db.run(insert), db.run(insert), db.script("INSERT INTO t VALUES (1)")]);
    await Array.fromAsync(db.queryStream(insert));
    await db.transaction(async (tx) => {
      await assertRejects(() => tx.transaction((inner) => inner.run(sql`SELECT 1 / 0`)));
      await tx.run(insert);
    }, { isolation: "serializable" });
  }

  await using pool = new PostgresPool(`${pooled}&schema=s`);
  await pool.copyIn("COPY t FROM STDIN", ["1\n"]);
  await pool.batch([{ text: "INSERT INTO t VALUES (1)" }]);
  assertEquals((await assertRejects(() => pool.script("SELEC"))).position, 1);

  await using reader = open(pooled, { readOnly: true });
  const write = (session) => session.run(sql`DELETE FROM s.t`);
  await assertRejects(() => write(reader), DatabaseError, "read-only");
  await assertRejects(() => reader.transaction(write), DatabaseError, "read-only");
  await assertRejects(() => reader.script("COMMIT; DELETE FROM s.t"), DatabaseError);

  await using hasty = open(pooled, { postgres: { settings: { statement_timeout: "200" } } });
  await assertRejects(() => hasty.run(sql`SELECT pg_sleep(600)`), DatabaseError, "timeout");

  const counts = sql`SELECT (SELECT count(*) FROM s.t) AS s, (SELECT count(*) FROM t) AS public`;
  assertEquals(await plain.query(counts), [{ s: 12, public: 0 }]);
}

directAndPooledTest("a connection's settings hold for it alone", checkSettings);
pooledTest("settings that the pooler ignores still hold", checkSettings, {
  ignore_startup_parameters: "search_path,options,default_transaction_read_only,statement_timeout",
});

pooledTest("a reset keeps the connection's time zone", async (url) => {
  const settings = { TimeZone: "Asia/Tokyo" };
  await using pool = new PostgresPool(url, { max: 1, prepare: false, settings });
  await pool.begin((tx) => tx.query("SET LOCAL app.tenant = 'a'"));
  assertEquals((await pool.query("SHOW TimeZone")).rows, [settings]);
});

pooledTest("a pooler's error does not hide that a write may happen", async (url, directUrl) => {
  await using gate = await Gate.close(directUrl);
  await gate.connection.script("CREATE TABLE t (n int)");
  await using pool = new PostgresPool(url, { max: 1 });

  const writes = [`INSERT INTO t SELECT 1 FROM (${WAITS}) AS waited`, "INSERT INTO t VALUES (2)"];
  const outcomes = await Promise.all(writes.map((text) => outcomeOf(pool.query(text))));
  assertEquals(outcomes, ["unknown_outcome", "unknown_outcome"]);
}, { query_timeout: "0.5" });

const TWO_SCHEMAS = "CREATE SCHEMA s; CREATE TABLE s.t (n int); CREATE TABLE t (n int)";
const SETTINGS = "SELECT current_schema AS schema, current_setting('statement_timeout') AS timeout";

pooledTest("settings hold for statements that commit by themselves", async (url) => {
  await using other = new PostgresPool(url);
  await other.script(`${TWO_SCHEMAS}; CREATE TYPE s.mood AS ENUM ('a');
    CREATE PROCEDURE s.fill(moods s.mood[]) LANGUAGE plpgsql
    AS 'BEGIN COMMIT; INSERT INTO t VALUES (1), (1); END'`);
  // With a lease and no reset, the pool's own cleaning cannot hide a setting that stays.
  await using pool = new PostgresPool(`${url}&schema=s&statement_timeout=600000`, {
    reset: "never",
  });
  await using lease = await pool.acquire();

  const calls = [
    ["ok", () => lease.query("CALL fill($1)", [["a"]])],
    ["syntax", () => lease.query("CALL fill($1", [["a"]])],
    ["ok", () => lease.script("CALL fill(NULL)")],
    ["ok", () => lease.script("VACUUM t")],
    ["ok", () => lease.query("CREATE INDEX CONCURRENTLY ON t (n)")],
    ["unique", () => lease.script("CREATE UNIQUE INDEX CONCURRENTLY ON t (n)")],
  ];
  for (const [expected, call] of calls) {
    assertEquals(await outcomeOf(call()), expected, String(call));
    assertEquals((await other.query(SETTINGS)).rows, [{ schema: "public", timeout: "0" }]);
    assertEquals((await other.query("TABLE t")).rows, []);
  }

  await using reader = open(`${url}&schema=s`, { readOnly: true });
  await assertRejects(() => reader.run(sql`CALL fill(NULL)`), DatabaseError, "read-only");
  assertEquals((await other.query("DELETE FROM s.t")).rowCount, 4);
}, { default_pool_size: "1" });

directAndPooledTest("a SET on a held connection overrides the URL's setting", async (url) => {
  await using pool = new PostgresPool(`${url}&schema=s&statement_timeout=600000`, { max: 1 });
  await pool.script("CREATE SCHEMA s");
  const settingsOf = async (session) => Object.values((await session.query(SETTINGS)).rows[0]);

  {
    await using lease = await pool.acquire();
    await assertRejects(() => lease.query("SET statement_timeout = 'soon'"));
    await lease.query("SET search_path = public");
    assertEquals(await settingsOf(lease), ["public", "10min"]);

    await lease.script("SET SESSION statement_timeout TO 0; RESET search_path");
    assertEquals(await settingsOf(lease), ["s", "0"]);

    await lease.query("SELECT set_config('search_path', $1, false)", ["public"]);
    assertEquals(await settingsOf(lease), ["public", "0"]);
  }
  assertEquals(await settingsOf(pool), ["s", "10min"]);
});

directAndPooledTest("a RESET returns to the URL's setting within its transaction", async (url) => {
  await using pool = new PostgresPool(`${url}&schema=s&statement_timeout=600000`, { max: 1 });
  await pool.script("CREATE SCHEMA s");
  const timeoutsAfter = {
    "RESET search_path": "0",
    "SET search_path TO DEFAULT": "0",
    "SET LOCAL search_path = DEFAULT": "0",
    "RESET ALL": "10min",
  };

  for (const [reset, timeout] of Object.entries(timeoutsAfter)) {
    const change = "SET LOCAL statement_timeout = 0; SET LOCAL search_path = public";
    const expected = [{ schema: "s", timeout }];
    const results = await pool.script(`${change}; ${reset}; ${SETTINGS}`);
    assertEquals(results.map(({ rows }) => rows), [[], [], [], expected], reset);

    for (const method of ["query", "script"]) {
      await pool.begin(async (tx) => {
        await tx.script(change);
        await tx[method](reset);
        assertEquals((await tx.query(SETTINGS)).rows, expected, reset);
      });
    }
  }
});

directAndPooledTest("settings hold for each transaction of a script", async (url) => {
  await using other = new PostgresPool(url);
  await other.script(TWO_SCHEMAS);
  await using pool = new PostgresPool(`${url}&schema=s`);
  const schemasOf = async (text) => {
    const results = await pool.script(text.replaceAll("?", "SELECT current_schema AS schema"));
    return results.map(({ rows }) => rows[0]?.schema ?? "-").join(" ");
  };

  assertEquals(
    await schemasOf("BEGIN; ?; COMMIT; /* ; */ ?;; BEGIN; ROLLBACK; ?"),
    "- s - s - - s",
  );
  assertEquals(await schemasOf("BEGIN ISOLATION LEVEL SERIALIZABLE; ?; COMMIT"), "- s -");
  assertEquals(await schemasOf("BEGIN; COMMIT AND CHAIN; ?; END"), "- - s -");
  assertEquals(await schemasOf("BEGIN; SET search_path = public; COMMIT; ?"), "- - - public");
  assertEquals(await schemasOf("BEGIN; SET search_path = public; ROLLBACK; ?"), "- - - s");

  const failing = "BEGIN; SELECT '😀'; COMMIT; SELECT missing; COMMIT; SELECT 1";
  assertEquals((await assertRejects(() => pool.script(failing))).position, 35);
  assertEquals((await other.query(SETTINGS)).rows, [{ schema: "public", timeout: "0" }]);
});

pooledTest("a setting that may not outlast a commit gets a warning", async (url) => {
  const calls = [
    [1, (lease) => lease.script("BEGIN; SET search_path = public; COMMIT")],
    [0, (lease) => lease.script("BEGIN; SET LOCAL search_path = public; DO 'BEGIN END'; COMMIT")],
    [0, (lease) => lease.query("DO 'BEGIN COMMIT; END'")],
    [0, (lease) => lease.query("SELECT set_config('search_path', 'public', true)")],
  ];
  for (const [count, call] of calls) {
    using warnings = collectWarnings();
    await using pool = new PostgresPool(`${url}&schema=s`);
    await using lease = await pool.acquire();
    await call(lease);
    const found = warnings.messages.filter((message) => message.includes("ALTER ROLE"));
    assertEquals(found.length, count, String(call));
  }
});

pooledTest("a batch is refused if it would go on without its schema", async (url) => {
  await using pool = new PostgresPool(`${url}&schema=s`);
  await using timed = new PostgresPool(`${url}&statement_timeout=5000`);
  for (const text of ["DO 'BEGIN COMMIT; END'", "RESET ALL"]) {
    const batch = [{ text }, { text: "SELECT 1" }];
    const error = await assertRejects(() => pool.batch(batch), Error, "ALTER ROLE");
    assertEquals(error.code, "bad_query");

    using warnings = collectWarnings();
    await timed.batch(batch);
    assertEquals(warnings.messages.filter((message) => message.includes("ALTER ROLE")).length, 1);
  }
});

pooledTest("only `schema=public` finds the tables in `public`", async (url, directUrl) => {
  await using direct = open(directUrl);
  await direct.script("CREATE SCHEMA app; CREATE TABLE public.t AS SELECT 7 AS n");

  await using app = open(`${url}&pgbouncer=true&schema=app`);
  const error = await assertRejects(() => app.query(sql`SELECT n FROM t`));
  assertEquals(error.code, "missing_table");

  await using plain = open(`${url}&pgbouncer=true&schema=public`);
  assertEquals(await plain.query(sql`SELECT n FROM t`), [{ n: 7 }]);
}, { ignore_startup_parameters: "search_path" });

pooledTest("a migration's `SET` does not stay in the pooler's session", async (url) => {
  await using db = open(url);
  const settings = "SELECT current_setting('statement_timeout') AS timeout, " +
    "current_setting('app.tenant') AS tenant";
  const up = `SET statement_timeout = '7s'; SELECT set_config('app.tenant', 'red', false);
    CREATE TABLE t AS ${settings};`;
  const next = { name: "0002_next", up: `INSERT INTO t ${settings}` };
  await migrateUp(db, [{ name: "0001_t", up }, next]);

  const expected = [{ timeout: "7s", tenant: "red" }, { timeout: "0", tenant: "" }];
  assertEquals(await db.query(sql`TABLE t`), expected);
}, { default_pool_size: "1" });
