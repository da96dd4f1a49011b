import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import * as orm from "../mod.ts";
import { generateMigration, pushSchema } from "../migrations.ts";
import { DatabaseError, eq, gt, integer, now, numeric, raw, sql, table } from "../mod.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { databaseTest } from "../testdata/databases.ts";

const items = table("items", {
  id: integer().primaryKey(),
  price: numeric(12, 2).notNull().check(sql`price >= 0`),
  qty: integer().notNull().default(3),
  free: orm.boolean().default(false),
  total: numeric(12, 2).generatedAs(sql`price * qty`),
});
const offers = table("offers", { pct: numeric(12, 2).check(sql`pct > 0 AND pct <= 100`) });
const events = table("events", {
  id: integer().primaryKey(),
  at: orm.timestamp().default(now()),
  day: orm.date().default(now()),
  clock: orm.time().default(now()),
  length: orm.interval(),
  data: orm.json<{ n: number }>(),
});

async function column<T>(db: orm.Database, from: orm.TableBase, cell: orm.Sql<T>): Promise<T[]> {
  const rows = await db.select({ cell }).from(from).orderBy(cell).find();
  return rows.map((row) => row.cell as T);
}

databaseTest("A check with bare names compares decimals by their values", async (db) => {
  await db.createTables(offers);
  await db.insert(offers).values([{ pct: "20" }, { pct: "100" }]);
  for (const pct of ["0", "100.01", "1000"]) {
    const error = await assertRejects(() => db.insert(offers).values({ pct }).run(), DatabaseError);
    assertEquals(error.code, "check");
  }
});

databaseTest("Price times quantity is exact, in a query and in a generated column", async (db) => {
  await db.createTables(items);
  await db.insert(items).values({ price: "10.10" });
  const totals: orm.Sql<string | null>[] = [
    items.total,
    orm.multiply(items.price, items.qty),
    orm.multiply(items.qty, items.price),
    orm.multiply(items.price, 3),
    orm.round(orm.multiply(items.qty, "10.099"), 2),
  ];
  for (const total of totals) assertEquals(await column(db, items, total), ["30.30"]);
});

databaseTest("A CASE that starts with a plain value is a decimal", async (db) => {
  await db.createTables(items);
  await db.insert(items).values([{ price: "9.99" }, { price: "100" }, { price: "50", free: true }]);
  const due = orm.caseWhen([[eq(items.free, true), orm.value("0")]], items.price);
  assertEquals(await db.select({ due }).from(items).where(gt(due, "20")).find(), [{
    due: "100.00",
  }]);
  assertEquals(await column(db, items, orm.sum(due)), ["109.99"]);
});

databaseTest("A decimal has its column's scale after an update in SQL", async (db) => {
  await db.createTables(items);
  await db.insert(items).values([{ price: "10.10" }, { price: "1.00" }]);
  await db.run(sql`UPDATE items SET price = price * 1.055`);
  assertEquals(await column(db, items, items.price), ["1.06", "10.66"]);
  assertEquals(await column(db, items, orm.sum(items.price)), ["11.72"]);
  assertEquals(await db.select().from(items).where(eq(items.price, "10.66")).count(), 1);
});

databaseTest("Sums in a window, and halves from a subquery, are as in PostgreSQL", async (db) => {
  const loose = table("loose", { id: integer().primaryKey(), amount: numeric(), qty: integer() });
  await db.createTables(loose);
  await db.insert(loose).values([{ amount: "1.125" }, { amount: "2.5" }]);
  const frame = { unit: "rows", start: { preceding: 0 } } as const;
  const own = orm.over(orm.sum(loose.amount), { orderBy: [loose.id], frame });
  assertEquals(await column(db, loose, own), ["1.125", "2.5"]);
  assertEquals(await column(db, loose, orm.coalesce(loose.qty, 0.5)), [0.5, 0.5]);

  const halves = db.select({ id: orm.add(loose.id, 2), qty: orm.add(loose.id, 0.5) }).from(loose);
  await db.insert(loose).select(halves);
  assertEquals(await column(db, loose, loose.qty), [2, 3, null, null]);
});

databaseTest("`now()` is the default of a day and of a time of day", async (db) => {
  await db.createTables(events);
  const { at, day, clock } = (await db.insert(events).values({}).returning().first())!;
  assertEquals(day, at!.toISOString().slice(0, 10));
  assertEquals(clock!.slice(0, 8), at!.toISOString().slice(11, 19));
});

