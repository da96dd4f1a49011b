// Slow: each case generates and applies migrations on two databases.
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  findBranches,
  generateMigration,
  mergeMigrations,
  migrateDown,
  migrateUp,
  type Migration,
  pushSchema,
  type Renames,
} from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { databaseTest } from "../../testdata/databases.ts";

const { DatabaseError, enumeration, integer, sql, text } = orm;
const LOSSY = { allowLoss: true };

/** The engine takes much longer than PostgreSQL to describe a schema, so only `soak` uses it. */
const branchTest = (name: string, run: (db: orm.Database) => Promise<void>) =>
  databaseTest(name, run, { onEngine: IS_SOAK });

const modelOf = (columns: orm.ColumnMap, name = "t") => [
  orm.table(name, { id: integer().primaryKey(), ...columns }),
];
const byHand = (name: string, up: string, down = ""): Migration => ({ name, up, down });

async function generate(
  db: orm.Database,
  migrations: Migration[],
  title: string,
  columns: orm.ColumnMap,
  renames: Renames = {},
): Promise<Migration> {
  return (await generateMigration(migrations, modelOf(columns), title, renames, db))!;
}

/** Generates a start, and a migration on each of two branches. */
async function fork(db: orm.Database, ...[base, a, b]: orm.ColumnMap[]) {
  const start = await generate(db, [], "start", base!);
  return [
    start,
    await generate(db, [start], "a", a!),
    await generate(db, [start], "b", b!),
  ] as const;
}

async function assertColumns(db: orm.Database, columns: orm.ColumnMap): Promise<void> {
  assertEquals((await checkSchema(db, modelOf(columns))).statements, []);
}

const REBUILD = `CREATE TABLE t2 (id INTEGER PRIMARY KEY, a TEXT, r TEXT CHECK (r IN ('x', 'z')));
  INSERT INTO t2 SELECT id, a, r FROM t; DROP TABLE t; ALTER TABLE t2 RENAME TO t;`;

const EDITS: Record<string, (text: string) => string> = {
  "without quotes": (text) => text.replaceAll(/^(?!--).*/gm, (line) => line.replaceAll('"', "")),
  "without its comment": (text) => text.replace(/^-- rebuilds.*\n/m, ""),
};

for (const [what, edit] of Object.entries(EDITS)) {
  for (const name of ["0002_b", "0003_b"]) {
    Deno.test(`The rebuild ${name} ${what} does not drop another branch's column`, async () => {
      await using db = orm.memory();
      const [start, a, b] = await fork(db, { a: text() }, { a: text(), ca: text() }, {
        a: text().notNull(),
      });
      await migrateUp(db, [start, a]);
      await db.script("INSERT INTO t VALUES (1, 'a', 'keep')");

      const all = [start, a, { ...b, name, up: edit(b.up) }];
      await assertRejects(() => migrateUp(db, all, LOSSY), DatabaseError, "the column t.ca");
      assertEquals((await findBranches(all, db))?.toReplace, [name]);
      assertEquals(await db.query(sql`SELECT ca FROM t`), [{ ca: "keep" }]);
    });
  }
}

branchTest("A rebuild by hand does not drop what another branch has added", async (db) => {
  const base = { a: text(), r: enumeration("x") };
  const start = await generate(db, [], "start", base);
  const additions: [string, orm.ColumnMap | string][] = [
    ["the column t.ca", { ca: text() }],
    ["the index by_a", "CREATE INDEX by_a ON t (a);"],
    ["UNIQUE", { a: text().unique() }],
    ["the default of t.a", { a: text().default("d") }],
    ["NOT NULL of t.a", { a: text().notNull() }],
    ["the label 'y' of t.r", { r: enumeration("x", "y") }],
  ];
  if (db.dialect.name === "sqlite") {
    additions.push(["the trigger tr", "CREATE TRIGGER tr AFTER INSERT ON t BEGIN SELECT 1; END;"]);
  }

  for (const [lost, addition] of additions) {
    const a = typeof addition === "string"
      ? byHand("0002_a", addition)
      : await generate(db, [start], "a", { ...base, ...addition });
    const all = [start, a, byHand("0002_b", REBUILD)];
    await assertRejects(() => migrateUp(db, all, LOSSY), DatabaseError, lost);
  }
});

