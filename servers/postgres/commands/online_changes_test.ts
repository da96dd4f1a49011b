import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { assertFails, engineWith, untilBlocked, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../engine.ts";

Deno.test("a transaction that began before ADD VALUE keeps an index in the order of the labels", async () => {
  await using db = await engineWith(
    "create type e as enum ('a', 'z'); create table t (v e); create index on t (v); insert into t values ('a'), ('z')",
  );
  const early = db.session();
  await early.query("begin; insert into t values ('a'), ('z')");
  await db.query("alter type e add value 'm' before 'z'");
  await db.query("insert into t values ('m'), ('m'), ('m')");
  await early.query("commit");
  await db.query("set enable_seqscan = off; set enable_sort = off");
  assertEquals((await valuesOf(db, "select v from t order by v")).join(""), "aammmzz");
  assertEquals(await valuesOf(db, "select count(*) from t where v = 'a'"), [2]);
});

Deno.test("REFRESH CONCURRENTLY leaves older snapshots their rows", async () => {
  await using db = await engineWith(
    `create table t as select 1 n; create materialized view v as table t;
    create unique index on v (n); insert into t values (2)`,
  );
  const reader = db.session();
  await reader.query("begin isolation level repeatable read; table v");
  await db.query("refresh materialized view concurrently v");
  assertEquals(await valuesOf(reader, "table v"), [1]);
  assertEquals(await valuesOf(db, "table v"), [1, 2]);
});

for (
  const statement of [
    "create index concurrently on p1 (id)",
    "drop index concurrently i",
    "reindex index concurrently i",
    "alter table p detach partition p1 concurrently",
  ]
) {
  Deno.test(`${statement} waits for an open writer, and holds up no other`, async () => {
    await using db = await engineWith(`create table p (id int) partition by list (id);
      create table p1 partition of p for values in (1); create index i on p1 (id)`);
    const writer = db.session();
    await writer.query("begin; insert into p values (1)");
    const change = db.session().query(statement);
    await untilBlocked(db);
    await db.query("set lock_timeout = '1ms'; insert into p1 values (1)");
    await writer.query("commit");
    await change;
    assertEquals(await valuesOf(db, "select count(*) from p1 where id = 1"), [2]);
  });
}

Deno.test("DELETE FROM pg_enum refuses a label that is in use", async () => {
  await using db = await engineWith(
    "create type e as enum ('a', 'b', 'c'); create table t (v e default 'b'); insert into t values ('a')",
  );
  const remove = (label: string) => db.query("delete from pg_enum where enumlabel = $1", [label]);
  for (const label of ["a", "b"]) await assertFails(remove(label), "2BP01");
  assertEquals((await remove("c")).rowCount, 1);
  await assertFails(db.query("update pg_constraint set conrelid = 0"), "0A000");
});

Deno.test("a session can take the snapshot that another has exported", async () => {
  await using db = await engineWith("create table t as select 1 n");
  const [first, second] = [db.session(), db.session()];
  const [name] = await valuesOf(
    first,
    "begin isolation level repeatable read; select pg_export_snapshot()",
  );
  await db.query("insert into t values (2)");
  const take = `begin isolation level repeatable read; set transaction snapshot '${name}'`;
  assertEquals(await valuesOf(second, `${take}; table t`), [1]);
  for (const session of [first, second]) await session.query("commit");
  await assertFails(second.query(take), "22023");
});

Deno.test("EXPLAIN VERBOSE names the columns of the result", async () => {
  await using db = await engineWith("create table t (a int, b int)");
  assertEquals((await valuesOf(db, "explain (verbose, costs off) table t"))[1], "  Output: a, b");
});

ifAllowed.test("statistics, publications and event triggers survive a restart", async () => {
  const path = await Deno.makeTempDir();
  try {
    {
      await using db = await Engine.open(path);
      await db.query(`create table t (a int, b int); create statistics s on a, (b + 1) from t;
        create publication p for table t where (a > 0);
        create function f() returns event_trigger language plpgsql as 'begin raise exception ''no''; end';
        create event trigger e on sql_drop execute function f()`);
    }
    await using db = await Engine.open(path);
    assertEquals(
      await valuesOf(
        db,
        "select pg_get_statisticsobjdef(oid), rowfilter from pg_statistic_ext, pg_publication_tables",
      ),
      ["CREATE STATISTICS public.s ON a, (b + 1) FROM t", "(a > 0)"],
    );
    await assertFails(db.query("drop table t"), "P0001");
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});

Deno.test("ADD COLUMN keeps the stored rows unless each needs its own value", async () => {
  await using db = await engineWith(
    "create type e as enum ('a'); create table t as select generate_series(1, 3) id",
  );
  const versions = () => valuesOf(db, "select xmin::text from t");
  const before = await versions();
  await db.query(`alter table t add a int, add b numeric not null default 1.50, add c e default 'a',
    add d timestamptz default now(), add j jsonb default '{"k": 1}'`);
  assertEquals(await versions(), before);
  await assertFails(db.query("alter table t add n int not null"), "23502");
  await assertFails(db.query("alter table t add n int default 0 check (n > 0)"), "23514");
  await assertFails(db.query("alter table t add n int default 0 unique"), "23505");
  await db.query(
    "alter type e rename value 'a' to 'z'; alter table t add r float8 default random()",
  );
  assertEquals(
    await valuesOf(db, "select a, b::text, c, j, count(distinct r) from t group by a, b, c, d, j"),
    [null, "1.50", "z", { k: 1 }, 3],
  );
});

Deno.test("every reader of a row sees the columns that were added after it", async () => {
  await using db = await engineWith(
    `create table p (id int primary key, r int4range, exclude using gist (r with &&));
    create table c (id int); insert into p values (1, '[1,2)'), (2, '[2,3)'), (3, '[3,4)');
    insert into c values (1)`,
  );
  for (const value of [5, 6]) {
    const sql = `begin; alter table p add v int default ${value}; select sum(v) from p`;
    assertEquals(await valuesOf(db, sql), [3 * value]);
    await db.query("rollback");
  }
  await db.query(`alter table p add v int default 7; alter table p alter v drop default;
    alter table c add p int default 3 references p on delete cascade; create index on p (v)`);
  const cases: [string, unknown[]][] = [
    ["select v from p where id = 1", [7]],
    ["select count(*) from p where v = 7", [3]],
    ["insert into p values (1) on conflict (id) do update set v = p.v + 1 returning v", [8]],
    ["insert into p values (9, '[2,3)') on conflict do nothing returning v", []],
    ["update p set r = null where id + 0 = 2 returning v", [7]],
    ["delete from p where id = 3 returning v", [7]],
    ["table c", []],
    ["select id from p where v = 7", [2]],
  ];
  for (const [sql, expected] of cases) assertEquals(await valuesOf(db, sql), expected, sql);
});

const MANY_ROWS =
  "create table t as select i id, i * 7919 % 20011 k from generate_series(1, 20000) i";
/** Takes long enough for several turns of the event loop on any machine. */
const SLOW_KEY = "(k + length(md5(repeat(id::text, 50))))";

/** Resolves once a statement holds its locks on `t`, without having ended. */
async function untilBuilding(db: Engine, mode: string): Promise<void> {
  const held = "select count(*) from pg_locks where relation = 't'::regclass and mode = $1";
  for (let tries = 0; tries < 1000; tries++) {
    if ((await valuesOf(db, held, mode))[0] !== 0) return;
  }
  throw new Error("The build has not let another session run");
}

Deno.test("CREATE INDEX lets readers run, makes writers wait, and can be canceled", async () => {
  await using db = await engineWith(MANY_ROWS);
  const build = db.session().query(`create index on t (${SLOW_KEY})`);
  await untilBuilding(db, "ShareLock");
  await db.query("insert into t values (0, -32)");
  await build;
  assertEquals(await valuesOf(db, `select id from t where ${SLOW_KEY} = 0`), [0]);
  const canceled = assertFails(db.session().query("reindex table t"), "57014");
  await valuesOf(db, "select pg_cancel_backend(pid) from pg_locks where mode = 'ShareLock'");
  await canceled;
});

Deno.test("CREATE INDEX CONCURRENTLY includes what is written while it runs", async () => {
  await using db = await engineWith(MANY_ROWS);
  const create = `create unique index concurrently on t (${SLOW_KEY})`;
  const failed = assertFails(db.session().query(create), "23505");
  await untilBuilding(db, "ShareUpdateExclusiveLock");
  await db.query("insert into t values (0, 7919)");
  await failed;
  await db.query("delete from t where id = 0");
  const build = db.session().query(create), late = db.session();
  await untilBuilding(db, "ShareUpdateExclusiveLock");
  await late.query("begin; update t set k = -k where id < 100; insert into t values (0, 0)");
  await db.query(
    "delete from t where id between 100 and 200; update t set id = -id where id > 19900",
  );
  await untilBlocked(db);
  await db.query("insert into t values (-1, -1)");
  await late.query("commit");
  await build;
  const query = `select id from t order by ${SLOW_KEY}`;
  const indexed = await valuesOf(db, `set enable_sort = off; ${query}`);
  assertEquals(indexed, await valuesOf(db, `set enable_indexscan = off; ${query}`));
  assertEquals(indexed.length, 19_901);
});

ifAllowed.test("text search configurations and the members of extensions survive a restart", async () => {
  const path = await Deno.makeTempDir();
  try {
    {
      await using db = await Engine.open(path);
      await db.query(`create extension unaccent; create extension pg_stat_statements;
        create text search configuration c (copy = simple);
        alter text search configuration c alter mapping for word with unaccent, simple;
        create view v as select to_tsvector('c', 'Été')::text`);
    }
    await using db = await Engine.open(path);
    assertEquals(await valuesOf(db, "table v"), ["'ete':1"]);
    assertEquals(await valuesOf(db, "select query from pg_stat_statements"), ["table v"]);
    await assertFails(db.query("drop text search dictionary unaccent"), "2BP01");
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});

Deno.test("EXPLAIN locks the tables of its statement", async () => {
  await using db = await engineWith("create table t (a int); set lock_timeout = 1");
  await db.session().query("begin; explain table t");
  await assertFails(db.query("drop table t"), "55P03");
});

Deno.test("a foreign key finds its partitioned parent in the latest snapshot", async () => {
  await using db = await engineWith(`create table p (a int primary key) partition by list (a);
    create table p1 partition of p default; create table c (a int references p)`);
  await db.query("begin isolation level repeatable read; table p");
  await db.session().query("insert into p values (1)");
  assertEquals(await valuesOf(db, "insert into c values (1) returning a"), [1]);
});

Deno.test("CREATE INDEX computes a constant condition for an empty table", async () => {
  await using db = await engineWith("create table t (a int)");
  await assertFails(db.query("create index on t (a) where 1 / 0 = 1"), "22012");
});
