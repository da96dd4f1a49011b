// Slow: it opens a store again after each of many faults.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { until } from "../../../_internal/testing/until.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { MemoryFileSystem } from "../../../kv/mod.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { clusters } from "../engine.ts";
import { Engine, type EngineOptions, SqlError } from "../mod.ts";
import { openOn } from "../session/_test_folders.ts";
import { CHANGES } from "../state/change_log.ts";
import { treeOf } from "../storage/versions.ts";

const LOGICAL: EngineOptions = { settings: { wal_level: "logical" } };
const TABLE = "create table t (id int primary key, s text)";
const SLOT = "select pg_create_logical_replication_slot('s', 'test_decoding')";
const NAMES = "select slot_name from pg_replication_slots";

/** The ids of the rows that the slot has changes of. */
async function changedIds(db: Engine, verb: "peek" | "get" = "peek"): Promise<unknown[]> {
  return await valuesOf(
    db,
    `select substring(data from 'id.integer.:(\\d+)')::int
    from pg_logical_slot_${verb}_changes('s', null, null) where data like 'table%'`,
  );
}

async function withSlot(opening: Promise<Engine>): Promise<Engine> {
  const db = await opening;
  await db.query(TABLE);
  await db.query(SLOT);
  return db;
}

function loggedChanges(db: Engine): number {
  return treeOf(clusters.get(db)!.first.forest, CHANGES)?.size ?? 0;
}

Deno.test("slots need wal_level = logical", async () => {
  await using db = await Engine.open();
  await assertRejects(
    () => db.query(SLOT),
    SqlError,
    "logical decoding requires wal_level >= logical",
  );
});

async function checkPowerCuts(seed: number): Promise<void> {
  const files = new MemoryFileSystem();
  const random = randomIntegers(seed);
  /** For each number of operations on files, what had been acknowledged by then. */
  const marks: { operations: number; last: number; consumed: number }[] = [];
  {
    await using db = await withSlot(openOn(files, LOGICAL));
    for (let last = 0, consumed = 0; marks.length < 40;) {
      marks.push({ operations: files.changes, last, consumed });
      if (random(4) === 0) consumed += (await changedIds(db, "get")).length;
      const range = [last + 1, last += random(5) === 0 ? 150 : 2];
      await db.query("insert into t select generate_series($1::int, $2), repeat('x', 500)", range);
    }
  }

  for (let round = 0; round < (IS_SOAK ? 25 : 5); round++) {
    const cut = marks[0]!.operations + random(files.changes - marks[0]!.operations);
    const { last, consumed } = marks.findLast(({ operations }) => operations <= cut)!;
    await using db = await openOn(files.crash(random, cut), LOGICAL);
    const rows = await valuesOf(db, "select id from t order by id");
    const ids = await changedIds(db);
    assert(rows.length >= last && ids.length <= rows.length - consumed, `cut ${cut}`);
    assertEquals(ids, rows.slice(rows.length - ids.length), `cut ${cut}`);
    const next = marks.find(({ operations }) => operations > cut);
    if (next) assert(ids.length >= rows.length - next.consumed, `cut ${cut}`);
  }
}

Deno.test("after a power cut at any moment, a slot has the changes of exactly the rows that are there (seeded)", async () => {
  for (const seed of drawSeeds(1)) await checkPowerCuts(seed);
});

Deno.test("a slot misses nothing while its folder is open without wal_level = logical", async () => {
  const files = new MemoryFileSystem({ record: false });
  {
    await using db = await openOn(files, LOGICAL);
    await db.query(TABLE);
    await db.query(SLOT);
  }
  {
    await using db = await openOn(files);
    await db.query("insert into t values (1)");
    await assertFails(changedIds(db), "55000");
  }
  await using db = await openOn(files, LOGICAL);
  assertEquals(await changedIds(db), [1]);
});

