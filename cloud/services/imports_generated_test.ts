// @ts-nocheck: tests need no type annotations
// Slow: each import starts an SQL engine.
// Downloads random tables and imports them again, into a table of the same types and into a new one.
import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { consoleOf, DIALECTS } from "./_test_imports.ts";

/** One table in this many has more rows than a sample of a file's start would have. */
const LONG_TABLE_ODDS = 100;
const LONG_TABLE_ROWS = 10_050;

const digits = (random, count) =>
  Array.from({ length: count }, (_, at) => at === 0 ? 1 + random.below(9) : random.below(10))
    .join("");
const sign = (random) => random.pick(["", "-"]);
const moment = (random) => new Date(random.below(2 ** 31) * 1000 + random.below(1000)).toJSON();

/** Each writes a value as text. */
const small = (random) => sign(random) + digits(random, 1 + random.below(4));
const large = (random) => sign(random) + digits(random, 10 + random.below(9));
const decimal = (random) => `${small(random)}.${digits(random, 2)}`;
const longDecimal = (random) => `${digits(random, 12 + random.below(12))}.${digits(random, 3)}`;
const float = (random) => String((random.fraction() - 0.5) * 10 ** (random.below(40) - 20));
const day = (random) => moment(random).slice(0, 10);
const localTime = (random) => moment(random).slice(0, 19).replace("T", " ");
const hex = (random) => digits(random, 2 * random.below(4));
const prose = (random) =>
  Array.from(
    { length: random.below(5) },
    () => random.pick([..."ab ,;|\t\"'\\\r\n=-é😀", "NULL", "\\N", "\r\n"]),
  ).join("");
const among = (...texts) => (random) => random.pick(texts);

/** Texts that look like values of other types. */
const TEXTS = [
  prose,
  prose,
  small,
  large,
  longDecimal,
  day,
  (random) => `0${digits(random, 4)}`,
  (random) => `+${digits(random, 8)}`,
  (random) => digits(random, 20),
  (random) => `${digits(random, 2)}e${digits(random, 1)}`,
  (random) => `${localTime(random)}.${digits(random, 9)}`,
  among("2024-02-30", "0000-00-00", "2024-01-02 24:00:00", "2016-12-31 23:59:60"),
];

/** The types of PostgreSQL's chapter "Data Types", and of SQLite's table of affinities. */
const TYPES = {
  postgres: {
    "smallint": [small],
    "integer": [small],
    "bigint": [small, large],
    "numeric": [small, decimal, longDecimal, among("NaN", "1.50", "10.0")],
    "numeric(12, 2)": [decimal],
    "real": [float, among("NaN", "Infinity", "-Infinity")],
    "double precision": [float, among("NaN", "Infinity", "-0", "5e-324")],
    "money": [decimal],
    "text": TEXTS,
    "varchar(40)": TEXTS,
    "char(3)": [among("a", " a", "abc")],
    "bytea": [(random) => `\\x${hex(random)}`],
    "date": [day, among("infinity", "0044-03-15 BC")],
    "timestamp": [localTime, moment, among("infinity")],
    "timestamptz": [moment, among("infinity", "2024-01-02 03:04:05.123456+05:30")],
    "time": [(random) => moment(random).slice(11, 23)],
    "interval": [(random) => `${small(random)} days ${small(random)} seconds`],
    "boolean": [among("true", "false")],
    "point": [(random) => `(${decimal(random)},${small(random)})`],
    "inet": [among("10.0.0.1", "192.168.100.200", "::1/64")],
    "bit varying": [among("0101", "101", "")],
    "tsvector": [among("a:1 b", "")],
    "uuid": [(random) => digits(random, 32)],
    "jsonb": [large, longDecimal, (random) => JSON.stringify([prose(random)]), among("null")],
    "json": [(random) => `{ "a": ${longDecimal(random)} }`, among('"a"', "true")],
    "integer[]": [(random) => `{${small(random)},NULL}`],
    "int4range": [among("[1,5)", "empty")],
  },
  sqlite: {
    "INT": [small, large],
    "INTEGER": [small, large],
    "MEDIUMINT": [small],
    "UNSIGNED BIG INT": [large],
    "VARCHAR(255)": TEXTS,
    "TEXT": TEXTS,
    "CLOB": TEXTS,
    "BLOB": [(random) => Uint8Array.fromHex(hex(random))],
    "REAL": [float, small, among("9e999", "-9e999")],
    "DOUBLE PRECISION": [float],
    "NUMERIC": [small, large, decimal, float],
    "DECIMAL(10,5)": [decimal],
    "BOOLEAN": [among("0", "1")],
    "DATE": [day],
    "DATETIME": [localTime, moment, large],
    "JSON": [(random) => JSON.stringify({ a: prose(random) })],
  },
};

