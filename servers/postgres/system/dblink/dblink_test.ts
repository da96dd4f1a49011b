import { assertEquals } from "@std/assert";
import { assertFails } from "../../_test_helpers.ts";
import { Engine } from "../../engine.ts";

const who = (target: string) =>
  `SELECT * FROM dblink('${target}', 'SELECT current_user') r (name text)`;

Deno.test("`dblink` lets a role that is not a superuser in only by a password", async () => {
  await using db = await Engine.open();
  await db.query(`
    CREATE EXTENSION dblink; CREATE ROLE ann LOGIN PASSWORD 'secret'; SET ROLE ann`);
  assertEquals((await db.query(who("dbname=postgres user=ann password=secret"))).rows, [{
    name: "ann",
  }]);
  await assertFails(db.query(who("dbname=postgres user=ann")), "2F003");
  await assertFails(db.query(who("dbname=postgres user=ann password=wrong")), "08001");
  await assertFails(db.query(who("dbname=postgres user=postgres password=secret")), "08001");
});

Deno.test("`dblink` reads no file that a connection string names", async () => {
  await using db = await Engine.open();
  await db.query("CREATE EXTENSION dblink");
  for (const target of ["passfile=absent", "sslkey=absent", "postgres://?ssl%63ert=absent"]) {
    await assertFails(db.query(who(target)), "0A000");
  }
});

Deno.test("the connections of `dblink` belong to their fork, and end with their session", async () => {
  await using origin = await Engine.open();
  await origin.query("CREATE EXTENSION dblink; CREATE TABLE t (n int)");
  await using db = origin.fork();
  const session = db.session();
  await session.query(`
    SELECT dblink_connect('dbname=postgres');
    SELECT dblink_exec('INSERT INTO t VALUES (1)');
    SELECT dblink_exec('BEGIN; LOCK t; INSERT INTO t VALUES (2)')`);
  await session.close();
  assertEquals((await db.query("TABLE t")).rows, [{ n: 1 }]);
  assertEquals((await origin.query("TABLE t")).rows, []);
});
