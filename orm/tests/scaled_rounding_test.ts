// @ts-nocheck: tests need no type annotations
/** A scaled column of integers rounds a half away from zero, as a column of decimals does. */
import { assertEquals } from "@std/assert";
import { divide, eq, integer, multiply, numeric, round, table } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const items = table("items", {
  id: integer().primaryKey(),
  price: integer().scaled(100),
  decimal: numeric(12, 2),
  cents: integer(),
  points: integer(),
  rate: integer().scaled(10_000),
  tax: integer().scaled(100),
  taxCents: integer(),
});
const taxes = table("taxes", { id: integer().primaryKey(), tax: integer().scaled(100) });
const { id, price, decimal, cents, points, rate } = items;
const share = divide(points, 10_000, { keepFraction: true });

const ROWS = [700, 825, 3_500].flatMap((points) =>
  Array.from({ length: 101 }, (_, at) => ({ points, cents: (at - 50) * 10 }))
).map((row, id) => ({
  ...row,
  id,
  price: row.cents / 100,
  decimal: (row.cents / 100).toFixed(2),
  rate: row.points / 10_000,
}));
const TAX_CENTS = ROWS.map(({ cents, points }) =>
  Math.sign(cents) * Math.floor((Math.abs(cents) * points + 5_000) / 10_000) + 0
);

const TAXES = [
  ["a quotient", divide(multiply(price, points), 10_000)],
  ["a quotient that is multiplied", multiply(divide(price, 10_000), points)],
  ["a scaled rate", multiply(price, rate)],
  ["a share", multiply(price, share)],
  ["a decimal and a scaled rate", multiply(decimal, rate)],
  ["a decimal and a share", multiply(decimal, share)],
  ["a decimal quotient", divide(multiply(decimal, points), 10_000)],
];

async function readCents(db, source, field) {
  const rows = await db.select({ field }).from(source).orderBy(source.id).find();
  return rows.map(({ field }) => Math.round(field * 100) + 0);
}

databaseTest("A calculated half rounds away from zero in a column of integers", async (db) => {
  await db.createTables(items, taxes);
  await db.insert(items).values(ROWS).run();
  for (const [name, tax] of TAXES) {
    assertEquals(await readCents(db, items, round(tax, 2)), TAX_CENTS, `round(): ${name}`);

    await db.update(items).set({ tax }).all().run();
    assertEquals(await readCents(db, items, items.tax), TAX_CENTS, `set(): ${name}`);

    await db.delete(taxes).all().run();
    await db.insert(taxes).select(db.select({ id, tax }).from(items)).run();
    assertEquals(await readCents(db, taxes, taxes.tax), TAX_CENTS, `insert(): ${name}`);

    const subquery = db.select({ tax }).from(items).where(eq(id, taxes.id));
    await db.update(taxes).set({ tax: subquery }).all().run();
    assertEquals(await readCents(db, taxes, taxes.tax), TAX_CENTS, `a subquery: ${name}`);
  }

  await db.update(items).set({ taxCents: multiply(cents, share) }).all().run();
  const rows = await db.select().from(items).orderBy(id).find();
  assertEquals(rows.map(({ taxCents }) => taxCents), TAX_CENTS);
});

databaseTest("A given half rounds away from zero in a scaled column", async (db) => {
  await db.createTables(taxes);
  await db.insert(taxes).values([{ id: 1, tax: 1.005 }, { id: 2, tax: -0.125 }]).run();
  assertEquals(await readCents(db, taxes, taxes.tax), [101, -13]);
});
