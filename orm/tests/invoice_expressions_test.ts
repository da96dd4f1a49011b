// @ts-nocheck: tests need no type annotations
/** The quotients, days, extremes and merged JSON that an application for invoices needs. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const { dateAdd, divide, multiply, round, value } = orm;
const KEEP = { keepFraction: true };
const DROP = { keepFraction: false };

const t = orm.table("invoices", {
  id: orm.integer().primaryKey(),
  cents: orm.integer(),
  terms: orm.integer(),
  missing: orm.integer(),
  price: orm.integer().scaled(100),
  total: orm.numeric(12, 2),
  status: orm.enumeration("open", "paid", "closed"),
  issuedOn: orm.date(),
  at: orm.timestamp(),
  zone: orm.text(),
  data: orm.json(),
  noData: orm.json(),
});

async function addInvoice(db) {
  await db.createTables(t);
  await db.insert(t).values({
    cents: 1_050,
    terms: 30,
    price: 1.5,
    total: "9.50",
    status: "paid",
    issuedOn: "2027-01-09",
    at: new Date("2027-01-31T23:30:00Z"),
    zone: "Asia/Tokyo",
    data: { a: 1, b: { c: 2 }, big: 2n ** 60n },
  }).run();
}

/** Tests rows of a name, a function that makes an expression, and its value. */
function testValues(title, cases) {
  databaseTest(title, async (db) => {
    await addInvoice(db);
    for (const [name, make, expected] of cases) {
      assertEquals((await db.select({ x: make() }).from(t).first()).x, expected, name);
    }
  });
}

Deno.test("`divide()` of two whole numbers must say whether it keeps the fraction", () => {
  const cases = [
    ["a tax", () => divide(multiply(t.cents, 19), 100)],
    ["a constant", () => divide(t.cents, 100.0)],
    ["a bigint", () => divide(t.cents, 100n)],
    ["two counts", () => divide(orm.count(), orm.count())],
    ["two values", () => divide(value(1), value(2))],
    ["a placeholder", () => divide(t.cents, orm.placeholder("by"))],
    ["dropping a decimal's fraction", () => divide(t.total, 2, DROP)],
  ];
  for (const [name, make] of cases) assertThrows(make, orm.DatabaseError, "keepFraction", name);
});

testValues("`divide()` keeps or drops the fraction", [
  ["a tax", () => round(divide(multiply(t.cents, 19), 100, KEEP)), 200],
  ["euros", () => round(divide(t.cents, 100, KEEP), 2), 10.5],
  ["a share", () => divide(orm.count(), orm.sum(t.terms), KEEP), 1 / 30],
  ["plain SQL", () => divide(t.cents, orm.sql`100`, KEEP), 10.5],
  ["a half, as an integer", () => orm.cast(divide(t.cents, 100, KEEP), "integer"), 11],
  ["dropped", () => divide(t.cents, 100, DROP), 10],
  ["a scaled column", () => divide(t.price, 4), 0.375],
]);

testValues("days are found, counted and added", [
  ["the day in UTC", () => orm.localDate(t.at), "2027-01-31"],
  ["the day in Berlin", () => orm.localDate(t.at, { timeZone: "Europe/Berlin" }), "2027-02-01"],
  ["the day in a row's zone", () => orm.localDate(t.at, { timeZone: t.zone }), "2027-02-01"],
  ["the days until a date", () => orm.daysBetween(t.issuedOn, "2027-03-01"), 51],
  ["the days backwards", () => orm.daysBetween(orm.localDate(t.at), t.issuedOn), -22],
  ["a column of days", () => dateAdd(t.issuedOn, orm.days(t.terms)), "2027-02-08"],
  ["negative days", () => dateAdd(t.issuedOn, orm.days(orm.subtract(t.id, 3))), "2027-01-07"],
  ["NULL days", () => dateAdd(t.issuedOn, orm.days(t.missing)), null],
  ["a day as text", () => orm.dateSubtract(value("2027-01-09"), "P1Y"), "2026-01-09"],
]);

Deno.test("a number is not taken for days, nor a moment for a day", () => {
  assertThrows(() => dateAdd(t.issuedOn, t.terms), orm.DatabaseError, "days(");
  assertThrows(() => orm.days(t.total), orm.DatabaseError, "whole number");
  assertThrows(() => orm.daysBetween(t.issuedOn, t.at), orm.DatabaseError, "localDate(");
});

testValues("`greatest()` and `least()` skip NULL, and follow the type's order", [
  ["columns", () => orm.greatest(t.terms, t.cents, t.id), 1_050],
  ["NULL first", () => orm.greatest(t.missing, 0), 0],
  ["NULL last", () => orm.least(t.terms, t.missing), 30],
  ["only NULL", () => orm.least(t.missing, t.missing), null],
  ["constants", () => orm.least(t.terms, 7, 2.5, 9), 2.5],
  ["decimals", () => orm.greatest(t.total, "10.00"), "10.00"],
  ["units", () => orm.greatest(t.price, t.terms, 2), 30],
  ["dates", () => orm.least(t.issuedOn, "2027-01-01"), "2027-01-01"],
  ["an enumeration", () => orm.greatest(t.status, "closed", "open"), "closed"],
  ["aggregates", () => orm.greatest(orm.sum(t.terms), orm.count()), 30],
]);

testValues("`jsonMerge()` replaces the members at the top level", [
  ["members", () => orm.jsonMerge(t.data, { a: null, b: { d: 3 } }), {
    a: null,
    b: { d: 3 },
    big: 2n ** 60n,
  }],
  ["NULL", () => orm.jsonMerge(t.noData, { a: 1 }), { a: 1 }],
  ["a column", () => orm.jsonMerge(orm.jsonGet(t.data, "b"), t.noData), { c: 2 }],
  ["lists", () => orm.jsonMerge(value([1], "json"), [2]), [1, 2]],
]);

databaseTest("an integer column is compared with a string of digits", async (db) => {
  await addInvoice(db);
  const countOf = async (condition) => await db.select().from(t).where(condition).count();
  assertEquals(await countOf(orm.eq(t.id, "1")), 1);
  assertEquals(await countOf(orm.gt(t.cents, "999")), 1);
  assertEquals(await countOf(orm.inArray(t.id, [..."0123456789"])), 1);
  for (const text of ["", "1 ", "1e0", "0x1", "99999999999999999999"]) {
    await assertRejects(() => countOf(orm.eq(t.id, text)), orm.DatabaseError, "integer", text);
  }
});
