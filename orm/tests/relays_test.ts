// @ts-nocheck: tests need no type annotations
/** The driver behind a relay that drops the settings of a login, and one that goes silent. */
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { until } from "../../_internal/testing/until.ts";
import { DatabaseError, open, sql } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { startRelay } from "../postgres/_test_relay.ts";
import { Gate } from "../postgres/_test_waits.ts";

/** Returns a startup message with only the user and the database. */
function dropSettings(startup) {
  const words = startup.toString("utf8", 8).split("\0");
  const kept = ["user", "database"].map((name) => `${name}\0${words[words.indexOf(name) + 1]}\0`);
  const message = Buffer.concat([startup.subarray(0, 8), Buffer.from(`${kept.join("")}\0`)]);
  message.writeInt32BE(message.length);
  return message;
}

postgresTest("settings hold behind a relay that drops them", async () => {
  const url = await cluster.createDatabase();
  await using direct = open(url);
  const name = new URL(url).pathname.slice(1);
  await direct.script(`CREATE TABLE t (id int); INSERT INTO t VALUES (1);
    ALTER DATABASE "${name}" SET TimeZone = 'Asia/Tokyo';
    ALTER DATABASE "${name}" SET DateStyle = 'German'`);
  await using relay = await startRelay(url, dropSettings);

  for (const option of ["", "&pgbouncer=true"]) {
    await using db = open(relay.url + option, { readOnly: true });
    const remove = (session) => session.query(sql`DELETE FROM t RETURNING id`);
    assertEquals((await assertRejects(() => remove(db))).sqlState, "25006");
    assertEquals((await assertRejects(() => db.transaction(remove))).sqlState, "25006");

    const day = sql`SELECT '2027-03-01T20:00Z'::timestamptz::date::text AS day`;
    assertEquals(await db.query(day), [{ day: "2027-03-01" }]);
  }

  await using limited = open(`${relay.url}&statement_timeout=200`);
  const sleep = () => limited.query(sql`SELECT pg_sleep(20)`);
  assertEquals((await assertRejects(sleep)).sqlState, "57014");
});

postgresTest("a setting that cannot be made later fails the connection", async () => {
  await using relay = await startRelay(await cluster.createDatabase(), dropSettings);
  const settings = { default_transaction_isolation: "serializable" };
  await using db = open(relay.url, { postgres: { settings } });
  await assertRejects(() => db.ping(), DatabaseError, "default_transaction_isolation");
});

postgresTest("a full pool recovers when its connections go silent", async () => {
  await using relay = await startRelay(await cluster.createDatabase());
  await using db = open(relay.url, { maxConnections: 1, postgres: { silenceTimeoutMs: 150 } });
  await db.ping();

  relay.silence();
  await assertRejects(() => db.ping(), DatabaseError, "stopped responding");
  assertEquals(await db.query(sql`SELECT 1 AS one`), [{ one: 1 }]);
});

postgresTest("a query fails when its whole server goes silent", async () => {
  await using relay = await startRelay(await cluster.createDatabase());
  const postgres = { silenceTimeoutMs: 150, connectTimeoutMs: 1_500 };
  await using db = open(relay.url, { postgres });
  await until(() => db.ping().then(() => true, () => false));

  relay.silence({ forGood: true });
  await assertRejects(() => db.ping(), DatabaseError, "stopped responding");
});

postgresTest("a slow query outlasts `silenceTimeoutMs`", async () => {
  const url = await cluster.createDatabase();
  await using relay = await startRelay(url);
  await using db = open(relay.url, { postgres: { silenceTimeoutMs: 150 } });
  await using gate = await Gate.close(url);

  const slow = db.query(sql`SELECT 1 AS one FROM pg_advisory_xact_lock_shared(7)`);
  await until(() => relay.countLogins() > 12);
  await gate.open();
  assertEquals(await slow, [{ one: 1 }]);
});
