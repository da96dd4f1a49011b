// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { integer, numeric, sql, table, value } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const bills = table("bills", { id: integer().primaryKey(), total: numeric(12, 2) });

const CONSTANTS = [
  { name: "null", constant: value(null), result: null },
  { name: "a text", constant: value("0"), result: 0 },
  { name: "a decimal", constant: value("0", "numeric"), result: 0 },
  { name: "plain NULL", constant: sql`NULL`, result: null },
];

databaseTest("a constant in a union takes the type of the other select's column", async (db) => {
  await db.createTables(bills);
  await db.insert(bills).values({ total: "1.50" }).run();

  const toNumber = (cell) => cell === null ? null : Number(cell);
  for (const { name, constant, result } of CONSTANTS) {
    const rows = await db.select({ debit: bills.total, credit: constant }).from(bills)
      .unionAll(db.select({ debit: constant, credit: bills.total }).from(bills)).find();
    const amounts = rows.map(({ debit, credit }) => [toNumber(debit), toNumber(credit)]);
    assertEquals(amounts, [[1.5, result], [result, 1.5]], name);
  }
});
