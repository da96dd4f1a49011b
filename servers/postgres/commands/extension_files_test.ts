import { assertEquals } from "@std/assert";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

const FILES = {
  "greet.control": `# A comment.
    comment = 'It''s polite'
    default_version = '2.0'
    requires = 'plpgsql, citext'
    schema = manners`,
  "greet--1.0.sql": `\\echo Use CREATE EXTENSION. \\quit
    CREATE TABLE words (word citext);
    INSERT INTO words VALUES ('Hello');
    SELECT pg_extension_config_dump('words', 'WHERE word <> ''Hello''')`,
  "greet--1.0--2.0.sql":
    "CREATE FUNCTION greet() RETURNS text LANGUAGE sql AS 'SELECT word::text FROM @extschema@.words'",
};

ifAllowed.test("CREATE EXTENSION reads an extension from a readable folder, and it outlasts its files", async () => {
  const root = await Deno.makeTempDir();
  try {
    const folder = `${root}/extensions`;
    await Deno.mkdir(folder);
    for (const [name, text] of Object.entries(FILES)) {
      await Deno.writeTextFile(`${folder}/${name}`, text);
    }
    {
      await using db = await Engine.open(`${root}/data`, { readableFolders: [folder] });
      await assertFails(db.query("create extension greet"), "42704");
      await assertFails(db.query("create extension greet version '3.0' cascade"), "22023");
      await assertFails(db.query("create role app; set role app; create extension greet"), "42501");
      assertEquals(
        await valuesOf(db, "select * from pg_extension_update_paths('greet') order by 1"),
        ["1.0", "2.0", "1.0--2.0", "2.0", "1.0", null],
      );
      assertEquals(
        await valuesOf(
          db,
          "select version from pg_available_extension_versions where name = 'greet'",
        ),
        ["1.0", "2.0"],
      );
      await db.query("create extension greet version '1.0' cascade");
      await assertFails(db.query("select manners.greet()"), "42883");
      await db.query("alter extension greet update");
      assertEquals(
        await valuesOf(
          db,
          "select installed_version, comment from pg_available_extensions where name = 'greet'",
        ),
        ["2.0", "It's polite"],
      );
    }
    await using db = await Engine.open(`${root}/data`);
    assertEquals(
      await valuesOf(
        db,
        "select manners.greet(), extversion, extcondition from pg_extension where extname = 'greet'",
      ),
      ["Hello", "2.0", ["WHERE word <> 'Hello'"]],
    );
    await assertFails(db.query("drop table manners.words"), "2BP01");
    await assertFails(db.query("drop extension citext"), "2BP01");
    await db.query("drop extension greet");
    await assertFails(db.query("table manners.words"), "42P01");
    await assertFails(db.query("create extension greet"), "0A000");
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

ifAllowed.test("file_fdw reads the columns of a CSV or text file by position", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${folder}/people.csv`, "name,id\n1,Ada\n");
    await using db = await Engine.open(undefined, { readableFolders: [folder] });
    const table = (name: string, file: string) =>
      `create foreign table ${name} (id int, name text) server csv options (filename '${file}', format 'csv', header 'true')`;
    await db.query("create extension file_fdw; create server csv foreign data wrapper file_fdw");
    await db.query(table("people", `${folder}/people.csv`));
    assertEquals(await valuesOf(db, "table people"), [1, "Ada"]);

    await Deno.writeTextFile(`${folder}/people`, "1\tAda\\tL\\\tB\n2\t\\N\n");
    await db.query(
      `create foreign table plain (id int, name text) server csv options (filename '${folder}/people')`,
    );
    assertEquals(await valuesOf(db, "table plain"), [1, "Ada\tL\tB", 2, null]);

    await Deno.writeTextFile(`${folder}/blanks.csv`, '1,,""\n');
    await db.query(
      `create foreign table blanks (id int, a text options (force_not_null 'on'), b text) server csv
      options (filename '${folder}/blanks.csv', format 'csv');
      alter foreign table blanks alter b options (force_null 'true')`,
    );
    assertEquals(await valuesOf(db, "table blanks"), [1, "", null]);

    await db.query(table("outside", `${folder}/../people.csv`));
    await assertFails(db.query("table outside"), "42501");
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ifAllowed.test("an update of an extension may replace and drop its members", async () => {
  const folder = await Deno.makeTempDir();
  try {
    const define = (name: string) => `FUNCTION ${name}() RETURNS int LANGUAGE sql RETURN 1;`;
    const files = {
      "tidy.control": "default_version = '2'",
      "tidy--1.sql": `CREATE ${define("kept")} CREATE ${define("gone")} CREATE VIEW v AS SELECT 1`,
      "tidy--1--2.sql": `CREATE OR REPLACE ${define("kept")} DROP FUNCTION gone;
        CREATE OR REPLACE VIEW v AS SELECT 2`,
    };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(`${folder}/${name}`, text);
    }
    await using db = await Engine.open(undefined, { readableFolders: [folder] });

    await db.query("create extension tidy version '1'; alter extension tidy update");
    await assertFails(db.query("drop function kept"), "2BP01");
    await db.query("drop extension tidy");
    assertEquals(await valuesOf(db, "select to_regproc('kept'), to_regclass('v')"), [null, null]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ifAllowed.test("objects are members while the script runs, which may be in pg_catalog", async () => {
  using folder = temporaryFolder();
  const files = {
    "own.control": "default_version = '1'\nschema = pg_catalog",
    "own--1.sql": `CREATE ROLE keeper;
      CREATE FUNCTION answer() RETURNS int RETURN 42;
      CREATE TABLE public.jobs (id serial PRIMARY KEY);
      CREATE TABLE public.kept (member text);
      SELECT pg_extension_config_dump('public.kept', '');
      ALTER EXTENSION own DROP TABLE public.kept;
      INSERT INTO public.kept SELECT pg_describe_object(classid, objid, 0) FROM pg_depend
        JOIN pg_extension e ON e.oid = refobjid WHERE deptype = 'e' AND extname = 'own'`,
  };
  for (const [name, text] of Object.entries(files)) {
    await Deno.writeTextFile(`${folder.path}/${name}`, text);
  }
  await using db = await Engine.open(undefined, { readableFolders: [folder.path] });

  await assertFails(db.query("create extension own schema public"), "0A000");
  await db.query("create extension own");
  await assertFails(db.query("alter extension own set schema public"), "0A000");
  assertEquals(
    await valuesOf(
      db,
      "select pg_catalog.answer(), extconfig from pg_extension where extname = 'own'",
    ),
    [42, null],
  );

  await db.query("drop extension own; drop role keeper");
  assertEquals(
    await valuesOf(db, "table kept order by 1"),
    ["function answer()", "sequence public.jobs_id_seq", "table public.jobs"],
  );
});

ifAllowed.test("an extension's script and a routine copy from a readable file", async () => {
  using folder = temporaryFolder();
  const copy = `COPY codes FROM '${folder.path}/codes.txt'`;
  const files = {
    "codes.control": "default_version = '1'",
    "codes--1.sql": `CREATE TABLE codes (code int); ${copy}`,
    "codes.txt": "1\n2\n",
  };
  for (const [name, text] of Object.entries(files)) {
    await Deno.writeTextFile(`${folder.path}/${name}`, text);
  }
  await using db = await Engine.open(undefined, { readableFolders: [folder.path] });

  await db.query(`create extension codes; do $$ begin ${copy}; end $$`);
  assertEquals(await valuesOf(db, "table codes"), [1, 2, 1, 2]);
  await assertFails(
    db.query(`do $$ begin COPY codes FROM '${folder.path}/../codes.txt'; end $$`),
    "42501",
  );
});

ifAllowed.test("a control file's directory has the scripts, if that folder is readable too", async () => {
  using share = temporaryFolder();
  const [controls, scripts] = [`${share.path}/extension`, `${share.path}/apart`];
  for (const folder of [controls, scripts]) await Deno.mkdir(folder);
  await Deno.writeTextFile(
    `${controls}/apart.control`,
    "default_version = '1'\ndirectory = 'apart'",
  );
  await Deno.writeTextFile(`${scripts}/apart--1.sql`, "CREATE VIEW seven AS SELECT 7");

  await using db = await Engine.open(undefined, { readableFolders: [controls, scripts] });
  await db.query("create extension apart");
  assertEquals(await valuesOf(db, "table seven"), [7]);

  await using narrow = await Engine.open(undefined, { readableFolders: [controls] });
  await assertFails(narrow.query("create extension apart"), "42501");
});
