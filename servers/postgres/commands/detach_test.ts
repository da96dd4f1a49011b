import { assertEquals } from "@std/assert";
import { assertFails, engineWith, untilBlocked, valuesOf } from "../_test_helpers.ts";

const SCHEMA = `create table p (id int primary key) partition by list (id);
  create table p1 partition of p for values in (1); create table p2 partition of p for values in (2, 3);
  create table child (id int references p); insert into p values (1), (2)`;

Deno.test("DETACH CONCURRENTLY hides the partition from new snapshots, and FINALIZE ends a cancelled one", async () => {
  await using db = await engineWith(SCHEMA);
  const [reader, migration] = [db.session(), db.session()];
  const [pid] = await valuesOf(migration, "select pg_backend_pid()");
  await reader.query("begin isolation level repeatable read; table p");
  const detaching = assertFails(
    migration.query("alter table p detach partition p1 concurrently"),
    "57014",
  );
  await untilBlocked(db);
  assertEquals(await valuesOf(db, "table p"), [2]);
  assertEquals(await valuesOf(reader, "table p"), [1, 2]);
  await assertFails(db.query("insert into child values (1)"), "23503");
  await db.query("select pg_cancel_backend($1)", [pid]);
  await detaching;
  await reader.query("commit");
  assertEquals(
    await valuesOf(db, "select inhrelid::regclass from pg_inherits where inhdetachpending"),
    ["p1"],
  );
  await assertFails(db.query("alter table p detach partition p2 concurrently"), "55000");
  await db.query("alter table p detach partition p1 finalize");
  assertEquals(await valuesOf(db, "select relispartition from pg_class where relname = 'p1'"), [
    false,
  ]);
});

Deno.test("a row that another transaction moves to another partition cannot be locked", async () => {
  for (const statement of ["delete from p where id = 1", "insert into child values (1)"]) {
    await using db = await engineWith(SCHEMA);
    const mover = db.session();
    await mover.query("begin; update p set id = 3 where id = 1");
    const waiting = assertFails(db.session().query(statement), "40001");
    await untilBlocked(db);
    await mover.query("commit");
    await waiting;
  }
});
