import { assertEquals, assertMatch } from "@std/assert";
import { integer, introspect, open, table, text } from "../mod.ts";
import { assertFails, engineWith, valuesOf } from "./_test_helpers.ts";
import { Engine } from "./mod.ts";

Deno.test("Engine.query() converts parameters and results", async () => {
  await using db = await engineWith(
    "create table t (a int8, b numeric, c timestamptz, d jsonb, e text[], f bytea, g bool)",
  );
  const values = [
    2n ** 60n,
    "1.50",
    new Date(1234),
    { a: [1] },
    ['"', null],
    new Uint8Array([0, 255]),
    null,
  ];
  assertEquals(
    await valuesOf(db, "insert into t values ($1, $2, $3, $4, $5, $6, $7) returning *", ...values),
    values,
  );
  await assertFails(db.query("select $1::text", [undefined]), "22023");
  await assertFails(db.query("select $1::int", [1, 2]), "08P01");
  await assertFails(db.query("select $1; select 2", [1]), "42601");
});

Deno.test("Engine.fork() has what is committed, and shares nothing afterwards", async () => {
  await using db = await engineWith(
    "create table t (id serial primary key); insert into t default values; create temp table own ()",
  );
  await db.query("begin; insert into t values (50)");
  await using copy = db.fork();
  await db.query("commit; insert into t default values");
  await copy.query("insert into t default values; alter table t add x int default 0");
  assertEquals(await valuesOf(db, "table t"), [1, 50, 2]);
  assertEquals(await valuesOf(copy, "table t"), [1, 0, 2, 0]);
  assertEquals(await valuesOf(copy, "select tablename from pg_tables"), ["t"]);
});

Deno.test("the planner uses indexes and hash joins unless they are switched off", async () => {
  await using db = await engineWith(
    "create table t (id int primary key, n int); insert into t select i, i % 50 from generate_series(1, 500) i",
  );
  const query = "select count(*) from t a join t b on a.n = b.n where a.id = 7";
  assertMatch(
    (await valuesOf(db, `explain ${query}`)).join(),
    /Hash Join.*Index Scan using t_pkey/,
  );
  assertEquals(await valuesOf(db, query), [10]);
  await db.query("set enable_hashjoin = off; set enable_indexscan = off");
  assertEquals((await valuesOf(db, `explain ${query}`)).join().match(/Hash|Index/), null);
  assertEquals(await valuesOf(db, query), [10]);
});

Deno.test("limits and missing features have PostgreSQL's codes, and the session goes on", async () => {
  await using db = await Engine.open(undefined, { maxQueryBytes: 100_000 });
  await assertFails(db.query("select generate_series(1, 1000000)"), "53200");
  await assertFails(
    db.query("with recursive r as (select 1 union all table r) select count(*) from r"),
    "53200",
  );
  await assertFails(db.query(`select ${"(".repeat(50_000)}1`), "54001");
  await assertFails(db.query(" ".repeat(17 * 1024 * 1024)), "54000");
  await assertFails(
    db.query(`create table t (${Array.from({ length: 1601 }, (_, i) => `c${i} int`)})`),
    "54011",
  );
  await assertFails(
    db.query("set local statement_timeout = 20; do $$ begin loop end loop; end $$"),
    "57014",
  );
  for (
    const sql of [
      "create extension postgis",
      "create publication p",
      "select sum(1) over (order by 1::regclass range 1 preceding)",
    ]
  ) await assertFails(db.query(sql), "0A000");
  assertEquals(await valuesOf(db, "select 1"), [1]);
});

Deno.test("COPY reads files only within readableFolders", async () => {
  const root = await Deno.makeTempDir();
  try {
    await Deno.mkdir(`${root}/in`);
    for (const file of ["in/rows", "inner"]) await Deno.writeTextFile(`${root}/${file}`, "1\n");
    await Deno.symlink(`${root}/inner`, `${root}/in/link`);
    await using db = await Engine.open(undefined, { readableFolders: [`${root}/in`] });
    await db.query(`create table t (n int); copy t from '${root}/in/rows'`);
    for (const file of ["inner", "in/../inner", "in/link"]) {
      await assertFails(db.query(`copy t from '${root}/${file}'`), "42501");
    }
    assertEquals(await valuesOf(db, "table t"), [1]);
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

Deno.test("Engine.stream() leaves the engine's own session free, and ends its session", async () => {
  await using db = await Engine.open();
  const sessions = () => valuesOf(db, "select count(*) from pg_stat_activity");
  for await (const row of db.stream("select generate_series(1, $1::int) n", [1e9])) {
    assertEquals([row, await sessions()], [{ n: 1 }, [2]]);
    break;
  }
  assertEquals(await sessions(), [1]);
});

Deno.test("open() takes engine: URLs", async () => {
  const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
  const path = await Deno.makeTempDir();
  try {
    for (const url of ["engine::memory:", `engine:${path}`]) {
      await using db = open(url);
      await db.createTable(users);
      assertEquals([...(await introspect(db)).tables.keys()], ["users"]);
      await db.insert(users).values([{ name: "Ada" }]).run();
    }
    await using engine = await Engine.open(path);
    assertEquals(await valuesOf(engine, "table users"), [1, "Ada"]);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});