databaseTest("Casts, intervals and JSON go by their values", async (db) => {
  await db.createTables(events);
  await db.insert(events).values([
    { at: new Date("2027-03-01T10:00Z"), length: "PT45M", data: { n: 10 } },
    { at: new Date("2027-03-01T23:59Z"), length: "PT2H", data: { n: 9 } },
  ]);
  const ids = db.select({ id: events.id }).from(events);
  assertEquals(await ids.where(eq(orm.cast(events.at, "date"), "2027-03-01")).count(), 2);
  assertEquals(await column(db, events, orm.sum(events.length)), ["PT2H45M"]);
  assertEquals(await column(db, events, orm.max(events.length)), ["PT2H"]);

  const sorted = ids.orderBy(orm.jsonGet(events.data, "n"));
  assertEquals(await sorted.find(), [{ id: 2 }, { id: 1 }]);
  const { rows, next } = await sorted.page({ limit: 1 });
  assertEquals([rows, (await sorted.page({ limit: 1, after: next })).rows], [[{ id: 2 }], [{
    id: 1,
  }]]);

  const error = await assertRejects(
    () => column(db, events, orm.cast("1x", "integer")),
    DatabaseError,
  );
  assertEquals(error.code, "bad_value");
});

databaseTest("Days and months follow the calendar of a time zone", async (db) => {
  await db.createTables(events);
  await db.insert(events).values({ at: new Date("2027-03-27T23:30Z") });
  const berlin = { timeZone: "Europe/Berlin" };
  const cases: [orm.Sql<Date | null>, string][] = [
    [orm.dateAdd(events.at, "P1D", berlin), "2027-03-28T22:30Z"],
    [orm.dateAdd(events.at, "PT24H", berlin), "2027-03-28T23:30Z"],
    [orm.dateSubtract(events.at, "P1M"), "2027-02-27T23:30Z"],
    [orm.dateTrunc("day", events.at, berlin), "2027-03-27T23:00Z"],
    [orm.dateTrunc("month", events.at, berlin), "2027-02-28T23:00Z"],
  ];
  for (const [cell, moment] of cases) {
    assertEquals(await column(db, events, cell), [new Date(moment)]);
  }
});

Deno.test("The functions of dates and `round()` refuse what they cannot use", () => {
  const calls = [
    () => orm.dateTrunc("decade" as "day", events.at),
    () => orm.dateTrunc(undefined as never, events.at),
    () => orm.dateTrunc("day", events.at, { timeZone: "+02:00" }),
    () => orm.dateTrunc("day", events.at, { timeZone: "Europe/Nowhere" }),
    () => orm.dateAdd(events.id, "P1D"),
    () => orm.dateAdd(events.at, events.id as never),
    () => orm.round(items.price, 1.5),
    () => orm.round(events.day),
  ];
  for (const call of calls) assertEquals(assertThrows(call, DatabaseError).code, "bad_query");
});

/** Counts the new rows that a comparison with `now()` misses, or that are later than the exact clock. */
async function countFuture(db: orm.Database, isExact: boolean): Promise<number> {
  let future = 0;
  for (let id = 1; id <= 20; id++) {
    await db.transaction(async (tx) => {
      await tx.insert(events).values(id % 2 === 0 ? { id } : { id, at: now() });
      const isPast = orm.lte(events.at, isExact ? sql<Date>`CURRENT_TIMESTAMP` : now());
      future += 1 -
        await tx.select().from(events).where(orm.and(eq(events.id, id), isPast)).count();
    });
  }
  return future;
}

serverTest("A row that is stamped with `now()` is never in the future", async () => {
  await using db = orm.postgres(await cluster.createDatabase());
  await db.createTables(events);
  assertEquals(await countFuture(db, true), 0);

  // An existing default of `CURRENT_TIMESTAMP` needs no migration.
  await db.delete(events).all();
  await db.run(sql`ALTER TABLE events ALTER at SET DEFAULT CURRENT_TIMESTAMP`);
  assertEquals(await countFuture(db, false), 0);
  assertEquals(await pushSchema(db, [events]), []);
});

