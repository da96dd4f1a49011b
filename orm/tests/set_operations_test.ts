// @ts-nocheck Selects of different types are combined.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { DatabaseError, eq, integer, memory, multiply, numeric, sql, table, view } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";

const items = table("items", {
  id: integer().primaryKey(),
  price: numeric(12, 2),
  rate: numeric(6, 4),
  free: numeric(),
  qty: integer(),
  weight: orm.real(),
  day: orm.date(),
  at: orm.timestamp(),
  exactly: orm.instant(),
  clock: orm.time(),
  span: orm.interval(),
  data: orm.json(),
});
const { id, price, rate, free, qty, weight, day, at, exactly, clock, span } = items;

async function fill(db) {
  await db.createTables(items);
  await db.insert(items).values([{
    price: "10.10",
    rate: "0.0750",
    free: "1.005",
    qty: 3,
    weight: 10.1,
    day: "2024-01-31",
    at: new Date("2024-01-31T00:00:00Z"),
    exactly: "2024-01-31T00:00:00Z",
    clock: "09:00:00",
    span: "P1D",
  }, {
    price: "3.00",
    rate: "10.1000",
    free: "3",
    qty: 20,
    weight: 0.5,
    day: "2024-02-29",
    at: new Date("2024-02-29T10:00:00Z"),
    exactly: "2024-02-29T10:00:00.000001Z",
    clock: "23:30:00.5",
    span: "PT24H",
  }]).run();
  return (v) => db.select({ v }).from(items);
}

const valuesOf = async (query) => (await query.find()).map(({ v }) => v);

databaseTest("A union keeps the digits of each select", async (db) => {
  const from = await fill(db);
  const mixed = from(price).unionAll(from(rate).where(eq(id, 1)));
  const expected = ["0.0750", "3.00", "10.10"];
  assertEquals(await valuesOf(mixed.orderBy(price)), expected);
  assertEquals((await Array.fromAsync(mixed.orderBy(price).stream())).map(({ v }) => v), expected);
  const { rows } = await mixed.orderBy(price).page({ limit: 3, key: [price] });
  assertEquals(rows.map(({ v }) => v), expected);

  const named = mixed.as("named");
  assertEquals(await valuesOf(db.with(named).select().from(named).orderBy(named.v)), expected);
  const nested = from(price).where(eq(id, 0)).unionAll(mixed);
  assertEquals(await valuesOf(nested.orderBy(price)), expected);

  const copies = table("copies", { v: numeric() });
  await db.createTables(copies);
  await db.insert(copies).select(mixed).run();
  assertEquals(await valuesOf(db.select().from(copies).orderBy(copies.v)), expected);
});

databaseTest("A union of integers and fractions is sorted and stored by value", async (db) => {
  const from = await fill(db);
  const sorted = from(qty).unionAll(from(free).where(eq(id, 2))).orderBy(qty);
  assertEquals(await valuesOf(sorted), [3, 3, 20]);

  const copies = table("copies", { v: integer() });
  await db.createTables(copies);
  for (const second of [price, weight]) {
    await db.insert(copies).select(from(qty).except(from(qty)).unionAll(from(second))).run();
  }
  assertEquals(await valuesOf(db.select().from(copies).orderBy(copies.v)), [0, 3, 10, 10]);
});

databaseTest("A view's decimals keep the digits that its query gives", async (db) => {
  await fill(db);
  const declared = { v: numeric(12, 2) };
  const rates = view("rates", declared, sql`SELECT rate AS v FROM items WHERE id = 1`);
  const totals = view("totals", declared, sql`SELECT sum(price * 3) AS v FROM items`);
  const both = view(
    "both",
    (q) => q.select({ v: price }).from(items).unionAll(q.select({ v: rate }).from(items)),
  );
  await db.createTables(rates, totals, both);

  assertEquals(await valuesOf(db.select().from(rates).where(eq(rates.v, "0.075"))), ["0.0750"]);
  assertEquals(await valuesOf(db.select().from(totals)), ["39.30"]);
  assertEquals((await valuesOf(db.select().from(both))).sort(), [
    "0.0750",
    "10.10",
    "10.1000",
    "3.00",
  ]);
});

