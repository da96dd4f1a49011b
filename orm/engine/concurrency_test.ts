import { assertEquals } from "@std/assert";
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
