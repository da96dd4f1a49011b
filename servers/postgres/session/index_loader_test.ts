import { assertEquals, assertMatch } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { unpackFixture } from "../../../_internal/testing/store/fixtures.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

const DAY =
  `create function day(timestamptz) returns date language sql immutable as 'select $1::date';
  create table t (id int, ts timestamptz)`;
const IN_TOKYO = "set timezone = 'Asia/Tokyo'";
const TWO_DAYS =
  `${IN_TOKYO}; insert into t values (1, '2024-01-01 23:00'), (2, '2024-01-02 01:00')`;
const SECOND_DAY = "select id from t where day(ts) = '2024-01-02'";

async function write(path: string, sql: string): Promise<void> {
  const db = await Engine.open(path);
  await db.query(sql).finally(() => db.close());
}

async function openLogging(path: string): Promise<Engine & { messages: string[] }> {
  const messages: string[] = [];
  const db = await Engine.open(path, { log: ({ message }) => messages.push(message) });
  return Object.assign(db, { messages });
}

async function usesIndex(db: Engine, query: string): Promise<boolean> {
  return (await valuesOf(db, `explain ${query}`)).join().includes("Index");
}

type FolderTest = (path: string) => Promise<void>;

/** Runs a test on a folder from before format 4, which stored no keys of indexes. */
function storedTest(name: string, fixture: string, run: FolderTest): void {
  ifAllowed.test(`${name}, in a folder without stored keys`, async () => {
    using folder = temporaryFolder();
    const file = `../testdata/folders/indexes/format_1_0.1.0-build.2_${fixture}.json.gz`;
    unpackFixture(new URL(file, import.meta.url), folder.path);
    await run(folder.path);
  });
}

/** Runs it also on a folder in which this version has run the statements that made the fixture. */
function bothTest(name: string, fixture: string, sql: string, run: FolderTest): void {
  storedTest(name, fixture, run);
  ifAllowed.test(name, async () => {
    using folder = temporaryFolder();
    await write(folder.path, sql);
    await run(folder.path);
  });
}

bothTest(
  "an index whose function relies on the search path opens",
  "search_path",
  `create schema app; set search_path = app;
  create function norm(text) returns text language sql immutable as 'select lower($1)';
  create function slug(text) returns text language sql immutable as 'select norm($1)';
  create table t (s text); insert into t values ('A'); create unique index on t (slug(s))`,
  async (path) => {
    await using db = await openLogging(path);
    const query = "select s from t where slug(s) = 'a'";
    assertEquals(await valuesOf(db, `set search_path = app; ${query}`), ["A"]);
    await assertFails(db.query("insert into t values ('a')"), "23505");
    assertEquals([await usesIndex(db, query), db.messages], [true, []]);
  },
);

for (const kind of ["index", "unique index"]) {
  bothTest(
    `rows of another time zone are found after opening a plain or unique index (${kind})`,
    kind.replace(" ", "_"),
    `${DAY}; create ${kind} on t (day(ts)); ${TWO_DAYS}`,
    async (path) => {
      await using db = await Engine.open(path);
      assertEquals(await valuesOf(db, `${IN_TOKYO}; ${SECOND_DAY}`), [2]);
      const insert = db.query("insert into t values (3, '2024-01-02 12:00')");
      await (kind === "index" ? insert : assertFails(insert, "23505"));
      await db.query("reset timezone; delete from t where id > 1");
      assertEquals(await valuesOf(db, `${IN_TOKYO}; ${SECOND_DAY}`), []);
    },
  );
}

bothTest(
  "an index function finds rows through indexes that were made after its own",
  "later_indexes",
  `create table names (id int, name text); insert into names values (1, 'Ada');
  create function same(int) returns int language sql immutable as 'select $1';
  create function name_of(int) returns text language sql immutable as 'select name from names where id = $1';
  create function alias_of(int) returns text language sql immutable as 'select name from names where same(id) = $1';
  create table t as select 1 id; create index on t (name_of(id)); create index on t (alias_of(id));
  alter table names add primary key (id); create index on names (same(id))`,
  async (path) => {
    await using db = await Engine.open(path);
    assertEquals(await valuesOf(db, "select id from t where name_of(id) = 'Ada'"), [1]);
    assertEquals(await valuesOf(db, "select id from t where alias_of(id) = 'Ada'"), [1]);
  },
);

bothTest(
  "an index whose predicate was written with the day first opens",
  "day_first",
  `set datestyle = 'ISO, DMY'; create table t as select date '2025-01-01' d;
  create unique index on t (d) where d <@ '[25/12/2024,)'::daterange`,
  async (path) => {
    await using db = await Engine.open(path);
    await db.query("insert into t values ('2024-12-24'), ('2024-12-24')");
    await assertFails(db.query("insert into t values ('2025-01-01')"), "23505");
  },
);

