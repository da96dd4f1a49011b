// @ts-nocheck: tests need no type annotations
/** Grouped reads on a real server. The clock stands still, so a group is late only on command. */
import { assertEquals, assertLess } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { cluster, engineTest, postgresTest } from "../postgres/_test_cluster.ts";
import { directAndPooledTest, outcomeOf } from "../postgres/_test_pooled.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { postgres } from "../postgres/database.ts";
import { sql } from "../sql.ts";
import { findHiddenEffects, wordsOf } from "./_hidden_effects.ts";
import { QUICK_MS, QUICK_RUNS } from "./_quick_reads.ts";
import { CANCEL_DROPPED_AFTER_MS } from "./_read_groups.ts";
import { Wire } from "./_test_wire.ts";
import { PostgresConnection } from "./connection.ts";
import { PostgresPool } from "./pool.ts";

const CONNECTIONS = 4;
/** However far a test moves the clock, no connection is given up. */
const PATIENT = { connectTimeoutMs: 600_000, idleTimeoutMs: 0, healthCheckAfterMs: 0 };
const DIVIDE = "SELECT 6 / $1::int AS n";
const READ_A = "SELECT n FROM a";
const READ_B = "SELECT n FROM b";
const READ_C = "SELECT n FROM c";
/** Sleeps for a positive value. The function is declared stable, so its reads are grouped. */
const SLEEP = "SELECT n FROM naps WHERE seconds = $1::int";

const TABLES = `
  CREATE TABLE a AS SELECT 1 AS n; CREATE TABLE b AS SELECT 2 AS n; CREATE TABLE c AS SELECT 3 AS n;
  CREATE FUNCTION nap(int) RETURNS int STABLE LANGUAGE plpgsql
    AS 'BEGIN PERFORM pg_sleep($1); RETURN $1; END';
  CREATE VIEW naps AS SELECT seconds, nap(seconds) AS n FROM unnest(ARRAY[0, 600]) seconds;
  CREATE SEQUENCE calls;
  CREATE VIEW counted AS SELECT nextval('calls') AS n`;

const atOnce = (count, call) => Promise.all(Array.from({ length: count }, (_, at) => call(at)));
const valueOf = async (result) => (await result).rows[0].n;

/** A pool whose connections are all open, and a session beside it that holds locks. */
class Rig {
  clock = new StoppedClock();

  static async start(url, directUrl = url, options = {}) {
    const rig = new Rig();
    rig.wire = new Wire(url);
    rig.pool = new PostgresPool(url, {
      ...PATIENT,
      max: CONNECTIONS,
      socket: rig.wire.socket,
      ...options,
    });
    rig.holder = await PostgresConnection.connect(directUrl);
    rig.observer = await PostgresConnection.connect(directUrl);
    await rig.holder.script(TABLES);

    const leases = await atOnce(CONNECTIONS, () => rig.pool.acquire());
    for (const lease of leases) await lease.release();
    return rig;
  }

  untilIdle() {
    return until(() => this.pool.statistics.idle === CONNECTIONS);
  }

  /** Runs calls side by side, until the pool knows all about them. */
  async warmUp(...calls) {
    for (const call of calls) {
      for (let run = 0; run < 10; run++) await atOnce(2, call);
      await this.untilIdle();
    }
  }

  reader(text, ...values) {
    return () => this.pool.query(text, values);
  }

  /** Starts calls in one turn, behind a first one, which would have nobody to share a write with. */
  together(...calls) {
    this.pool.query("SELECT 0");
    return calls.map((call) => call());
  }

  /** Returns the number of statements in each write of a burst. */
  async groupsOf(count, call) {
    await this.untilIdle();
    const writes = await this.wire.during(() => atOnce(count, call));
    return writes.map((types) => types.split("S").length - 1).filter((size) => size > 0);
  }

  /** Waits until so many sessions wait for a lock or sleep, and returns their process IDs. */
  async untilStuck(count, stepMs = 0) {
    const text = `SELECT pid FROM pg_stat_activity WHERE datname = current_database()
      AND (wait_event_type = 'Lock' OR wait_event = 'PgSleep')`;
    let rows;
    await until(async () => {
      this.clock.advance(stepMs);
      ({ rows } = await this.observer.query(text));
      return rows.length === count;
    });
    return rows.map(({ pid }) => pid);
  }

