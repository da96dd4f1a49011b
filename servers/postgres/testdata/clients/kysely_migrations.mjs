import assert from "node:assert/strict";
import { createRequire } from "node:module";
import process from "node:process";

const require = createRequire(import.meta.url);
const { Kysely, Migrator, NO_MIGRATIONS, PostgresDialect } = require("kysely");
const pg = require("pg");

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
const addColumn = (name) => ({
  up: ({ schema }) => schema.alterTable("pets").addColumn(name, "text").execute(),
  down: ({ schema }) => schema.alterTable("pets").dropColumn(name).execute(),
});
const migrations = {
  a: {
    up: ({ schema }) =>
      schema.createTable("pets").addColumn("id", "serial", (id) => id.primaryKey()).execute(),
    down: ({ schema }) => schema.dropTable("pets").execute(),
  },
  b: addColumn("name"),
};
const migrator = new Migrator({ db, provider: { getMigrations: () => migrations } });
const columns = async () =>
  (await db.introspection.getTables()).flatMap((table) => table.columns)
    .map(({ name, dataType, isAutoIncrementing }) => [name, dataType, isAutoIncrementing]);

const runs = await Promise.all([1, 2, 3].map(() => migrator.migrateToLatest()));
assert.deepEqual(runs.map(({ error, results }) => error ?? results.length).sort(), [0, 0, 2]);
Object.assign(migrations, { c: addColumn("owner"), d: addColumn("name") });
assert.equal((await migrator.migrateToLatest()).error.code, "42701");
assert.deepEqual(await columns(), [["id", "int4", true], ["name", "text", false]]);
assert.ifError((await migrator.migrateTo(NO_MIGRATIONS)).error);
assert.deepEqual(await columns(), []);
await db.destroy();
