// @ts-nocheck: tests need no type annotations
/** Several replicas of an application migrate one database at the same moment. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { until } from "../../../_internal/testing/until.ts";
import { open, sql } from "../../mod.ts";
import { migrateUp } from "../../migrations.ts";
import { directAndPooledTest, pooledTest } from "../../postgres/_test_pooled.ts";

const MIGRATIONS = Object.entries({
  "0001_table": "CREATE TYPE mood AS ENUM ('a'); CREATE TABLE t (a int, m mood);",
  "0002_index": "-- no transaction\nCREATE INDEX CONCURRENTLY i ON t (a);",
  "0003_rows": "INSERT INTO t VALUES (1); COMMIT; INSERT INTO t VALUES (2);",
  "0004_row": "INSERT INTO t VALUES (3);",
}).map(([name, up]) => ({ name, up, down: "" }));
const NAMES = MIGRATIONS.map(({ name }) => name);

async function replica(url, migrations = MIGRATIONS, log = () => {}) {
  await using db = open(url, { maxConnections: 1 });
  return await migrateUp(db, migrations, { log });
}

const locksOf = (db) =>
  db.query(sql`SELECT granted FROM pg_locks JOIN pg_database d ON d.oid = database
    WHERE locktype = 'advisory' AND datname = current_database()`);

const untilRunning = (db, start) =>
  until(async () => {
    const rows = await db.query(sql`SELECT 1 FROM pg_stat_activity
      WHERE datname = current_database() AND state = 'active' AND starts_with(query, ${start})`);
    return rows.length > 0;
  });

async function assertMigrated(db) {
  assertEquals(await db.query(sql`SELECT a FROM t ORDER BY a`), [{ a: 1 }, { a: 2 }, { a: 3 }]);
  assertEquals(await db.query(sql`SELECT 1 FROM pg_index WHERE NOT indisvalid`), []);
  assertEquals(await locksOf(db), []);
}

/** Starts a replica, and holds up its index while `run` runs. Returns what the replica applied. */
async function whileIndexing(db, url, run) {
  await replica(url, MIGRATIONS.slice(0, 1));
  const writer = await db.reserve();
  await writer.script("BEGIN; DELETE FROM t");

  const first = replica(url);
  try {
    await untilRunning(db, "CREATE INDEX");
    await run();
  } finally {
    await writer.script("COMMIT");
    writer.release();
  }
  return await first;
}

directAndPooledTest("Eight replicas apply each migration once", async (url, directUrl) => {
  await using db = open(directUrl);
  const applied = await Promise.all(Array.from({ length: 8 }, () => replica(url)));
  assertEquals(applied.flat().sort(), NAMES);
  await assertMigrated(db);
});

directAndPooledTest("A replica waits for another's index, and says so", async (url, directUrl) => {
  await using db = open(directUrl);
  let second;
  const applied = await whileIndexing(db, url, async () => {
    const logged = Promise.withResolvers();
    second = replica(url, MIGRATIONS, logged.resolve);
    assertMatch((await logged.promise).holder, /^the server's process \d+ \(postgres, /);

    await using hasty = open(directUrl, { postgres: { settings: { lock_timeout: "10" } } });
    await assertRejects(() => migrateUp(hasty, MIGRATIONS), Error, "longer than lock_timeout");
  });
  assertEquals([applied, await second], [NAMES.slice(1), []]);
  await assertMigrated(db);
});

directAndPooledTest("The lock ends with a replica that is killed", async (url, directUrl) => {
  await using db = open(directUrl);
  const source = `import { open } from "${import.meta.resolve("../../mod.ts")}";
    import { migrateUp } from "${import.meta.resolve("../../migrations.ts")}";
    await migrateUp(open("${url}"), [{ name: "0001_a", up: "SELECT pg_sleep(900);", down: "" }]);`;
  const child = new Deno.Command(Deno.execPath(), { args: ["eval", ...STD_FLAGS, source] }).spawn();
  await untilRunning(db, "SELECT pg_sleep");
  child.kill("SIGKILL");
  await child.status;

  assertEquals(await replica(url), NAMES);
  await assertMigrated(db);
});

pooledTest("A pooler with one session can still migrate", async (url, directUrl) => {
  await using db = open(directUrl);
  const messages = [];
  assertEquals(await replica(url, MIGRATIONS, ({ message }) => messages.push(message)), NAMES);
  assertMatch(messages.join(), /no second connection/);
  await assertMigrated(db);
}, { default_pool_size: "1" });

pooledTest("A full pooler in session mode can still migrate", async (url) => {
  assertEquals(await replica(url), NAMES);
}, { default_pool_size: "1", pool_mode: "session", query_wait_timeout: "20" });

pooledTest("Replicas migrate by a URL with a schema and a timeout", async (url, directUrl) => {
  await using db = open(`${directUrl}&schema=s`);
  await db.script("CREATE SCHEMA s");
  const start = () => replica(`${url}&schema=s&statement_timeout=600000`);
  assertEquals((await Promise.all([start(), start(), start()])).flat().sort(), NAMES);
  await assertMigrated(db);
});

pooledTest("A migration leaves its URL's schema in no shared session", async (url) => {
  await using other = open(url);
  await other.script("CREATE SCHEMA s");
  await using db = open(`${url}&schema=s`, { postgres: { reset: "never" } });
  const first = { name: "0000_path", up: "SET LOCAL search_path = public;", down: "" };

  await migrateUp(db, [first, MIGRATIONS[0]]);
  assertEquals(await other.query(sql`SELECT current_schema`), [{ current_schema: "public" }]);
  assertEquals(await other.query(sql`TABLE s.t`), []);
}, { default_pool_size: "1" });