  async [Symbol.asyncDispose]() {
    await this.holder.close();
    await this.observer.close();
    this.clock[Symbol.dispose]();
    await this.pool.close({ timeoutMs: 10_000 });
  }
}

function groupTest(name, run, options) {
  directAndPooledTest(name, async (url, directUrl) => {
    await using rig = await Rig.start(url, directUrl, options);
    await run(rig, url);
  });
}

groupTest("quick reads share a write, and each has its own result", async (rig) => {
  const read = rig.reader(DIVIDE, 1);
  assertEquals(await rig.groupsOf(3, read), [1, 1, 1]);
  await rig.warmUp(read);
  assertEquals(await rig.groupsOf(13, read), [1, 5, 5, 2]);
  assertEquals(await rig.groupsOf(1, read), [1]);

  const results = rig.together(...[2, 0, 3].map((divisor) => rig.reader(DIVIDE, divisor)));
  const outcomes = results.map((result) => valueOf(result).catch((error) => error.sqlState));
  assertEquals(await Promise.all(outcomes), [3, "22012", 2]);

  const refused = () => rig.pool.query(DIVIDE, [1], { asAray: true });
  assertEquals(await Promise.all(rig.together(refused, read).map(outcomeOf)), ["bad_query", "ok"]);
}, { pipelining: 5 });

groupTest("a read leaves one that waits for a lock, and sees what was committed", async (rig) => {
  const [a, b] = [rig.reader(READ_A), rig.reader(READ_B)];
  await rig.warmUp(a, b);
  await rig.holder.script("BEGIN; LOCK a; UPDATE a SET n = 10");

  const events = [];
  const reads = rig.together(b, a, b, b).map(async (read) => events.push(await valueOf(read)));
  await rig.untilStuck(1);
  await reads[0];
  await rig.pool.query("UPDATE b SET n = 20");
  assertEquals([events, await valueOf(b())], [[2], 20]);

  rig.clock.advance(QUICK_MS);
  await Promise.all(reads.slice(2));
  await rig.holder.script("COMMIT");
  await reads[1];
  assertEquals(events, [2, 20, 20, 10]);
  assertEquals(await rig.groupsOf(3, a), [1, 1, 1]);
});

groupTest("a read leaves one that sleeps, and a signal ends only its own read", async (rig) => {
  const b = rig.reader(READ_B);
  await rig.warmUp(rig.reader(SLEEP, 0), b);
  const [running, behind] = [new AbortController(), new AbortController()];
  const [sleeper, aborted, other] = rig.together(
    () => outcomeOf(rig.pool.query(SLEEP, [600], { signal: running.signal })),
    () => outcomeOf(rig.pool.query(READ_B, [], { signal: behind.signal })),
    () => valueOf(b()),
  );
  await rig.untilStuck(1);
  behind.abort();
  assertEquals(await aborted, "aborted");

  rig.clock.advance(QUICK_MS);
  assertEquals(await other, 2);
  running.abort();
  assertEquals(await sleeper, "aborted");
  await rig.untilStuck(0, CANCEL_DROPPED_AFTER_MS / 10);
  await rig.untilIdle();
});

groupTest("the dropped copies of reads give their connection back", async (rig) => {
  const [a, b] = [rig.reader(READ_A), rig.reader(READ_B)];
  await rig.warmUp(a, b);
  await rig.holder.script("BEGIN; LOCK b; SAVEPOINT s; LOCK a");

  const [first, ...others] = rig.together(a, b, b).map(valueOf);
  await rig.untilStuck(1);
  rig.clock.advance(QUICK_MS);
  await rig.untilStuck(3);
  await rig.holder.script("ROLLBACK TO s");
  assertEquals(await first, 1);

  await rig.untilStuck(3);
  await rig.untilStuck(2, CANCEL_DROPPED_AFTER_MS / 10);
  await until(() => rig.pool.statistics.idle === 2);
  await rig.holder.script("COMMIT");
  assertEquals(await Promise.all(others), [2, 2]);
});

