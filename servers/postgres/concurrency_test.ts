import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { assertFails, engineWith, untilBlocked, valuesOf } from "./_test_helpers.ts";
import type { Engine, EngineSession } from "./mod.ts";

function sessionsTest(
  name: string,
  run: (a: EngineSession, b: EngineSession, db: Engine) => Promise<void>,
): void {
  Deno.test(name, async () => {
    await using db = await engineWith(
      `create table t (id int primary key, n int); insert into t values (1, 0), (2, 0);
      create table child (id serial, t int references t)`,
    );
    await run(db.session(), db.session(), db);
  });
}

sessionsTest("read committed hides uncommitted rows and loses no update", async (a, b, db) => {
  await a.query("begin; update t set n = n + 1 where id = 2");
  assertEquals(await valuesOf(b, "select n from t"), [0, 0]);
  const second = valuesOf(b, "update t set n = n + 1 returning n, nextval('child_id_seq')");
  await untilBlocked(db);
  await a.query("commit");
  assertEquals(await second, [1, 1, 2, 2]);
});

sessionsTest("repeatable read keeps its snapshot, but constraints see past it", async (a, b) => {
  await a.query("begin isolation level repeatable read; select 1; savepoint s");
  await b.query("update t set n = 5 where id = 1; insert into t values (3, 0)");
  assertEquals(await valuesOf(a, "select n from t"), [0, 0]);
  await assertFails(a.query("update t set n = 1"), "40001");
  await assertFails(a.query("rollback to s; insert into t values (3, 0)"), "23505");
  await a.query(
    "rollback to s; insert into child (t) values (1); update t set n = 7 where id = 2; commit",
  );
  assertEquals(await valuesOf(b, "select n from t order by id"), [5, 7, 0]);
});

sessionsTest("serializable prevents write skew and allows disjoint work", async (a, b) => {
  const begin = (value: string) =>
    Promise.all(
      [a, b].map((one, i) =>
        one.query(
          `begin isolation level serializable; update t set n = ${value} where id = ${i + 1}`,
        )
      ),
    );
  await begin("n + 1");
  for (const one of [a, b]) await one.query("commit");
  await begin("(select sum(n) from t)");
  await a.query("commit");
  await assertFails(b.query("commit"), "40001");
  assertEquals(await valuesOf(b, "select n from t order by id"), [2, 1]);
});

for (
  const [first, second, code] of [
    ["insert into t values (3)", "insert into t values (3)", "23505"],
    ["delete from t", "insert into child (t) values (1)", "23503"],
    ["insert into child (t) values (1)", "delete from t", "23503"],
    ["create table u ()", "create table u ()", "42P07"],
    ["drop table child", "table child", "42P01"],
    ["insert into t values (3, null)", "alter table t alter n set not null", "23502"],
  ] as const
) {
  for (const end of ["commit", "rollback"]) {
    sessionsTest(`"${second}" waits for the ${end} of "${first}"`, async (a, b, db) => {
      await a.query(`begin; ${first}`);
      const outcome = b.query(second).then(() => "ok", (error) => error.code);
      await untilBlocked(db);
      await a.query(end);
      assertEquals(await outcome, end === "commit" ? code : "ok");
    });
  }
}

sessionsTest("a deadlock fails one transaction and frees the other", async (a, b, db) => {
  await a.query("begin; set deadlock_timeout = '1h'; delete from t where id = 1");
  await b.query("begin; set deadlock_timeout = 1; delete from t where id = 2");
  const waiting = valuesOf(a, "delete from t returning id");
  await untilBlocked(db);
  await assertFails(b.query("delete from t"), "40P01");
  assertEquals(await waiting, [2]);
});

sessionsTest(
  "NOWAIT, SKIP LOCKED, lock_timeout and a signal avoid or end a wait",
  async (a, b, db) => {
    const take = "select id from t order by id limit 1 for update";
    await a.query(`begin; ${take}`);
    assertEquals(await valuesOf(b, `${take} skip locked`), [2]);
    await assertFails(b.query(`${take} nowait`), "55P03");
    await assertFails(b.query(`set local lock_timeout = 1; ${take}`), "55P03");
    const controller = new AbortController();
    const waiting = assertFails(b.query(take, [], { signal: controller.signal }), "57014");
    await untilBlocked(db);
    controller.abort();
    await waiting;
  },
);

sessionsTest("an advisory lock lasts until its session ends", async (a, b, db) => {
  await a.query("select pg_advisory_lock(1)");
  const waiting = b.query("select pg_advisory_lock(1)");
  await untilBlocked(db);
  await a.close();
  await waiting;
  assertEquals(await valuesOf(db, "select pg_try_advisory_lock(1)"), [false]);
  assertEquals(await valuesOf(b, "select pg_advisory_unlock(1) a, pg_advisory_unlock(1) b"), [
    true,
    false,
  ]);
});

sessionsTest("notifications are sent once, at commit", async (a, _, db) => {
  const heard: string[] = [];
  await db.session({ onNotification: (_, payload) => heard.push(payload) }).query("listen c");
  await a.query("begin; notify c, 'x'; notify c, 'x'; savepoint s; notify c, 'y'; rollback to s");
  assertEquals(heard, []);
  await a.query("commit");
  assertEquals(heard, ["x"]);
});

/** The rows of `second`, which has to wait until `first` is committed. */
async function afterWaiting(db: Engine, first: string, second: string): Promise<unknown[]> {
  await using holder = db.session();
  await using waiter = db.session();
  await holder.query(`begin; ${first}`);
  const result = valuesOf(waiter, second);
  await untilBlocked(db);
  await holder.query("commit");
  return await result;
}