Deno.test("A rebuild by hand is refused later on its branch, out of order, and on the way down", async () => {
  const start = byHand("0001_start", "CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT, r TEXT);");
  const add = "ALTER TABLE t ADD ca TEXT;";
  const histories = [
    [byHand("0002_a", add), byHand("0002_b", ""), byHand("0003_b", REBUILD)],
    [byHand("20240202_a", add), byHand("20240201_b", REBUILD)],
  ];
  for (const history of histories) {
    await using db = orm.memory();
    await assertRejects(() => migrateUp(db, [start, ...history]), DatabaseError, "column t.ca");
  }

  await using db = orm.memory();
  const all = [start, byHand("0002_a", add), byHand("0002_b", "", REBUILD)];
  await migrateUp(db, all);
  await assertRejects(() => migrateDown(db, all), DatabaseError, "column t.ca");
});

Deno.test("A rebuild by hand drops a column on a straight line, or if it names the loss", async () => {
  const start = byHand("0001_start", "CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT, r TEXT);");
  const cases = [
    ["0002_a", "0003_b", ""],
    ["2024_01_a", "2024_02_b", ""],
    ["20240201_a", "20240201_b", ""],
    ["20240131120000_a", "20240201_b", ""],
    ["0002_a", "0002_b", "-- loses: column t.ca\n"],
  ] as const;
  for (const [first, second, head] of cases) {
    await using db = orm.memory();
    const all = [
      start,
      byHand(first, "ALTER TABLE t ADD ca TEXT;"),
      byHand(second, head + REBUILD),
    ];
    assertEquals(await migrateUp(db, all, LOSSY), [start.name, first, second]);
  }
});

postgresTest("Dropping a column does not take an unseen index or constraint along", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const start = await generate(db, [], "start", { a: text().unique(), n: integer() });
  const drop = await generate(db, [start], "drop", { n: integer() });
  const added =
    "CREATE UNIQUE INDEX an ON t (a, n); ALTER TABLE t ADD CONSTRAINT c2 CHECK (n > 0 OR a IS NULL);";
  const branched = [start, byHand("0002_a", added.toLowerCase()), drop];
  await assertRejects(() => migrateUp(db, branched, LOSSY), DatabaseError, "the index an");

  await migrateUp(db, [start]);
  await db.script(`${added} CREATE INDEX alone ON t (a)`);
  const up = (...allowLoss: string[]) => migrateUp(db, [start, drop], { allowLoss });
  await assertRejects(() => up("column t.a"), DatabaseError, ": index an; constraint t.c2");
  assertEquals(await up("column t.a", "index an", "constraint t.c2"), ["0002_drop"]);
});

for (const isReversed of [false, true]) {
  branchTest(
    `\`migrateDown()\` keeps a change that a branch applied ${
      isReversed ? "later" : "earlier"
    } made too`,
    async (db) => {
      const both = { n: integer().notNull().default(1), m: integer() };
      const kept = { ...both, r: enumeration("x", "y") };
      const base = { n: integer(), m: integer().notNull(), r: enumeration("x", "old") };
      const all = await fork(db, base, kept, { ...both, r: enumeration("x", "y", "z") });
      if (isReversed) await migrateUp(db, [all[0], all[2]]);
      await migrateUp(db, all);
      await db.script("INSERT INTO t (id, m, r) VALUES (1, 1, 'y')");

      assertEquals(await migrateDown(db, all), ["0002_b"]);
      await assertColumns(db, kept);
      await db.script("DELETE FROM t");
      await migrateDown(db, all);
      await assertColumns(db, base);
    },
  );
}

Deno.test("`migrateDown()` keeps a column that another branch's rebuild added too", async () => {
  await using db = orm.memory();
  const kept = { k: text().unique() };
  const all = await fork(db, {}, kept, { ...kept, z: text() });
  await migrateUp(db, all);
  await db.script("INSERT INTO t (id, k) VALUES (1, 'keep')");

  await migrateDown(db, all, LOSSY);
  await assertColumns(db, kept);
  assertEquals(await db.query(sql`SELECT k FROM t`), [{ k: "keep" }]);
});

