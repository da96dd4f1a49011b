// @ts-nocheck Expressions are made at run time.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { createTableSql } from "../ddl/schema_sql.ts";
import * as orm from "../mod.ts";
import { generateMigration } from "../migrations.ts";
import { DatabaseError, date, integer, interval, json, numeric, raw, sql, text } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";
import {
  base,
  fill,
  isRefusal,
  outcomeOf,
  POSITIONS,
  template,
} from "../testdata/plain_expressions.ts";
import { warningsOf } from "../testdata/warnings.ts";

const money = () => numeric(14, 2);
const { boolean, timestamp } = orm;
const idsOf = async (query) => (await query.find()).map(({ id }) => id);
const ids = (db) => db.select({ id: base.id }).from(base);

/** Position, SQL, the column that takes its value, and PostgreSQL's result. */
const SAME = [
  ["where", "coalesce($p, 0) > 9.99", boolean, [1]],
  ["where", "$p IS DISTINCT FROM 10.1", boolean, [2, 3, 4]],
  ["where", "($p, $q) > (9.99, 1)", boolean, [1]],
  ["where", "(SELECT $p) > 9.99", boolean, [1]],
  ["where", "$j ->> 'a' = '10'", boolean, [1]],
  ["where", "$j ->> 'a' IN ('10', '9')", boolean, [1, 2]],
  ["where", "$j ->> 'b' = 'true'", boolean, [1]],
  ["where", "$j -> 'a' > '9'", boolean, [1, 3]],
  ["where", "$j -> 'n' = '1.50'", boolean, [1]],
  ["where", "$ts = $ins", boolean, [2]],
  ["set", "CASE $p WHEN 10.1 THEN 'a' ELSE 'b' END", text, ["a", "b", "b", "b"]],
  ["set", "$p", integer, [10, 10, -100, null]],
  ["set", "$q * 1.5", integer, [5, 11, -3, null]],
  ["set", "coalesce($iv, '1 hour')", interval, ["PT1H30M", "P1M", "PT10H", "PT1H"]],
  ["set", "coalesce($p, 0) + coalesce($r, 0)", money, ["10.18", "10.14", "-99.00", "0.00"]],
  ["set", "$p * (1 + 0.1 * $q)", money, ["13.13", "16.92", "-80.00", null]],
  ["set", "$q * 1.005", money, ["3.02", "7.04", "-2.01", null]],
  ["set", "$q * 0.19", integer, [1, 1, 0, null]],
  ["set", "$q * $f", integer, [8, -4, 0, null]],
  ["set", "CASE WHEN $q > 5 THEN 1.50 ELSE 2.00 END", numeric, ["2.00", "1.50", "2.00", "2.00"]],
  ["select", "$p * $q", numeric, ["30.30", "69.65", "200.00", null]],
  ["select", "round(-$p / 3, 1)", numeric, ["-3.4", "-3.3", "33.3", null]],
  ["select", "sum(CASE WHEN $q > 0 THEN $p ELSE 0 END) OVER ()", numeric, Array(4).fill("20.05")],
  ["select", "max($p) OVER ()", numeric, Array(4).fill("10.10")],
  ["select", "abs($p)", numeric, ["10.10", "9.95", "100.00", null]],
  ["select", "nullif($p, 10.1)", numeric, [null, "9.95", "-100.00", null]],
  ["select", "nullif($p, NULL)", numeric, ["10.10", "9.95", "-100.00", null]],
  ["select", "$p / nullif($p - $p, 0)", numeric, Array(4).fill(null)],
  ["where", "abs($p) > 10", boolean, [1, 3]],
  ["where", "$p * 3 = 30.3", boolean, [1]],
  ["where", "$p IN (10.1, 7)", boolean, [1]],
  ["orderBy", "$p DESC NULLS LAST", money, [1, 2, 3, 4]],
  ["orderBy", "coalesce($p, 0) desc", money, [1, 2, 4, 3]],
  ["orderBy", "$q nulls first", integer, [4, 3, 1, 2]],
  ["orderBy", "$ok DESC NULLS LAST, $q ASC", integer, [3, 1, 2, 4]],
  ["generated", "$p / nullif($q, 0)", money, ["3.37", "1.42", "50.00", null]],
  ["generated", "($e - $d) * $p", money, ["303.00", "0.00", "-36700.00", null]],
  ["generated", "$p BETWEEN -10 AND +10", boolean, [false, true, false, null]],
  ["orderBy", "$p", money, [3, 2, 1, 4]],
  ["orderBy", "$iv", interval, [1, 3, 2, 4]],
  ["orderBy", "coalesce($p, 0)", money, [3, 4, 2, 1]],
  ["orderBy", "CASE WHEN $ok THEN $p ELSE 50 END", money, [3, 1, 2, 4]],
  ["select", "rank() OVER (ORDER BY $p)", integer, [3, 2, 1, 4]],
  ["default", "1.50", numeric, Array(4).fill("1.50")],
  ["default", "2.5", integer, Array(4).fill(3)],
  ["default", "'2024-01-05 10:00+02'", timestamp, Array(4).fill("2024-01-05T08:00:00.000Z")],
];