groupTest("in a full pool, a stuck read holds up no write and no other read", async (rig) => {
  const [a, b] = [rig.reader(READ_A), rig.reader(READ_B)];
  await rig.warmUp(a, b);
  await rig.holder.script("BEGIN; LOCK a, c");
  const leases = await atOnce(CONNECTIONS, () => rig.pool.acquire());

  const write = rig.reader("INSERT INTO b VALUES (2)");
  const [stuck, behind, written, stuckWrite, ...later] = [
    ...[a(), b(), write()],
    ...[rig.pool.query("DELETE FROM c"), write(), b(), write()],
  ];
  await leases[0].release();
  await rig.untilStuck(1);
  assertEquals(rig.pool.statistics.waiting, 5);
  await leases[1].release();
  await written;
  await rig.untilStuck(2);

  // The displaced read is served before those who came after it.
  rig.clock.advance(QUICK_MS);
  await until(() => rig.pool.statistics.waiting === 4);
  await leases[2].release();
  assertEquals((await behind).rowCount, 2);
  await Promise.all(later);

  await leases[3].release();
  await rig.holder.script("COMMIT");
  await Promise.all([stuck, stuckWrite]);
});

groupTest("the server's cancellation, timeout or end of a read hits no other", async (rig) => {
  const [a, b] = [rig.reader(READ_A), rig.reader(READ_B)];
  await rig.warmUp(a, b);
  await rig.holder.script("BEGIN; LOCK a");

  for (const [action, expected] of [["cancel", "57014"], ["terminate", "57P01"]]) {
    const [stuck, ...others] = rig.together(a, b, b);
    const failure = stuck.catch((error) => error.sqlState);
    const [pid] = await rig.untilStuck(1);
    await rig.observer.query(`SELECT pg_${action}_backend(${pid})`);
    assertEquals([await failure, ...await Promise.all(others.map(valueOf))], [expected, 2, 2]);
  }
});

postgresTest("a read that is parsed again leaves the dropped reads ahead of it", async () => {
  await using rig = await Rig.start(await cluster.createDatabase());
  const [a, b, c] = [READ_A, READ_B, READ_C].map((text) => rig.reader(text));
  await rig.warmUp(a, b, c);
  // Each connection prepares the statement, whose result then changes behind the driver's back.
  const leases = await atOnce(CONNECTIONS, () => rig.pool.acquire());
  for (const lease of leases) await lease.query(READ_A).then(() => lease.release());
  await rig.holder.script("DO 'BEGIN ALTER TABLE a ALTER n TYPE text; END'");
  await rig.holder.script("BEGIN; LOCK b");

  const [stale, stuck, other] = rig.together(a, b, c).map(valueOf);
  await rig.untilStuck(1);
  rig.clock.advance(QUICK_MS);
  assertEquals([await stale, await other], ["1", 3]);
  await rig.holder.script("COMMIT");
  assertEquals(await stuck, 2);
});

groupTest("a read sees every write that has ended before it", async (rig) => {
  const a = rig.reader(READ_A);
  await rig.warmUp(a);

  let committed = 1;
  let stale = 0;
  const write = async () => {
    while (committed < 40) {
      committed = await valueOf(rig.pool.query("UPDATE a SET n = n + 1 RETURNING n"));
      // Some groups are broken up on the way.
      rig.clock.advance(committed % 4 === 0 ? QUICK_MS : 0);
    }
  };
  const read = async () => {
    for (let least; (least = committed) < 40;) if (await valueOf(a()) < least) stale++;
  };
  await Promise.all([write(), atOnce(12, read)]);
  assertEquals(stale, 0);
});

groupTest("a view with an effect is not grouped, and runs once for each call", async (rig) => {
  const [a, counted] = [rig.reader(READ_A), rig.reader("SELECT n FROM counted")];
  await rig.warmUp(a, counted);
  assertEquals(await rig.groupsOf(3, counted), [1, 1, 1]);
  await rig.holder.script("BEGIN; LOCK a");

  const [stuck, next] = rig.together(a, counted);
  assertEquals(await valueOf(next), 24n);
  await rig.holder.script("COMMIT");
  await stuck;
  await rig.untilIdle();
  assertEquals(await valueOf(counted()), 25n);

  await rig.holder.script("DROP TABLE a; CREATE VIEW a AS SELECT * FROM counted");
  await rig.warmUp(a);
  assertEquals(await rig.groupsOf(3, a), [1, 1, 1]);
});

