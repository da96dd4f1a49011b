// @ts-nocheck: tests need no type annotations
/** A mapping is known only by what its column declares. */
import { assertEquals, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const UNLIMITED = { read: (n) => n === -1 ? Infinity : n, write: (n) => n === Infinity ? -1 : n };
const CENTS = { read: (n) => n / 100, write: (n) => Math.round(n * 100) };

Deno.test("order and arithmetic on a mapping that declares nothing are refused", () => {
  const same = { read: (value) => value, write: (value) => value };
  const { quota, name, day, span } = orm.table("plans", {
    quota: orm.integer().mapped(UNLIMITED),
    name: orm.text().mapped(same),
    day: orm.date().mapped(same),
    span: orm.interval().mapped(same),
  });
  const cases = [
    ["gt", () => orm.gt(quota, 3), "keepsOrder"],
    ["a constant on the left", () => orm.lt(orm.value(3), quota), "keepsOrder"],
    ["plain SQL on the left", () => orm.lt(orm.sql`3`, quota), "keepsOrder"],
    ["between", () => orm.between(quota, 1, 9), "keepsOrder"],
    ["asc", () => orm.asc(quota), "keepsOrder"],
    ["max", () => orm.max(quota), "keepsOrder"],
    ["greatest", () => orm.greatest(quota, 1), "keepsOrder"],
    ["the order of a text", () => orm.desc(name), "keepsOrder"],
    ["dateAdd", () => orm.dateAdd(day, "P1D"), "keepsOrder"],
    ["a sum of intervals", () => orm.sum(span), "keepsOrder"],
    ["add", () => orm.add(quota, 1), "scaled("],
    ["sum", () => orm.sum(quota), "scaled("],
    ["avg", () => orm.avg(quota), "scaled("],
    ["round", () => orm.round(quota), "scaled("],
  ];
  for (const [label, build, remedy] of cases) {
    assertThrows(build, orm.DatabaseError, remedy, label);
  }
});

databaseTest("a mapping sees only the values of rows and of the program", async (db) => {
  const seen = new Set();
  const note = (convert) => (n) => {
    seen.add(n);
    return convert(n);
  };
  const celsius = { read: note((n) => n - 273), write: note((n) => n + 273) };
  const t = orm.table("rooms", { heat: orm.integer().mapped(celsius, { keepsOrder: true }) });
  await db.createTables(t);
  await db.insert(t).values([{ heat: 25 }, { heat: 21 }, { heat: 15 }]).run();

  const warm = db.select().from(t).where(orm.gt(t.heat, 15)).orderBy(t.heat);
  assertEquals(await warm.find(), [{ heat: 21 }, { heat: 25 }]);
  assertEquals(seen, new Set([25, 21, 15, 294, 298]));
  assertThrows(() => orm.sum(t.heat), orm.DatabaseError, "scaled(");
});

databaseTest("a mapping that declares nothing is tested for equality and paged by", async (db) => {
  const t = orm.table("plans", { quota: orm.integer().mapped(UNLIMITED).primaryKey() });
  await db.createTables(t);
  await db.insert(t).values([{ quota: 5 }, { quota: Infinity }]).run();

  const all = db.select().from(t);
  assertEquals(await all.where(orm.eq(t.quota, Infinity)).find(), [{ quota: Infinity }]);
  assertEquals(await all.where(orm.inArray(t.quota, [5, 6])).find(), [{ quota: 5 }]);
  assertEquals((await all.page({ limit: 5 })).rows.length, 2);
});

databaseTest("a prepared comparison with a scaled column takes any number", async (db) => {
  const t = orm.table("teas", { price: orm.integer().scaled(100) });
  await db.createTables(t);
  await db.insert(t).values([17.99, 18, 19.99].map((price) => ({ price }))).run();

  const where = (condition) => db.select().from(t).where(condition).orderBy(t.price);
  for (const name of ["eq", "ne", "lt", "lte", "gt", "gte"]) {
    const prepared = where(orm[name](t.price, orm.placeholder("bound"))).prepare();
    for (const bound of [19.99 * 0.9, 17.999, 19.99]) {
      const expected = await where(orm[name](t.price, bound)).find();
      assertEquals(await prepared.find({ bound }), expected, `${name} ${bound}`);
    }
  }
});

Deno.test("a declaration that cannot hold is refused", () => {
  const cases = [
    ["a scale of 0", () => orm.integer().scaled(0)],
    ["no scale", () => orm.integer().scaled()],
    ["a negative scale", () => orm.integer().mapped(CENTS, { scale: -1 })],
    ["a scaled text", () => orm.text().scaled(100)],
    ["a text since 1970", () => orm.text().mapped(CENTS, { epoch: "seconds" })],
    ["an unknown epoch", () => orm.integer().mapped(CENTS, { epoch: "days" })],
    ["two units", () => orm.integer().mapped(CENTS, { scale: 1, epoch: "seconds" })],
    ["a second mapping", () => orm.integer().scaled(100).mapped(CENTS)],
  ];
  for (const [label, declare] of cases) assertThrows(declare, orm.DatabaseError, "", label);
});
