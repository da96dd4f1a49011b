// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { sql } from "../sql.ts";
import { QUICK_MS, QuickReads } from "./_quick_reads.ts";
import { cluster, engineTest, serverTest } from "../postgres/_test_cluster.ts";
import { directAndPooledTest, outcomeOf } from "../postgres/_test_pooled.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { Wire } from "./_test_wire.ts";
import { PostgresConnection } from "./connection.ts";
import { postgres } from "../postgres/database.ts";
import { PostgresPool } from "./pool.ts";

const CONNECTIONS = 4;
const READ = "SELECT 6 / $1::int AS n";

const atOnce = (count, call) => Promise.all(Array.from({ length: count }, (_, at) => call(at)));

async function makeQuick(call) {
  for (let run = 0; run < 8; run++) await call();
}

/** Runs a function on a pool whose connections are all open and idle. Its queries take no time. */
async function onPool(options, run) {
  using clock = new StoppedClock();
  const url = await cluster.createDatabase();
  const wire = new Wire(url);
  await using pool = new PostgresPool(url, { max: CONNECTIONS, socket: wire.socket, ...options });
  await pool.script("CREATE TABLE t (n int)");
  const leases = await atOnce(CONNECTIONS, () => pool.acquire());
  for (const lease of leases) await lease.release();

  /** Returns the number of queries in each write of a burst. */
  const groupsOf = async (count, call) => {
    await until(() => pool.statistics.idle === CONNECTIONS);
    const writes = await wire.during(() => atOnce(count, call));
    return writes.map((types) => types.split("S").length - 1).filter((size) => size > 0);
  };
  await run({ pool, clock, groupsOf, url });
}

Deno.test("only a plain read has a history", () => {
  const texts = {
    "SELECT * FROM t WHERE n = $1": true,
    "WITH a AS (SELECT count(*) AS share FROM t) SELECT share FROM a": true,
    "SELECT * FROM t FOR UPDATE": false,
    "SELECT * FROM t FOR NO KEY UPDATE": false,
    "SELECT * FROM t FOR SHARE": false,
    "SELECT * FROM t FOR KEY SHARE": false,
    "SELECT pg_advisory_xact_lock(1)": false,
    "SELECT pg_catalog.pg_sleep($1)": false,
    "SELECT set_config('a.b', 'c', false)": false,
    "SELECT nextval('s')": false,
    "SELECT own_function()": false,
    "SELECT 1; SELECT 2": false,
    "WITH a AS (DELETE FROM t RETURNING n) SELECT * FROM a": false,
    "INSERT INTO t VALUES (1)": false,
    "SET work_mem = '1MB'": false,
    "": false,
  };
  for (const [text, isPlain] of Object.entries(texts)) {
    assertEquals(new QuickReads().historyOf(text) !== null, isPlain, text);
  }
});

serverTest(
  "`autoPipelining` groups quick reads, and each has its own result",
  () =>
    onPool({ autoPipelining: true, pipelining: 5 }, async ({ pool, groupsOf }) => {
      const read = () => pool.query(READ, [1]);
      assertEquals(await groupsOf(3, read), [1, 1, 1]);
      await makeQuick(read);
      assertEquals(await groupsOf(12, read), [5, 5, 2]);

      const results = await atOnce(
        3,
        (at) => pool.query(READ, [at]).then(({ rows }) => rows[0].n, (error) => error.sqlState),
      );
      assertEquals(results, ["22012", 6, 3]);
    }),
);

serverTest("queries stay alone without the option, or where they may be cancelled", async () => {
  const autoPipelining = true;
  const cases = [
    [{}],
    [{ autoPipelining, pipelining: 1 }],
    [{ autoPipelining, reset: "always" }],
    [{ autoPipelining, queryTimeoutMs: 60_000 }],
    [{ autoPipelining }, { timeoutMs: 60_000 }],
    [{ autoPipelining }, { signal: new AbortController().signal }],
  ];
  for (const [options, how] of cases) {
    await onPool(options, async ({ pool, groupsOf }) => {
      await makeQuick(() => pool.query(READ, [1]));
      assertEquals(await groupsOf(3, () => pool.query(READ, [1], how)), [1, 1, 1]);
    });
  }
});

serverTest(
  "no read joins a late one, which then goes alone",
  () =>
    onPool({ autoPipelining: true }, async ({ pool, clock, groupsOf, url }) => {
      const readTable = () => pool.query("SELECT n FROM t");
      await makeQuick(readTable);
      await makeQuick(() => pool.query(READ, [1]));
      await using holder = await PostgresConnection.connect(url);
      await holder.script("BEGIN; LOCK t");

      const late = readTable();
      const waiting = "SELECT FROM pg_locks WHERE NOT granted AND relation = 't'::regclass";
      await until(async () => (await holder.query(waiting)).rowCount === 1);
      assertEquals((await pool.query(READ, [1])).rows, [{ n: 6 }]);

      clock.advance(QUICK_MS + 1);
      await holder.script("COMMIT");
      await late;
      assertEquals(await groupsOf(3, readTable), [1, 1, 1]);
    }),
);

serverTest(
  "a group's expected time is bounded",
  () =>
    onPool({ autoPipelining: true }, async ({ pool, clock, groupsOf }) => {
      await makeQuick(() => {
        const result = pool.query(READ, [1]);
        clock.advance(QUICK_MS / 2);
        return result;
      });
      assertEquals(await groupsOf(5, () => pool.query(READ, [1])), [2, 2, 1]);
    }),
);

serverTest(
  "a group whose first read is refused keeps its connection",
  () =>
    onPool({ autoPipelining: true }, async ({ pool }) => {
      const readPid = (session, how) => session.query("SELECT pg_backend_pid() AS pid", [], how);
      await makeQuick(() => readPid(pool));
      assertEquals(await outcomeOf(readPid(pool, { asAray: true })), "bad_query");

      await using lease = await pool.acquire();
      const [shared, held] = await Promise.all([readPid(pool), readPid(lease)]);
      assertEquals(shared.rows[0].pid === held.rows[0].pid, false);
    }),
);

async function keepsUsersApart(url) {
  using _clock = new StoppedClock();
  const wire = new Wire(url);
  const options = { autoPipelining: true, socket: wire.socket };
  await using db = postgres(url, { maxConnections: 1, postgres: options });
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await db.script(`CREATE ROLE ${role}; CREATE TABLE notes (owner text);
    INSERT INTO notes VALUES ('ada'), ('alan'); GRANT SELECT ON notes TO ${role};
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON notes USING (owner = current_setting('app.user'))`);

  const users = ["ada", "alan", undefined];
  const read = async (at) => {
    const user = users[at % users.length];
    const handle = user ? db.actAs({ role, settings: { "app.user": user } }) : db;
    const rows = await handle.query(sql`SELECT owner FROM notes ORDER BY 1`);
    assertEquals(rows.map(({ owner }) => owner), user ? [user] : ["ada", "alan"]);
  };
  await makeQuick(() => atOnce(users.length, read));
  await db.ping();
  assertEquals((await wire.during(() => atOnce(12, read))).length, 1);
}

const APART = "users whose reads share a write see only their own rows";
directAndPooledTest(APART, keepsUsersApart);
engineTest(APART, async () => await keepsUsersApart(await cluster.createDatabase()));
