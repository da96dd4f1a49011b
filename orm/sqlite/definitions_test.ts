import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import * as orm from "../mod.ts";
import { checkSchema, generateMigration, migrateUp, type Migration } from "../migrations.ts";
import { DatabaseError, date, integer, interval, numeric, raw, table, time } from "../mod.ts";
import { createTableSql } from "../ddl/schema_sql.ts";
import { databaseTest } from "../testdata/databases.ts";
import { modelsIn, sourceOf } from "../testdata/round_trip.ts";
import { warningsOf } from "../testdata/warnings.ts";
import { sqliteDialect } from "./sqlite_dialect.ts";

/** A migration that has every expression as it was written. */
function verbatim(model: orm.TableBase): Migration {
  return { name: "0001_init", up: `${createTableSql(sqliteDialect, model)};`, down: "" };
}

const money = () => numeric(12, 2);

Deno.test("A migration corrects a verbatim generated column that has wrong values", async () => {
  const lines = table("lines", {
    price: money(),
    qty: integer(),
    total: money().generatedAs(raw("price * qty")),
    gross: money().generatedAs(raw("round(price * 1.19, 2)")),
    cents: integer().generatedAs(raw("cast(price * 100 as integer)")),
  });
  await using db = orm.memory();
  const first = verbatim(lines);
  await migrateUp(db, [first]);
  await db.insert(lines).values([{ price: "10.10", qty: 3 }, { price: "10.50" }, {
    price: "19.99",
  }]);

  const history = [first, (await generateMigration([first], [lines], "exact"))!];
  await migrateUp(db, history);
  assertEquals(await db.query(raw("SELECT total, gross, cents FROM lines")), [
    { total: "30.30", gross: "12.02", cents: 1010 },
    { total: null, gross: "12.50", cents: 1050 },
    { total: null, gross: "23.79", cents: 1999 },
  ]);
  assertEquals(await generateMigration(history, [lines], "again"), undefined);
});

Deno.test("Verbatim definitions that have right values need no migration", async () => {
  const right = table("right", {
    price: money().check(raw("price >= 0")),
    cents: integer(),
    whole: numeric(9, 0),
    size: money().generatedAs(raw("abs(price)")),
    euros: money().generatedAs(raw("cents / 100.0")),
    twice: money().generatedAs(raw("whole * 2")),
    born: date().check(raw("born > '1900-01-01'")),
    opens: time().check(raw("opens >= '09:00'")),
    at: orm.timestamp().check(raw("at >= '2020-01-01'")),
    length: interval().default(orm.sql<string>`'P1D'`),
  });
  const warnings = await warningsOf(async () => {
    assertEquals(await generateMigration([verbatim(right)], [right], "next"), undefined);
  });
  assertEquals(warnings, []);
});

Deno.test("A definition that SQLite cannot compute exactly is refused, unless it is meant so", async () => {
  const columns = {
    a: numeric(),
    step: money(),
    coins: numeric(36, 18),
    wide: numeric(19, 4),
    at: orm.timestamp(),
    until: orm.timestamp(),
  };
  type Write = (text: string) => orm.Sql;
  const checked = (text: string) => (write: Write) =>
    table("loose", columns, () => ({ checks: { c: write(text) } }));
  const generated = (column: typeof columns.a, text: string) => (write: Write) =>
    table("loose", { ...columns, b: column.generatedAs(write(text)) });
  const models = [
    checked("a + a > 0"),
    checked("step % 5 = 0"),
    checked("wide + wide > 0"),
    checked("until - at < '1 day'"),
    generated(numeric(), "a * 3"),
    generated(numeric(36, 18), "coins + 3"),
    generated(numeric(19, 4), "wide * wide"),
    (write: Write) =>
      table(
        "loose",
        columns,
        (t) => ({ indexes: [{ columns: [t.a], where: write("step > 100") }] }),
      ),
  ];

  for (const modelOf of models) {
    await using db = orm.memory();
    await assertRejects(() => db.createTables(modelOf(raw)), DatabaseError, '.reads("dynamic")');

    const own = modelOf((text) => raw(text).reads("dynamic"));
    await db.createTables(own);
    const next = await generateMigration([verbatim(own)], [own], "next");
    assertEquals(next?.up.includes("CREATE TABLE") ?? false, false);
  }
});