postgresTest("a pool notices at once that it has replaced a view", async () => {
  await using rig = await Rig.start(await cluster.createDatabase());
  const read = rig.reader("SELECT n FROM v");
  await rig.pool.script("CREATE VIEW v AS SELECT 1::bigint AS n");
  await rig.warmUp(read);
  assertEquals(await rig.groupsOf(3, read), [1, 2]);

  // Until the commit, the catalog shows the old view to other connections.
  await rig.holder.script("BEGIN; CREATE OR REPLACE VIEW v AS TABLE counted");
  await rig.warmUp(rig.reader(READ_A));
  await rig.holder.script("COMMIT");
  await rig.warmUp(read);
  assertEquals(await rig.groupsOf(3, read), [1, 1, 1]);
});

postgresTest("the catalog tells which reads have hidden effects, without a lock", async () => {
  const url = await cluster.createDatabase();
  await using connection = await PostgresConnection.connect(url);
  await using holder = await PostgresConnection.connect(url);
  await connection.script(`${TABLES};
    CREATE FUNCTION audit(int) RETURNS boolean LANGUAGE sql AS 'SELECT nextval(''calls'') > 0';
    CREATE FUNCTION label(a) RETURNS int LANGUAGE sql AS 'SELECT 1';
    CREATE FUNCTION lower(int) RETURNS int LANGUAGE sql AS 'SELECT 1';
    CREATE VIEW plain AS SELECT upper(n::text) FROM a;
    CREATE VIEW "Outer ☃" AS SELECT (SELECT n FROM counted);
    CREATE VIEW locking AS SELECT * FROM a FOR SHARE;
    CREATE VIEW advisory AS SELECT pg_try_advisory_lock(1);
    CREATE TABLE audited (n int); CREATE POLICY p ON audited USING (audit(n));
    CREATE TABLE owned (n int); CREATE POLICY p ON owned USING (n = current_setting('a.b')::int);
    CREATE POLICY q ON owned USING (n IN (TABLE b));
    CREATE POLICY q ON b USING (n IN (SELECT n FROM owned));
    ALTER TABLE audited ENABLE ROW LEVEL SECURITY; ALTER TABLE owned ENABLE ROW LEVEL SECURITY;
    CREATE FUNCTION step(bigint, int) RETURNS bigint LANGUAGE sql AS 'SELECT nextval(''calls'')';
    CREATE AGGREGATE tally(int) (SFUNC = step, STYPE = bigint);
    CREATE VIEW tallied AS SELECT tally(n) FROM a;
    CREATE VIEW running AS SELECT tally(n) OVER () FROM a;
    CREATE VIEW summed AS SELECT sum(n) FROM a;
    CREATE DOMAIN watched AS int CHECK (audit(VALUE)); CREATE DOMAIN derived AS watched;
    CREATE DOMAIN positive AS int CHECK (VALUE > 0);
    CREATE VIEW converted AS SELECT n::derived FROM a;
    CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w;
    CREATE TABLE parted (n int) PARTITION BY LIST (n);
    CREATE FOREIGN TABLE remote PARTITION OF parted DEFAULT SERVER s`);
  const hasEffect = async (text) => (await findHiddenEffects(connection, wordsOf(text))).size > 0;

  await holder.script("BEGIN; LOCK a, b, audited, owned, plain, counted");
  const harmless = ["a", "plain", "naps", "owned", "summed", "a WHERE n::positive = 1"];
  const harmful = ["COUNTED", 'public."Outer ☃"', "locking", "advisory", "audited", "remote"];
  harmful.push("tallied", "running", "converted", "a WHERE n::watched = 1");
  for (const from of [...harmless, ...harmful, "parted", "lower(1)", "a WHERE a.label = 1"]) {
    assertEquals(await hasEffect(`SELECT * FROM ${from}`), !harmless.includes(from), from);
  }
  await holder.script("COMMIT; CREATE OPERATOR ## (RIGHTARG = int, FUNCTION = audit)");
  assertEquals(await hasEffect("SELECT ## 1"), true);
});

