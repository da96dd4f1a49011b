/** The values on both sides of each limit, from a model's columns down to SQLite's functions. */
import { assertEquals, assertThrows } from "@std/assert";
import { calculateDecimals } from "../base/decimal.ts";
import { check, checkStep, fitDecimal } from "../values/encode.ts";
import { intervalLength, readMoment, writeInstant, writeTime } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import * as orm from "../mod.ts";
import { postgresDialect } from "../postgres/postgres_dialect.ts";
import { portable } from "../sqlite/sqlite_portable.ts";
import { sqliteDialect } from "../sqlite/sqlite_dialect.ts";

/** Stands for a `DatabaseError`. */
const REFUSED = Symbol("refused");

function assertOutcomes(cases: [run: () => unknown, expected: unknown][]): void {
  for (const [run, expected] of cases) {
    if (expected === REFUSED) assertThrows(run, orm.DatabaseError, undefined, String(run));
    else assertEquals(run(), expected, String(run));
  }
}

Deno.test("times and moments end where the clock and the calendar do", () => {
  const times = "23:59:59 24:00 24:00:01 24:00:00.1 25:00 00:60 00:00:60".split(" ");
  assertEquals(times.map(writeTime).join(), "23:59:59,24:00:00,,,,,");
  const instants = {
    "0001-01-01 00:00Z": "0001-01-01T00:00:00.000000Z",
    "0001-01-01 00:00+01": undefined,
    "9999-12-31 23:00:00.5-0059": "9999-12-31T23:59:00.500000Z",
    "9999-12-31 23:00-01": undefined,
    "2023-02-29 00:00Z": undefined,
    "2023-02-28 00:60Z": undefined,
  };
  for (const [text, expected] of Object.entries(instants)) {
    assertEquals(writeInstant(text), expected, text);
  }
  assertEquals(["-infinity", "infinity", "P1M1D", "soon"].map(intervalLength), [
    -(2n ** 63n),
    2n ** 63n - 1n,
    31n * 86_400_000_000n,
    undefined,
  ]);
  const moments = [2_440_588.5, 1_000, 5_400_000, 1e10, "100000000", 1e15, true];
  assertEquals(
    moments.map((one) => readMoment(one)?.valueOf()).join(),
    "86400000,1000000,5400000000,10000000000,100000000000,,",
  );
});

Deno.test("a value is checked against its kind", () => {
  const temporal = { [Symbol.toStringTag]: "Temporal.PlainDate", toString: () => "2024-01-02" };
  const nested = (depth: number): unknown => depth === 0 ? 1 : [nested(depth - 1)];
  assertOutcomes([
    [() => [check("numeric", 1.5), check("numeric", 2n)], ["1.5", "2"]],
    [() => check("date", temporal), "2024-01-02"],
    [() => check("date", { toString: temporal.toString }), REFUSED],
    [() => check("date", null), REFUSED],
    [() => check("time", "infinity"), REFUSED],
    [() => check("instant", "infinity"), "infinity"],
    [() => check("integer[]", nested(6)), nested(6)],
    [() => check("integer[]", nested(7)), REFUSED],
    [() => check("json[]", [[1]]), ["[1]"]],
    [() => check("json", { a: new Set() }), REFUSED],
    [() => check("bigint", 2n ** 63n), REFUSED],
    [() => check("bigint", 1.5), REFUSED],
    [() => [-(2 ** 31) + 1, ""].map(checkStep), [undefined, undefined]],
    [() => checkStep(2 ** 31), REFUSED],
    [() => checkStep(0.5), REFUSED],
    [() => checkStep("a\0"), REFUSED],
    [() => [null, temporal, 9.94].map((one) => fitDecimal(one, 2, 1)), [null, temporal, "9.9"]],
    [() => fitDecimal(9.95, 2, 1), REFUSED],
  ]);
});

Deno.test("a column refuses a definition that no database has", () => {
  const double = { read: (n: number) => n * 2, write: (n: number) => n / 2 };
  const list = orm.integer().databaseType("int2").mapped(double).array().definition;
  assertOutcomes([
    [() => [list.databaseType, list.codec!.read([1, null])], ["int2[]", [2, null]]],
    [() => Object.keys(orm.text().array().definition).includes("databaseType"), false],
    [() => orm.text().array().array(), REFUSED],
    [() => orm.dynamic().array(), REFUSED],
    [() => orm.integer().mapped({ read: double.read } as never), REFUSED],
    [() => orm.integer().mapped({ write: double.write } as never), REFUSED],
    [() => orm.text().databaseType("text; DROP"), REFUSED],
    [() => orm.text().databaseType(1 as never), REFUSED],
    [() => orm.numeric(1, 1).definition.scale, 1],
    [() => orm.varchar(1).definition.length, 1],
    ...[[0, 0], [1.5, 0], [9_999, 0], [2, -1], [2, 0.5], [2, 3]].map((
      [precision, scale],
    ): [() => unknown, unknown] => [() => orm.numeric(precision!, scale!), REFUSED]),
    ...[0, 1.5, 2 ** 31].map((
      size,
    ): [() => unknown, unknown] => [() => orm.varchar(size), REFUSED]),
  ]);
});