databaseTest("A choice between decimals keeps the digits of each", async (db) => {
  const from = await fill(db);
  const choices = [
    orm.coalesce(orm.caseWhen([[eq(id, 2), price]]), rate),
    orm.caseWhen([[eq(id, 2), price]], rate),
    orm.over(orm.lag(price, 1, rate), { orderBy: [id] }),
    orm.value(from(rate).orderBy(id).limit(1)),
  ];
  for (const v of choices) assertEquals(await from(v).orderBy(id).first(), { v: "0.0750" });
});

postgresTest("Set operations on each pair of types give PostgreSQL's rows", async () => {
  await using lite = memory();
  await using server = orm.postgres(await cluster.createDatabase());
  const selects = await Promise.all([fill(lite), fill(server)]);

  const decimals = {
    price,
    rate,
    free,
    product: multiply(price, "1.0"),
    rounded: orm.round(free, 2),
    sum: orm.add(price, "0.00"),
    zero: multiply(price, 0),
    tiny: orm.round(orm.subtract(rate, "0.076"), 2),
  };
  const groups = [
    [decimals, { ...decimals, qty }],
    [{ weight }, { ...decimals, qty }],
    [{ span }, { span, sum: orm.add(span, "PT0S") }],
    [{ at }, { day }],
    [{ exactly }, { day, at }],
  ];
  // Of equal values, a union or an intersection may return any.
  const spellingFree = (v) =>
    String(v).replace(/(?<=\.\d*?)0+$/, "").replace(/\.$/, "").replace("PT24H", "P1D");
  for (const [firsts, seconds] of groups) {
    for (const [left, first] of Object.entries(firsts)) {
      for (const [right, second] of Object.entries(seconds)) {
        for (const method of ["unionAll", "union", "intersect", "except"]) {
          const [ours, theirs] = await Promise.all(selects.map(async (from) => {
            const values = await valuesOf(from(first)[method](from(second)).orderBy(first));
            return method === "unionAll" ? values.sort() : values.map(spellingFree);
          }));
          assertEquals(ours.map(String), theirs.map(String), `${left} ${method} ${right}`);
        }
      }
    }
  }
});

databaseTest("Set operations compare decimals by value wherever they are nested", async (db) => {
  const from = await fill(db);
  const product = multiply(price, "1.0");
  assertEquals(await valuesOf(from(price).intersect(from(product)).orderBy(price)), [
    "3.00",
    "10.10",
  ]);
  assertEquals(await from(qty).intersect(from(price)).count(), 1);
  assertEquals(await from(price).union(from(price).unionAll(from(product))).count(), 2);
  assertEquals(await from(free).distinct().unionAll(from(price).except(from(product))).count(), 2);
});

Deno.test("Rows that SQLite compares as text are refused", async () => {
  const chain = (db, v, next) => {
    const rows = orm.recursive(
      "chain",
      db.select({ v }).from(items),
      (self) => db.select({ v: next(self.v) }).from(self).where(sql`1 = 0`),
    );
    return db.with(rows).select().from(rows).find();
  };
  const create = (name, query) => (db) =>
    db.createTables(view(name, (q) => query((fields) => q.select(fields).from(items))));
  const cases = {
    chain: (db) => chain(db, price, (v) => multiply(v, "1.0")),
    "(at)": (db) =>
      db.select({ at }).from(items).intersect(db.select({ exactly }).from(items)).find(),
    "(price)": create("a", (from) => from({ price }).union(from({ rate }))),
    "(qty)": create("b", (from) => from({ qty }).except(from({ price }))),
    "(span)": create("c", (from) => from({ span }).distinct()),
    "(data)": create("d", (from) => from({ data: items.data }).distinct()),
  };

  await using db = memory();
  await fill(db);
  for (const [place, run] of Object.entries(cases)) {
    await assertRejects(async () => await run(db), DatabaseError, `rows of ${place} on SQLite`);
  }

  // One scale, or the table's key, leaves each row one spelling.
  await chain(db, price, (v) => v);
  await chain(db, price, (v) => orm.add(multiply(v, 2), "0.5"));
  await chain(db, price, (v) => orm.round(multiply(v, "1.05"), 2));
  await create("e", (from) => from({ price }).union(from({ price })))(db);
  await create("f", (from) => from({ id, span, free }).distinct())(db);
});