Deno.test("A refused definition is named", async () => {
  const sums = table("sums", { a: numeric() }, (t) => ({
    checks: { small: orm.lte(orm.add(t.a, t.a), "100") },
  }));
  await using db = orm.memory();
  await assertRejects(() => db.createTables(sums), DatabaseError, "the check small of sums");
});

databaseTest("A generated column rounds its cast, and a product of many digits", async (db) => {
  const rates = table("rates", {
    price: money(),
    rate: numeric(10, 6),
    whole: integer().generatedAs(raw("cast(price as integer)")),
    label: orm.text().generatedAs(raw("cast(cast(price * 2 as integer) as text)")),
    converted: money().generatedAs(raw("price * rate")),
  });
  await db.createTables(rates);
  const row = await db.insert(rates).values({ price: "-25000000.50", rate: "1.01" }).returning()
    .first();
  assertEquals([row?.whole, row?.label, row?.converted], [-25000001, "-50000001", "-25250000.51"]);
});

const CHECKS: [
  column: () => orm.ColumnBuilder<unknown>,
  string,
  admits: unknown[],
  refuses: unknown[],
][] = [
  [interval, "a <= 'PT8H'", ["PT45M", "PT8H", "PT-9H"], ["PT10H", "PT8H0.000001S", "P1M"]],
  [interval, "a BETWEEN '90 minutes' AND '1 week'", ["PT1H30M", "P6DT24H"], ["PT1H", "P1Y"]],
  [interval, "'1 day' = a", ["PT24H", "P1D"], ["PT1M"]],
  [interval, "a NOT IN ('1 mon', '01:00:00')", ["PT1M"], ["P30D", "PT1H"]],
  [time, "a <= '18:00'", ["18:00"], ["18:00:01"]],
  [time, "a > '9:00' AND a <> '12:00'", ["10:00"], ["09:00", "12:00"]],
  [date, "a - start <= 30", ["2027-01-31"], ["2027-02-01", "2027-05-05"]],
  [date, "a <= start + 30", ["2027-01-31"], ["2027-02-01"]],
  [date, "a - 1 > start", ["2027-01-03"], ["2027-01-02"]],
  [orm.timestamp, "a > '2020-01-01 10:00:00+00'", [new Date("2020-01-01T11:00Z")], [
    new Date("2020-01-01T09:00Z"),
  ]],
];

databaseTest(
  "A check with bare names compares intervals, times and days by their values",
  async (db) => {
    for (const [index, [column, condition, admits, refuses]] of CHECKS.entries()) {
      const checked = table(`checked_${index}`, {
        start: date().default("2027-01-01"),
        a: column().check(raw(condition)),
      });
      assertEquals(await warningsOf(() => db.createTables(checked)), []);

      const outcomes = [];
      for (const a of [...admits, ...refuses]) {
        const insert = db.insert(checked).values({ a } as never).run();
        outcomes.push(await insert.then(() => "admitted", (error) => error.code));
      }
      const expected = [...admits.map(() => "admitted"), ...refuses.map(() => "check")];
      assertEquals(outcomes, expected, condition);
    }
  },
);

databaseTest("A default in SQL is stored as its column stores intervals and times", async (db) => {
  const slots = table("slots", {
    length: interval().default(orm.sql<string>`'1 day 2 hours'`),
    opens: time().default(orm.sql<string>`'9:00'`),
  });
  await db.createTables(slots);
  assertEquals(await db.insert(slots).values({}).returning().first(), {
    length: "P1DT2H",
    opens: "09:00:00",
  });
});