databaseTest("Plain SQL gives PostgreSQL's result", async (db) => {
  await fill(db);
  for (const [position, expression, target, expected] of SAME) {
    const { text } = await outcomeOf(() => POSITIONS[position](db, expression, target));
    assertEquals(text, JSON.stringify(expected), `${position}: ${expression}`);
  }
});

databaseTest("Plain SQL sorts a statement, and returns decimals as texts", async (db) => {
  await fill(db);
  const { id, p, d, iv } = base;
  const sorted = await db.query(sql`SELECT ${id} FROM ${base} ORDER BY ${p}`);
  assertEquals(sorted.map((row) => row.id), [3, 2, 1, 4]);

  const list = (order) => sql`string_agg(CAST(${id} AS text), ',' ORDER BY ${order})`;
  assertEquals(await db.select({ p: list(p), iv: list(iv) }).from(base).find(), [
    { p: "3,2,1,4", iv: "1,3,2,4" },
  ]);
  const last = db.select({ v: sql`coalesce(${p}, 0)` }).from(base).where(orm.eq(id, 4));
  assertEquals(await last.find(), [{ v: "0" }]);
  assertEquals(await idsOf(ids(db).where(sql`${d} >= ${new Date("2024-02-29")}`)), [2]);
  assertEquals(await idsOf(ids(db).where(sql`${sql`coalesce(${p}, 0)`} ${raw(">")} 9.99`)), [1]);
});

databaseTest("The clock of plain SQL compares with timestamps, and fills a date", async (db) => {
  const events = orm.table("events", {
    at: timestamp(),
    day: date().default(sql`CURRENT_TIMESTAMP`),
    due: date().default(sql`CURRENT_DATE + 30`),
  });
  await db.createTables(events);
  const at = new Date(Date.now() - 60_000);
  const { day, due } = await db.insert(events).values({ at }).returning().first();

  assertEquals((Date.parse(due) - Date.parse(day)) / 86_400_000, 30);
  const count = (condition) => db.select().from(events).where(condition).count();
  assertEquals(await count(sql`${events.at} < CURRENT_TIMESTAMP`), 1);
  assertEquals(await count(orm.lt(events.at, sql`CURRENT_TIMESTAMP`)), 1);
});

Deno.test("Plain SQL finds the times that it wrote in another format", async () => {
  const t = orm.table("t", { id: integer(), at: timestamp(), tm: orm.time() });
  await using db = orm.memory();
  await db.createTables(t);
  await db.run(sql`INSERT INTO ${t} VALUES (1, ${"2020-03-01 10:00:00"}, ${"08:00"})`);

  const conditions = [
    [sql`${t.at} < ${"2020-03-01 09:00:00"}`, 0],
    [sql`${t.at} < '2020-03-01 09:00:00'`, 0],
    [sql`${t.at} > '2020-03-01'`, 1],
    [sql`${t.at} = '2020-03-01 10:00:00'`, 1],
    [sql`${t.at} BETWEEN '2020-03-01 09:00:00' AND '2020-03-01 11:00:00'`, 1],
    [sql`${t.tm} = ${"08:00"}`, 1],
    [sql`${t.tm} IN ('08:00', '09:00')`, 1],
  ];
  for (const [condition, count] of conditions) {
    const rows = await db.query(sql`SELECT id FROM ${t} WHERE ${condition}`);
    assertEquals(rows.length, count, condition.compile(db.dialect).text);
  }
});