bothTest(
  "a table can be read and emptied although its indexes can no longer be computed",
  "failing",
  `create type mood as enum (); create table t (id int, type regtype); insert into t values (1, 'mood');
  create function f(int) returns int language sql immutable as 'select $1';
  create index on t (f(id)); create index on t (id) where type = 'mood'::regtype;
  create or replace function f(int) returns int language sql immutable as 'select $1 / 0';
  alter type mood rename to feeling`,
  async (path) => {
    await using db = await Engine.open(path);
    assertEquals(await valuesOf(db, "select id from t where id = 1"), [1]);
    assertEquals(await valuesOf(db, "select count(indexdef) from pg_indexes"), [2]);
    assertEquals(await valuesOf(db, "delete from t returning id"), [1]);
    await db.query("drop index t_f_idx, t_id_idx");
  },
);

// A unique index on `day(ts)`, and the rows of `TWO_DAYS`, which have the same key in UTC.
storedTest(
  "an index that cannot be built is named and unused until REINDEX",
  "unbuildable",
  async (path) => {
    {
      await using db = await openLogging(path);
      assertMatch(db.messages.join(), /index public.t_day_idx of table public.t .* not be built/);
      assertEquals(await valuesOf(db, "select indisvalid from pg_index"), [false]);
      assertEquals(await usesIndex(db, SECOND_DAY), false);
      await db.query(`${IN_TOKYO}; ${db.messages[0]!.split("run: ")[1]}`);
      assertEquals(await usesIndex(db, SECOND_DAY), true);
    }
    await using db = await openLogging(path);
    assertEquals([await valuesOf(db, `${IN_TOKYO}; ${SECOND_DAY}`), db.messages], [[2], []]);
  },
);

// A plain index on `day(ts)`, and the rows of `TWO_DAYS`, in a database whose zone is Tokyo's.
storedTest(
  "an index serves the sessions that have the settings under which it was built",
  "database_zone",
  async (path) => {
    await using db = await openLogging(path);
    assertMatch(db.messages.join(), /only by sessions with timezone = 'Asia\/Tokyo'/);
    await db.query("set timezone = 'UTC'");
    assertEquals(await usesIndex(db, SECOND_DAY), false);
    assertEquals(await valuesOf(db, `${IN_TOKYO}; ${SECOND_DAY}`), [2]);
    assertEquals(await usesIndex(db, SECOND_DAY), true);
  },
);

ifAllowed.test("the keys of indexes last through changes, REINDEX, TRUNCATE and backups", async () => {
  using folder = temporaryFolder();
  const [data, backup] = [join(folder.path, "data"), join(folder.path, "backup")];
  await write(
    data,
    `${DAY}; create unique index on t (day(ts)); create index on t (id) where day(ts) = '2024-01-02'`,
  );
  const changes = [
    TWO_DAYS,
    "reindex table t",
    `truncate t; ${TWO_DAYS}`,
    "update t set id = id",
    "alter table t add later int default 1",
    "delete from t where id = 1; reindex table t",
  ];
  for (const change of changes) {
    await write(data, `${IN_TOKYO}; ${change}`);
    await using db = await openLogging(data);
    const found = await valuesOf(
      db,
      `${IN_TOKYO}; ${SECOND_DAY} union all ${SECOND_DAY} and id = 2`,
    );
    assertEquals([found, await usesIndex(db, SECOND_DAY), db.messages], [[2, 2], true, []], change);
    if (change !== TWO_DAYS) continue;
    await using fork = db.fork();
    await fork.backup(backup);
  }
  await using copy = await openLogging(backup);
  assertEquals([await valuesOf(copy, `${IN_TOKYO}; ${SECOND_DAY}`), copy.messages], [[2], []]);
});

// Indexes on `s` and `upper(s)`, and two rows with 3,200 and 12,800 characters.
storedTest(
  "index entries above the limit of PostgreSQL open, and can be read and deleted",
  "long_entries",
  async (path) => {
    const lookUp = "select id from k where s = (select s from k where id = 2)";
    for (let opening = 0; opening < 2; opening++) {
      await using db = await openLogging(path);
      assertEquals(db.messages, []);
      await db.query("set enable_seqscan = off");
      assertEquals([await valuesOf(db, lookUp), await usesIndex(db, lookUp)], [[2], true]);
      await db.query("insert into k values (3, $1)", [`short ${opening}`]);
      await assertFails(db.query("insert into k select 4, s || 'x' from k where id = 1"), "54000");
      await assertFails(db.query("reindex table k"), "54000");
    }
    await using db = await Engine.open(path);
    await db.query("delete from k where id < 3; reindex table k");
    assertEquals(await valuesOf(db, "select s from k order by s"), ["short 0", "short 1"]);
  },
);
