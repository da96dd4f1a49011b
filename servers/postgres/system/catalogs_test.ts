import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { assertFails, engineWith, valuesOf } from "../_test_helpers.ts";

Deno.test("the xmin of a catalog's rows changes with the definitions, and only then", async () => {
  await using db = await engineWith("create table a ()");
  const xmin = () => valuesOf(db, "select xmin::text from pg_class where relname = 'a'");
  const before = await xmin();
  assertEquals(await xmin(), before);

  await db.query("alter table a add b int");
  assertNotEquals(await xmin(), before);
  const [age] = await valuesOf(db, "select max(age(xmin)) from pg_namespace");
  assert(typeof age === "number" && age >= 0);
});

Deno.test("a function or a setting that is only listed fails by name when it is used", async () => {
  await using db = await engineWith("select");
  assertEquals(await valuesOf(db, "select 'pg_backup_stop'::regproc::oid"), [2739]);
  await assertFails(db.query("select pg_backup_stop()"), "0A000");
  assertEquals(await valuesOf(db, "show xmlbinary"), ["base64"]);
  await assertFails(db.query("set xmlbinary = hex"), "0A000");
});

Deno.test("the catalogs show what a dump needs of shells, fields and built-in privileges", async () => {
  await using db = await engineWith(`
    create type later;
    create type pair as (a int);
    comment on column pair.a is 'first';
    revoke execute on function pg_sleep(float8) from public;
    revoke usage on language plpgsql from public`);
  const answers = {
    "select typname from pg_type where typname like '%later'": "later",
    "select description from pg_description where objoid = 'pair'::regclass and classoid = 1259":
      "first",
    "select proacl::text from pg_proc where proname = 'pg_sleep'": "{postgres=X/postgres}",
    "select lanacl::text from pg_language where lanname = 'plpgsql'": "{postgres=U/postgres}",
  };
  for (const [sql, answer] of Object.entries(answers)) {
    assertEquals(await valuesOf(db, sql), [answer], sql);
  }
});

Deno.test("lo_open() gives a closed descriptor out again", async () => {
  await using db = await engineWith("select lo_create(5000)");
  await db.query("begin; select lo_close(lo_open(5000, 131072))");
  assertEquals(await valuesOf(db, "select lo_open(5000, 131072)"), [0]);
  assertEquals(await valuesOf(db, "select lo_open(5000, 131072)"), [1]);
});
