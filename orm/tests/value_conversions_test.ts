import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { App } from "../../web/mod.ts";
import * as orm from "../mod.ts";
import { generateMigration, migrateUp, pushSchema } from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";

const { DatabaseError, eq, integer, table } = orm;

const items = table("items", {
  id: integer().primaryKey(),
  stock: integer(),
  code: orm.varchar(2),
  price: orm.numeric(30, 2),
});

databaseTest("`avg()` with `exact` keeps the digits of decimals", async (db) => {
  await db.createTables(items);
  const price = orm.avg(items.price, { exact: true });
  const means = db.select({ price, stock: orm.avg(items.stock, { exact: true }) }).from(items);
  assertEquals(await means.first(), { price: null, stock: null });

  await db.insert(items).values([
    { price: "12345678901234567890.01", stock: 1 },
    { price: "12345678901234567890.05", stock: 2 },
    { stock: 2 },
  ]);
  const expected = { price: "12345678901234567890.03", stock: "1.6666666666666667" };
  assertEquals(await means.first(), expected);
  const windowed = await db.select({ price: orm.over(price) }).from(items).first();
  assertEquals(windowed, { price: expected.price });
});

databaseTest("A refused value names its column", async (db) => {
  await db.createTables(items);
  for (const column of ["stock", "code", "price"] as const) {
    const wrong = { [column]: "many" };
    const open = { [column]: orm.placeholder(column) };
    const attempts: (() => Promise<unknown>)[] = [
      () => db.insert(items).values(wrong).run(),
      () => db.insert(items).values({ ...wrong, id: orm.sql`1` }).run(),
      () => db.insert(items).values(open).prepare().run(wrong),
      () => db.update(items).set(wrong).all().run(),
    ];
    if (column === "stock") {
      const many = "many" as never;
      for (const where of [eq(items.stock, many), orm.inArray(items.stock, [many])]) {
        attempts.push(() => db.select().from(items).where(where).find());
      }
    }
    for (const attempt of attempts) {
      const error = await assertRejects(async () => await attempt(), DatabaseError, "Cannot store");
      assertStringIncludes(error.message, `items.${column}`, String(attempt));
      assertEquals([error.code, error.table, error.column], ["bad_value", "items", column]);
    }
  }
});

databaseTest("`insertSchema()` reads a row as `c.json()` writes it", async (db) => {
  const files = table("files", { size: orm.bigint(), content: orm.blob() });
  const value = { size: 2n ** 62n + 1n, content: Uint8Array.of(1, 255) };
  await db.createTables(files);
  await db.insert(files).values(value);

  const app = new App().get("/", async (c) => c.json(await db.select().from(files).first()));
  const json = await (await app.request("/")).json();
  assertEquals(orm.insertSchema(files)["~standard"].validate(json), { value });
});

Deno.test("On SQLite, a primary key changes from integer to text and back", async () => {
  const numbered = table("t", { id: integer().primaryKey() });
  const named = table("t", { id: orm.text().primaryKey() });
  await using db = orm.memory();
  const history = [(await generateMigration([], [numbered], "first"))!];
  await migrateUp(db, history);
  await db.insert(numbered).values({ id: 7 });

  history.push((await generateMigration(history, [named], "named"))!);
  await migrateUp(db, history);
  assertEquals(await db.select().from(named).find(), [{ id: "7" }]);
  assertEquals(await generateMigration(history, [named], "none"), undefined);

  // As in a new table, the id of a deleted row is not used again.
  await pushSchema(db, [numbered], { allowLoss: true });
  await db.delete(numbered).all();
  assertEquals(await db.insert(numbered).values({}).returning(), [{ id: 8 }]);
});
