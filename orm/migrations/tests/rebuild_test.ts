import { createHash } from "node:crypto";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import {
  type Database,
  DatabaseError,
  integer,
  memory,
  numeric,
  sql,
  sqlite,
  table,
  text,
} from "../../mod.ts";
import {
  checkSchema,
  describeMigrations,
  generateMigration,
  migrateUp,
  migrationStatus,
  pushSchema,
} from "../../migrations.ts";
import { migrateAndDie } from "../../testdata/migrate_victim.ts";

const ROWS = IS_SOAK ? 1_000_000 : 2_000;

/** A table as a person writes it, with much that a model cannot say. */
const FIRST = {
  name: "0001_start",
  up: `CREATE TABLE teams (id INTEGER PRIMARY KEY);
CREATE TABLE users (
  id INTEGER PRIMARY KEY AUTOINCREMENT,
  name VARCHAR(40) COLLATE NOCASE NOT NULL CONSTRAINT one_name UNIQUE,
  price NUMERIC DEFAULT 10,
  age INT,
  team INTEGER CONSTRAINT in_team REFERENCES teams (id) ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED,
  CONSTRAINT adult CHECK (age >= 18)
);
CREATE INDEX users_age ON users (age DESC);
CREATE INDEX users_lower ON users (lower(name));
CREATE INDEX users_team ON users (team);
`,
  down: "",
};

const teams = table("teams", { id: integer().primaryKey() });
const users = (price: string, withTeamIndex = true) =>
  table("users", {
    id: integer().primaryKey(),
    name: text().notNull().unique().databaseType("VARCHAR(40)"),
    price: numeric().databaseType("NUMERIC").default(price),
    age: integer().databaseType("INT"),
    team: integer().references(() => teams.id, { onDelete: "set null" }),
  }, (t) => ({
    checks: { adult: sql`${t.age} >= 18` },
    indexes: withTeamIndex ? [{ name: "users_team", columns: [t.team] }] : [],
  }));

