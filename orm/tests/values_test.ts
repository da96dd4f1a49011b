import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  asc,
  bigint,
  boolean,
  coalesce,
  count,
  type Database,
  DatabaseError,
  desc,
  eq,
  gt,
  inArray,
  integer,
  lt,
  max,
  memory,
  ne,
  numeric,
  real,
  sql,
  sqlite,
  table,
  text,
  timestamp,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const NEW_YEAR = new Date("2025-01-01T12:00:00Z");
const SPELLINGS: readonly [format: "datetime" | "milliseconds" | "seconds", stored: string][] = [
  ["datetime", "datetime('2025-01-01 12:00:00')"],
  ["milliseconds", "1735732800000"],
  ["seconds", "1735732800"],
];

Deno.test("Moments that other programs wrote into SQLite are read and compared right", async () => {
  const events = table("events", { id: integer().primaryKey(), at: timestamp() });
  for (const [format, stored] of SPELLINGS) {
    await using db = memory();
    await db.script(`CREATE TABLE events (id INTEGER PRIMARY KEY, at);
      INSERT INTO events (at) VALUES (${stored})`);
    assertEquals(await db.select().from(events).find(), [{ id: 1, at: NEW_YEAR }], format);
    const [before, after] = [-1, 1].map((hours) =>
      new Date(NEW_YEAR.valueOf() + hours * 3_600_000)
    );
    await db.script(`INSERT INTO events (at) VALUES ('2025-01-01T13:30:00.000Z')`);
    const ids = async (query: { find(): Promise<{ id: number }[]> }) =>
      (await query.find()).map(({ id }) => id);
    const select = db.select().from(events);
    assertEquals(await ids(select.where(gt(events.at, before!))), [1, 2], format);
    assertEquals(await ids(select.where(gt(events.at, after!))), [2]);
    assertEquals(await ids(select.where(eq(events.at, NEW_YEAR)).prepare()), [1]);
    assertEquals(await ids(select.orderBy(desc(events.at))), [2, 1]);
    assertEquals(await select.where(lt(events.at, after!)).count(), 1);
    // All rows would go: a number is less than any text.
    assertEquals(await db.delete(events).where(lt(events.at, before!)), 0);
    assertEquals(await db.delete(events).where(gt(events.at, after!)), 1);
    // A model that says what is there compares, and writes the same.
    const known = table("events", { id: integer().primaryKey(), at: timestamp({ format }) });
    await db.insert(known).values({ at: new Date(0) });
    const found = await db.select().from(known).where(gt(known.at, before!)).find();
    assertEquals(found, [{ id: 1, at: NEW_YEAR }]);
    assertEquals(await db.delete(known).where(eq(known.at, NEW_YEAR)), 1);
    const [row] = await db.query(sql`SELECT typeof(at) AS type FROM events`);
    assertEquals(row, { type: format === "datetime" ? "text" : "integer" });
  }
});

Deno.test("A table's own moments stay comparable beside CURRENT_TIMESTAMP as its default", async () => {
  const events = table("events", {
    id: integer().primaryKey(),
    at: timestamp().notNull().default(sql`CURRENT_TIMESTAMP`),
  });
  await using db = memory();
  await db.createTables(events);
  await db.insert(events).values({});
  const past = new Date(Date.now() - 60_000);
  assertEquals(await db.select().from(events).where(gt(events.at, past)).count(), 1);
});

Deno.test("Booleans and numbers that are text in SQLite are read, or refused by their column's name", async () => {
  const things = table("things", {
    id: integer().primaryKey(),
    done: boolean(),
    size: integer(),
    large: bigint(),
    weight: real(),
    price: numeric(),
    name: text(),
  });
  await using db = memory();
  await db.script(
    "CREATE TABLE things (id INTEGER PRIMARY KEY, done, size, large, weight, price, name)",
  );
  const store = (column: string, content: string) =>
    db.script(`DELETE FROM things; INSERT INTO things (${column}) VALUES (${content})`);
  const good: [keyof typeof things & string, string, unknown][] = [
    ["done", "'false'", false],
    ["done", "'f'", false],
    ["done", "'TRUE'", true],
    ["done", "0", false],
    ["done", "1.0", true],
    ["size", "'12'", 12],
    ["size", "12.0", 12],
    ["large", "'9223372036854775807'", 2n ** 63n - 1n],
    ["weight", "'1.5'", 1.5],
    ["weight", "2", 2],
    ["price", "0.1", "0.1"],
    ["price", "1e21", "1000000000000000000000"],
    ["name", "7", "7"],
  ];
  for (const [column, content, expected] of good) {
    await store(column, content);
    const row = await db.select().from(things).first() as Record<string, unknown>;
    assertEquals(row[column], expected, `${column} ${content}`);
  }
  const bad: [string, string][] = [
    ["done", "'perhaps'"],
    ["size", "'twelve'"],
    ["size", "''"],
    ["size", "1.5"],
    ["large", "x'00'"],
    ["weight", "'heavy'"],
    ["price", "'cheap'"],
    ["name", "x'00'"],
  ];
  for (const [column, content] of bad) {
    await store(column, content);
    const error = await assertRejects(
      () => db.select().from(things).find(),
      DatabaseError,
      `things.${column}`,
    );
    assertEquals([error.code, error.column], ["bad_value", column]);
  }
  await store("done", "'true'");
  assertEquals(await db.select().from(things).where(eq(things.done, true)).count(), 1);
  await store("size", "'9'");
  assertEquals(await db.delete(things).where(gt(things.size, 10)), 0);
  assertEquals(await db.delete(things).where(lt(things.size, 10)), 1);
});

