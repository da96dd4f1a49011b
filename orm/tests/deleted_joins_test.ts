// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { alias, DatabaseError, eq, integer, table, timestamp } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const softTable = (name) =>
  table(
    name,
    { id: integer().primaryKey(), deletedAt: timestamp() },
    (t) => ({ softDelete: t.deletedAt }),
  );
const buyers = softTable("buyers");
const bills = softTable("bills");

databaseTest("`withDeleted()` applies to the tables that it is given", async (db) => {
  await db.createTables(buyers, bills);
  const deletedAt = new Date(0);
  await db.insert(buyers).values([{ id: 1 }, { id: 2, deletedAt }, { id: 3 }]).run();
  await db.insert(bills).values([{ id: 1 }, { id: 2 }, { id: 3, deletedAt }]).run();

  const all = db.select({ id: bills.id }).from(bills).innerJoin(buyers, eq(buyers.id, bills.id))
    .orderBy(bills.id);
  const cases = [
    { name: "the joined table", query: all.withDeleted(buyers), ids: [1, 2] },
    { name: "the first table", query: all.withDeleted(bills), ids: [1, 3] },
    { name: "two calls", query: all.withDeleted(bills).withDeleted(buyers), ids: [1, 2, 3] },
    { name: "after all tables", query: all.withDeleted().withDeleted(bills), ids: [1, 2, 3] },
  ];
  for (const { name, query, ids } of cases) {
    assertEquals((await query.find()).map(({ id }) => id), ids, name);
  }
  assertThrows(() => all.withDeleted(alias(buyers, "other")), DatabaseError, "other");
});
