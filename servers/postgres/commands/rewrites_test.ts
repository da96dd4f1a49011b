import { assertEquals, assertNotStrictEquals, assertStrictEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { assertFails, engineWith, valuesOf } from "../_test_helpers.ts";
import { clusters, type Engine } from "../engine.ts";
import { heapOf, treeOf } from "../storage/versions.ts";

async function heapOfTable(db: Engine): Promise<unknown> {
  const [oid] = await valuesOf(db, "select 't'::regclass::oid::int");
  return treeOf(clusters.get(db)!.first.forest, heapOf(oid as number));
}

Deno.test("adding a column with a constant, or dropping one, leaves the rows as they are", async () => {
  await using db = await engineWith(`create type mood as enum ('ok', 'sad');
    create type pair as (m mood, n int); create domain plain as text; create domain positive as int check (value > 0);
    create table t (id int primary key, gone text[]); insert into t values (1, '{a}')`);
  const heap = await heapOfTable(db);
  await db.query(`alter table t add a int, add b text not null default 'b', add c plain default 'c',
    add d mood[] default '{ok}', add e pair default '(ok,1)'; alter table t drop gone, drop a`);
  assertStrictEquals(await heapOfTable(db), heap);
  assertEquals(await valuesOf(db, "select t::text from t"), ['(1,b,c,{ok},"(ok,1)")']);

  await assertFails(db.query("alter table t add f positive default 0"), "23514");
  await db.query("alter type mood rename value 'ok' to 'fine'; alter type pair drop attribute n");
  assertEquals(await valuesOf(db, "select t::text from t"), ['(1,b,c,{fine},"(fine)")']);
});

Deno.test("an older snapshot can read a table that has lost a column, and VACUUM FULL frees its values", async () => {
  await using db = await engineWith("create table t as select 1 id, repeat('x', 99999) gone");
  const reader = db.session(), size = "select pg_relation_size('t') > 99999";
  await reader.query("begin isolation level repeatable read; select 1");
  await db.query("alter table t drop gone");
  assertEquals(await valuesOf(reader, "table t"), [1]);
  await reader.query("commit");

  const heap = await heapOfTable(db);
  assertEquals(await valuesOf(db, size), [true]);
  await db.query("vacuum full t");
  assertNotStrictEquals(await heapOfTable(db), heap);
  assertEquals(await valuesOf(db, size), [false]);
});

Deno.test("other sessions run during a rewrite, but cannot change a child that it has yet to reach", async () => {
  await using db = await engineWith(`create table t (n int); create table child () inherits (t);
    insert into t select generate_series(1, 10000); insert into child values (0)`);
  const session = db.session(), [pid] = await valuesOf(session, "select pg_backend_pid()");
  // It would run for long, unless another session gets the chance to cancel it.
  const rewrite = assertFails(
    session.query("alter table t alter n type text using length(md5(repeat(n::text, 9999)))"),
    "57014",
  );

  const locks = `select from pg_locks where relation = 'child'::regclass and pid = ${pid}`;
  await until(async () => (await db.query(locks)).rowCount > 0);
  await db.query(`select pg_cancel_backend(${pid})`);
  await rewrite;
  assertEquals(await valuesOf(db, "select sum(n)::int from t"), [50_005_000]);
});
