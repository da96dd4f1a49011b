// @ts-nocheck Expressions are made at run time.
/** Plain SQL over one table, and the positions in which it can stand. `$p` stands for `${t.p}`. */
import * as orm from "../mod.ts";

/** The types of values: PostgreSQL's name, columns, constants, and the declarations that store them. */
export const TYPES = {
  numeric: {
    columns: ["p", "r", "u"],
    constants: ["10.1", "9.99", "0.1", "1.50", "2.0", "1.005"],
    targets: [() => orm.numeric(14, 2), orm.numeric, orm.integer],
  },
  int8: {
    columns: ["q"],
    constants: ["0", "3", "10"],
    targets: [orm.integer, () => orm.numeric(14, 2)],
  },
  int4: { columns: [], constants: ["1", "2", "30"], targets: [orm.integer] },
  float8: { columns: ["f"], constants: [], targets: [orm.real, orm.integer] },
  bool: { columns: ["ok"], constants: ["TRUE"], targets: [orm.boolean] },
  text: { columns: ["s"], constants: ["'a'", "'b'", "'10'", "'true'", "'X'"], targets: [orm.text] },
  date: {
    columns: ["d", "e"],
    constants: ["'2024-02-29'", "CURRENT_DATE"],
    targets: [orm.date, orm.timestamp],
  },
  timestamptz: {
    columns: ["ts", "te", "ins", "ms"],
    constants: ["'2024-02-29'", "'2024-01-31 23:30:00+00'"],
    targets: [orm.timestamp, orm.instant, orm.date],
  },
  time: { columns: ["t", "t2"], constants: ["'09:00'", "'23:30:00'"], targets: [orm.time] },
  interval: { columns: ["iv", "iw"], constants: ["'1 hour'", "'P30D'"], targets: [orm.interval] },
  jsonb: { columns: ["j"], constants: ["'{}'", "'10'", "'true'"], targets: [orm.json] },
};

const columns = () => ({
  id: orm.integer().primaryKey(),
  p: orm.numeric(12, 2),
  r: orm.numeric(6, 4),
  u: orm.numeric(),
  q: orm.integer(),
  f: orm.real(),
  d: orm.date(),
  e: orm.date(),
  ts: orm.timestamp(),
  te: orm.timestamp(),
  ms: orm.timestamp({ format: "milliseconds" }),
  ins: orm.instant(),
  t: orm.time(),
  t2: orm.time(),
  iv: orm.interval(),
  iw: orm.interval(),
  j: orm.json(),
  s: orm.text(),
  ok: orm.boolean(),
});

const moments = (...texts) => texts.map((text) => new Date(text));
/** The values of each column in three rows. A fourth row has none. */
const VALUES = {
  p: ["10.10", "9.95", "-100.00"],
  r: ["0.0750", "0.1900", "1.0000"],
  u: ["1.005", "10", "0.10"],
  q: [3, 7, -2],
  f: [2.5, -0.5, 0.125],
  d: ["2024-01-31", "2024-02-29", "2023-12-31"],
  e: ["2024-03-01", "2024-02-29", "2025-01-01"],
  ts: moments("2024-01-31T23:30Z", "2024-02-29T00:00Z", "2023-12-31T12:00Z"),
  te: moments("2024-02-02T01:00:00.5Z", "2024-02-29T00:00Z", "2024-01-01T11:00Z"),
  ms: moments("2024-01-01T00:00Z", "2024-02-29T00:00Z", "2025-01-01T11:00Z"),
  ins: ["2024-01-31T23:30:00.000001Z", "2024-02-29T00:00:00Z", "2023-12-31T12:00:00.5Z"],
  t: ["09:00:00", "23:30:00", "00:00:00"],
  t2: ["17:30:00", "01:00:00.5", "00:00:00"],
  iv: ["PT90M", "P1M", "PT10H"],
  iw: ["P1D", "P30D", "PT9H"],
  j: [
    { a: 10, s: "x", b: true, n: 1.5, o: { z: 1, a: [1, 2] } },
    { a: 9, s: "y", b: false, n: 100, o: null },
    { a: 100, s: "10", b: null, n: 0.1, o: [] },
  ],
  s: ["12.50", "7", "-0.125"],
  ok: [true, false, true],
};
const ROWS = [0, 1, 2, 3].map((at) => ({
  id: at + 1,
  ...Object.fromEntries(Object.entries(VALUES).map(([key, values]) => [key, values[at] ?? null])),
}));

