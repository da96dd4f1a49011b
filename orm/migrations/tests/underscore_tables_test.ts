// @ts-nocheck: tests need no type annotations
/** Migrations beside a table whose name starts with an underscore. */
import { assertEquals } from "@std/assert";
import * as orm from "../../mod.ts";
import { generateMigration, migrateUp } from "../../migrations.ts";
import { databaseTest } from "../../testdata/databases.ts";

const jobsOf = (more = {}) =>
  orm.table(
    "_jobs",
    { id: orm.integer().primaryKey(), name: orm.text().unique(), state: orm.text(), ...more },
    (t) => ({ indexes: [{ columns: [t.state] }] }),
  );

/** Generates and applies a migration that adds a table, and returns the columns of `_jobs`. */
const addUsers = async (db, history) => {
  const models = [jobsOf(), orm.table("users", { name: orm.text() })];
  const next = await generateMigration(history, models, "users", {}, db);
  await migrateUp(db, [...history, next], { allowLoss: true });
  await db.insert(jobsOf()).values({ name: "mail" }).run();
  return (await db.run(orm.sql`SELECT * FROM _jobs`)).columns;
};

databaseTest(
  "A migration runs beside a table with an underscore that `createTables()` made",
  async (db) => {
    await db.createTables(jobsOf());
    assertEquals(await addUsers(db, []), ["id", "name", "state"]);
  },
  { onEngine: false },
);

databaseTest(
  "A migration keeps a column that the model of a hand-written table with an underscore lacks",
  async (db) => {
    const up = "CREATE TABLE _jobs (id integer, name text, state text, note text);";
    assertEquals(await addUsers(db, [{ name: "0001_jobs", up, down: "DROP TABLE _jobs;" }]), [
      "id",
      "name",
      "state",
      "note",
    ]);
  },
  { onEngine: false },
);

databaseTest("A migration drops a column from a generated table with an underscore", async (db) => {
  const first = await generateMigration(
    [],
    [jobsOf({ note: orm.text() })],
    "jobs",
    {},
    db,
  );
  assertEquals(await addUsers(db, [first]), ["id", "name", "state"]);
}, { onEngine: false });
