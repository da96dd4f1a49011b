// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  pushSchema,
} from "../../migrations.ts";
import { databaseTest } from "../../testdata/databases.ts";
import { sourceOf } from "../../testdata/round_trip.ts";

const { DatabaseError, memory, numeric, table, varchar } = orm;

const model = (value, name = "t") => table(name, { value });
const valuesOf = async (db, from) => (await db.select().from(from).find()).map((row) => row.value);

/** Each has the old column and value, the new ones, and whether the change counts as a loss. */
const CHANGES = [
  { from: numeric(10, 2), value: "1.5", to: numeric(12, 4), result: "1.5000", loses: false },
  { from: numeric(10, 4), value: "1.5678", to: numeric(10, 2), result: "1.57", loses: true },
  { from: numeric(10, 2), value: "123", to: numeric(4, 2), result: undefined, loses: true },
  { from: numeric(10, 2), value: "1.5", to: numeric(), result: "1.50", loses: false },
  { from: numeric(), value: "1.005", to: numeric(10, 2), result: "1.01", loses: true },
  { from: orm.integer(), value: 5, to: numeric(10, 2), result: "5.00", loses: true },
  { from: orm.real(), value: 5.125, to: numeric(10, 2), result: "5.13", loses: true },
  { from: orm.text(), value: "5", to: numeric(10, 2), result: "5.00", loses: true },
  { from: varchar(10), value: "a😀cdef", to: varchar(3), result: "a😀c", loses: true },
  { from: varchar(3), value: "", to: varchar(10), result: "", loses: false },
  { from: orm.text(), value: "abcdef", to: varchar(3), result: "abc", loses: true },
  { from: orm.integer(), value: 12345, to: varchar(3), result: "123", loses: true },
];

databaseTest("A migration gives every value its column's new scale or length", async (db) => {
  for (const [at, { from, value, to, result, loses }] of CHANGES.entries()) {
    const [before, after] = [model(from, `t${at}`), model(to, `t${at}`)];
    await db.createTables(before);
    await db.insert(before).values({ value });

    const { statements, losses } = await checkSchema(db, [after]);
    assertEquals([statements.length > 0, losses.length > 0], [true, loses], `case ${at}`);
    const push = () => pushSchema(db, [after], { allowLoss: loses });
    if (result === undefined) await assertRejects(push, DatabaseError);
    else await push();
    assertEquals(await valuesOf(db, after), [result ?? "123.00"], `case ${at}`);
    await db.script(`DROP TABLE t${at}`);
  }
}, { onEngine: false });

Deno.test("A unique decimal stays unique when its scale changes, up and down", async () => {
  const [before, after] = [model(numeric(10, 2).unique()), model(numeric(12, 4).unique())];
  const history = [await generateMigration([], [before], "first")];
  await using db = memory();
  await migrateUp(db, history);
  await db.insert(before).values({ value: "1.5" });

  history.push(await generateMigration(history, [after], "wider"));
  await migrateUp(db, history);
  const error = await assertRejects(() => db.insert(after).values({ value: "1.5" }).run());
  assertEquals(error.code, "unique");
  assertEquals(await generateMigration(history, [after], "none"), undefined);
  assertStringIncludes(await sourceOf(db), "value: numeric(12, 4)");

  await migrateDown(db, history, { allowLoss: true });
  assertEquals(await valuesOf(db, before), ["1.50"]);
});

Deno.test("A migration on SQLite brings the elements of an array to their new size", async () => {
  const before = table("t", { prices: numeric(10, 2).array(), codes: varchar(5).array() });
  const after = table("t", { prices: numeric(10, 1).array(), codes: varchar(2).array() });
  await using db = memory();
  await db.createTables(before);
  await db.insert(before).values([{ prices: ["1.25", null], codes: ["abcde"] }, {}]);

  await pushSchema(db, [after], { allowLoss: true });
  assertEquals(await db.select().from(after).find(), [
    { prices: ["1.3", null], codes: ["ab"] },
    { prices: null, codes: null },
  ]);
});

databaseTest("`insert().select()` stores values as their columns declare", async (db) => {
  const source = table("source", { price: numeric(), count: orm.real() });
  const target = table("target", { price: numeric(10, 2), count: orm.integer() });
  for (const one of [source, target]) await db.createTables(one);
  await db.insert(source).values({ price: "1.2345", count: 1.75 });

  await db.insert(target).select(db.select().from(source));
  assertEquals(await db.select().from(target).find(), [{ price: "1.23", count: 2 }]);
});

/** Version 1 of the comments, which records no sizes. */
const FIRST_VERSION = [{
  name: "0001_t",
  up: 'CREATE TABLE "t" ( /* kinds v1 */\n  "value" /* kind: numeric */ TEXT UNIQUE\n);\n',
  down: "",
}];

Deno.test("A table that records no sizes differs from its model only if its rows do", async () => {
  const sized = (precision, scale) => [model(numeric(precision, scale).unique())];
  await using db = memory();
  await migrateUp(db, FIRST_VERSION);
  await db.script("INSERT INTO t VALUES ('1.25'), (NULL)");

  assertEquals((await checkSchema(db, sized(10, 2))).statements, []);
  assertEquals((await checkSchema(db, sized(10, 1))).losses, [
    "type of t.value: numeric to numeric(10,1)",
  ]);
  await pushSchema(db, sized(12, 4));
  assertEquals(await valuesOf(db, sized(12, 4)[0]), ["1.2500", null]);
});

Deno.test("`generateMigration()` records a missing size, and rounds only if told of the old kind", async () => {
  const narrow = model(numeric(10, 1).unique());
  await using db = memory();
  await migrateUp(db, FIRST_VERSION);
  await db.script("INSERT INTO t VALUES ('1.25')");
  const migrate = async (renames) => {
    const next = await generateMigration(FIRST_VERSION, [narrow], "sizes", renames);
    await migrateUp(db, [...FIRST_VERSION, next], { allowLoss: true });
  };

  const refusal = "Cannot convert t.value to numeric(10,1): it holds 1.25";
  await assertRejects(() => migrate({}), DatabaseError, refusal);
  await migrate({ kinds: { "t.value": "numeric" } });
  assertEquals(await valuesOf(db, narrow), ["1.3"]);
});