Deno.test("a slot that retains too much is lost, says so after a restart, and frees its changes", async () => {
  const files = new MemoryFileSystem({ record: false });
  const options = { settings: { wal_level: "logical", max_slot_wal_keep_size: "1MB" } };
  const status = (db: Engine) =>
    valuesOf(db, "select wal_status, sign(safe_wal_size)::int from pg_replication_slots");
  {
    await using db = await withSlot(openOn(files, options));
    const insert = "insert into t select generate_series($1::int, $1 + 599), repeat('x', 1000)";
    await db.query(insert, [0]);
    assertEquals(await status(db), ["reserved", 1]);
    await db.query(insert, [600]);
    assertEquals(await status(db), ["unreserved", -1]);
    await db.query("delete from t where id = 1");
    await until(() => loggedChanges(db) === 0);
  }
  await using db = await openOn(files, options);
  assertEquals(await status(db), ["lost", null]);
  await assertRejects(
    () => changedIds(db),
    SqlError,
    'can no longer get changes from replication slot "s"',
  );
  await db.query("select pg_drop_replication_slot('s')");
  await db.query(SLOT);
});

Deno.test("in memory, an idle slot is lost before it fills the database", async () => {
  await using db = await withSlot(
    Engine.open(undefined, { ...LOGICAL, maxDatabaseBytes: 2 ** 20 }),
  );
  await db.query("insert into t values (1)");
  for (let i = 0; i < 300; i++) await db.query("update t set s = repeat($1, 10000)", [i % 10]);
  assertEquals(await valuesOf(db, "select wal_status from pg_replication_slots"), ["lost"]);
});

Deno.test("changes go once the slowest slot has confirmed them, and large results are whole", async () => {
  await using db = await withSlot(Engine.open(undefined, LOGICAL));
  await db.query("select pg_copy_logical_replication_slot('s', 'slow')");
  await db.query("insert into t select generate_series(1, 5000), repeat('x', 200)");
  assertEquals(await changedIds(db, "get"), Array.from({ length: 5000 }, (_, i) => i + 1));
  assertEquals(loggedChanges(db), 5000);
  await db.query("select pg_replication_slot_advance('slow', pg_current_wal_lsn())");
  await until(() => loggedChanges(db) === 0);
});

Deno.test("the changes of a transaction that outlasts the last slot are freed", async () => {
  await using db = await withSlot(Engine.open(undefined, LOGICAL));
  await db.transaction(async (transaction) => {
    await transaction.query("insert into t values (1)");
    await db.query("select pg_drop_replication_slot('s')");
  });
  await until(() => loggedChanges(db) === 0);
});

Deno.test("a prepared transaction arrives at its commit", async () => {
  const settings = { wal_level: "logical", max_prepared_transactions: 1 };
  await using db = await withSlot(Engine.open(undefined, { settings }));
  await db.query("begin; insert into t values (1); prepare transaction 'p'");
  await db.query("insert into t values (2)");
  await db.query("commit prepared 'p'");
  assertEquals(await changedIds(db), [2, 1]);
});

Deno.test("a fork has its own copy of a slot, and a database from a template has none", async () => {
  await using db = await withSlot(Engine.open(undefined, LOGICAL));
  await db.query("insert into t values (1)");
  await using fork = db.fork();
  await fork.query("insert into t values (2)");
  assertEquals([await changedIds(fork, "get"), await changedIds(db)], [[1, 2], [1]]);

  await db.query("create database other template postgres");
  await using other = db.session({ database: "other" });
  assertEquals(await valuesOf(other, NAMES), ["s"]);
  await assertFails(other.query("select pg_logical_slot_peek_changes('s', null, null)"), "55000");
  await other.query("select pg_create_logical_replication_slot('theirs', 'pgoutput')");
  await db.query("drop database other (force)");
  assertEquals(await valuesOf(db, NAMES), ["s"]);
});

ifAllowed.test("neither a backup nor a repaired folder has slots", async () => {
  using folder = temporaryFolder();
  const [data, backup] = [`${folder.path}/data`, `${folder.path}/backup`];
  {
    await using db = await withSlot(Engine.open(data, LOGICAL));
    await db.query("insert into t values (1)");
    await db.backup(backup);
  }
  assertEquals(
    (await Engine.repair(data))[0],
    "dropped the replication slots; their clients must copy the tables again",
  );
  for (const path of [data, backup]) {
    await using db = await Engine.open(path, LOGICAL);
    assertEquals([await valuesOf(db, NAMES), await valuesOf(db, "select id from t")], [[], [1]]);
  }
});
