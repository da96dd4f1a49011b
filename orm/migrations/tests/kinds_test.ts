// @ts-nocheck: tests need no type annotations
// Slow: it dumps, migrates or restores whole schemas.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import * as orm from "../../mod.ts";
import {
  checkSchema,
  generateMigration,
  migrateDown,
  migrateUp,
  type Migration,
  pushSchema,
} from "../../migrations.ts";
import { modelsIn, sourceOf } from "../../testdata/round_trip.ts";

const { DatabaseError, memory, table } = orm;

const DAY = "2024-03-01";
const ISO = `${DAY}T00:00:00.000Z`;
const INSTANT = `${DAY}T00:00:00.000000Z`;
const MOMENT = new Date(ISO);
const UUID = "123e4567-e89b-12d3-a456-426614174000";

const all = (kinds: string, value: unknown) =>
  Object.fromEntries(kinds.split(" ").map((kind) => [kind, value]));
const asText = (text: string) => ({ text, blob: new TextEncoder().encode(text) });
const asNumber = (text: string, whole: number) => ({
  ...asText(text),
  ...all("real json", Number(text)),
  integer: whole,
  bigint: BigInt(whole),
  numeric: text,
});
const SEVEN = { ...asNumber("7", 7), seconds: new Date(7_000), milliseconds: new Date(7) };
const FRACTION = { ...asNumber("1.6", 2), seconds: new Date(1_000), milliseconds: new Date(2) };
const DAYS = {
  ...all("timestamp datetime seconds milliseconds", MOMENT),
  instant: INSTANT,
  date: DAY,
};
const MOMENTS = { ...DAYS, ...asText(ISO), time: "00:00:00" };
const epoch = (count: number) => ({
  ...all("integer real", count),
  bigint: BigInt(count),
  numeric: String(count),
});

/** Each kind's column, and a value as every kind that accepts it reads it. The others must refuse. */
const KINDS: Record<string, [orm.ColumnBuilder, Record<string, unknown>]> = {
  integer: [orm.integer(), { ...SEVEN, boolean: true }],
  bigint: [orm.bigint(), { ...SEVEN, boolean: true }],
  real: [orm.real(), { ...FRACTION, boolean: true }],
  numeric: [orm.numeric(), { ...FRACTION, boolean: true }],
  text: [orm.text(), asText("abc")],
  boolean: [orm.boolean(), { ...epoch(1), ...asText("true"), ...all("boolean json", true) }],
  timestamp: [orm.timestamp(), MOMENTS],
  datetime: [orm.timestamp({ format: "datetime" }), MOMENTS],
  seconds: [orm.timestamp({ format: "seconds" }), { ...MOMENTS, ...epoch(1_709_251_200) }],
  milliseconds: [orm.timestamp({ format: "milliseconds" }), { ...MOMENTS, ...epoch(+MOMENT) }],
  instant: [orm.instant(), { ...MOMENTS, ...asText(INSTANT) }],
  date: [orm.date(), { ...DAYS, ...asText(DAY) }],
  time: [orm.time(), { ...asText("10:30:00"), time: "10:30:00", interval: "PT10H30M" }],
  interval: [orm.interval(), { ...asText("P1D"), interval: "P1D" }],
  uuid: [orm.uuid(), { ...asText(UUID), uuid: UUID }],
  blob: [orm.blob(), { blob: Uint8Array.of(255), text: "\\xff" }],
  json: [orm.json(), { ...asText('{"a":1}'), json: { a: 1 } }],
};

const model = (value: orm.ColumnBuilder) => table("t", { value });

/** Migrates a value and a NULL; returns the value afterwards, or `undefined` after a rollback. */
async function change(from: orm.ColumnBuilder, to: orm.ColumnBuilder, value: unknown) {
  const [before, after] = [model(from), model(to)];
  await using db = memory();
  await db.createTables(before);
  await db.insert(before).values([{ value }, { value: null }] as never).run();
  const statements = await pushSchema(db, [after], { allowLoss: true }).catch((error) => {
    assertEquals([error.code, error.message.slice(0, 22)], ["bad_value", "Cannot convert t.value"]);
  });
  assert(statements?.length !== 0, "The change was not noticed");
  const rows = await db.select().from(statements ? after : before).find();
  assertEquals(rows[1], { value: null });
  if (statements) return rows[0]!.value;
  assertEquals(rows[0], { value });
  return undefined;
}

