import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";
import { restore } from "../session/_test_folders.ts";

// In that folder, `a.ci` ignores case. The table `users` and the view `same` name it without its schema. The view
// `lax` has two forms that now mean something else: `mood('ok'::varchar)`, which called a function that returns
// `sad`, and a column definition list beside WITH ORDINALITY.
ifAllowed.test("collations and calls of format 10 keep their meaning", async () => {
  using folder = temporaryFolder();
  await restore(folder.path, "global_collations.tsv");
  {
    await using db = await Engine.open(folder.path);
    await db.query(`insert into users values ('ann'); create collation public.ci from "C";
      alter collation a.ci rename to lenient; create collation a.ci from "C";
      create table exact (name text collate a.ci unique); insert into exact values ('ann')`);
  }

  await using db = await Engine.open(folder.path);
  assertEquals(await valuesOf(db, "table same"), [true]);
  assertEquals(await valuesOf(db, "table lax"), ["sad", 7, 1]);
  assertEquals(await valuesOf(db, "select collation for (name) from users"), ["a.lenient"]);
  assertEquals(
    await valuesOf(db, "insert into exact values ('ANN') returning collation for (name)"),
    ["a.ci"],
  );
  await assertFails(db.query("insert into users values ('ANN')"), "23505");
  await assertFails(db.query("drop collation a.lenient"), "2BP01");
});
