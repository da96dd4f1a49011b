// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseError, sql } from "../mod.ts";
import { migrateUp, migrateUpWithoutEngine } from "../migrations.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { postgres } from "../postgres/database.ts";

const migration = (name, up) => ({ name, up, down: "" });

const FIRST = migration("0001_notes", "CREATE TABLE notes (id serial, title text);");
const SEED = migration("0002_a", "INSERT INTO public.notes (title) VALUES ('tea');");
const UNIQUE = migration("0002_b", "CREATE UNIQUE INDEX by_title ON notes (id, title);");
/** It runs without an error, and takes the other branch's index along. */
const DROP = migration("0002_c", "ALTER TABLE notes DROP COLUMN title;");
const CONFLICT = "0002_b and 0002_c conflict";

postgresTest("`migrateUpWithoutEngine()` tries branches, and leaves no trace", async () => {
  await using db = postgres(await cluster.createDatabase());
  const schemas = () => db.query(sql`SELECT nspname FROM pg_namespace ORDER BY 1`);
  await migrateUpWithoutEngine(db, [FIRST]);
  const before = await schemas();

  for (const last of [DROP, migration("0002_c", "CREATE TABLE by_title ();")]) {
    const migrations = [FIRST, SEED, UNIQUE, last];
    await assertRejects(() => migrateUpWithoutEngine(db, migrations), DatabaseError, CONFLICT);
  }

  assertEquals(await migrateUpWithoutEngine(db, [FIRST, SEED, UNIQUE]), ["0002_a", "0002_b"]);
  assertEquals(await db.query(sql`SELECT * FROM notes`), [{ id: 1, title: "tea" }]);
  assertEquals(await schemas(), before);
});

postgresTest("a role without `CREATE` needs the engine or a shadow for branches", async () => {
  const url = new URL(await cluster.createDatabase());
  await using admin = postgres(url.href);
  await admin.script("GRANT ALL ON SCHEMA public TO gw_trust");
  url.username = "gw_trust";
  await using db = postgres(url.href);
  await using shadowDatabase = postgres(await cluster.createDatabase());
  const withShadow = (migrations) => migrateUpWithoutEngine(db, migrations, { shadowDatabase });

  assertEquals(await migrateUpWithoutEngine(db, [FIRST, UNIQUE]), ["0001_notes", "0002_b"]);

  const branches = [FIRST, UNIQUE, DROP];
  await assertRejects(() => migrateUpWithoutEngine(db, branches), DatabaseError, "Grant it CREATE");
  await assertRejects(() => migrateUp(db, branches), DatabaseError, CONFLICT);
  await assertRejects(() => withShadow(branches), DatabaseError, CONFLICT);

  assertEquals(await withShadow([FIRST, SEED, UNIQUE]), ["0002_a"]);
  assertEquals(await migrateUpWithoutEngine(db, [FIRST, SEED, UNIQUE]), []);
}, { needsPrivate: true });