databaseTest("An expression with a value can be grouped and sorted by", async (db) => {
  const users = table("users", { id: integer().primaryKey(), city: text(), born: timestamp() });
  await db.createTables(users);
  await db.insert(users).values([{ city: "Rome" }, {}, {}]);
  const city = () => coalesce(users.city, "unknown");
  assertEquals(
    await db.select({ city: city(), users: count() }).from(users).groupBy(city())
      .having(ne(city(), "Paris")).orderBy(asc(city())).find(),
    [{ city: "Rome", users: 1 }, { city: "unknown", users: 2 }],
  );
  assertEquals(
    await db.select({ city: city() }).from(users).distinct().orderBy(desc(city())).find(),
    [{ city: "unknown" }, { city: "Rome" }],
  );
});

const moments = table("moments", { id: integer().primaryKey(), at: timestamp().notNull() });

databaseTest("A moment is the same in every time zone", async (db: Database) => {
  const isServer = db.dialect.name === "postgres";
  await db.script(
    isServer
      ? `CREATE TABLE moments (id integer PRIMARY KEY, at timestamp NOT NULL);
         INSERT INTO moments VALUES (1, '2025-01-01 12:00:00')`
      : `CREATE TABLE moments (id INTEGER PRIMARY KEY, at TEXT NOT NULL);
         INSERT INTO moments VALUES (1, '2025-01-01T12:00:00.000Z')`,
  );
  for (let round = 0; round < 2; round++) {
    const row = await db.select().from(moments).first();
    assertEquals(row, { id: 1, at: NEW_YEAR });
    assertEquals(await db.update(moments).set(row!).where(eq(moments.at, NEW_YEAR)), 1);
  }
});

Deno.test("One foreign value among many is found, in every part of a statement", async () => {
  const events = table("events", { id: integer().primaryKey(), at: timestamp() });
  const spellings = [
    "'2025-01-01T12:00:00Z'",
    "'2025-01-01T07:00-05:00'",
    "julianday('2025-01-01 12:00')",
    "'1735732800000'",
  ];
  for (const stored of [...spellings, "'soon'"]) {
    await using db = memory();
    await db.script("CREATE TABLE events (id INTEGER PRIMARY KEY, at)");
    await db.insert(events).values(Array(1_000).fill({ at: new Date(0) }));
    await db.script(`UPDATE events SET at = ${stored} WHERE id = 500`);
    const ids = db.select({ id: events.id }).from(events).where(eq(events.at, NEW_YEAR));
    const removal = db.delete(events).where(inArray(events.id, ids)).prepare();
    if (stored === "'soon'") await assertRejects(() => removal.run(), DatabaseError, "events.at");
    else {
      assertEquals(await db.select({ last: max(events.at) }).from(events).first(), {
        last: NEW_YEAR,
      }, stored);
      assertEquals(await removal.run(), 1, stored);
    }
  }
});

ifAllowed.test("Foreign values are noticed when a default or another connection adds them", async () => {
  const events = table("events", { at: timestamp(), done: boolean() });
  const folder = await Deno.makeTempDir();
  {
    await using db = sqlite(`${folder}/a.db`);
    await using other = sqlite(`${folder}/a.db`);
    await db.script("CREATE TABLE events (at DEFAULT '2025-01-01 12:00:00', done)");
    await db.insert(events).values(Array(1_000).fill({ at: new Date(0), done: false }));
    const counts = () =>
      Promise.all(
        [eq(events.at, NEW_YEAR), eq(events.done, true)].map((where) =>
          db.select().from(events).where(where).count()
        ),
      );
    assertEquals(await counts(), [0, 0]);
    await db.insert(events).values({});
    assertEquals(await counts(), [1, 0]);
    await other.script("INSERT INTO events VALUES (NULL, 't')");
    await new Promise((resolve) => setTimeout(resolve, 5));
    assertEquals(await counts(), [1, 1]);
  }
  await Deno.remove(folder, { recursive: true });
});