engineTest("on a server that only imitates the catalog, all views and policies count", async () => {
  await using connection = await PostgresConnection.connect(cluster.url);
  await connection.script(`CREATE TABLE a (n int); CREATE TABLE b (n int); CREATE SEQUENCE calls;
    CREATE VIEW counted AS SELECT nextval('calls'); CREATE POLICY p ON b USING (nextval('calls') > 0);
    ALTER TABLE b ENABLE ROW LEVEL SECURITY`);
  const found = await findHiddenEffects(connection, wordsOf("SELECT * FROM a, b, counted"));
  assertEquals(found, new Set(["b", "counted"]));
});

postgresTest("a first burst is grouped as soon as its read is known", async () => {
  await using rig = await Rig.start(await cluster.createDatabase());
  const leases = await atOnce(CONNECTIONS - 1, () => rig.pool.acquire());
  const writes = await rig.wire.during(() => atOnce(200, rig.reader(READ_A)));
  for (const lease of leases) await lease.release();

  // About ten reads go alone, and the others make 12 groups.
  assertLess(writes.length, 30);
});

postgresTest("the options that turn groups off", async () => {
  for (const options of [{ pipelining: 1 }, { reset: "always" }, { queryTimeoutMs: 60_000 }]) {
    await using rig = await Rig.start(await cluster.createDatabase(), undefined, options);
    await rig.warmUp(rig.reader(READ_A));
    assertEquals(await rig.groupsOf(3, rig.reader(READ_A)), [1, 1, 1]);
  }
});

postgresTest("a group's expected time is bounded", async () => {
  await using rig = await Rig.start(await cluster.createDatabase());
  const read = rig.reader(READ_A);
  // The last run asks the catalog. A further one would be grouped, and sent after the clock moved.
  for (let run = 0; run <= QUICK_RUNS; run++) {
    const results = rig.together(read);
    rig.clock.advance(QUICK_MS / 2);
    await Promise.all(results);
    await rig.untilIdle();
  }
  assertEquals(await rig.groupsOf(6, read), [1, 2, 2, 1]);
});

groupTest("users in one group keep their own rows and settings, also if it breaks up", async (
  rig,
  url,
) => {
  const wire = new Wire(url);
  await using db = postgres(url, { maxConnections: 3, postgres: { socket: wire.socket } });
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await db.script(`CREATE ROLE ${role}; CREATE TABLE notes (owner text);
    INSERT INTO notes VALUES ('ada'), ('alan'); GRANT SELECT ON notes, a TO ${role};
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON notes USING (owner = current_setting('app.user'))`);

  const users = ["ada", "alan", undefined];
  const readNotes = async (at) => {
    const user = users[at % users.length];
    const handle = user ? db.actAs({ role, settings: { "app.user": user } }) : db;
    const rows = await handle.query(sql`SELECT owner FROM notes ORDER BY 1`);
    assertEquals(rows.map(({ owner }) => owner), user ? [user] : ["ada", "alan"]);
  };
  const readA = (handle = db) => handle.query(sql`SELECT n FROM a`);
  for (const session of await atOnce(3, () => db.reserve())) session.release();
  const writesOf = async (call) => (await wire.during(() => atOnce(12, call))).length;
  await until(async () => await writesOf(readNotes) === 2 && await writesOf(() => readA()) === 2);
  await rig.holder.script("BEGIN; LOCK a");

  const impatient = db.actAs({ role, settings: { lock_timeout: "20" } });
  const [, timedOut] = await Promise.all([
    readNotes(0),
    readA(impatient).catch((error) => error.sqlState),
    atOnce(6, readNotes),
  ]);
  assertEquals(timedOut, "55P03");

  const [first, stuck, others] = [readNotes(0), readA(), atOnce(6, readNotes)];
  await rig.untilStuck(1);
  rig.clock.advance(QUICK_MS);
  await Promise.all([first, others]);
  await rig.holder.script("COMMIT");
  assertEquals(await stuck, [{ n: 1 }]);
});
