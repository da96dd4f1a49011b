import { assertEquals, assertRejects } from "@std/assert";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const { and, DatabaseError, eq, integer, table } = orm;

const items = table("items", {
  id: integer().primaryKey(),
  stock: integer(),
  code: orm.varchar(2),
  price: orm.numeric(30, 2),
});

databaseTest("An empty `optionalOr()` filters nothing, and never changes every row", async (db) => {
  await db.createTables(items);
  await db.insert(items).values([{ id: 1 }, { id: 2 }, { id: 3 }]);
  const count = (where: orm.Sql | undefined) => db.select().from(items).where(where).count();
  const [first, empty] = [eq(items.id, 1), orm.optionalOr(undefined, undefined)];

  assertEquals(await count(and(first, empty)), 1);
  assertEquals(await count(orm.or(first, empty)), 1);
  assertEquals(await count(orm.optionalOr(first, undefined, eq(items.id, 2))), 2);
  assertEquals(await count(orm.optionalOr(first, and(undefined))), 1);
  assertEquals(await count(orm.optionalOr(orm.or())), 0);
  assertEquals(await count(and(first, orm.or(undefined, undefined))), 0);

  for (const where of [empty!, and(empty), orm.or(empty), orm.optionalOr(and())!]) {
    await assertRejects(() => db.delete(items).where(where).run(), DatabaseError, "Refused");
    const update = db.update(items).set({ stock: 0 }).where(where);
    await assertRejects(() => update.run(), DatabaseError, "Refused");
  }
  assertEquals(await count(empty), 3);
});