Deno.test("A migration on SQLite converts or refuses every pair of kinds", async () => {
  let pairs = 0;
  for (const [from, [source, values]] of Object.entries(KINDS)) {
    for (const [to, [target]] of Object.entries(KINDS)) {
      if (from === to) continue;
      const [value, expected] = [values[from], values[to]];
      assertEquals(await change(source, target, value), expected, `${from} to ${to}`);
      // An array's elements are converted like single values, so some pairs are enough.
      if (pairs++ % (IS_SOAK ? 1 : 13) !== 0) continue;
      assertEquals(
        await change(source.array(), target.array(), [value, null]),
        expected === undefined ? undefined : [expected, null],
        `${from}[] to ${to}[]`,
      );
    }
    assertEquals(await change(source, source.array(), values[from]), undefined, `${from} to array`);
    assertEquals(await change(source.array(), orm.integer(), [values[from]]), undefined, from);
    assert(await change(source, orm.dynamic(), values[from]) !== undefined, `${from} to dynamic`);
  }
});

Deno.test("A change of kind keeps digits and empty values, and refuses what does not fit", async () => {
  const large = 2n ** 60n + 1n;
  const cases: [orm.ColumnBuilder, orm.ColumnBuilder, unknown, unknown][] = [
    [orm.bigint(), orm.integer(), large, undefined],
    [orm.bigint().array(), orm.text().array(), [large], [String(large)]],
    [orm.text(), orm.bigint().array(), `[${large}]`, [large]],
    [orm.text(), orm.integer(), " 12 ", 12],
    [orm.text(), orm.integer(), "1.6", undefined],
    [orm.text(), orm.integer(), "", undefined],
    [orm.text(), orm.blob(), "", new Uint8Array()],
    [orm.text().array(), orm.json(), ['a,"]'], ['a,"]']],
    [orm.json(), orm.text().array(), ['a,"]', ""], ['a,"]', ""]],
    [orm.real(), orm.integer(), 2.5, 2],
    [orm.numeric(), orm.integer(), "2.5", 3],
    [orm.real(), orm.integer(), Infinity, undefined],
    [orm.dynamic(), orm.integer(), "abc", undefined],
    [orm.dynamic(), orm.text(), 7n, "7"],
  ];
  for (const [from, to, value, expected] of cases) {
    assertEquals(await change(from, to, value), expected, String(value));
  }
});

const [seconds, milliseconds] = [model(KINDS.seconds![0]), model(KINDS.milliseconds![0])];

Deno.test("`generateMigration()` follows the kind of an added and renamed column, up and down", async () => {
  const id = orm.integer();
  const last = table("t", { id, value: KINDS.milliseconds![0] });
  const history: Migration[] = [];
  await using db = memory();
  for (const one of [table("t", { id }), table("t", { id, at: KINDS.seconds![0] })]) {
    history.push((await generateMigration(history, [one], "step"))!);
  }
  await migrateUp(db, history);
  await db.script("INSERT INTO t (at) VALUES (1709251200)");
  history.push((await generateMigration(history, [last], "x", { columns: { "t.at": "value" } }))!);
  await migrateUp(db, history);
  assertEquals(await db.select().from(last).find(), [{ id: null, value: MOMENT }]);
  assertEquals((await checkSchema(db, [last])).statements, []);
  assertEquals(await generateMigration(history, [last], "none"), undefined);
  await assertRejects(() => migrateDown(db, history), DatabaseError, "milliseconds to seconds");
  await migrateDown(db, history, { allowLoss: true });
  assertEquals(await db.query(orm.sql`SELECT at FROM t`), [{ at: 1_709_251_200 }]);
});