/** A column's values are mostly of one form. The last row is where another is the least expected. */
function drawColumn(random, view, rowCount) {
  const type = random.pick(Object.keys(TYPES[view.dialect]));
  const forms = TYPES[view.dialect][type];
  const usual = random.pick(forms);
  const literals = Array.from({ length: rowCount }, (_, row) => {
    if (random.below(8) === 0) return "NULL";
    return view.literal((row === rowCount - 1 ? random.pick(forms) : usual)(random));
  });
  return { type, literals };
}

/** Writes a number with all its digits, and without an exponent or needless zeros. */
function plain(number) {
  const parts = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]\d+))?$/.exec(number);
  if (parts === null || /^-?0\d/.test(number)) return number;

  const [, minus, whole, fraction = "", exponent = 0] = parts;
  const all = whole + fraction;
  const kept = all.replace(/0+$/, "");
  const power = Number(exponent) - fraction.length + all.length - kept.length;
  return kept === "" ? "0" : `${minus}${BigInt(kept)}e${power}`;
}

/** A new table has types of its own, so a number or a date may be spelt in another way. */
function meaningOf(cell) {
  if (cell === null) return null;
  const text = cell instanceof Uint8Array ? cell.toHex() : String(cell);
  // An empty field beside numbers stands for NULL.
  if (text.trim() === "") return null;
  return plain(text).replace(/^(\d{4}-\d\d-\d\d)$/, "$1 00:00:00");
}

async function checkTable(db, seed, rowCount) {
  const random = new Random(seed);
  const columns = Array.from(
    { length: 1 + random.below(5) },
    () => drawColumn(random, db.view, rowCount),
  );
  const definition = `(id integer, ${columns.map(({ type }, at) => `c${at} ${type}`)})`;
  const rows = Array.from(
    { length: rowCount },
    (_, row) => `(${row}, ${columns.map(({ literals }) => literals[row])})`,
  );
  await db.run(
    ...["source", "same", "fresh"].map((name) => `DROP TABLE IF EXISTS ${name}`),
    `CREATE TABLE source ${definition}`,
    `CREATE TABLE same ${definition}`,
    `INSERT INTO source VALUES ${rows}`,
  );

  const file = await db.download("source");
  const context = `seed ${seed}: ${definition}\n${file.slice(-500)}`;
  const read = (name) => db.rows(`SELECT * FROM ${name} ORDER BY id`);
  const source = await read("source");
  const load = async (name) => {
    const outcome = await db.import(name, file);
    assertEquals(outcome.problem ?? outcome, rowCount, context);
  };

  await load("same");
  assertEquals(await read("same"), source, context);

  const meanings = (table) => table.map((row) => row.map(meaningOf));
  await load("fresh");
  assertEquals(meanings(await read("fresh")), meanings(source), context);
}

for (const dialect of DIALECTS) {
  ifAllowed.test(`a download of a random table in ${dialect} imports as the same rows (seeded)`, async () => {
    await using db = await consoleOf(dialect);
    for (const seed of drawSeeds(15)) {
      const isLong = seed % LONG_TABLE_ODDS === 0;
      await checkTable(db, seed, isLong ? LONG_TABLE_ROWS : 1 + seed % 12);
    }
  });
}
