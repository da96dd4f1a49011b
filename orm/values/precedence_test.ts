// @ts-nocheck Expressions are made at run time.
import { assertEquals } from "@std/assert";
import { comparable } from "../expressions.ts";
import * as orm from "../mod.ts";
import { raw, sql, table } from "../mod.ts";
import * as models from "../models/mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const divide = (left, right) => orm.divide(left, right, { keepFraction: true });
const FUNCTIONS = { ...orm, comparable, divide };

const things = table("things", {
  id: orm.integer().primaryKey(),
  a: orm.integer(),
  b: orm.integer(),
  f: orm.real(),
  p: orm.numeric(12, 2),
  yes: orm.boolean(),
  no: orm.boolean(),
  s: orm.text(),
  d: orm.date(),
  e: orm.date(),
  at: orm.timestamp(),
  span: orm.interval(),
  j: orm.json(),
  list: orm.text().array(),
});
const { id, a, f, p, no, s, d, e, at, span, j, list } = things;

async function fill(db) {
  await db.createTables(things);
  const shared = { f: 2.5, p: "10.10", s: "ab", d: "2024-01-31", e: "2024-03-01", span: "P1M" };
  const rest = { at: new Date("2024-01-31T10:00:00Z"), j: { a: [1], n: 2 }, list: ["x"] };
  const truths = [true, false, null].flatMap((yes) => [true, false].map((no) => ({ yes, no })));
  const rows = truths.map((row, index) => ({ ...shared, ...rest, ...row, a: 7 + index, b: 2 }));
  await db.insert(things).values(rows).run();
}

/** Plain operands with operators of each precedence, by their kinds. */
const OPERANDS = {
  integer: [
    "a + b",
    "a - b",
    "a * b",
    "a / b",
    "a % b + 1",
    "a | b",
    "a << 1",
    "-a",
    "CASE WHEN yes THEN 1 ELSE 2 END + b",
  ].map(raw)
    .concat(sql`${e} - ${d}`),
  real: ["f + 1", "f / 2"].map(raw),
  boolean: [
    "yes OR no",
    "yes AND no",
    "NOT yes",
    "a > 8",
    "a = 8",
    "yes IS NULL",
    "a IN (7, 8)",
    "a BETWEEN 8 AND 9",
    "s NOT LIKE 'b%'",
  ].map(raw),
  text: [raw("s || 'c'")],
};
/** SQLite has no such operators. */
const POSTGRES_OPERANDS = {
  interval: ["span + span", "at - at + span"].map(raw),
  timestamp: [raw("at + span")],
  json: ["j - 'n'", `j || '{"z": 1}'`].map(raw),
  "text[]": [raw("list || list")],
};

const NUMBERS = ["integer", "real"];
const ORDERED = [...NUMBERS, "boolean", "text", "interval", "timestamp"];
const COLUMNS = { integer: a, real: f, boolean: no, text: s, interval: span, timestamp: at };
const CONSTANTS = { integer: 9, boolean: false };
const each = (names, kinds, uses) =>
  Object.fromEntries(names.split(" ").map((name) => [name, [kinds, uses]]));
const windowed = (call) => orm.over(call, { orderBy: [id] });

/** For each function, the kinds of its operands, and its calls with an operand `x` and a column `y`. */
const USES = {
  ...each(
    "add subtract multiply divide",
    NUMBERS,
    (
      fn,
      x,
      y,
    ) => [fn(x, y), fn(y, x), fn(p, x), fn(x, p), fn(x, 1.5), orm.cast(fn(x, 1.5), "text")],
  ),
  ...each(
    "eq ne lt lte gt gte coalesce greatest least",
    ORDERED,
    (fn, x, y) => [fn(x, y), fn(y, x), fn(x, x)],
  ),
  ...each("and or optionalOr", ["boolean"], (fn, x, y) => [fn(x, y), fn(y, x)]),
  ...each("between", ORDERED, (fn, x, y) => [fn(x, y, y), fn(y, x, y), fn(y, y, x)]),
  ...each(
    "inArray notInArray",
    ["integer", "boolean"],
    (fn, x, y) => [1, 20].map((length) => fn(x, Array(length).fill(CONSTANTS[y.kind]))),
  ),
  ...each("isNull isNotNull count countDistinct comparable value", ORDERED, (fn, x) => [fn(x)]),
  ...each("not", ["boolean"], (fn, x) => [fn(x)]),
  ...each("sum avg min max round", NUMBERS, (fn, x) => [fn(x)]),
  ...each(
    "cast",
    [...NUMBERS, "boolean"],
    (fn, x, y) => [fn(x, "text"), fn(x.reads(y.kind), "integer")],
  ),
  ...each("lower upper", ["text"], (fn, x) => [fn(x), fn(x, { unicode: true })]),
  ...each("like ilike", ["text"], (fn, x, y) => [fn(x, "a%c"), fn(y, x)]),
  ...each("caseWhen", ["boolean"], (fn, x, y) => [fn([[x, y]], x)]),
  ...each("filter", ["boolean"], (fn, x) => [fn(orm.count(), x)]),
  ...each("lag lead", ORDERED, (fn, x, y) => [fn(x), fn(y, 1, x)].map(windowed)),
  ...each("firstValue lastValue nthValue", ORDERED, (fn, x) => [windowed(fn(x, 1))]),
  ...each("over", ORDERED, (fn, x) => [fn(orm.count(), { partitionBy: [x] })]),
  ...each("asc desc", ORDERED, (fn, x) => [orm.over(orm.rank(), { orderBy: [fn(x)] })]),
  ...each(
    "dateAdd dateSubtract",
    ["interval"],
    (fn, x) => [fn(at, x), fn(at, x, { timeZone: "Europe/Berlin" }), orm.subtract(span, x)],
  ),
  ...each("localDate", ["timestamp"], (fn, x) => [fn(x)]),
  ...each("daysBetween", ["timestamp"], (fn, x) => [fn(d, orm.cast(x, "date"))]),
  ...each("days", ["integer"], (fn, x) => [fn(x)]),
  ...each("dateTrunc", ["timestamp"], (fn, x) => [fn("day", x)]),
  ...each(
    "jsonGet jsonText jsonNumber jsonHas jsonLength",
    ["json"],
    (fn, x) => [fn(x, "a"), fn(x, "z")],
  ),
  ...each("jsonContains jsonMerge", ["json"], (fn, x) => [fn(x, j), fn(j, x)]),
  ...each(
    "arrayContains arrayContained arrayOverlaps",
    ["text[]"],
    (fn, x) => [fn(x, list), fn(list, x)],
  ),
};
/** The exports that take no expression, or that paste it into plain SQL or a definition. */
const WITHOUT_OPERAND =
  `alias bigint blob boolean cumeDist date denseRank dynamic enumeration escapeLike
  excluded exists identifier insertSchema instant integer interval join json many manyThrough model
  notExists now ntile numeric one percentRank placeholder rank raw real recursive
  rowNumber sql table tableWith text time timestamp updateSchema uuid varchar view allowUnguarded
  currentSetting matchesSetting policy selectSchema`.split(/\s+/);

