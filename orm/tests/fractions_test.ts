// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  between,
  DatabaseError,
  divide,
  gt,
  inArray,
  integer,
  multiply,
  open,
  table,
} from "../mod.ts";
import * as orm from "../mod.ts";
import { EngineServer } from "../../servers/postgres/mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const prices = table("prices", { cents: integer() });

ifAllowed.test("an integer column is compared and calculated with fractions", async () => {
  await using server = await EngineServer.start({ port: 0, password: "secret" });
  const postgres = `postgres://postgres:secret@127.0.0.1:${server.port}/postgres`;

  for (const url of ["sqlite::memory:", postgres]) {
    await using db = open(url);
    await db.createTables(prices);
    await db.insert(prices).values([{ cents: 152 }, { cents: 153 }]);
    const { cents } = prices;
    const countOf = (condition) => db.select().from(prices).where(condition).count();

    assertEquals(await countOf(gt(cents, 152.5)), 1);
    assertEquals(await countOf(between(cents, 151.5, 152.5)), 1);
    assertEquals(await countOf(inArray(cents, [1, 2, 3, 4, 5, 6, 7, 152.5, 153])), 1);

    const fields = { more: multiply(cents, 1.5), less: divide(cents, 0.5) };
    const row = await db.select(fields).from(prices).where(gt(cents, 152)).first();
    assertEquals(row, { more: 229.5, less: 306 });

    await assertRejects(() => db.insert(prices).values({ cents: 1.5 }).run(), DatabaseError);
    const changed = await db.update(prices).set({ cents: multiply(cents, 0.5) }).all().returning();
    assertEquals(changed, [{ cents: 76 }, { cents: 77 }]);
  }
});

databaseTest("An integer with a fraction becomes a decimal with all of its digits", async (db) => {
  const lines = table("lines", { qty: integer(), amount: orm.numeric(), label: orm.text() });
  await db.createTables(lines);
  await db.insert(lines).values({ qty: 2 });
  const triple = orm.multiply(lines.qty, 1.5);

  const cases = [
    [triple, "3.0"],
    [orm.add(triple, 0.25), "3.25"],
    [orm.multiply(triple, 0.5), "1.50"],
    [orm.divide(lines.qty, 1.5), "1.3333333333333333"],
    [orm.coalesce(triple, lines.qty), "3.0"],
  ];
  for (const [expression, digits] of cases) {
    await db.update(lines).set({ amount: expression, label: expression }).all();
    const { amount, label } = lines;
    const rows = await db.select({ amount, label, cast: orm.cast(expression, "numeric") })
      .from(lines).find();
    assertEquals(rows, [{ amount: digits, label: digits, cast: digits }]);
  }

  const grouped = db.select({ shown: orm.cast(triple, "text") }).from(lines).groupBy(triple);
  assertEquals(await grouped.find(), [{ shown: "3.0" }]);
  const copy = db.insert(lines).select(db.select({ amount: triple }).from(lines));
  assertEquals(await copy.returning({ amount: lines.amount }).find(), [{ amount: "3.0" }]);
  await db.delete(lines).where(orm.isNull(lines.qty));

  const total = orm.cast(orm.sum(triple), "text");
  assertEquals(await db.select({ total }).from(lines).find(), [{ total: "3.0" }]);
  const scaled = orm.cast(orm.multiply(triple, orm.placeholder("by")), "numeric");
  const prepared = db.select({ scaled }).from(lines).prepare();
  assertEquals(await prepared.find({ by: 0.5 }), [{ scaled: "1.50" }]);
});