Deno.test("IN with a subquery of decimals, intervals or JSON is refused", async () => {
  const { id, p, iv, j } = base;
  const conditionsOf = (db) => [
    sql`(${p}, ${id}) IN (SELECT ${p}, ${id} FROM ${base})`,
    sql`(${id}, ${p}) IN ${db.select({ id, p }).from(base)}`,
    sql`${iv} IN ${db.select({ iv }).from(base)}`,
    sql`${iv} IN (${db.select({ iv }).from(base)})`,
  ];
  await using db = orm.memory();
  await fill(db);

  for (
    const condition of [...conditionsOf(db), sql`${j} IN ${db.select({ j }).from(base)}`]
  ) {
    await assertRejects(() => ids(db).where(condition).find(), DatabaseError, "as PostgreSQL");
  }
});

Deno.test("A plain definition on intervals gets no function of ours", async () => {
  await using db = orm.memory();
  await fill(db);
  const definition = sql`CREATE VIEW v AS SELECT 1 FROM ${base} WHERE ${base.iv} <> 'PT0S'`;
  await assertRejects(() => db.run(definition), DatabaseError, "on SQLite");
});

databaseTest("max() of intervals or decimals keeps its kind under FILTER and OVER", async (db) => {
  await fill(db);
  const iv = sql`${orm.max(base.iv)} OVER (PARTITION BY (1 = 1))`;
  assertEquals(await db.select({ iv }).from(base).first(), { iv: "P1M" });
  const p = sql`${orm.max(base.p)} FILTER (WHERE ${base.id} > 1)`;
  assertEquals(await db.select({ p }).from(base).first(), { p: "9.95" });
});

Deno.test("SQLite refuses a list of sort keys, and a window's max() without a kind", async () => {
  await using db = orm.memory();
  await fill(db);
  const sorted = ids(db).orderBy(sql`${base.ok} DESC, ${base.p}`);
  await assertRejects(() => sorted.find(), DatabaseError, "each key by itself");
  const v = sql`coalesce(${orm.max(base.iv)} OVER (), NULL)`;
  await assertRejects(
    () => db.select({ v }).from(base).find(),
    DatabaseError,
    '.reads("interval")',
  );
});

/** Position, SQL, the column that takes its value, and SQLite's own result. */
const AS_WRITTEN = [
  ["select", "100.0 * sum($q) OVER () / count(*) OVER ()", orm.real, Array(4).fill(200)],
  ["select", "$q * 1.2", orm.real, [3.6, 8.4, -2.4, null]],
  ["select", "CAST($q * 1.5 AS integer)", integer, [4, 10, -3, null]],
  ["select", "CAST($ok AS text)", text, ["1", "0", "1", null]],
  ["select", "$j ->> 's'", text, ["x", "y", "10", null]],
  ["select", "lower('ÉMILE') || $q", text, ["Émile3", "Émile7", "Émile-2", null]],
  ["where", "$j ->> 'a' > 9", boolean, [1, 3]],
  ["where", "$j ->> 's' LIKE 'X'", boolean, [1]],
  ["where", "lower($s || 'A') LIKE '7a%'", boolean, [2]],
  ["where", "$p > 10 AND $q * 0.5 < 2", boolean, [1]],
  ["check", "$s || 'a' LIKE '%A'", boolean, [1, 1, 1, 1]],
  ["generated", "round($q * 0.145)", integer, [0, 1, 0, null]],
];

