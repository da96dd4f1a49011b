// @ts-nocheck Models are made at run time.
import { assertEquals, assertRejects } from "@std/assert";
import * as orm from "../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  pushSchema,
} from "../migrations.ts";
import { DatabaseError, raw, sql, table, text } from "../mod.ts";

const { a, j } = table("t", { a: text(), j: orm.json() });
const modelWith = (b) => table("t", { a: text(), j: orm.json(), b });

const REFUSED = [
  ["a check", text().check(orm.eq(a, orm.lower(a))), "{ unicode: false }"],
  ["a stored column", text().generatedAs(orm.lower(a), { stored: true }), "{ unicode: false }"],
  ["a virtual column", text().generatedAs(orm.upper(a)), "{ unicode: false }"],
  ["ilike()", text().check(orm.ilike(a, "x%")), "{ unicode: false }"],
  ["a computed pattern", text().check(orm.like(a, a)), "plain SQL"],
  ["jsonContains()", text().check(orm.jsonContains(j, { n: 1 })), "plain SQL"],
];

for (const [name, column, remedy] of REFUSED) {
  Deno.test(`A new table cannot need a function of ours: ${name}`, async () => {
    await using db = orm.memory();
    const model = modelWith(column);
    await assertRejects(() => db.createTables(model), DatabaseError, remedy);
    await assertRejects(() => generateMigration([], [model], "start"), DatabaseError, remedy);
    await assertRejects(() => pushSchema(db, [model]), DatabaseError, remedy);
  });
}

Deno.test("A table that has a function of ours opens, and migrates to SQLite's own", async () => {
  const up = `CREATE TABLE "t" ("a" TEXT, "j" TEXT,
    "b" TEXT GENERATED ALWAYS AS (unicode_lower("a")) STORED);`;
  const history = [{ name: "0001_start", up, down: "" }];
  const generated = (expression) => modelWith(text().generatedAs(expression, { stored: true }));
  const [before, after] = [generated(orm.lower(a)), generated(sql`lower(${a})`)];
  await using db = orm.memory();
  await migrateUp(db, history);
  await db.insert(before).values({ a: "JÖRG" }).run();
  assertEquals(await generateMigration(history, [before], "none"), undefined);
  assertEquals((await checkSchema(db, [before])).statements, []);

  history.push(await generateMigration(history, [after], "own"));
  await migrateUp(db, history);
  assertEquals(await db.query(raw("SELECT a, b FROM t")), [{ a: "JÖRG", b: "jÖrg" }]);

  await migrateDown(db, history);
  assertEquals(await db.query(raw("SELECT a, b FROM t")), [{ a: "JÖRG", b: "jörg" }]);
});

const withIndex = (key) =>
  table("t", { a: text() }, (t) => ({
    indexes: [{ name: "t_key", columns: [key(t.a)], unique: true }],
  }));
const withColumn = (key) =>
  table("t", { a: text(), b: text().generatedAs(key(a), { stored: true }).unique() });

const UNIQUE_RULES = [
  [
    "an index",
    withIndex,
    `CREATE TABLE "t" ("a" TEXT); CREATE UNIQUE INDEX "t_key" ON "t" ((unicode_lower("a")));`,
  ],
  [
    "a generated column",
    withColumn,
    `CREATE TABLE "t" ("a" TEXT, "b" TEXT GENERATED ALWAYS AS (unicode_lower("a")) STORED UNIQUE);`,
  ],
];

for (const [name, modelOf, up] of UNIQUE_RULES) {
  Deno.test(`A unique rule needs consent to cover only A to Z: ${name}`, async () => {
    const history = [{ name: "0001_start", up, down: "" }];
    await using db = orm.memory();
    await migrateUp(db, history);
    assertEquals(await generateMigration(history, [modelOf(orm.lower)], "none"), undefined);

    const models = [modelOf((column) => sql`lower(${column})`)];
    await assertRejects(() => pushSchema(db, models), DatabaseError, "the builder lower()");
    history.push(await generateMigration(history, models, "own"));
    await assertRejects(() => migrateUp(db, history), DatabaseError, "the builder lower()");

    await migrateUp(db, history, { allowLoss: true });
    await db.run(raw("INSERT INTO t (a) VALUES ('é'), ('É')"));
    assertEquals(await db.query(raw("SELECT count(*) AS n FROM t")), [{ n: 2 }]);
  });
}

Deno.test("An upsert whose expression matches no index names the remedy", async () => {
  await using db = orm.memory();
  await db.createTables(withIndex(orm.lower));
  const model = withIndex((column) => sql`lower(${column})`);
  const upsert = db.insert(model).values({ a: "x" })
    .onConflict({ columns: [sql`lower(${model.a})`] });
  const error = await assertRejects(() => upsert.run(), DatabaseError, "the builder lower()");
  assertEquals(error.code, "bad_query");
});