Deno.test("A cast or a comparison that only our functions can do is refused", async () => {
  const parts = table("parts", {
    weight: orm.real(),
    data: orm.json<{ n: number }>(),
  }, (t) => ({
    checks: { short: orm.ne(orm.cast(t.weight, "text"), "") },
    indexes: [{ columns: [t.weight], where: orm.gt(orm.jsonGet(t.data, "n"), 0) }],
  }));
  await using db = orm.memory();
  await assertRejects(() => db.createTables(parts), DatabaseError, "the check short of parts");
});

Deno.test("A check of a timestamp against an instant is refused", async () => {
  for (const format of ["iso", "datetime"] as const) {
    const columns = { a: orm.timestamp({ format }), b: orm.instant() };
    const pairs = table("pairs", columns, (t) => ({
      checks: { c: orm.lte(t.a, t.b as never), d: orm.eq(t.a, t.b as never) },
    }));
    await using db = orm.memory();
    await assertRejects(() => db.createTables(pairs), DatabaseError, "Cannot compare times");
  }
});

Deno.test("A comparison that SQLite would get wrong for ordinary values is refused", async () => {
  const columns = {
    at: orm.timestamp({ format: "seconds" }),
    until: orm.timestamp(),
    tags: orm.text().array(),
  };
  const times = table("times", columns, (t) => ({ checks: { late: orm.lte(t.at, t.until) } }));
  const lists = table("lists", columns, (t) => ({ checks: { late: orm.gt(t.tags, ["a"]) } }));
  await using db = orm.memory();

  await assertRejects(() => db.createTables(times), DatabaseError, "Cannot compare times");
  await assertRejects(() => db.createTables(lists), DatabaseError, "Cannot order arrays");
});

Deno.test("A call in a definition keeps an argument that starts with two parentheses", async () => {
  const half = orm.sql`((price + 1) / 2.0)`.reads("real");
  const halves = table("halves", {
    price: integer(),
    half: integer().generatedAs(orm.cast(half, "integer")),
  });
  await using db = orm.memory();
  assertEquals(await warningsOf(() => db.createTables(halves)), []);
  assertEquals((await db.insert(halves).values({ price: 6 }).returning().first())?.half, 4);
});

Deno.test("`introspect` gives back the exact definitions as they are (Deno)", async () => {
  await using db = orm.memory();
  await db.createTables(table("exact", {
    price: money(),
    gross: money().generatedAs(raw("price * 1.19")),
    length: interval().check(raw("length <= 'PT8H'")),
    start: date(),
    until: date().check(raw("until - start <= 30 AND until > start + 1")),
  }));
  const warnings = await warningsOf(async () => {
    const { statements } = await checkSchema(db, await modelsIn(await sourceOf(db)));
    assertEquals(statements, []);
  });
  assertEquals(warnings, []);
});

databaseTest("A definition divides whole doubles as doubles", async (db) => {
  const parts = table("parts", {
    weight: orm.real(),
    quarter: orm.real().default(orm.divide(orm.value(10, "real"), 4)),
  }, (t) => ({ checks: { heavy: orm.gt(orm.divide(orm.coalesce(t.weight, 1), 2), 0) } }));
  await db.createTables(parts);

  assertEquals((await db.insert(parts).values({ weight: null }).returning().first())?.quarter, 2.5);
});

ifAllowed.test("SQLite refuses by name what it cannot compute", async () => {
  const shown = table("shown", {
    at: orm.instant(),
    label: orm.text().generatedAs(orm.cast(orm.identifier("at").reads("instant"), "text")),
  });
  const prices = table("prices", { price: money() });
  const between = orm.sql<boolean>`${prices.price} BETWEEN sqrt(4) AND 20`;

  for (const workers of [0, 1]) {
    await using db = orm.memory({ workers });
    await assertRejects(
      () => db.createTables(shown),
      DatabaseError,
      "the generated column shown.label",
    );
    await db.createTables(prices);
    await assertRejects(
      async () => await db.select().from(prices).where(between).find(),
      DatabaseError,
      "it compares decimals as text",
    );
  }
});