Deno.test("Plain SQL on other values runs as it is written", async () => {
  await using db = orm.memory();
  await fill(db);
  for (const [position, expression, target, expected] of AS_WRITTEN) {
    const { text } = await outcomeOf(() => POSITIONS[position](db, expression, target));
    assertEquals(text, JSON.stringify(expected), `${position}: ${expression}`);
  }
});

databaseTest("An array in a template is a list for IN, ANY and ALL", async (db) => {
  await fill(db);
  const { id, p, s, ts } = base;
  const many = Array.from({ length: 70_000 }, (_item, at) => at + 3);
  const cases = [
    ["IN", sql`${id} in ${[1, 3]}`, [1, 3]],
    ["parentheses", sql`${id} NOT IN (${[1, 3]}) AND ${id} > ${2}`, [4]],
    ["empty", sql`${id} IN ${[]}`, []],
    ["empty, negated", sql`${id} NOT IN ${[]}`, [1, 2, 3, 4]],
    ["ANY", sql`id = ANY(${[2, 4]})`, [2, 4]],
    ["ANY with a cast", sql`id = any(${[2]}::int[])`, [2]],
    ["ALL", sql`${s} <> ALL(${["7"]})`, [1, 3]],
    ["more values than parameters", sql`${id} = ANY(${many})`, [3, 4]],
    ["decimals", sql`${p} = ANY(${["10.1", "-100"]})`, [1, 3]],
    ["times", sql`${ts} IN ${[new Date("2024-02-29")]}`, [2]],
  ];
  for (const [name, condition, expected] of cases) {
    assertEquals(await idsOf(ids(db).where(condition).orderBy(id)), expected, name);
  }
  await assertRejects(() => ids(db).where(sql`${id} = ${[1]}`).find(), DatabaseError, "array");
});

const DEFINED = ["generated", "check", "checkTemplate"];
/** Positions, SQL, the column that takes its value, and the advice of the refusal. */
const REFUSED = [
  [["generated"], "CASE $p WHEN 10.1 THEN 'a' END", text, "gt()"],
  [["generated"], "nullif($p, 10.1)", numeric, "decimals"],
  [DEFINED, "$p IS DISTINCT FROM 10.1", boolean, "gt()"],
  [DEFINED, "($p, $q) > (9.99, 1)", boolean, "gt()"],
  [DEFINED, "$j ->> 'a' = '10'", boolean, "jsonText()"],
  [DEFINED, "$j ->> 'a' IN ('10', '9')", boolean, "jsonText()"],
  [DEFINED, "$j ->> 'b' = 'true'", boolean, "jsonText()"],
  [DEFINED, "$j -> 'a' > '9'", boolean, "jsonGet()"],
  [DEFINED, "$j -> 'n' = '1.50'", boolean, "jsonGet()"],
  [["set", "generated"], "$j - 'a'", json, "jsonGet()"],
  [["generated"], "0 / 1.19 - (1.055 - $q)", money, "doubles"],
  [["generated"], "coalesce('2024-02-29', CURRENT_DATE)", date, "the clock"],
  [["generated"], "$p", integer, "cast()"],
  [["generated"], "coalesce($p, 0) - (+ 1.50)", integer, "add()"],
  [["generated"], "round($p, $q)", numeric, "add()"],
  [["generated"], "round(2.0, 3 - 1)", numeric, "round()"],
  [["statement"], "'{}' - CAST($d AS text)", json, "jsonGet()"],
  [["set", "generated"], "CAST($q AS decimal) / 2", money, "cast()"],
  [["set"], "CAST($q AS numeric) / 2", numeric, "cast()"],
  [["set", "generated"], "CAST($p AS numeric(10,1))", numeric, "cast()"],
  [["set"], "CAST($d AS timestamp)", timestamp, "cast()"],
  [["set"], "CAST($ts AS time)", orm.time, "cast()"],
  [["set"], "CAST($ts AS date)", date, "cast()"],
  [["generated"], "'EUR ' || ($p * 2)", text, "cast()"],
  [["generated"], "CAST($p * $q AS text)", text, "cast()"],
  [["generated"], "coalesce($iv, '1 hour')", interval, "as text"],
  ...["sum", "avg", "min", "max"].map((name) => [["select"], `${name}($iv)`, interval, "sum()"]),
  [["check", "checkTemplate"], "$ts <= CURRENT_TIMESTAMP", boolean, "now()"],
  [["default"], "0.1 + 0.2", numeric, "calculate with decimals"],
];

