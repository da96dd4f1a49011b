// @ts-nocheck Expressions and tables are made at run time.
/** The positions that an expression can have. Each draws a case: its code, and a function of a database. */
import * as orm from "../models/mod.ts";
import { COLUMNS, declare, declareAll, rowsOf } from "./expression_columns.ts";
import { AGGREGATES, WINDOW_FUNCTIONS } from "./random_expressions.ts";

const NAMES = Object.keys(COLUMNS);

/** The table that queries read, and one to store results in. */
export const things = orm.table("things", declareAll(NAMES));
export const results = orm.table("results", declareAll(NAMES));
const other = orm.alias(things, "other");
const { id } = things;

/** Creates the tables. */
export async function prepare(db) {
  await db.createTables(things, results);
  await db.insert(things).values(rowsOf(NAMES));
}

/** Lets a drawer make subqueries. They are only parts of statements, so any database can build them. */
export function allowQueries(drawer, db) {
  drawer.rows = (name, where) =>
    db.select({ [name]: other[name] }).from(other).where(orm.and(where, orm.lt(other.id, id)));
}

/** A position of any expression in a query. */
const query = (run, kind) => (d) => {
  const { sql, code } = d.any(kind ?? d.kind());
  return { code, run: (db) => run(db, sql) };
};

function aggregate(d, kind) {
  const drawn = d.among(AGGREGATES, kind);
  return drawn && d.chance(4) ? d.call("filter", drawn, d.any("boolean")) : drawn;
}

function someAggregate(d) {
  for (;;) {
    const kind = d.kind();
    const drawn = aggregate(d, kind);
    if (drawn !== undefined) return { kind, drawn };
  }
}

const order = (d) => d.call(d.pick(["asc", "desc"]), d.any(d.kind()));

/** Reads all pages of a query. */
async function pages(select) {
  const found = [];
  let after;
  do {
    const { rows, next } = await select.page({ limit: 3, after });
    found.push(rows);
    after = next;
  } while (after !== null && found.length < 10);
  return found;
}

/** The kinds that PostgreSQL converts where they are assigned to a column of each kind. */
const ASSIGNED = {
  integer: ["integer", "real", "numeric"],
  real: ["real", "integer", "numeric"],
  numeric: ["numeric", "numeric", "integer", "real"],
  timestamp: ["timestamp", "instant", "date"],
  instant: ["instant", "timestamp", "date"],
  date: ["date", "timestamp", "instant"],
  time: ["time", "timestamp"],
};
/** A text that is too long differs, as the manual says, and the format `seconds` drops fractions. */
const TARGETS = NAMES.filter((name) => !["code", "size", "atSeconds"].includes(name));

/** A position in which `write` stores an expression in a column of `results`. */
const assignment = (write) => (d) => {
  const name = d.pick(TARGETS);
  const { kind } = COLUMNS[name];
  const { sql, code } = d.any(d.pick(ASSIGNED[kind] ?? [kind]));
  const run = async (db) => {
    await db.delete(results).all();
    await write(db, name, sql);
    const stored = results[name];
    return await db.select({ id: results.id, stored }).from(results).orderBy(stored, results.id)
      .find();
  };
  return { code: `${name} = ${code}`, run };
};

/** Creates a table of the columns that were drawn, and tells what becomes of each row. */
function inTable(d, code, more, options) {
  const names = [...d.columns];
  const made = orm.table("made", { ...declareAll(names), ...more }, options);
  const run = async (db) => {
    await db.createTables(made);
    try {
      const refused = [];
      for (const row of rowsOf(names).slice(0, d.isConstant ? 1 : undefined)) {
        await db.insert(made).values(row).catch((error) => {
          if (error.code !== "check" && error.code !== "unique") throw error;
          refused.push(row.id);
        });
      }
      const { result = made.id } = made;
      const rows = await db.select({ id: made.id, result }).from(made).orderBy(result, made.id)
        .find();
      return { refused, rows };
    } finally {
      await db.run(orm.sql`DROP TABLE ${made}`);
    }
  };
  return { code, run };
}

/** A position in a table's definition, whose columns have no table's name. */
const definition = (draw) => (d) => {
  d.isDefinition = true;
  d.rows = undefined;
  d.read = (name) => orm.identifier(name).reads(things[name].kind);
  return draw(d);
};

const inView = (draw) => (d) => {
  d.isDefinition = true;
  return draw(d);
};

const computed = (method) =>
  definition((d) => {
    d.isConstant = method === "default";
    const name = d.pick(TARGETS);
    const { sql, code } = d.any(COLUMNS[name].kind);
    return inTable(d, `${name} = ${code}`, { result: declare(name)[method](sql) });
  });

