// Definitions as other sessions and databases see them.
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { PostgresConnection } from "../../../orm/postgres/mod.ts";
import { assertFails, engineWith, untilBlocked, valuesOf } from "../_test_helpers.ts";
import { Engine, EngineServer } from "../mod.ts";

Deno.test("REVOKE reaches the prepared statements of another session when it commits", async () => {
  await using db = await engineWith(
    "create role r; create table t as select 1; grant select on t to r",
  );
  const reader = db.session();
  await reader.query("set role r; prepare p as table t");
  await db.query("begin; revoke select on t from r");
  assertEquals(await valuesOf(reader, "execute p"), [1]);
  await using fork = db.fork();
  await db.query("commit");
  await assertFails(reader.query("execute p"), "42501");
  assertEquals(await valuesOf(fork, "set role r; table t"), [1]);
});

ifAllowed.test("databases share roles, and a login gets its own settings and rights", async () => {
  await using engine = await engineWith(
    "create user app password 'secret' createrole; create table seed ()",
  );
  await engine.query("create database shop owner app template postgres");
  await engine.query(
    "alter role app in database shop set app.mode = 'live'; revoke connect on database postgres from public",
  );
  await using server = await EngineServer.start({ engine });
  const connect = (database: string) =>
    PostgresConnection.connect(`postgres://app:secret@127.0.0.1:${server.port}/${database}`);
  await assertRejects(() => connect("postgres"), Error, "permission denied for database");
  await using app = await connect("shop");
  await app.script(
    "create table own (); do $$ begin execute 'create role ' || current_setting('app.mode'); end $$",
  );
  await assertRejects(() => app.script("table seed"), Error, "permission denied for table");
  await assertRejects(
    () => app.script("set session authorization postgres"),
    Error,
    "permission denied",
  );
  assertEquals(await valuesOf(engine, "select to_regrole('live'), to_regclass('own')"), [
    "live",
    null,
  ]);
  await engine.query("alter database shop owner to postgres");
  await assertFails(engine.query("drop role app"), "2BP01");
  await assertFails(engine.query("drop database shop"), "55006");
  await engine.query("drop database shop with (force)");
  await engine.query("drop role app");
});

Deno.test("an exclusion constraint waits only for a transaction that it conflicts with", async () => {
  await using db = await engineWith("create table t (r int4range, exclude using gist (r with &&))");
  const [first, second] = [db.session(), db.session()];
  await first.query("begin; insert into t values ('[1,5)')");
  await second.query("insert into t values ('[5,6)')");
  const refused = assertFails(second.query("insert into t values ('[2,3)')"), "23P01");
  await untilBlocked(db);
  await first.query("commit");
  await refused;
  await first.query("begin; delete from t");
  const accepted = second.query("insert into t values ('[2,3)')");
  await untilBlocked(db);
  await first.query("commit");
  assertEquals((await accepted).rowCount, 1);
});

Deno.test("FOR UPDATE through a view locks only the rows that the query keeps", async () => {
  await using db = await engineWith(
    "create table t as select generate_series(1, 3) n; create view v as table t",
  );
  await db.session().query("begin; select from v where n > 1 order by n desc limit 1 for update");
  assertEquals(await valuesOf(db, "select n from v order by n for update skip locked"), [1, 2]);
});

ifAllowed.test("roles, policies, rules and changed row types are there after reopening", async () => {
  const folder = await Deno.makeTempDir();
  try {
    {
      await using db = await Engine.open(folder);
      await db.query(`create role r valid until 'infinity'; create type pair as (a int, b int);
        create function ok(p pair) returns bool immutable return (p).b > 1;
        create table t (p pair); create index on t (ok(p)); insert into t values ('(1,1)'), ('(2,2)');
        alter table t enable row level security; create policy p on t using (ok(p)); grant all on t to r;
        create rule keep as on delete to t do instead nothing`);
      await db.query("alter type pair drop attribute a; alter type pair rename attribute b to c");
    }
    await using db = await Engine.open(folder);
    assertEquals(await valuesOf(db, "set role r; delete from t; select to_json(p) from t"), [{
      c: 2,
    }]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