Deno.test("Plain SQL that would differ is refused, with advice", async () => {
  await using db = orm.memory();
  await fill(db);
  for (const [positions, expression, target, advice] of REFUSED) {
    for (const position of positions) {
      const outcome = await outcomeOf(() => POSITIONS[position](db, expression, target));
      const message = `${position}: ${expression}: ${outcome.text}`;
      assert(isRefusal(outcome) && outcome.text.includes(advice), message);
    }
  }
});

Deno.test("A builder needs the kind of plain SQL that gives a decimal", async () => {
  await using db = orm.memory();
  await fill(db);
  const largest = (value) => db.select({ v: orm.max(value) }).from(base).find();
  const above = (value) => idsOf(ids(db).where(orm.gt(value, "9.99")));
  const chosen = template("CASE WHEN $q > 0 THEN $p END");
  const filled = template("coalesce($p, 0)");

  await assertRejects(async () => await largest(chosen), DatabaseError, 'reads("numeric")');
  await assertRejects(() => above(filled), DatabaseError, 'reads("numeric")');
  assertEquals(await largest(chosen.reads("numeric")), [{ v: "10.10" }]);
  assertEquals(await above(filled.reads("numeric")), [1]);
});

Deno.test("A check is read through the builders around its plain SQL", async () => {
  await using db = orm.memory();
  const create = (name, c) =>
    db.createTables(
      orm.table(name, { p: money(), d: date(), j: json() }, () => ({ checks: { c } })),
    );

  await create("right", orm.and(sql`p > ${0}`, sql`d > ${"2020-01-01"}`));
  for (const wrong of [orm.not(raw("p IS DISTINCT FROM 10")), orm.not(sql`j -> 'a' > '5'`)]) {
    await assertRejects(() => create("wrong", wrong), DatabaseError, "the check c of wrong");
  }
});

Deno.test("A view cannot have what SQLite's own functions do differently", async () => {
  await using db = orm.memory();
  await fill(db);
  for (const v of [orm.jsonText(base.j, "o"), orm.cast(base.s, "interval")]) {
    const shown = orm.view("shown", (query) => query.select({ v }).from(base));
    await assertRejects(() => db.createTables(shown), DatabaseError, "in a view on SQLite");
  }
});

Deno.test("Everyday plain SQL runs, and its definitions stay as written", async () => {
  const conditions = [
    "$s LIKE '%@%' AND length($s) > 3",
    "$j ->> 's' = 'x'",
    "json_valid($j) AND $j <> '{}'",
    "strftime('%Y', $ts) = '2024' AND julianday($e) - julianday($d) < 30",
    "$e > $d AND $ts >= '2020-01-01' AND $t2 <> $t",
    "$q * 1.0 / $id > 0.5 AND $f * 1.1 < 99.9",
    "$p IS NULL OR coalesce($d, $e) IS NOT NULL",
  ];
  await using db = orm.memory();
  await fill(db);
  const warnings = await warningsOf(async () => {
    for (const condition of conditions) await POSITIONS.where(db, condition);

    const columns = Object.fromEntries(
      [...base[orm.TABLE].columns].map(([key, { definition }]) => [
        key,
        new orm.ColumnBuilder(definition),
      ]),
    );
    const model = orm.table("everyday", {
      ...columns,
      made: timestamp().default(sql`CURRENT_TIMESTAMP`),
      noted: text().default(sql`CURRENT_TIMESTAMP`),
      added: timestamp().default(sql`(datetime('now'))`),
      seen: timestamp({ format: "seconds" }).default(sql`(unixepoch())`),
      since: timestamp().default(sql`'2024-01-05'`),
      day: date().default(sql`CURRENT_DATE`),
      fee: money().default(sql`0.00`),
      more: json().default(sql`'{}'`),
      name: text().generatedAs(raw("j ->> 's'").reads("dynamic")),
    }, (t) => ({
      checks: Object.fromEntries(conditions.map((text, at) => [`c${at}`, template(text, t)])),
    }));
    const verbatim = { name: "0001", up: `${createTableSql(orm.sqliteDialect, model)};`, down: "" };
    assertEquals(await generateMigration([verbatim], [model], "next"), undefined);
  });
  assertEquals(warnings, []);
});