/** Tables of the format `kinds v2`, with their expressions as they were written. */
const VERBATIM_ITEMS = `CREATE TABLE "items" ( /* kinds v2 */
  "id" INTEGER PRIMARY KEY AUTOINCREMENT,
  "price" /* kind: numeric(12,2) */ TEXT NOT NULL CHECK (price >= 0),
  "qty" INTEGER NOT NULL DEFAULT 3,
  "free" /* kind: boolean */ INTEGER DEFAULT 0,
  "total" /* kind: numeric(12,2) */ TEXT GENERATED ALWAYS AS (price * qty) VIRTUAL
)`;
const VERBATIM_EVENTS = `CREATE TABLE "events" ( /* kinds v2 */
  "id" INTEGER PRIMARY KEY AUTOINCREMENT,
  "at" /* kind: timestamp */ TEXT DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
  "day" /* kind: date */ TEXT DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
  "clock" /* kind: time */ TEXT DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now')),
  "length" /* kind: interval */ TEXT,
  "data" /* kind: json */ TEXT
)`;
const VERBATIM_OFFERS = `CREATE TABLE "offers" ( /* kinds v2 */
  "pct" /* kind: numeric(12,2) */ TEXT CHECK (pct > 0 AND pct <= 100)
)`;

Deno.test("SQLite tables with verbatim expressions read correctly, and only wrong definitions need a migration", async () => {
  await using db = orm.memory();
  await db.run(raw(VERBATIM_EVENTS));
  await db.insert(events).values({});
  assertEquals(await pushSchema(db, [events]), []);
  await db.run(raw(VERBATIM_ITEMS));
  await db.insert(items).values({ price: "10.10" });

  assertEquals(await db.select({ total: items.total }).from(items).first(), { total: "30.30" });
  assertEquals(await db.select().from(items).where(eq(items.total, "30.3")).count(), 1);
  const { at, day, clock } = (await db.select().from(events).first())!;
  assertEquals(new Date(`${day}T${clock}Z`), at);
  assertEquals(await db.select().from(events).where(eq(events.day, day)).count(), 1);

  await db.run(raw(VERBATIM_OFFERS));
  await db.insert(offers).values({ pct: "10" });
  await pushSchema(db, [items, events, offers]);
  await db.insert(offers).values({ pct: "20" });
  assertEquals(await column(db, offers, offers.pct), ["10.00", "20.00"]);
});

