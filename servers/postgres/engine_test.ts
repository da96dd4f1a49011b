import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { integer, open, table, text } from "../../orm/mod.ts";
import { introspect } from "../../orm/migrations.ts";
import { assertFails, engineWith, frame, valuesOf } from "./_test_helpers.ts";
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
  assertEquals(
    await valuesOf(copy, "select tablename from pg_tables where schemaname = 'public'"),
    ["t"],
  );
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
      "create tablespace t",
      "select sum(1) over (order by 1::regclass range 1 preceding)",
    ]
  ) await assertFails(db.query(sql), "0A000");
  assertEquals(await valuesOf(db, "select 1"), [1]);
});

ifAllowed.test("COPY reads files only within readableFolders", async () => {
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

ifAllowed.test("open() takes engine: URLs", async () => {
  const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
  const path = await Deno.makeTempDir();
  try {
    for (const url of ["engine::memory:", `engine:${path}`]) {
      await using db = open(url);
      await db.createTables(users);
      assertEquals([...(await introspect(db)).tables.keys()], ["users"]);
      await db.insert(users).values([{ name: "Ada" }]).run();
    }
    await using engine = await Engine.open(path);
    assertEquals(await valuesOf(engine, "table users"), [1, "Ada"]);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});

Deno.test("stream(), transaction() and fork() keep the role and the settings of query()", async () => {
  await using db = await engineWith(`create role app; create table notes (owner text);
    insert into notes values ('me'), ('them'); grant select on notes to app;
    alter table notes enable row level security;
    create policy own on notes using (owner = current_setting('app.owner'));
    set role app; set app.owner = 'me'`);
  assertEquals(await Array.fromAsync(db.stream("table notes")), [{ owner: "me" }]);
  assertEquals(await db.transaction((tx) => valuesOf(tx, "table notes")), ["me"]);
  await using copy = db.fork();
  assertEquals(await valuesOf(copy, "table notes"), ["me"]);
  assertEquals(await valuesOf(copy, "reset role; table notes"), ["me", "them"]);
});

Deno.test("Engine.fork() leaves behind the settings of a restored dump", async () => {
  await using db = await engineWith(
    "select set_config('search_path', '', false); set row_security = off; create table public.t ()",
  );
  await using copy = db.fork();
  assertEquals(await valuesOf(copy, "table t; show row_security"), ["on"]);
});

Deno.test("Engine.transaction() commits or rolls back only its own statements", async () => {
  await using db = await engineWith("create table t (n int)");
  const failing = db.transaction(async (tx) => {
    await tx.query("insert into t values (1)");
    await db.query("insert into t values (2)");
    throw new RangeError("undo");
  });
  await assertRejects(() => failing, RangeError, "undo");
  assertEquals(await db.transaction((tx) => valuesOf(tx, "insert into t values (3) returning n")), [
    3,
  ]);
  await assertFails(
    db.transaction((tx) => tx.query("insert into t values (4); select 1 / 0").catch(() => {})),
    "25P02",
  );
  assertEquals(await valuesOf(db, "table t"), [2, 3]);
});

Deno.test("Engine.query() writes a bigint in JSON as a number, and refuses a cycle", async () => {
  await using db = await Engine.open();
  assertEquals(await valuesOf(db, "select $1::jsonb::text", { id: -(2n ** 70n), s: "1" }), [
    '{"s": "1", "id": -1180591620717411303424}',
  ]);
  const cycle: unknown[] = [];
  cycle.push(cycle);
  await assertFails(db.query("select $1::jsonb", [cycle]), "22023");
});

Deno.test("Engine.socket() refuses an unknown user, and the missing one once a role has been created", async () => {
  await using db = await Engine.open();
  const answer = async (user: string) => {
    const socket = db.socket();
    socket.write(frame("", `\0\x03\0\0user\0${user}\0\0`));
    let text = "";
    for await (const chunk of socket) {
      text += chunk.toString("latin1");
      if (/Z\0\0\0.I$/s.test(text)) return "ready";
    }
    return /\0C(\w{5})\0/.exec(text)?.[1];
  };
  assertEquals([await answer("ap"), await answer("")], ["28000", "ready"]);
  await db.query("create role readers");
  assertEquals(await answer(""), "28000");
  await db.query("create role app login");
  assertEquals([await answer("ap"), await answer("app")], ["28000", "ready"]);
});

ifAllowed.test("a folder does not open under a name that would double a role or a database", async () => {
  const path = await Deno.makeTempDir();
  try {
    {
      await using engine = await Engine.open(path);
      await engine.query("CREATE ROLE app LOGIN");
      await engine.query("CREATE DATABASE shop");
    }
    await assertRejects(() => Engine.open(path, { user: "app" }), Error, 'the user "app"');
    await assertRejects(
      () => Engine.open(path, { database: "shop" }),
      Error,
      'database "shop" already exists',
    );

    await using renamed = await Engine.open(path, { user: "owner" });
    assertEquals((await renamed.query("SELECT current_user::text AS name")).rows, [{
      name: "owner",
    }]);
  } finally {
    await Deno.remove(path, { recursive: true });
  }
});
