import { assertEquals } from "@std/assert";
import { valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

const TESTS = [
  "true = (doc is document)",
  "false < (doc is document)",
  "(doc is document) = true",
  "true = (doc is not document)",
  "false is distinct from (doc is document)",
  "true = any (array[doc is document])",
  "true between false and (doc is document)",
  "'is ' || (doc is document)",
  "(doc is document)::text",
  "(doc is document) is true",
  "not (doc is document) or (doc is document)",
];

Deno.test("a printed definition with `IS DOCUMENT` gives the same rows again", async () => {
  await using db = await Engine.open();
  await db.query("create table t (doc xml); insert into t values ('<a/>'), ('a')");

  for (const test of TESTS) {
    await db.query(`create view v as select ${test} as result from t`);
    const expected = await valuesOf(db, "table v");
    for (const pretty of [false, true]) {
      const [definition] = await valuesOf(db, `select pg_get_viewdef('v', ${pretty})`);
      assertEquals(await valuesOf(db, String(definition)), expected, String(definition));
    }
    await db.query("drop view v");
  }
});