ifAllowed.test("Other programs write a SQLite table with exact decimals and dates", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/shop.db`;
  const tokens = table("tokens", { until: orm.timestamp().default(orm.dateAdd(now(), "P1M")) });
  {
    await using db = orm.sqlite(path);
    await db.createTables(items, offers, tokens);
    assertEquals(await pushSchema(db, [items, offers, tokens]), []);
  }

  const other = new DatabaseSync(path);
  try {
    other.exec("INSERT INTO items (price) VALUES (10.1); INSERT INTO tokens DEFAULT VALUES");
    assertEquals(other.prepare("SELECT total FROM items").get()?.total, "30.30");
    assert(other.prepare("SELECT until > date('now', '27 days') AS x FROM tokens").get()?.x);
    assertThrows(() => other.exec("INSERT INTO offers VALUES (0)"), Error, "CHECK");
  } finally {
    other.close();
  }
});

Deno.test("SQLite refuses by name what a table cannot compute exactly", async () => {
  await using db = orm.memory();
  const loose = table("loose", { a: numeric() }, ({ a }) => ({
    checks: { small: gt(orm.multiply(a, 3), "0") },
  }));
  await assertRejects(
    () => db.createTables(loose),
    DatabaseError,
    "decimals in a schema of SQLite",
  );

  await db.createTables(items);
  const huge = db.insert(items).values({ price: "9999999999.99" });
  await assertRejects(() => huge.run(), DatabaseError, "Cannot compute a decimal");

  const frame = { unit: "range", start: { preceding: 1 } } as const;
  const near = orm.over(orm.count(), { orderBy: [items.price], frame });
  await assertRejects(() => column(db, items, near), DatabaseError, "range");
});

serverTest(
  "A default of plain `CURRENT_TIMESTAMP` for `now()` needs no migration on PostgreSQL",
  async () => {
    await using db = orm.postgres(await cluster.createDatabase());
    const stamps = table("stamps", { at: orm.timestamp().default(now()) });
    const { name, up } = (await generateMigration([], [stamps], "init", {}, db))!;
    const plain = up.replace(/date_trunc\(.*?CURRENT_TIMESTAMP\)/, "CURRENT_TIMESTAMP");
    assert(plain !== up);

    const history = [{ name, up: plain, down: "" }];
    assertEquals(await generateMigration(history, [stamps], "next", {}, db), undefined);
  },
);

databaseTest("A union compares and sorts timestamps of different formats", async (db) => {
  const moments = table("moments", {
    iso: orm.timestamp(),
    text: orm.timestamp({ format: "datetime" }),
    milliseconds: orm.timestamp({ format: "milliseconds" }),
    seconds: orm.timestamp({ format: "seconds" }),
  });
  const early = new Date("2027-01-01T00:00:01Z");
  const middle = new Date("2027-01-01T00:00:01.001Z");
  const late = new Date("2027-01-01T00:00:02Z");
  await db.createTables(moments);
  await db.insert(moments).values([
    { iso: early, text: middle, milliseconds: middle, seconds: early },
    { iso: late, text: late, milliseconds: early, seconds: late },
  ]);

  const formats = [moments.iso, moments.text, moments.milliseconds, moments.seconds];
  const from = (at: orm.Sql<Date | null>) => db.select({ at }).from(moments);
  for (const first of formats) {
    const rest = from(moments.seconds).union(from(moments.text)).union(from(moments.milliseconds));
    const rows = await from(first).union(from(moments.iso)).union(rest).orderBy(first).find();
    assertEquals(rows.map(({ at }) => at), [early, middle, late], first.name);
  }
  assertEquals(await from(moments.iso).intersect(from(moments.milliseconds)).find(), [{
    at: early,
  }]);
});

databaseTest("An interval may have weeks, a sign before it, or units in words", async (db) => {
  await db.createTables(events);
  const spans = ["P1W", "P1W2DT1H", "-P1DT1.5S", "1 month 2 weeks 90 minutes"];
  const rows = await db.insert(events).values(spans.map((length) => ({ length }))).returning()
    .find();
  assertEquals(rows.map(({ length }) => length), ["P7D", "P9DT1H", "P-1DT-1.5S", "P1M14DT1H30M"]);
});

databaseTest("`sql` compares and calculates by the kinds of its columns", async (db) => {
  const stays = table("stays", {
    id: integer().primaryKey(),
    price: numeric(12, 2),
    length: orm.interval(),
    opens: orm.time(),
    start: orm.date(),
    end: orm.date(),
  });
  await db.createTables(stays);
  await db.insert(stays).values([
    { price: "10.10", length: "P1D", opens: "18:00", start: "2027-01-01", end: "2027-01-05" },
    { price: "-9.99", length: "PT45M", opens: "19:00", start: "2027-01-01", end: "2027-01-02" },
  ]);

  const { id, price, length, opens, start, end } = stays;
  const onlyFirst = [
    sql`${price} between 5 and 50`,
    sql`${price} NOT BETWEEN -10 AND ${"5"} AND ${id} > 0`,
    sql`${price} between ${5} and 50`,
    sql`cast(${price} as integer) <> -10`,
    sql`${length} > 'PT2H'`,
    sql`${length} > ${"PT2H"}`,
    sql`${id} IN (SELECT ${id} FROM ${stays} WHERE ${length} = '24 hours' ORDER BY 1)`,
    sql`${opens} <= '18:00'`,
    sql`${end} - ${start} > 3`,
    sql`${start} + 3 < ${end}`,
  ];
  for (const [at, condition] of onlyFirst.entries()) {
    assertEquals(await db.select({ id }).from(stays).where(condition).find(), [{ id: 1 }], `${at}`);
  }
});

databaseTest("A decimal times a double is read as a decimal, as its type says", async (db) => {
  const parcels = table("parcels", { price: numeric(12, 2), weight: orm.real() });
  await db.createTables(parcels);
  await db.insert(parcels).values({ price: "10.10", weight: 3 });
  const cost = orm.multiply(parcels.price, parcels.weight);
  assertEquals(await db.select({ cost }).from(parcels).where(gt(cost, "4")).find(), [{
    cost: "30.3",
  }]);
});

Deno.test("The advice for subtracting timestamps is not the one for dates", () => {
  const shifts = orm.table("shifts", { start: orm.timestamp(), end: orm.timestamp() });
  assertThrows(() => orm.subtract(shifts.end, shifts.start), orm.DatabaseError, "unixepoch()");
});