/** Everything that a database holds, but for the text of the one column that changes. */
async function contents(db: Database): Promise<unknown> {
  const master = await db.query(
    sql`SELECT type, name, tbl_name, sql FROM sqlite_master WHERE name NOT LIKE '%_migrations%' ORDER BY name`,
  );
  const { rows } = await db.run(
    sql`SELECT json_group_array(json_array(id, name, price, age, team, note, half)) FROM users`,
  );
  return {
    master: master.map((row) => ({
      ...row,
      sql: String(row.sql).replaceAll(/\s+|"/g, "").replace(/DEFAULT'?\d+'?/, "DEFAULT"),
    })),
    rows: createHash("sha256").update(rows[0]![0] as string).digest("hex"),
    sequence: await db.query(sql`SELECT * FROM sqlite_sequence`),
    view: await db.query(sql`SELECT count(*) AS n FROM dear`),
  };
}

async function fill(db: Database): Promise<void> {
  await migrateUp(db, [FIRST]);
  // By hand, behind the back of all migrations.
  await db.script(`ALTER TABLE users ADD COLUMN note TEXT DEFAULT 'none' CHECK (note <> '');
    ALTER TABLE users ADD COLUMN half AS (age * 5e-1);
    CREATE INDEX user ON users (note);
    CREATE VIEW dear AS SELECT name FROM users WHERE price > 9;
    CREATE TABLE log (id INTEGER);
    CREATE TRIGGER logged AFTER DELETE ON Users BEGIN INSERT INTO log VALUES (OLD.id); END;
    INSERT INTO users (name, price, age, note)
      WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS + 1})
      SELECT 'user ' || i, i % 100 / 4.0, 18 + i % 50, 'note ' || i FROM n;
    DELETE FROM users WHERE id = ${ROWS + 1}`);
}

Deno.test("A table that is built anew keeps everything that it had", async () => {
  const next = await generateMigration([FIRST], [teams, users("11")], "price");
  assertStringIncludes(next!.up, "-- rebuilds:");
  await using db = memory();
  await fill(db);
  const before = await contents(db);
  assertEquals(await migrateUp(db, [FIRST, next!]), ["0002_price"]);
  assertEquals(await contents(db), before);
  await db.script("INSERT INTO users (name) VALUES ('new')");
  assertEquals(await db.query(sql`SELECT id, price, note FROM users WHERE name = 'NEW'`), [
    { id: ROWS + 2, price: 11, note: "none" },
  ]);
  await assertRejects(() => db.script("INSERT INTO users (name) VALUES ('New')"), DatabaseError);
  assertEquals(await generateMigration([FIRST, next!], [teams, users("11")], "x"), undefined);
  await assertRejects(() => db.script("UPDATE users SET age = 3"), DatabaseError, "adult");
});

Deno.test("An index that was written by hand stays, though no model has it", async () => {
  assertEquals(await generateMigration([FIRST], [teams, users("10", false)], "index"), undefined);
  const next = await generateMigration([FIRST], [teams, users("20", false)], "rebuild");
  const schema = await describeMigrations([FIRST, next!]);
  const indexes = [...schema.tables.get("users")!.indexes.keys()];
  assertEquals(indexes.sort(), ["users_age", "users_lower", "users_team"]);
});

ifAllowed.test("A table in a file that is built anew, and `checkSchema()` on it", async () => {
  const folder = await Deno.makeTempDir();
  {
    await using db = sqlite(`${folder}/a.db`);
    await fill(db);
    const { statements, losses } = await checkSchema(db, [teams, users("10")]);
    // What was added by hand is a difference; it would be lost, and is named.
    assertEquals([...losses].sort(), ["column users.note", "table log"]);
    assertEquals(statements.length > 0, true);
  }
  await Deno.remove(folder, { recursive: true });
});

Deno.test("A forgotten rename is named, rather than a default that loses the column", async () => {
  const people = (name: string) =>
    table("people", { id: integer().primaryKey(), [name]: text().notNull() });
  const first = await generateMigration([], [people("name")], "start");
  const error = await assertRejects(
    () => generateMigration([first!], [people("fullName")], "x"),
    DatabaseError,
  );
  assertStringIncludes(error.message, "--rename people.name=fullName");
});

Deno.test("A migration's file may have been checked out with other line ends", async () => {
  await using db = memory();
  await migrateUp(db, [FIRST]);
  const windows = { ...FIRST, up: FIRST.up.replaceAll("\n", "\r\n") };
  assertEquals(await migrationStatus(db, [windows]), [{ name: "0001_start", state: "applied" }]);
});

ifAllowed.test("A rebuild that is killed at any statement keeps everything (e2e)", async () => {
  const migrations = [FIRST, (await generateMigration([FIRST], [teams, users("11")], "price"))!];
  const folder = await Deno.makeTempDir();
  const path = `${folder}/a.db`;
  const withFile = async (run: (db: Database) => Promise<unknown>) => {
    await using db = sqlite(path);
    return await run(db);
  };
  await withFile(fill);
  const before = await withFile(contents);
  // Each attempt starts from what the one before it left behind.
  for (let stop = 0, isThrough = false; !isThrough; stop += IS_SOAK ? 1 : 4) {
    isThrough = await migrateAndDie(path, migrations, stop);
    assertEquals(await withFile(contents), before, `statement ${stop}`);
  }
  assertEquals(await withFile((db) => migrateUp(db, migrations)), []);
  assertEquals(await withFile((db) => db.query(sql`PRAGMA integrity_check`)), [{
    integrity_check: "ok",
  }]);
  await Deno.remove(folder, { recursive: true });
});

Deno.test("A rebuild keeps what a rebuild by hand has added, and refuses to break a view", async () => {
  const things = (preset: number) =>
    table("things", { id: integer().primaryKey(), name: text(), n: integer().default(preset) });
  const migrations = [(await generateMigration([], [things(1)], "start"))!];
  await using db = memory();
  await migrateUp(db, migrations);
  await db.script(`DROP TABLE things; CREATE TABLE things (id INTEGER PRIMARY KEY AUTOINCREMENT,
    name TEXT COLLATE NOCASE, n INT DEFAULT 1, UNIQUE (name), CHECK (n <> 0)) STRICT;
    INSERT INTO things (id) VALUES (9007199254740993); DELETE FROM things;
    CREATE VIEW ns AS SELECT n FROM things`);
  migrations.push((await generateMigration(migrations, [things(2)], "preset"))!);
  await migrateUp(db, migrations);
  assertEquals(await db.query(sql`INSERT INTO things (name) VALUES ('a') RETURNING id, n`), [{
    id: 9007199254740994n,
    n: 2,
  }]);
  for (const values of ["'A', 1", "'b', 0", "'b', 'x'"]) {
    await assertRejects(
      () => db.script(`INSERT INTO things (name, n) VALUES (${values})`),
      DatabaseError,
    );
  }
  const less = table("things", { id: integer().primaryKey(), name: text() });
  await assertRejects(() => pushSchema(db, [less], { allowLoss: true }), DatabaseError, "view ns");
});