Deno.test("a statement that has waited goes on with its snapshot and the newest version of each row", async () => {
  await using seed = await engineWith(`create table t (id int primary key, n int);
    insert into t values (1, 1), (2, 2), (3, 3), (4, 4)`);
  const change = `update t set n = 7 where id = 2; update t set n = 99 where id = 3;
    delete from t where id = 4; insert into t values (5, 5)`;
  const cases = {
    "update t set n = n + 1 where n < 10 returning n": [2, 8],
    "delete from t using t o where t.id = o.id and t.n < 10 returning t.n + o.n": [2, 9],
    "select n * 2 from t where n < 10 order by n desc for update": [14, 2],
    "insert into t values (2, 0), (4, 0), (5, 0) on conflict (id) do update set n = -t.n returning n":
      [-7, 0, -5],
    [
      `merge into t using generate_series(2, 4) g on id = g when matched and n > 10 then delete
      when matched then update set n = -n when not matched then insert values (g, 0);
      select n from t order by id`
    ]: [1, -7, 0, 5],
  };
  for (const [sql, expected] of Object.entries(cases)) {
    await using db = seed.fork();
    assertEquals(await afterWaiting(db, change, sql), expected, sql);
  }
});

Deno.test("a routine that waits for a row or a table repeats nothing", async () => {
  await using db = await engineWith(`create table t as select 1 n; create sequence s;
    create function f() returns text language plpgsql as $$
    declare seen int := (select n from other); drawn int := nextval('s');
    begin update t set n = nextval('s'); return seen || ' ' || currval('s') - drawn; end $$;
    create table other as select 0 n`);
  for (const [i, blocker] of ["update t set n = 0", "lock t"].entries()) {
    assertEquals(await afterWaiting(db, `update other set n = n + 1; ${blocker}`, "select f()"), [
      `${i} 1`,
    ]);
  }
  assertEquals(await valuesOf(db, "table t"), [4]);
});

Deno.test("a long update loses none of the commits that happen while it runs", async () => {
  await using db = await engineWith(`create table t (id int primary key, n int);
    insert into t select generate_series(1, 900), 0`);
  const slow = "update t set n = n + 1 where id <> 600 or pg_advisory_xact_lock(1) is not null";
  await afterWaiting(
    db,
    "select pg_advisory_xact_lock(1); update t set n = 10 where id > 700; delete from t where id > 800",
    slow,
  );
  assertEquals(await valuesOf(db, "select count(*), sum(n) from t"), [800, 1800]);
  assertEquals(await valuesOf(db, "select count(*), sum(n) from t where id > 0"), [800, 1800]);
});

Deno.test("a prepared transaction keeps its locks and outlives its session", async () => {
  await using db = await engineWith("create table t as select 1 n");
  for (const [end, expected] of [["rollback", 1], ["commit", 2]]) {
    const session = db.session();
    await session.query("begin; update t set n = n + 1; prepare transaction 'x'");
    await session.close();
    await assertFails(db.query("begin; prepare transaction 'x'"), "42710");
    await assertFails(db.query("table t for update nowait"), "55P03");
    assertEquals(await valuesOf(db, "select gid, n from pg_prepared_xacts, t"), ["x", 1]);
    await db.query(`${end} prepared 'x'`);
    assertEquals(await valuesOf(db, "table t for update nowait"), [expected]);
  }
  await assertFails(db.query("commit prepared 'x'"), "42704");
  await assertFails(db.query("begin; create temp table v (); prepare transaction 'y'"), "0A000");
});

Deno.test("a DEFERRABLE transaction takes its snapshot once no serializable writer is running", async () => {
  await using db = await engineWith("create table t as select 1 n");
  await db.query("begin isolation level serializable; update t set n = 2");
  await using reader = db.session();
  await reader.query("begin isolation level serializable read only deferrable");
  const read = valuesOf(reader, "table t");
  await db.query("commit");
  assertEquals(await read, [2]);
});

Deno.test("an update fails on a row that its own function has changed, and skips one that it has", async () => {
  await using db = await engineWith(`create table t as values (1), (2);
    create function f() returns int language sql as 'delete from t where column1 = 2 returning 0'`);
  await assertFails(db.query("update t set column1 = f()"), "27000");
  assertEquals((await db.query("update t set column1 = 0 from t other")).rowCount, 2);
});

sessionsTest("A routine of definitions lets others run, and can be cancelled", async (a, b) => {
  const [pid] = await valuesOf(a, "select pg_backend_pid()");
  await a.query("create sequence rounds");
  // It runs no loop, whose passes would count as work.
  const round = "perform nextval('rounds'); alter table t add c int; alter table t drop c;";
  const running = assertFails(a.query(`do $$ begin ${round.repeat(1000)} end $$`), "57014");
  while (!(await valuesOf(b, "select is_called from rounds"))[0]) await delay(1);
  await b.query("select pg_cancel_backend($1)", [pid]);
  await running;
  assert((await valuesOf(b, "select last_value::int from rounds"))[0] as number < 300);
});

sessionsTest("A reader does not block the renaming of an enum label", async (a, b) => {
  await a.query(`create type mood as enum ('sad', 'ok');
    create table m (v mood primary key default 'sad'); insert into m values ('sad'), ('ok')`);
  await a.query("begin; declare c cursor for select v from m order by v");
  await b.query("set lock_timeout = '1s'; alter type mood rename value 'sad' to 'blue'");
  assertEquals(await valuesOf(a, "fetch all c"), ["sad", "ok"]);
  assertEquals(await valuesOf(a, "select v from m where v = 'blue'"), ["blue"]);
});