branchTest("`migrateDown()` reverts the migration that `name` gives", async (db) => {
  const kept = { a: text().notNull() };
  const all = await fork(db, { a: text() }, { a: text(), ca: text() }, kept);
  const later = byHand("0003_use", "UPDATE t SET ca = 'x';");
  await migrateUp(db, [...all, later]);

  const down = async (name: string) => await migrateDown(db, [...all, later], { name, ...LOSSY });
  await assertRejects(() => down("0002_a"), DatabaseError, "0003_use needs it");
  await down("0003_use");
  assertEquals(await down("0002_a"), ["0002_a"]);
  await assertColumns(db, kept);
  await assertRejects(() => down("0002_a"), DatabaseError, "has not applied it");
  await assertRejects(() => down(undefined!), DatabaseError, '"name" is undefined');
});

branchTest("`mergeMigrations()` repeats the renames of the migrations it replaces", async (db) => {
  const start = await generate(db, [], "start", { a: text() });
  const a = await generate(db, [start], "a", { a: text().notNull() });
  const b = await generate(db, [start], "b", { b: text() }, { columns: { "t.a": "b" } });
  const renames = { tables: { t: "u" }, columns: { "u.b": "c" } };
  const c = await generateMigration([start, b], modelOf({ c: text() }, "u"), "c", renames, db);
  await migrateUp(db, [start]);
  await db.script("INSERT INTO t VALUES (1, 'keep')");

  const models = modelOf({ c: text().notNull() }, "u");
  const replace = [b.name, c!.name];
  const merge = await mergeMigrations([start, a, b, c!], models, "merge", {}, db, { replace });
  await migrateUp(db, [start, a, merge!]);
  assertEquals(await db.query(sql`SELECT c FROM u`), [{ c: "keep" }]);
});

Deno.test("`mergeMigrations()` says how to add a required column that took two migrations", async () => {
  await using db = orm.memory();
  const [start, a, b] = await fork(db, {}, { k: text() }, { k: text(), z: text() });
  const columns = { k: text(), z: text().notNull() };
  const all = [start, a, b, await generate(db, [start, b], "c", columns)];
  const replace = ["0002_b", "0003_c"];
  await assertRejects(
    () => mergeMigrations(all, modelOf(columns), "merge", {}, db, { replace }),
    DatabaseError,
    "Merge without its notNull()",
  );
});

branchTest("`mergeMigrations()` keeps an index that a branch has added by hand", async (db) => {
  const [start, a, b] = await fork(db, { a: text() }, { a: text().default("a") }, {
    a: text().default("b"),
  });
  const index = byHand("0002_index", "CREATE UNIQUE INDEX one_a ON t (a);");
  const models = modelOf({ a: text().default("a") });
  const record = await mergeMigrations([start, a, index], models, "merge", {}, db);
  assertEquals(record?.up.replace(/^-- generated .*\n/, ""), "-- joins: 0002_a, 0002_index\n");

  const all = [start, a, b, index];
  await migrateUp(db, [...all, (await mergeMigrations(all, models, "merge", {}, db))!]);
  assertEquals((await checkSchema(db, models)).statements, ['DROP INDEX "one_a"']);
});

postgresTest("`generateMigration()` tells two checks with the same condition apart", async () => {
  await using db = orm.open(await cluster.createDatabase());
  const above = (limit: number) => sql`n > ${orm.raw(String(limit))}`;
  const versions = [[integer(), 0], [orm.real(), 0], [orm.real(), 1]] as const;
  const migrations: Migration[] = [];
  for (const [column, limit] of versions) {
    const models = [
      orm.table("t", { n: column.check(above(0)) }, () => ({ checks: { named: above(limit) } })),
    ];
    migrations.push((await generateMigration(migrations, models, "step", {}, db))!);
    await migrateUp(db, migrations, LOSSY);
    assertEquals((await checkSchema(db, models)).statements, []);
  }

  const plain = (limit: number) => [
    orm.table("u", { n: integer().check(above(0)), m: integer() }, () => ({
      checks: { named: above(limit) },
    })),
  ];
  await pushSchema(db, plain(0), LOSSY);
  assertEquals((await pushSchema(db, plain(1))).length, 2);
});

branchTest("A migration that fails is named in the error", async (db) => {
  const all = [byHand("0001_a", "", "DROP TABLE absent;"), byHand("0002_b", "DROP TABLE absent;")];
  const up = await assertRejects(() => migrateUp(db, all), DatabaseError);
  assertStringIncludes(up.message, "Cannot apply migration 0002_b: ");
  const down = await assertRejects(() => migrateDown(db, all), DatabaseError);
  assertStringIncludes(down.message, "Cannot revert migration 0001_a: ");
  assertEquals(down.code, "missing_table");
});
