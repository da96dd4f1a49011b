// @ts-nocheck: tests need no type annotations
/** Folders of migrations that releases have generated, each with the database that it has migrated. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../../_internal/testing/store/fixtures.ts";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateUp,
  readMigrations,
  writeMigration,
} from "../../migrations.ts";

const FIXTURES = {
  folder: new URL("../../testdata/folders/sqlite_projects/", import.meta.url),
  // The version of the comments in which a SQLite table records its kinds, or 0 without any.
  format: 2,
};
const ROWS = [
  { id: 1, name: "Ada", isAdmin: true, joined: new Date(1e12), tags: ["a"], balance: "1.50" },
  { id: 2, name: "Alan", isAdmin: false, joined: new Date(2e12), tags: { b: 2 }, balance: "0.00" },
];

function usersWith(more = {}) {
  return orm.table("users", {
    id: orm.integer().primaryKey(),
    name: orm.text().notNull().unique(),
    isAdmin: orm.boolean(),
    joined: orm.timestamp(),
    tags: orm.json(),
    balance: orm.numeric(10, 2),
    ...more,
  });
}

const openIn = (folder) => orm.open(`sqlite:${join(folder, "app.db")}`);

/** Generates a migration, writes it to the folder, and returns the names of those that it applies. */
async function migrate(db, folder, model, title) {
  const path = join(folder, "migrations");
  Deno.mkdirSync(path, { recursive: true });
  const next = await generateMigration(await readMigrations(path), [model], title);
  await writeMigration(path, next);
  return await migrateUp(db, await readMigrations(path));
}

recordFixtures("migrations", async () => {
  using folder = temporaryFolder();
  {
    await using db = openIn(folder.path);
    await migrate(db, folder.path, usersWith(), "start");
    await db.insert(usersWith()).values(ROWS).run();
  }
  saveFixture(newFixture(FIXTURES), packFolder(folder.path));
});

ifAllowed.test("a stored SQLite project keeps its rows and its history, and migrates further", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const later = usersWith({ age: orm.integer() });
    {
      await using db = openIn(folder.path);
      assertEquals(await db.select().from(usersWith()).find(), ROWS);
      assertEquals(await migrate(db, folder.path, later, "age"), ["0002_age"]);
    }

    await using db = openIn(folder.path);
    assertEquals(await db.select().from(later).find(), ROWS.map((row) => ({ ...row, age: null })));
    assertEquals((await checkSchema(db, [later])).statements, []);
  }));

Deno.test("`page()` goes on from a cursor of format 1", async () => {
  await using db = orm.memory();
  const users = usersWith();
  await db.createTables(users);
  await db.insert(users).values(ROWS).run();

  const after = "WzEsNTQzMzY3NjI4LCJzMjAwMS0wOS0wOVQwMTo0Njo0MC4wMDBaIiwiaTEiXQ";
  const { rows } = await db.select().from(users).orderBy(users.joined).page({ limit: 1, after });
  assertEquals(rows, [ROWS[1]]);
});