/** The table that queries read. */
export const base = orm.table("base", columns());

/** Creates and fills a table. */
export async function fill(db, table = base): Promise<void> {
  await db.createTables(table);
  await db.insert(table).values(ROWS).run();
}

/** The template for a text, with the table's columns as its values. */
export function template(text: string, table = base): orm.Sql {
  const parts = text.split(/\$(\w+)/);
  const values = parts.filter((_part, at) => at % 2).map((key) => table[key]);
  return orm.sql(parts.filter((_part, at) => at % 2 === 0), ...values);
}

const bare = (text) => orm.raw(text.replaceAll("$", ""));
const firsts = (rows) => rows.map((row) => Object.values(row)[0]);
const valuesOf = async (db, table, v) =>
  firsts(await db.select({ v }).from(table).orderBy(table.id).find());
const ids = (db) => db.select({ id: base.id }).from(base);

/** Runs a function with a new table, and drops it. */
async function withTable(db, more, options, run) {
  const table = orm.table("scratch", { ...columns(), ...more }, options);
  try {
    return await run(table);
  } finally {
    await db.script("DROP TABLE IF EXISTS scratch");
  }
}

const checked = (write) => (db, text) =>
  withTable(db, {}, (t) => ({ checks: { c: write(text, t) } }), async (table) => {
    await db.createTables(table);
    const outcomes = [];
    for (const row of ROWS) {
      const refused = (error) => error.code === "check" ? 0 : Promise.reject(error);
      outcomes.push(await db.insert(table).values(row).run().catch(refused));
    }
    return outcomes;
  });

/** Each position runs an expression, whose value `target()` can store, and returns what comes of it. */
export const POSITIONS = {
  where: async (db, text) => firsts(await ids(db).where(template(text)).orderBy(base.id).find()),
  check: checked(bare),
  checkTemplate: checked(template),
  select: (db, text, target) => valuesOf(db, base, template(text).reads(target().definition.kind)),
  orderBy: async (db, text) => firsts(await ids(db).orderBy(template(text), base.id).find()),
  statement: async (db, text) =>
    firsts(
      await db.query(orm.sql`SELECT id FROM base ORDER BY ${template(text)} DESC NULLS LAST, id`),
    ),
  max: (db, text, target) =>
    db.select({ v: template(`max(${text})`).reads(target().definition.kind) }).from(base).find(),
  set: (db, text, target) =>
    withTable(db, { g: target() }, undefined, async (table) => {
      await fill(db, table);
      await db.update(table).set({ g: template(text, table) }).all().run();
      return valuesOf(db, table, table.g);
    }),
  generated: (db, text, target) =>
    withTable(
      db,
      { g: target().generatedAs(bare(text), { stored: true }) },
      undefined,
      async (t) => {
        await fill(db, t);
        return valuesOf(db, t, t.g);
      },
    ),
  default: (db, text, target) =>
    withTable(db, { g: target().default(bare(text)) }, undefined, async (table) => {
      await fill(db, table);
      return valuesOf(db, table, table.g);
    }),
};

/** A result as text, with sorted keys and doubles of 13 digits, or the error. */
export async function outcomeOf(run): Promise<{ text: string; error?: orm.DatabaseError }> {
  try {
    const text = JSON.stringify(await run(), (_key, value) => {
      if (typeof value === "number") return Number(value.toPrecision(13));
      if (value?.constructor !== Object) return value;
      return Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
    });
    return { text };
  } catch (error) {
    if (!(error instanceof orm.DatabaseError)) throw error;
    return { text: `${error.code}: ${error.message}`, error };
  }
}

/** Whether an outcome is a refusal that names SQLite. */
export const isRefusal = ({ text }): boolean => /^bad_query: Cannot .*\bSQLite\b/.test(text);