Deno.test("a row schema revives what JSON holds, and describes itself", () => {
  const things = orm.table("things", {
    id: orm.integer().primaryKey(),
    name: orm.varchar(3).notNull(),
    state: orm.enumeration("a", "b"),
    big: orm.bigint(),
    exact: orm.numeric(),
    at: orm.timestamp().notNull().default(orm.now()),
    tags: orm.text().array(),
    documents: orm.json().array(),
    any: orm.dynamic(),
  });
  const { validate, jsonSchema } = orm.insertSchema(things)["~standard"];
  const outcome = (row: object) => {
    const result = validate({ name: "x", ...row });
    return result.issues?.map(({ path }) => path!.join()).join() ??
      (result as { value: object }).value;
  };
  const revived = outcome({ big: 1, exact: 1.5, state: "b", documents: [null, [1]] });
  assertEquals(revived, { name: "x", big: 1n, exact: "1.5", state: "b", documents: [null, [1]] });
  const refused = [{ tags: [null] }, { tags: [["a"]] }, { tags: "a" }, { state: "c" }, {
    big: 0.5,
  }];
  assertEquals(refused.map(outcome), ["tags", "tags", "tags", "state", "big"]);
  for (const input of [null, [], 1]) {
    assertEquals(validate(input).issues, [{ message: "must be an object" }]);
  }
  const orNull = (type: string) => ({ type: [type, "null"] });
  assertEquals(jsonSchema!.input({ target: "draft-2020-12" }), {
    type: "object",
    properties: {
      id: { type: "integer" },
      name: { type: "string", maxLength: 3 },
      state: { ...orNull("string"), enum: ["a", "b", null] },
      big: { ...orNull("string"), pattern: "^-?[0-9]{1,19}$" },
      exact: { ...orNull("string"), pattern: "^-?[0-9]+(\\.[0-9]+)?$" },
      at: { type: "string", format: "date-time" },
      tags: { ...orNull("array"), items: { type: "string" } },
      documents: { ...orNull("array"), items: {} },
      any: {},
    },
    required: ["name"],
    additionalProperties: false,
  });
});

Deno.test("the dialects read and write only what their databases keep", () => {
  const decode = (kind: ValueKind, value: unknown) => sqliteDialect.decode(kind, value as string);
  assertOutcomes([
    [() => [" 1.5", 2n, 0.5].map((value) => decode("real", value)), [1.5, 2, 0.5]],
    [() => decode("real", " "), REFUSED],
    [() => decode("real", Uint8Array.of(1)), REFUSED],
    [() => decode("bigint[]", "[9007199254740993,null]"), [9007199254740993n, null]],
    [() => decode("text[]", '["a1"]'), ["a1"]],
    [() => sqliteDialect.encode("numeric", "NaN"), REFUSED],
    [() => sqliteDialect.encode("date", "12024-01-01"), REFUSED],
    [() => sqliteDialect.aggregate("sum", "numeric")[0], "decimal_sum("],
    [() => sqliteDialect.aggregate("avg", "numeric")[0], "decimal_avg("],
    [() => postgresDialect.aggregate("min", "boolean")[0], "bool_and("],
    [() => postgresDialect.aggregate("max", "boolean")[0], "bool_or("],
    [() => postgresDialect.aggregate("sum", "boolean")[0], "sum("],
    [() => portable("(text_like(a, 'x%_*]\\%\\?'))"), "((a GLOB 'x*?[*]]%[?]'))"],
    [() => portable("text_like(a, b)"), "text_like(a, b)"],
    [() => portable("unicode_lower(a)"), "unicode_lower(a)"],
  ]);
});

Deno.test("the functions that SQLite is given pass NULL on, and leave other values alone", async () => {
  await using db = orm.memory();
  const cases = {
    "decimal_add(NULL, 1)": "NULL",
    "decimal_add(1, NULL)": "NULL",
    "decimal_fit(NULL, 2, 1)": "NULL",
    "interval_key(NULL)": "NULL",
    "text_like(NULL, '%')": "NULL",
    "text_like('null', NULL)": "NULL",
    "json_includes('null', NULL)": "NULL",
    "json_includes(NULL, 'null')": "NULL",
    "json_includes('[1]', '1')": "1.0",
    "json_includes('[[1]]', '[1]')": "0.0",
    "json_includes('{}', '[]')": "0.0",
    "json_includes('[9007199254740993, 1.0]', '[1]')": "1.0",
    "json_includes('[9007199254740993]', '[9007199254740992]')": "0.0",
    "json_part('[1.0000000000000000001, 2]', '[0]')": "'1.0000000000000000001'",
    "number_key(' 12 ')": "12",
    "number_key('1.5')": "1.5",
    "typeof(number_key('9223372036854775808'))": "'real'",
    "number_key(' ')": "' '",
    "number_key('x')": "'x'",
    "number_key(x'31')": "X'31'",
    "boolean_key('off') || boolean_key(2) || boolean_key('x')": "'01x'",
    "convert_kind(-2.5, 'real', 'integer') || convert_kind(3.5, 'real', 'integer')": "'-24'",
    "convert_kind(2.6, 'real', 'integer')": "3",
    "convert_kind(' no', 'text', 'boolean') || convert_kind(0.5, 'real', 'boolean')": "'01'",
    "convert_kind('2024-01-02 03:04', 'text', 'date')": "'2024-01-02'",
    "convert_kind('[{\"a\": [1, 2]}, 3]', 'json', 'json[]')": "'[{\"a\": [1, 2]},3]'",
  };
  for (const [call, expected] of Object.entries(cases)) {
    assertEquals(
      await db.query(orm.sql`SELECT quote(${orm.raw(call)}) AS v`),
      [{ v: expected }],
      call,
    );
  }
});