Deno.test("A table that records no kinds needs no migration until its old kind is declared", async () => {
  const history = [{ name: "0001_t", up: 'CREATE TABLE "t" (\n  "value" INTEGER\n);\n', down: "" }];
  await using db = memory();
  await migrateUp(db, history);
  await db.insert(seconds).values({ value: MOMENT } as never).run();
  assertEquals((await checkSchema(db, [seconds])).statements, []);
  assertEquals(await generateMigration(history, [seconds], "none"), undefined);
  for (const kinds of [{ "t.other": "seconds" }, { "t.value": "weeks" }]) {
    await assertRejects(
      () => generateMigration(history, [milliseconds], "x", { kinds } as never),
      DatabaseError,
      "Cannot declare",
    );
  }
  const kinds = { "t.value": "seconds" } as const;
  history.push((await generateMigration(history, [milliseconds], "x", { kinds }))!);
  await migrateUp(db, history);
  assertEquals(await db.select().from(milliseconds).find(), [{ value: MOMENT }]);
  assert(await generateMigration(history, [seconds], "noticed"));
  await migrateDown(db, history, { allowLoss: true });
  assertEquals(await db.select().from(seconds).find(), [{ value: MOMENT }]);
});

Deno.test("`modelSource()` writes the kinds that a table records (Deno)", async () => {
  await using db = memory();
  const columns = Object.entries(KINDS).flatMap((
    [kind, [column]],
  ) => [[`a_${kind}`, column], [`many_${kind}`, column.array()]]);
  await db.createTables(table("t", Object.fromEntries(columns)));
  assertEquals((await checkSchema(db, await modelsIn(await sourceOf(db)))).statements, []);
});

Deno.test("`modelSource()` takes a kind from a column's type and the values that it holds", async () => {
  const cases: [type: string, values: string, builder: string][] = [
    ["JSON", "'{}', '[1]'", "json()"],
    ["JSON", "'{}', '{'", "text()"],
    ["TEXT", "'{}'", "text()"],
    ["DATE", "'2024-01-02'", "date()"],
    ["DATE", "'2024-01-02', 'soon'", "text()"],
    ["TEXT", "'2024-01-02'", "text()"],
    ["TEXT", "'2024-01-02 03:04:05'", 'timestamp({ format: "datetime" })'],
    ["TEXT", "'2024-01-02T03:04:05.000Z'", "timestamp()"],
    ["TIME", "1, 9999999999", 'timestamp({ format: "seconds" })'],
    ["TIME", "10000000000", 'timestamp({ format: "milliseconds" })'],
    ["TIME", "1, 10000000000", "integer()"],
    ["BOOL", "0, 1", "boolean()"],
    ["BOOL", "0, 2", "integer()"],
    ["BOOL", "-1, 1", "integer()"],
    ["INT", "0, 1", "integer()"],
    ["INT", "-9007199254740992", "bigint()"],
    ["INT", "9007199254740992", "bigint()"],
    ["INT", "1, 1.5", "dynamic()"],
    ["INT", "1.5", "real()"],
    ["DECIMAL", "1, 1.5", "numeric()"],
    ["DECIMAL", "'x'", "text()"],
    ["REAL", "'x'", "text()"],
    ["TEXT", "x'00'", "blob()"],
  ];
  for (const [type, values, builder] of cases) {
    await using db = memory();
    await db.script(
      `CREATE TABLE t (a ${type}); INSERT INTO t VALUES (${values.replaceAll(", ", "), (")})`,
    );
    assertEquals(/a: (\w+\(.*?\))/.exec(await sourceOf(db))?.[1], builder, `${type} ${values}`);
  }
});

Deno.test("SQLite's own spellings of the present become the format of a timestamp column", async () => {
  const present = orm.sql`CURRENT_TIMESTAMP`;
  const t = table("t", { at: orm.timestamp().default(present), text: orm.text().default(present) });
  await using db = memory();
  await db.createTables(t);
  await db.script("INSERT INTO t DEFAULT VALUES");
  const marks = orm.sql`SELECT substr(at, 11, 1) || substr(text, 11, 1) AS marks FROM t`;
  assertEquals(await db.query(marks), [{ marks: "T " }]);
});
