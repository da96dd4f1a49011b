/** Migrates the empty database at a URL, from branches with and without a conflict. */
import { sql } from "@groundwork/std/orm";
import { migrateUp } from "@groundwork/std/orm/migrations";
import { postgres } from "@groundwork/std/orm/postgres/database";
import assert from "node:assert/strict";
import process from "node:process";

function migration(name, up) {
  return { name, up, down: "" };
}

const FIRST = migration("0001_notes", "CREATE TABLE notes (id serial, title text);");
const SEED = migration("0002_a", "INSERT INTO public.notes (title) VALUES ('tea');");
const RENAME = migration("0002_b", "ALTER TABLE notes RENAME COLUMN title TO name;");
const INDEX = migration("0002_c", "CREATE INDEX by_title ON notes (lower(title));");

const db = postgres(process.argv[2]);
const schemas = () => db.query(sql`SELECT nspname FROM pg_namespace ORDER BY 1`);

await migrateUp(db, [FIRST]);
const before = await schemas();
await assert.rejects(migrateUp(db, [FIRST, SEED, RENAME, INDEX]), /0002_b and 0002_c conflict/);
assert.deepEqual(await db.query(sql`SELECT title FROM notes`), []);

assert.deepEqual(await migrateUp(db, [FIRST, SEED, RENAME]), ["0002_a", "0002_b"]);
// A trial on the real table would have advanced its sequence.
assert.deepEqual(await db.query(sql`SELECT * FROM notes`), [{ id: 1, name: "tea" }]);
assert.deepEqual(await schemas(), before);
await db.close();
