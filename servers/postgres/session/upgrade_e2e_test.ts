// @ts-nocheck: tests need no type annotations
/** The definitions in folders of earlier formats. */
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { checkFixtures, unpackFixture } from "../../../_internal/testing/store/fixtures.ts";
import { Engine } from "../mod.ts";

function testFolders(name, { folder, format }, check) {
  const fixtures = { folder: new URL(`../testdata/folders/${folder}/`, import.meta.url), format };
  ifAllowed.test(name, () =>
    checkFixtures(fixtures, async (fixture) => {
      using folder = temporaryFolder();
      await check(folder.path, unpackFixture(fixture, folder.path));
    }));
}

async function describe(db) {
  const { rows } = await db.query(
    "SELECT viewname FROM pg_views WHERE schemaname = 'public' ORDER BY 1",
  );
  const found = [
    (await db.query("TABLE zone")).rows,
    (await db.query("SELECT state, usename FROM my_pg_stat_activity")).rows,
  ];
  for (const { viewname } of rows) {
    const { columns } = await db.query(`SELECT * FROM ${viewname} LIMIT 1`);
    found.push([viewname, ...columns.map(({ name }) => name)].join(" "));
  }
  return found;
}

// Each folder has a view `my_NAME` of each system relation, and the view `zone` of `pg_settings`.
testFolders(
  "stored views over system relations keep their columns and their meaning",
  { folder: "system_views", format: 12 },
  async (path, described) => {
    await using db = await Engine.open(path);
    assertEquals(await describe(db), described);
  },
);

testFolders(
  "a stored view can be replaced by its own definition",
  { folder: "views", format: 12 },
  async (path, { views }) => {
    await using db = await Engine.open(path);
    await assertRejects(
      () => db.query("CREATE OR REPLACE VIEW v AS SELECT p, p q FROM t"),
      Error,
      'cannot change data type of view column "q"',
    );
    await db.query(views);
    assertEquals((await db.query("SELECT p::text FROM w")).rows, [{ p: "1.00" }]);
  },
);

testFolders(
  "rows from before an added column keep their values and their indexes",
  { folder: "added_columns", format: 6 },
  async (path) => {
    const expected = [
      { id: 1, name: "Ada", score: 7 },
      { id: 2, name: "alan", score: 8 },
      { id: 3, name: "Grace", score: 7 },
    ];
    {
      await using db = await Engine.open(path);
      await db.query("INSERT INTO people (id, name) VALUES (3, 'Grace')");
      await assertRejects(() => db.query("INSERT INTO people VALUES (4, 'ADA')"), Error, "unique");
    }

    await using db = await Engine.open(path);
    assertEquals((await db.query("TABLE people ORDER BY id")).rows, expected);
    assertEquals(await db.verify(), []);
  },
);