Deno.test("PostgreSQL's dialect writes literals, and knows the values that need no decoding", () => {
  const { literal, plainType, isPlain } = postgresDialect;
  assertEquals([null, "it's", 1].map(literal).join(), "NULL,'it''s',1");
  const kinds = ["integer", "real", "boolean", "blob", "text"] as const;
  assertEquals(kinds.map(plainType!).join(), "number,number,boolean,,string");
  const plain = (wide: boolean, declared: boolean) =>
    kinds.filter((kind) => isPlain!(kind, wide, declared)).join();
  assertEquals([plain(false, false), plain(true, true)], ["text", "real,boolean,blob,text"]);
  assertEquals(plain(false, true), kinds.join());
});

Deno.test("a query is refused for each argument that does not fit", async () => {
  await using db = orm.memory();
  const t = orm.table("t", { a: orm.integer() });
  const nested = (depth: number): object => ({ a: depth === 0 ? t.a : nested(depth - 1) });
  const conflict = (more: object) => () =>
    db.insert(t).values({ a: 1 }).onConflict({ constraint: "k", ...more } as never).compile();
  const cases: [() => unknown, string][] = [
    [() => db.select({ a: [] } as never).from(t).compile(), "Cannot select a:"],
    [() => db.select(nested(99) as never).from(t).compile(), "Cannot select a.a.a"],
    [conflict({ columns: [t.a] }), "not both"],
    [conflict({ indexWhere: orm.eq(t.a, 1) }), "not both"],
    [conflict({}), "by its constraint's name"],
    [() => orm.lag(t.a, -1), "whole number"],
    [() => orm.lag(t.a, 1.5), "whole number"],
    [() => orm.open("sqlite::memory:?cache=ro"), "cache=ro"],
    [() => orm.open("sqlite::memory:?mode=toString"), "mode=toString"],
  ];
  for (const [run, reason] of cases) assertThrows(run, orm.DatabaseError, reason);
});

Deno.test("removing a hook leaves the others, and a quotient is rounded away from zero", async () => {
  await using db = orm.memory();
  const t = orm.table("t", { a: orm.integer() });
  await db.createTables(t);
  const calls: number[] = [];
  const [remove] = [1, 2].map((n) => db.hook("before", "insert", t, () => void calls.push(n)));
  remove!();
  await db.insert(t).values({ a: 1 });
  assertEquals(calls, [2]);
  const quotients = [["2", "3"], ["-2", "3"], ["2", "-3"], ["x", "1"], ["1", "x"]] as const;
  assertEquals(quotients.map(([a, b]) => calculateDecimals(a, "/", b)?.replace(/6+/, "6")), [
    "0.67",
    "-0.67",
    "-0.67",
    undefined,
    undefined,
  ]);
});

Deno.test("`insertSchema()` refuses what a database would refuse, or what spoils a sum", () => {
  const things = orm.table("things", {
    amount: orm.numeric(12, 2),
    exact: orm.numeric(),
    amounts: orm.numeric().array(),
    ratio: orm.real(),
    small: orm.integer().databaseType("smallint"),
    day: orm.date(),
    meta: orm.json(),
  });
  const { validate } = orm.insertSchema(things)["~standard"];
  const refused = [
    { amount: "NaN" },
    { exact: "-Infinity" },
    { exact: "1e-20000" },
    { amounts: ["1", "NaN"] },
    { ratio: Infinity },
    { small: 40_000 },
    { day: "infinity" },
    { meta: { city: "a\0" } },
    { meta: { "\ud800": 1 } },
    { meta: JSON.parse("[".repeat(1_001) + "]".repeat(1_001)) },
  ];

  for (const row of refused) assertEquals(validate(row).issues?.[0]?.path, Object.keys(row));
  const valid = { amount: "1.50", small: -32_768, meta: { path: "C:\\u0000", face: "😀" } };
  assertEquals(validate(valid), { value: valid });
});

Deno.test("`json()` refuses the values that JSON would empty", () => {
  for (const part of [new Uint8Array([1]), new Blob([]), new Error("a"), /a/, NaN, () => 1]) {
    assertThrows(() => check("json", { part }), orm.DatabaseError, '"part" is');
  }
});
