// Slow: it needs a lot of data.
import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { assertFails, engineWith, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

const ENDLESS = "generate_series(1, 1e15::int8)";
const SPIN =
  "language plpgsql as 'begin loop begin null; exception when others then end; end loop; end'";

Deno.test("an endless statement lets timers and sessions run, and stops when it is canceled", async () => {
  await using db = await engineWith(`create table t as select generate_series(1, 300) n;
    create function spin() returns int ${SPIN}; create function spin_trigger() returns trigger ${SPIN};
    create trigger b before insert on t for each row execute function spin_trigger();
    create constraint trigger d after delete on t initially deferred for each row execute function spin_trigger()`);
  await using session = db.session();
  for (
    const sql of [
      "select count(*) from t a, t b, t c, t d, t e",
      `select from t where exists (select from ${ENDLESS} g where g < -n)`,
      `select * from ${ENDLESS} order by 1 limit 1`,
      "with recursive r as (select 1 union all table r) select count(*) from r",
      `create table u as select count(*) from ${ENDLESS}`,
      `do ${SPIN.replace(" as", "")}`,
      "update t set n = spin()",
      "insert into t values (1)",
      "delete from t",
    ]
  ) {
    const controller = new AbortController();
    const stopped = assertFails(session.query(sql, [], { signal: controller.signal }), "57014");
    while ((await db.query("select from pg_stat_activity where query = $1", [sql])).rowCount === 0);
    await new Promise((resolve) => setTimeout(resolve));
    controller.abort();
    await stopped;
    await assertFails(session.query(`set statement_timeout = 5; ${sql}`), "57014");
    assertEquals(await valuesOf(session, "select sum(n) from t"), [45_150]);
  }
  await Promise.all([assertFails(session.query("select spin()"), "08003"), session.close()]);
});

Deno.test("streams and cursors compute only the rows that are read, from their snapshot", async () => {
  await using db = await engineWith("create table t as select generate_series(1, 3000) n");
  await using session = db.session();
  for await (const { g } of session.stream(`select * from ${ENDLESS} g`)) if (g === 2500) break;
  await session.query(`begin; declare c cursor for select * from ${ENDLESS}; move 5 in c`);
  assertEquals(await valuesOf(session, "fetch backward 2 from c"), [4, 3]);
  await session.query("declare f no scroll cursor for table t; fetch 2 from f; delete from t");
  assertEquals(await valuesOf(session, "fetch 2 from f"), [3, 4]);
  await session.query("rollback");
  const rows = session.stream("table t");
  await rows.next();
  await assertFails(session.query("select 1"), "55006");
  await db.query("delete from t");
  assertEquals((await Array.fromAsync(rows)).length, 2999);
  await assertFails(
    Array.fromAsync(session.stream(`select 1 / (g - 1500) from ${ENDLESS} g`)),
    "22012",
  );
  await session.query("drop table t");
});

ifAllowed.test("what passes work_mem goes to disk, and the results stay the same", async () => {
  await using db = await engineWith(`create table t as
    select n, nullif(n * 7 % 601, 5) k, md5(n::text) s
    from generate_series(1, 1200) n; alter table t add primary key (n), add p point default '(1,2)'`);
  const values =
    `row(n / 7.0, 2::int8 << 60, '-0'::float8, 'NaN'::numeric, '\\x00ff'::bytea, '[2:3]={1,null}'::int[],
    '{"a": [1.0, null]}'::jsonb, interval '1 day', 'infinity'::date, '::1'::inet, 'é😀')`;
  for (
    const sql of [
      `select ${values} from t order by k desc, n`,
      "select k, array_agg(n), count(*) filter (where n > 9) from t group by k order by 1",
      "select k, n % 2, sum(n) from t group by cube (1, 2) order by 1, 2, 3",
      "select count(*), sum(k) from (select k, s from t union select n, s from t) u",
      "select sum(k) from (select k, s from t except all select k, s from t where n % 3 = 0) u",
      "select count(a.s), max(b.s) from t a full join t b on a.n = b.k",
      "select count(a.s), max(b.s) from t a left join t b on a.k = b.k",
      "select t.n, t.p, count(*) from t, generate_series(1, 2) group by t.n order by 1",
      "with w as (table t) select max(s), (select min(s) from w) from w",
    ]
  ) {
    const expected = await valuesOf(db, sql), small = "set local work_mem = 64;";
    assertEquals(await valuesOf(db, small + sql), expected, sql);
    assertMatch((await valuesOf(db, `${small} explain analyze ${sql}`)).join(), /Disk Usage/, sql);
  }
  await assertFails(
    db.query("set work_mem = 64; set temp_file_limit = 8; table t order by s"),
    "53400",
  );
});

ifAllowed.test("maxQueryBytes covers all that a statement holds, but not what it has spilled or dropped", async () => {
  await using db = await Engine.open(undefined, { maxQueryBytes: 300_000 });
  const rows = "from generate_series(1, 12000) n", sorted = `select n ${rows} order by -n`;
  for (
    const sql of [
      `${sorted} offset 11999`,
      `select length(string_agg(n::text, ',')) ${rows}`,
      `select 1 in (select n ${rows})`,
      `select count(distinct n) ${rows}`,
      `select count(*) over () ${rows} limit 1`,
    ]
  ) await assertFails(db.query(sql), "53200");
  assertEquals(await valuesOf(db, `${sorted} limit 2 offset 1`), [11_999, 11_998]);
  assertEquals(await valuesOf(db, `set work_mem = 64; ${sorted} offset 11999`), [1]);
});

Deno.test("a database at maxDatabaseBytes refuses to grow, and can be read and emptied", async () => {
  await using db = await Engine.open(undefined, { maxDatabaseBytes: 2_000_000 });
  await using other = db.session();
  const insert = "insert into t select repeat('x', 10000) from generate_series(1, 140)";
  await db.query("create table t (s text)");
  await other.query(`begin; ${insert}`);
  await assertFails(db.query(insert), "53200");
  await other.query("commit");
  await assertFails(db.query(insert), "53200");
  assertEquals(await valuesOf(db, "select count(*) from t"), [140]);
  for (const clear of ["delete from t", "truncate t"]) await db.query(`${clear}; ${insert}`);
});

Deno.test("scans and hash keys keep every value apart that SQL does, and no others", async () => {
  await using db = await engineWith(`create table t (f float8, d numeric, i int8, c bpchar, w date);
    insert into t values (0, 1, 1, 'a', 'infinity'), ('-0', 1.0, 9007199254740993, 'a ', null),
      ('NaN', 'NaN', 9007199254740992, 'b', '2000-01-01'), ('NaN', null, null, null, '-infinity')`);
  for (const [column, groups] of Object.entries({ f: 2, d: 3, i: 4, c: 3, w: 4 })) {
    assertEquals((await db.query(`select from t group by ${column}`)).rowCount, groups, column);
  }
  assertEquals(await valuesOf(db, "select t::text from t where c = 'a'"), [
    "(0,1,1,a,infinity)",
    '(-0,1.0,9007199254740993,"a ",)',
  ]);
});

Deno.test("arithmetic on columns with a scale is as exact as on those without", async () => {
  await using db = await engineWith(`create table t (a numeric(30, 2), b numeric(30, 0));
    with v(x) as (values (0), (-1.25), (null), ('NaN'), (949062.67), (90071992547409.91), (1e20))
    insert into t select v.x, w.x from v, v w;
    create table u (a numeric, b numeric); insert into u table t`);
  const select =
    "select a * a, a - b, a * (1 - b) * (0.5 + a), a * a - a * b, sum(a) over (rows 2 preceding) from";
  assertEquals(await valuesOf(db, `${select} t`), await valuesOf(db, `${select} u`));
});

Deno.test("a user's operator and a collation are not taken for the built-in comparison", async () => {
  await using db = await engineWith(`create table t (n int primary key, s text collate "en-x-icu");
    insert into t values (1, 'a'), (3, 'B');
    create function same_parity(int, int) returns bool immutable strict language sql as 'select ($1 + $2) % 2 < 1';
    create operator = (leftarg = int, rightarg = int, function = same_parity);
    create operator > (leftarg = int, rightarg = int, function = same_parity)`);
  assertEquals(await valuesOf(db, "select count(*) from t, t u where t.n operator(public.=) u.n"), [
    4,
  ]);
  assertEquals(await valuesOf(db, "select n from t where n operator(public.=) any (array[5])"), [
    1,
    3,
  ]);
  assertEquals(await valuesOf(db, "select n from t where n operator(public.>) 3"), [1, 3]);
  assertEquals(await valuesOf(db, "select s from t where s < 'B'"), ["a"]);
});

Deno.test("names and values from SQL never become code", async () => {
  const hostile = "`${x}`); throw 1; /* \\";
  await using db = await engineWith(
    `create table "${hostile}" ("${hostile}" text default '${hostile}');
    insert into "${hostile}" values (default), ('${hostile}')`,
  );
  const sql =
    `select distinct * from "${hostile}" where "${hostile}" in ('${hostile}', '') order by 1`;
  assertEquals(await valuesOf(db, sql), [hostile]);
});