Deno.test("A statement that is cut off or nested very deeply keeps its text", () => {
  const deep = `${"(".repeat(5_000)}1.5${")".repeat(5_000)}`;
  for (
    const text of [deep, "CASE 1.5 WHEN", ") 1.5 (", "CAST(1.5", "1.5 IN", "LIKE", "-> 1.5 ->"]
  ) {
    const statement = `SELECT ${text}, `;
    const { text: compiled } = sql([statement, ""], base.p).compile(orm.sqliteDialect);
    assert(compiled.startsWith(statement), text.slice(0, 20));
  }
});

const stamps = orm.table("stamps", {
  iso: timestamp(),
  spaced: timestamp({ format: "datetime" }),
  seconds: timestamp({ format: "seconds" }),
  ms: timestamp({ format: "milliseconds" }),
});

Deno.test("A comparison with SQLite's time functions is refused if the formats differ", async () => {
  await using db = orm.memory();
  await db.createTables(stamps);
  const all = db.select().from(stamps);
  const refused = [
    "$iso > datetime('now')",
    "(DATETIME('now', '-1 hour')) <= $iso",
    "$seconds BETWEEN datetime('now', '-1 day') AND datetime()",
    "$seconds > date('now')",
    "$ms > unixepoch()",
    "$iso > julianday('now')",
  ];
  const inStatement = (text) =>
    db.query(sql`SELECT 1 FROM ${stamps} WHERE ${template(text, stamps)}`);
  for (const text of refused) {
    await assertRejects(() => all.where(template(text, stamps)).find(), DatabaseError, "on SQLite");
    await assertRejects(async () => await inStatement(text), DatabaseError, "on SQLite");
  }

  const accepted = [
    "$spaced < datetime('now')",
    "datetime($iso) > datetime('now')",
    "$iso >= date('now')",
    "$seconds < unixepoch()",
    "$ms > unixepoch() * 1000",
  ];
  for (const text of accepted) assertEquals(await inStatement(text), [], text);
});

Deno.test("A refusal says how a time is stored, and its advice works", async () => {
  await using db = orm.memory();
  await db.createTables(stamps);
  const at = new Date(5_000);
  await db.insert(stamps).values({ iso: at, seconds: at, ms: at }).run();
  const read = (v) => db.select({ v }).from(stamps).first();

  for (const [key, stored] of [["seconds", "integers"], ["ms", "integers"], ["iso", "text"]]) {
    const { kind } = stamps[key];
    const latest = sql`max(${stamps[key]})`;
    const { message } = await assertRejects(() => read(latest), DatabaseError, `.reads("${kind}")`);
    assert(message.includes(`as ${stored}`) && !message.includes("max()"), message);
    assertEquals(await read(latest.reads(kind)), { v: at });
  }
});

Deno.test("A refusal advises reads() only where that helps", async () => {
  await using db = orm.memory();
  await fill(db);
  const select = (v) => db.select({ v }).from(base).first();
  for (const refused of [sql`${base.p} % 2`, sql`sign(${base.p})`.reads("numeric")]) {
    const { message } = await assertRejects(() => select(refused), DatabaseError);
    assert(!message.includes('reads("numeric")'), message);
  }

  const size = sql`abs(${base.p})`;
  await assertRejects(() => select(orm.max(size)), DatabaseError, '.reads("numeric")');
  assertEquals(await select(orm.max(size.reads("numeric"))), { v: "100.00" });
});
