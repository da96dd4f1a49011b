import { assert, assertEquals } from "@std/assert";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../engine.ts";
import { fingerprint, StatementStatistics } from "./statement_statistics.ts";

Deno.test("pg_stat_statements counts the calls and rows of statements that differ in constants", async () => {
  await using db = await Engine.open();
  await db.query(`create extension pg_stat_statements; create table t (a int, b text);
    create function f() returns bigint language sql as 'select count(*) from t'`);
  await db.query("select pg_stat_statements_reset()");
  await db.query("insert into t values (1, 'a'); INSERT  INTO t VALUES (-2, null)");
  await db.query("select a from t where a < $1 and b is not null order by 1 limit 5", [9]);
  await db.query("prepare p as select f(); execute p; execute p");
  await assertFails(db.query("select 1 / 0"), "22012");
  await Array.fromAsync(db.stream("select generate_series(1, 5000)"));
  assertEquals(
    await valuesOf(db, "select query, calls::int, rows::int from pg_stat_statements order by 1"),
    [
      ["insert into t values ($1, $2)", 2, 2],
      ["prepare p as select f()", 2, 2],
      ["select a from t where a < $1 and b is not null order by 1 limit $2", 1, 1],
      ["select generate_series($1, $2)", 1, 5000],
      ["select pg_stat_statements_reset()", 1, 1],
    ].flat(),
  );
  assertEquals(await valuesOf(db, "select dealloc::int from pg_stat_statements_info"), [0]);
  await assertFails(db.query("drop view pg_stat_statements"), "2BP01");
  await db.query("drop extension pg_stat_statements");
  await assertFails(db.query("table pg_stat_statements"), "42P01");
});

Deno.test("pg_stat_statements hides passwords, and the statements of other roles", async () => {
  await using db = await Engine.open();
  await db.query("create extension pg_stat_statements; create role r password 'secret'");
  const texts = () => valuesOf(db, "select query from pg_stat_statements limit 1");
  assertEquals(await texts(), ["create role r password $1"]);
  await db.query("set role r");
  assertEquals(await texts(), ["<insufficient privilege>"]);
  await assertFails(db.query("select pg_stat_statements_reset()"), "42501");
});

Deno.test("`StatementStatistics` sums up times, and drops the least used entries", () => {
  const statistics = new StatementStatistics(0), statement = fingerprint("select 1", true);
  const [entry] = [2, 4, 9].map((elapsedMs) => statistics.record(statement, 10, 1, elapsedMs));
  assertEquals([entry!.totalMs, entry!.minMs, entry!.maxMs, entry!.squaredMs], [15, 2, 9, 26]);
  for (let role = 11; role <= 5010; role++) statistics.record(statement, role, 0, 0);
  assertEquals([statistics.entries.size, statistics.evictions], [4751, 1]);
  assert([...statistics.entries.values()].includes(entry!));
});

Deno.test("a role may reset the statistics of statements once it is granted that", async () => {
  await using db = await Engine.open();
  await db.query("create extension pg_stat_statements; create role app");
  const reset = "set role app; select pg_stat_statements_reset(); reset role";
  await assertFails(db.query(reset), "42501");

  await db.query(
    "grant execute on function pg_stat_statements_reset to app; select 4242 as marked",
  );
  await db.query(reset);
  const marked = "select count(*)::int as n from pg_stat_statements where query like '%as marked'";
  assertEquals((await db.query(marked)).rows, [{ n: 0 }]);
});
