/** Letter case, the order of enumerations, bare names, zones of rows and keys that refer to others. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { DatabaseError, integer, sql, table, text } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

async function codeOf(run: () => Promise<unknown>): Promise<string> {
  return (await assertRejects(async () => await run(), DatabaseError)).code;
}

databaseTest(
  "Letter case follows Unicode in builders, and the database in plain SQL",
  async (db) => {
    const goods = table("goods", { title: text() });
    await db.createTables(goods);
    await db.insert(goods).values({ title: "Ärmel Émile" }).run();

    const { title } = goods;
    const isSqlite = db.dialect.name === "sqlite";
    const plain = isSqlite ? "Ärmel Émile" : "ärmel émile";
    const row = await db.select({
      found: orm.ilike(title, "%ärmel émile%"),
      lower: orm.lower(title),
      interpolated: sql`lower(${title})`,
      bare: sql`LOWER (trim(title)) || 'lower(É)'`,
      nested: sql`upper(lower(${title}) || ${"é"})`,
      ascii: orm.lower(title, { unicode: false }),
      isEqual: orm.eq(title, "ärmel émile"),
    }).from(goods).first();
    assertEquals(row, {
      found: true,
      lower: "ärmel émile",
      interpolated: plain,
      bare: `${plain}lower(É)`,
      nested: isSqlite ? "ÄRMEL ÉMILEé" : "ÄRMEL ÉMILEÉ",
      ascii: plain,
      isEqual: false,
    });
    assertEquals(await db.query(sql`SELECT lower(title) AS v FROM goods`), [{ v: plain }]);
    if (isSqlite) return;

    const count = (condition: orm.Sql) => db.select().from(goods).where(condition).count();
    assertEquals(await count(sql`${title} ILIKE ${"ärmel%"}`), 1);
    assertEquals(await count(sql`title NOT ILIKE 'ärmel%'`), 0);
    assertEquals(await db.query(sql`SELECT lower(int4range(2, 5)) AS v`), [{ v: 2 }]);
  },
  { onEngine: false },
);

databaseTest("A generated `lower()` keeps two spellings out of a unique column", async (db) => {
  const { email } = table("logins", { email: text() });
  for (
    const [at, expression] of [sql`lower(email)`, orm.lower(email, { unicode: false })].entries()
  ) {
    const logins = table(`logins${at}`, {
      email: text(),
      folded: text().generatedAs(expression, { stored: true }).unique(),
    });
    await db.createTables(logins);
    const add = (email: string) => db.insert(logins).values({ email }).run();
    await add("jörg@x.example");
    assertEquals(await codeOf(() => add("JöRG@x.example")), "unique");
  }
});

const STATES = ["pending", "paid", "shipped", "delivered"] as const;

for (const isNative of [false, true]) {
  databaseTest(`An enumeration has its declared order (own type: ${isNative})`, async (db) => {
    const plain = orm.enumeration(...STATES);
    const orders = table("orders", {
      id: integer().primaryKey(),
      status: (isNative ? plain.databaseType("order_state") : plain).notNull(),
    });
    await db.createTables(orders);
    await db.insert(orders).values(STATES.toSorted().map((status) => ({ status }))).run();

    const { id, status } = orders;
    const all = db.select({ status }).from(orders);
    const statesOf = async (query: { find(): Promise<{ status: unknown }[]> }) =>
      (await query.find()).map((row) => row.status);
    const matching = (condition: orm.Sql) => statesOf(all.where(condition).orderBy(status));
    assertEquals(await matching(orm.gte(status, "paid")), STATES.slice(1));
    assertEquals(await matching(orm.between(status, "pending", "paid")), STATES.slice(0, 2));
    assertEquals(await matching(orm.lt(orm.coalesce(status, "paid"), "paid")), ["pending"]);
    const least = db.select({ status: orm.min(status) }).from(orders);
    assertEquals(await matching(orm.gt(status, least)), STATES.slice(1));
    const prepared = all.where(orm.gt(status, orm.placeholder("from"))).prepare();
    assertEquals(await prepared.find({ from: "shipped" }), [{ status: "delivered" }]);
    assertThrows(() => orm.gt(status, "lost" as "paid"), DatabaseError, "must be one of");

    const named = all.as("named");
    const shown = orm.view("shown", (query) => query.select({ status }).from(orders));
    await db.createTables(shown);
    for (
      const query of [
        all.distinct().orderBy(status),
        all.groupBy(status).orderBy(status),
        all.union(all).orderBy(status),
        db.select().from(named).orderBy(named.status),
        db.select().from(shown).orderBy(shown.status),
      ]
    ) assertEquals(await statesOf(query), [...STATES]);
    assertEquals(await statesOf(all.orderBy(orm.desc(status))), STATES.toReversed());

    const early = orm.filter(orm.max(status), orm.gt(id, 1));
    const extremes = db.select({ min: orm.min(status), max: orm.max(status), early }).from(orders);
    assertEquals(await extremes.first(), { min: "pending", max: "delivered", early: "shipped" });
    const running = db.select({ status: orm.over(orm.min(status), { orderBy: [id] }) });
    assertEquals(await statesOf(running.from(orders).orderBy(id)), [
      "delivered",
      "paid",
      "pending",
      "pending",
    ]);

    const first = await all.orderBy(status).page({ limit: 2 });
    const second = await all.orderBy(status).page({ limit: 2, after: first.next! });
    assertEquals([...first.rows, ...second.rows].map((row) => row.status), [...STATES]);
    const back = await all.orderBy(status).page({ limit: 2, before: second.previous! });
    assertEquals(back.rows, first.rows);
  }, { onEngine: !isNative });
}

databaseTest("A bare name in plain SQL has the type of its column", async (db) => {
  const items = table("items", { id: integer(), price: orm.numeric(8, 2), at: orm.timestamp() });
  await db.createTables(items);
  await db.insert(items).values([
    { id: 1, price: "10.10", at: new Date("2024-03-01T10:00Z") },
    { id: 2, price: "9.50", at: new Date("2024-03-01T08:00Z") },
  ]).run();

  const ids = db.select({ id: items.id }).from(items);
  for (
    const condition of [
      sql`price > 9.99`,
      sql`items.price >= ${10}`,
      orm.not(sql`"price" < 10`),
      sql`at > '2024-03-01 09:00:00Z'`,
    ]
  ) assertEquals(await ids.where(condition).find(), [{ id: 1 }]);
  assertEquals(await ids.orderBy(sql`price`).find(), [{ id: 2 }, { id: 1 }]);
  const schema = new orm.Schema({ items }, {});
  const options = { columns: ["id"], where: sql`price > ${9.99}` } as const;
  assertEquals(await schema.find(db, "items", options), [{ id: 1 }]);
  assertEquals(await db.update(items).set({ id: 3 }).where(sql`price > 9.99`).run(), 1);
  assertEquals(await db.delete(items).where(sql`price < 10`).run(), 1);
});

Deno.test("SQL that is meant for SQLite alone runs with `reads()`, `raw()` or `query()`", async () => {
  await using db = orm.memory();
  const events = table("events", {
    at: orm.timestamp(),
    code: text().check(orm.raw("code LIKE 'a%'").reads("dynamic")),
  });
  await db.createTables(events);
  await db.insert(events).values({ at: new Date("2024-03-01"), code: "A1" }).run();

  const lengthOf = (at: orm.Sql) => db.select({ v: sql`length(${at})` }).from(events).find();
  assertEquals(await codeOf(() => lengthOf(events.at)), "bad_query");
  assertEquals(await lengthOf(events.at.reads("dynamic")), [{ v: 24 }]);
  for (const at of [events.at, sql`at`]) {
    const query = sql`SELECT strftime('%Y', ${at}) AS v FROM ${events} WHERE code LIKE 'a%'`;
    assertEquals(await db.query(query), [{ v: "2024" }]);
  }
  assertThrows(() => orm.memory({ exact: true } as never), Error, "exact");
});

databaseTest("`set()` refuses NaN for an integer with `bad_value`", async (db) => {
  const goods = table("goods", { stock: integer(), weight: orm.real() });
  await db.createTables(goods);
  assertEquals(await codeOf(() => db.update(goods).set({ stock: NaN }).all().run()), "bad_value");

  const weigh = () => db.update(goods).set({ weight: NaN }).all().run();
  if (db.dialect.name === "sqlite") assertEquals(await codeOf(weigh), "bad_value");
  else assertEquals(await weigh(), 0);
});

databaseTest("`dateTrunc()` takes the zone of each row", async (db) => {
  const sales = table("sales", { id: integer().primaryKey(), at: orm.timestamp(), zone: text() });
  await db.createTables(sales);
  const at = new Date("2024-03-31T22:30:00Z");
  const zones = ["Europe/Berlin", "America/New_York", null];
  await db.insert(sales).values(zones.map((zone) => ({ at, zone }))).run();

  const month = orm.dateTrunc("month", sales.at, { timeZone: sales.zone });
  const months = db.select({ month }).from(sales).groupBy(month).orderBy(month);
  assertEquals((await months.find()).map((row) => row.month?.toISOString()), [
    "2024-03-01T05:00:00.000Z",
    "2024-03-31T22:00:00.000Z",
    undefined,
  ]);

  await db.insert(sales).values({ at, zone: "Mars/Olympus" }).run();
  assertEquals(await codeOf(() => months.find()), "bad_value");
});

databaseTest("A key that refers to another table must be given", async (db) => {
  const users = table("users", { id: integer().primaryKey() });
  const key = integer().primaryKey();
  const street = text();
  const a = table("a", { userId: key.references(() => users.id), street });
  const b = table("b", { userId: integer().references(() => users.id).primaryKey(), street });
  const c = table("c", { userId: key, street }, (t) => ({
    foreignKeys: [{ columns: [t.userId], references: () => [users.id] }],
  }));
  const d = table("d", { userId: integer().notNull().references(() => users.id), street }, (t) => ({
    primaryKey: [t.userId],
  }));
  await db.createTables(users, a, b, c, d);
  await db.insert(users).values({}).run();

  const row = { street: "Bob's" };
  const inserts = [
    // @ts-expect-error: the key is missing.
    () => db.insert(a).values(row).run(),
    // @ts-expect-error: the key is missing.
    () => db.insert(b).values(row).run(),
    // @ts-expect-error: the key is missing.
    () => db.insert(c).values(row).run(),
    // @ts-expect-error: the key is missing.
    () => db.insert(d).values(row).run(),
    () => db.insert(a).values({ userId: null as never }).run(),
    () => db.insert(a).values(row as never).onConflict({ columns: [a.userId], set: row }).run(),
    () => db.insert(a).select(db.select({ street: orm.value("x") }).from(users)).run(),
  ];
  for (const insert of inserts) assertEquals(await codeOf(insert), "not_null");

  for (const model of [a, b, c, d]) {
    assertEquals(orm.insertSchema(model)["~standard"].validate(row), {
      issues: [{ message: "is required", path: ["userId"] }],
    });
  }
  assertEquals(await db.insert(c).values({ userId: 1 }).run(), 1);
});

const cents = () => integer().scaled(100);

databaseTest(
  "A placeholder is compared exactly, and refuses what a sum would round",
  async (db) => {
    const lines = table("lines", { price: cents(), state: orm.enumeration("draft", "sent") });
    await db.createTables(lines);
    const given = orm.placeholder<never>("given");
    await db.insert(lines).values({ price: given, state: "sent" }).prepare().run({ given: 19.991 });

    const prices = db.select({ price: lines.price }).from(lines);
    const atLeast = prices.where(orm.gte(lines.price, given)).prepare();
    assertEquals(await atLeast.find({ given: 0.1 + 0.2 }), [{ price: 19.99 }]);
    assertEquals(await atLeast.find({ given: 19.991 }), []);

    const raised = db.select({ price: orm.add(lines.price, given) }).from(lines).prepare();
    assertEquals(await raised.find({ given: 0.01 }), [{ price: 20 }]);
    assertEquals(await codeOf(() => raised.find({ given: 0.004 })), "bad_value");

    const since = prices.where(orm.gte(lines.state, given)).prepare();
    assertEquals(await since.find({ given: "draft" }), [{ price: 19.99 }]);
    assertEquals(await codeOf(() => since.find({ given: "snet" })), "bad_value");
  },
);

databaseTest("A query's number is stored in the unit of a mapped column", async (db) => {
  const lines = table("lines", { count: integer(), total: cents() });
  await db.createTables(lines);
  await db.insert(lines).values({ count: 3 }).run();

  const total = orm.value(db.select({ sum: orm.sum(lines.count) }).from(lines));
  const rows = await db.insert(lines).values({ total }).returning().find();
  assertEquals(rows, [{ count: null, total: 3 }]);
});