Deno.test("The test of operands knows every exported function", () => {
  const names = Object.keys(models).filter((name) => /^[a-z]/.test(name));
  assertEquals(names.filter((name) => !(name in USES) && !WITHOUT_OPERAND.includes(name)), []);
});

databaseTest("A plain operand gives the same result as one in parentheses", async (db) => {
  await fill(db);
  const operands = { ...OPERANDS, ...db.dialect.name === "postgres" && POSTGRES_OPERANDS };
  const rowsOf = async (calls) => {
    const rows = await db.select({ ...calls }).from(things).find();
    return rows.map((row) => JSON.stringify(row)).sort();
  };

  const differing = [];
  for (const [name, [kinds, uses]] of Object.entries(USES)) {
    for (const kind of kinds.filter((kind) => kind in operands)) {
      // Functions of times, JSON and arrays need to know the kind.
      const forms = kind in OPERANDS ? [(x) => x, (x) => x.reads(kind)] : [(x) => x.reads(kind)];
      const callsWith = (write) =>
        operands[kind].flatMap((x) =>
          forms.flatMap((form) => uses(FUNCTIONS[name], form(write(x)), COLUMNS[kind]))
        );
      const expected = await rowsOf(callsWith((x) => sql`(${x})`));
      const found = await rowsOf(callsWith((x) => x)).catch(String);
      if (String(found) !== String(expected)) differing.push(`${name}() of ${kind}`);
    }
  }
  assertEquals(differing, []);
}, { onEngine: false });

databaseTest("A plain operand is calculated first, also in a generated column", async (db) => {
  await fill(db);
  const row = await db.select({
    product: orm.multiply(p, sql`${a} + 1`),
    rest: orm.subtract(p, sql`${a} + 1`),
    nights: orm.multiply(p, sql`${e} - ${d}`),
  }).from(things).orderBy(id).first();
  assertEquals(row, { product: "80.80", rest: "2.10", nights: "303.00" });

  const boxes = table("boxes", {
    n: orm.integer(),
    f: orm.real(),
    twice: orm.integer().generatedAs(orm.multiply(sql`n + 1`, 2)),
    even: orm.integer().generatedAs(orm.cast(sql`f + 1`.reads("real"), "integer")),
  });
  await db.createTables(boxes);
  const made = await db.insert(boxes).values({ n: 3, f: 5.5 }).returning().first();
  assertEquals(made, { n: 3, f: 5.5, twice: 8, even: 6 });
});

Deno.test("An operand that needs no parentheses keeps its text", () => {
  const [x, y] = [raw("x").reads("integer"), raw("y")];
  const cases = [
    [orm.add(raw("a - b"), raw("a - b")), "(a - b + a - b)"],
    [orm.subtract(raw("a + b"), raw("a / b")), "(a + b - a / b)"],
    [orm.multiply(raw("a / b"), raw("a * -b")), "(a / b * a * -b)"],
    [orm.divide(x, raw("CASE WHEN a > 1 THEN a + b END")), "(x / CASE WHEN a > 1 THEN a + b END)"],
    [orm.multiply(x.reads("numeric"), raw("a + b")), "unistr(decimal_multiply(x, a + b))"],
    [orm.gt(raw("a + b"), raw("a | b")), "a + b > a | b"],
    [orm.eq(raw("a IS NOT NULL"), raw("a > b")), "a IS NOT NULL = a > b"],
    [orm.eq(y, raw("NOT a")), "y = NOT a"],
    [orm.eq(y, raw("'a OR b' COLLATE NOCASE")), "y = 'a OR b' COLLATE NOCASE"],
    [orm.isNull(raw("a BETWEEN 1 AND 2")), "a BETWEEN 1 AND 2 IS NULL"],
  ];
  for (const [call, text] of cases) assertEquals(call.compile(orm.sqliteDialect).text, text);
  assertEquals(orm.eq(y, raw("ANY (list)")).compile(orm.postgresDialect).text, "y = ANY (list)");
});