databaseTest("`sum()` of times of day is an interval", async (db) => {
  const from = await fill(db);
  assertEquals(await valuesOf(from(orm.sum(clock))), ["PT32H30M0.5S"]);
  assertEquals(await valuesOf(from(orm.gt(orm.sum(clock), "P1D"))), [true]);
  assertEquals(await valuesOf(from(orm.gt(orm.sum(clock), "20:00:00"))), [true]);
  const running = from(orm.over(orm.sum(clock), { orderBy: [id] })).orderBy(id);
  assertEquals(await valuesOf(running), ["PT9H", "PT32H30M0.5S"]);
});

databaseTest("`count()` takes a parameter of text", async (db) => {
  const from = await fill(db);
  assertEquals(await valuesOf(from(orm.count(orm.value("a", "text")))), [2]);
});

Deno.test("Sums and means of times that PostgreSQL lacks are refused", async () => {
  await using db = memory();
  const from = await fill(db);
  const means = [day, at, exactly, clock, span].flatMap((
    v,
  ) => [orm.avg(v), orm.avg(v, { exact: true })]);
  for (const v of [...means, ...[day, at, exactly].map(orm.sum)]) {
    await assertRejects(() => from(v).find(), DatabaseError, "on SQLite");
  }
});

databaseTest("a clause that would miss the second select of a union is refused", async (db) => {
  const docs = table("docs", { shop: orm.text(), state: orm.text() });
  const shops = table("shops", { name: orm.text() });
  await db.createTables(docs);
  const states = ["open", "late"];
  await db.insert(docs)
    .values(["red", "blue"].flatMap((shop) => states.map((state) => ({ shop, state }))));
  const of = (state: string) =>
    db.select({ shop: docs.shop }).from(docs).where(eq(docs.state, state));
  const both = of("open").unionAll(of("late"));

  const clauses = [
    () => both.where(eq(docs.shop, "red")),
    () => both.innerJoin(shops, eq(shops.name, docs.shop)),
    () => both.groupBy(docs.shop),
    () => both.having(eq(docs.shop, "red")),
    () => both.distinct(),
    () => both.distinctOn(docs.shop),
    () => both.withDeleted(),
    () => both.from(shops),
  ];
  for (const clause of clauses) assertThrows(clause, DatabaseError, "after UNION ALL");

  const named = both.where(undefined).as("named");
  assertEquals(await db.select().from(named).where(eq(named.shop, "red")).count(), 2);
  assertEquals(await of("open").union(of("late")).distinct().count(), 2);
});

databaseTest("A union of cents and fractions of them is read in the program's unit", async (db) => {
  const cents = integer().scaled(100);
  const teas = table("teas", { price: cents });
  await db.createTables(teas);
  await db.insert(teas).values({ price: 1.5 }).run();

  const from = (v) => db.select({ v }).from(teas);
  const mixed = from(teas.price).union(from(orm.divide(teas.price, 4)));
  assertEquals(await valuesOf(mixed.orderBy(teas.price)), [0.375, 1.5]);

  const named = mixed.as("named");
  assertEquals(await valuesOf(db.select().from(named).orderBy(named.v)), [0.375, 1.5]);
  assertEquals(await valuesOf(db.select().from(named).where(eq(named.v, 0.375))), [0.375]);
  assertEquals(await valuesOf(db.select({ v: orm.sum(named.v) }).from(named)), [1.875]);
});