export const POSITIONS = {
  select: query((db, x) => db.select({ x }).from(things).orderBy(id).find()),
  where: query((db, x) => db.select({ id }).from(things).where(x).orderBy(id).find(), "boolean"),
  join: query(
    (db, x) => db.select({ id }).from(results).rightJoin(things, x).where(x).groupBy(id).count(),
    "boolean",
  ),
  groupBy: query((db, x) =>
    db.select({ first: orm.min(id), rows: orm.count() }).from(things).groupBy(x)
      .orderBy(orm.min(id)).find()
  ),
  distinct: query((db, x) => db.select({ x }).from(things).distinct().count()),
  distinctOn: query((db, x) => db.select({ id }).from(things).distinctOn(x).orderBy(x, id).find()),
  ...Object.fromEntries(["union", "intersect", "except"].map((method) => [
    method,
    query((db, x) => {
      const half = (compare) => db.select({ x }).from(things).where(compare(id, 3));
      return half(orm.gte)[method](half(orm.lt)).count();
    }),
  ])),
  unionAll: query((db, x) => {
    const half = (compare) => db.select({ x, id }).from(things).where(compare(id, 5));
    return half(orm.lt).unionAll(half(orm.gte)).orderBy(x, id).find();
  }),
  subquery: query((db, x) => {
    const inner = db.select({ x, id }).from(things).as("inner");
    return db.select().from(inner).orderBy(orm.desc(inner.x), inner.id).find();
  }),
  view: inView(query(async (db, x) => {
    const seen = orm.view("seen", (q) => q.select({ x, id }).from(things));
    await db.createTables(seen);
    try {
      return await db.select().from(seen).orderBy(seen.x, seen.id).find();
    } finally {
      await db.run(orm.sql`DROP VIEW seen`);
    }
  })),
  returning: query((db, x) =>
    db.update(things).set({ id }).where(orm.eq(id, 2)).returning({ x }).find()
  ),
  orderBy(d) {
    const { sql, code } = order(d);
    return { code, run: (db) => db.select({ id }).from(things).orderBy(sql, id).find() };
  },
  page(d) {
    const { sql, code } = order(d);
    return { code, run: (db) => pages(db.select({ id }).from(things).orderBy(sql)) };
  },
  aggregate(d) {
    const { sql, code } = someAggregate(d).drawn;
    const { free } = things;
    return {
      code,
      run: (db) => db.select({ sql }).from(things).groupBy(free).orderBy(free).find(),
    };
  },
  overAggregates(d) {
    // The columns of the outer expression are aggregates.
    const inner = d.read;
    d.rows = undefined;
    d.read = (name) => {
      const { kind } = COLUMNS[name];
      if (!AGGREGATES.max.kinds.includes(kind) || kind.endsWith("[]")) return inner(name);
      return orm[d.pick(["min", "max"])](inner(name));
    };
    const { sql, code } = d.any(d.kind());
    const grouped = [things.key, things.photo, things.data, things.tags, things.counts];
    const groups = [id, ...grouped, things.prices, things.spans];
    const run = (db) => db.select({ sql }).from(things).groupBy(...groups).orderBy(id).find();
    return { code, run };
  },
  having(d) {
    const { kind, drawn } = someAggregate(d);
    const { sql, code } = d.call(d.pick(["lt", "eq", "gte"]), drawn, d.constant(kind));
    const { free } = things;
    const run = (db) =>
      db.select({ free }).from(things).groupBy(free).having(sql).orderBy(free).find();
    return { code, run };
  },
  window(d) {
    const total = d.chance(3) ? someAggregate(d).drawn : undefined;
    const isUsable = total !== undefined && !total.code.includes("countDistinct");
    const [name, entry] = d.pick(Object.entries(WINDOW_FUNCTIONS));
    const applied = isUsable ? total : d.among({ [name]: entry }, d.pick(entry.kinds));
    const frame = { unit: d.pick(["rows", "groups"]), start: { preceding: 2 } };
    const { sql, code } = d.call("over", applied, {
      partitionBy: d.chance(2) ? [d.any(d.kind())] : [],
      orderBy: [order(d), d.labelled(id, "id")],
      ...d.chance(2) && { frame },
    });
    return { code, run: (db) => db.select({ sql }).from(things).orderBy(id).find() };
  },
  insert: assignment((db, name, x) =>
    db.insert(results).select(db.select({ id, [name]: x }).from(things))
  ),
  update: assignment(async (db, name, x) => {
    await db.insert(results).select(db.select({ id }).from(things));
    await db.update(results).set({ [name]: x }).from(things).where(orm.eq(results.id, id));
  }),
  upsert: assignment(async (db, name, x) => {
    await db.insert(results).values([{ id: 1 }, { id: 2 }]);
    await db.insert(results).select(db.select({ id, [name]: x }).from(things))
      .onConflict({ columns: [results.id], set: { [name]: orm.excluded(results[name]) } });
  }),
  check: definition((d) => {
    const { sql, code } = d.any("boolean");
    return inTable(d, code, {}, () => ({ checks: { drawn: sql } }));
  }),
  indexWhere: definition((d) => {
    const { sql, code } = d.any("boolean");
    const index = (t) => ({ indexes: [{ columns: [t.one], unique: true, where: sql }] });
    return inTable(d, code, { one: orm.integer().default(1) }, index);
  }),
  default: computed("default"),
  generatedAs: computed("generatedAs"),
  bareCheck: definition((d) => {
    const code = d.bareCondition();
    return inTable(d, code, { one: orm.integer().check(orm.raw(code)) });
  }),
  bareGeneratedAs: definition((d) => {
    const code = d.bareNumber();
    return inTable(d, code, { result: orm.numeric(14, 2).generatedAs(orm.raw(code)) });
  }),
};
