/** Prints what needs the SQL engine, which it does not import. The argument is an empty database. */
import { open, sql } from "../mod.ts";
import { migrateUp, migrationStatus } from "../migrations.ts";

const migration = (name: string, up: string) => ({ name, up, down: "" });
const printMessage = (error: Error) => console.log(error.message);

await using engine = open("engine::memory:");
await engine.query(sql`SELECT 1`).catch(printMessage);

await using db = open(Deno.args[0]!);
const migrations = [
  migration("0001_notes", "CREATE TABLE notes (title text);"),
  migration("0002_a", "ALTER TABLE notes RENAME COLUMN title TO name;"),
  migration("0002_b", "CREATE INDEX by_title ON notes (lower(title));"),
];
await migrateUp(db, migrations.slice(0, 1));
await migrateUp(db, migrations).catch(printMessage);
console.log((await migrationStatus(db, migrations)).map(({ state }) => state).join());
