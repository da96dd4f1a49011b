// `testdata/cases/statistics.cases` compares the counters with PostgreSQL's. These tests need a
// clock or a folder.
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../../_internal/testing/permissions.ts";
import { ManualClock } from "../../../../_internal/manual_clock.ts";
import { MemoryFileSystem } from "../../../../kv/mod.ts";
import { engineWith, untilWaiting, valuesOf } from "../../_test_helpers.ts";
import { clusters } from "../../engine.ts";
import { Engine } from "../../mod.ts";
import { openOn } from "../../session/_test_folders.ts";

const SIZES = "select reltuples from pg_class where relname in ('a', 'b', 'c') order by relname";

Deno.test("a table counts as analyzed once autovacuum would have come to it", async () => {
  const clock = new ManualClock();
  await using db = await Engine.open(undefined, { clock });
  await db.query(`create table a as select generate_series(1, 51) n;
    create table b as select generate_series(1, 50) n;
    create table c with (autovacuum_enabled = off) as table a`);

  await clock.advance(59_000);
  assertEquals(await valuesOf(db, SIZES), [-1, -1, -1]);
  await clock.advance(2_000);
  assertEquals(await valuesOf(db, SIZES), [51, -1, -1]);

  // The threshold has grown by a tenth of the rows.
  await db.query("insert into a select generate_series(1, 55); insert into b values (1)");
  await clock.advance(61_000);
  assertEquals(await valuesOf(db, SIZES), [51, 51, -1]);
  const runs = "select autoanalyze_count::int from pg_stat_user_tables order by relname";
  assertEquals(await valuesOf(db, runs), [1, 1, 0]);
});

Deno.test("the tables of a folder have their sizes after a restart", async () => {
  const fileSystem = new MemoryFileSystem({ record: false });
  {
    await using db = await openOn(fileSystem);
    await db.query("create table a as select generate_series(1, 7) n; create table b (n int)");
    await db.query("analyze a");
  }

  await using db = await openOn(fileSystem);
  await db.query("create table c as table a");
  assertEquals(await valuesOf(db, SIZES), [7, -1, -1]);
});

Deno.test("a fork and the copy of a template have the sizes of their origin", async () => {
  await using db = await engineWith(`create table a as select 1 n; create table b as table a;
    analyze a; insert into a values (2)`);
  await db.query("create database copied template postgres");
  await using fork = db.fork();
  await using copied = db.session({ database: "copied" });

  await db.query("analyze");
  assertEquals(await valuesOf(fork, SIZES), [1, -1]);
  assertEquals(await valuesOf(copied, SIZES), [1, -1]);
});

Deno.test("the counters of a relation go when it does", async () => {
  await using db = await Engine.open();
  const use = "create table t (n int primary key); insert into t values (1); table t order by n";
  await db.query(use);
  await db.query("analyze t; drop table t");
  await db.query(`begin; ${use}; create index on t (n); rollback`);
  assertEquals(clusters.get(db)!.first.activity.size, 0);
});

ifAllowed.test("a sleeping session shows its wait, and a deadlock and a spill are counted", async () => {
  const clock = new ManualClock();
  await using db = await Engine.open(undefined, { clock, version: 17 });
  await using other = db.session();
  const slept = other.query("select pg_sleep(1)");
  await untilWaiting(db, 1);
  const waits = `select type, name from pg_stat_activity
    join pg_wait_events on (type, name) = (wait_event_type, wait_event) where state = 'active'`;
  assertEquals(await valuesOf(db, waits), ["Timeout", "PgSleep"]);
  await clock.advance(1_000);
  await slept;

  await db.query("select pg_advisory_lock(1)");
  await other.query("select pg_advisory_lock(2)");
  const locking = [[db, 2], [other, 1]] as const;
  const ended = Promise.all(
    locking.map(([session, key]) =>
      session.query(`select pg_advisory_lock(${key})`).catch(() => session.query("discard all"))
    ),
  );
  await untilWaiting(db, 2);
  await clock.advance(1_000);
  await ended;

  await db.query("set work_mem = 64; select from generate_series(1, 5000) n order by -n");
  const counts = "select deadlocks::int, temp_files > 0 f, temp_bytes > 0 b from pg_stat_database";
  assertEquals(await valuesOf(db, `${counts} where datname = current_database()`), [1, true, true]);
});
