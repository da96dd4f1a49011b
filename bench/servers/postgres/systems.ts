/** The databases that are compared, each in memory and used in the fastest way that it documents. */
import type { Row } from "./tpch_data.ts";

type Rows = readonly object[];

export interface Database {
  exec(sql: string): unknown;
  /** For a statement with at most the parameter `$1`. */
  prepare(sql: string): (...params: number[]) => Rows | Promise<Rows>;
  load(table: string, rows: Row[]): unknown;
  /** Makes and closes an independent copy, if the system can. */
  fork?(): unknown;
  close?(): unknown;
}

type Open = () => Database | Promise<Database>;

/** The specifier is computed, so that checking the project does not download the peers. */
const peer = (name: string) => import(`npm:${name}`);

const copyText = (rows: Row[]) => rows.map((row) => row.join("\t")).join("\n") + "\n";

function toObjects(columns: string[], rows: Row[]): object[] {
  return rows.map((row) => Object.fromEntries(columns.map((name, i) => [name, row[i]])));
}

function shiftedDate(date: string, amount: number, unit: string): string {
  return Temporal.PlainDate.from(date).add({ [`${unit}s`]: amount }).toString();
}

/** For systems without dates and decimals: dates are text, and constants are computed beforehand. */
function portable(sql: string): string {
  return sql
    .replace(
      /date '(.{10})'(?: ([+-]) interval '(\d+)' (\w+))?/g,
      (_, date, sign = "+", amount = 0, unit = "day") =>
        `'${shiftedDate(date, +(sign + amount), unit)}'`,
    )
    .replace(/(0\.\d\d) ([+-]) (0\.\d\d)/g, (_, a, sign, b) => (+a + +(sign + b)).toFixed(2))
    .replace(/extract\(year from (\w+)\)/g, "substr($1, 1, 4)")
    .replace(/substring\((\w+) from 1 for 2\)/g, "substr($1, 1, 2)")
    .replace(/(count\(o_orderkey\))(.*) \(c_custkey, c_count\)/s, "$1 as c_count$2");
}

async function groundwork(): Promise<Open> {
  const { Engine } = await import("../../../servers/postgres/mod.ts");
  return async () => {
    const db = await Engine.open();
    return {
      exec: (sql) => db.query(sql),
      prepare: (sql) => (...params) => db.query(sql, params).then(({ rows }) => rows),
      load: (table, rows) => db.query(`copy ${table} from stdin`, [], { copyData: copyText(rows) }),
      fork: () => db.fork().close(),
      close: () => db.close(),
    };
  };
}

async function sqlite(): Promise<Open> {
  const { DatabaseSync } = await import("node:sqlite");
  return () => {
    const db = new DatabaseSync(":memory:");
    return {
      exec: (sql) => db.exec(portable(sql).replaceAll(" int primary", " integer primary")),
      prepare(sql) {
        const statement = db.prepare(portable(sql).replace("$1", "?"));
        return (...params) => statement.all(...params);
      },
      load(table, rows) {
        const insert = db.prepare(`insert into ${table} values (${rows[0]!.map(() => "?")})`);
        db.exec("begin");
        for (const row of rows) insert.run(...row);
        db.exec("commit");
      },
      close: () => db.close(),
    };
  };
}

async function pglite(): Promise<Open> {
  const { PGlite } = await peer("@electric-sql/pglite@0.6.4");
  return async () => {
    const db = await PGlite.create();
    await db.exec("set work_mem = '64MB'");
    return {
      exec: (sql) => db.exec(sql),
      prepare: (sql) => (...params) =>
        db.query(sql, params).then(({ rows }: { rows: Rows }) => rows),
      load: (table, rows) =>
        db.query(`copy ${table} from '/dev/blob'`, [], { blob: new Blob([copyText(rows)]) }),
      fork: async () => await (await db.clone()).close(),
      close: () => db.close(),
    };
  };
}

async function pgMem(): Promise<Open> {
  const { newDb } = await peer("pg-mem@3.0.14");
  return () => {
    const db = newDb({ noAstCoverageCheck: true });
    return {
      exec: (sql) =>
        sql === "analyze" || db.public.none(portable(sql).replaceAll(" date ", " text ")),
      // Its prepared statements fail on an indexed column, so the value is inlined, as its `pg` adapter does.
      prepare(sql) {
        const text = portable(sql);
        return (value) => db.public.many(text.replace("$1", `${value}`));
      },
      load(name, rows) {
        const table = db.public.getTable(name);
        const columns = Array.from(table.getColumns(), ({ name }: { name: string }) => name);
        for (const row of toObjects(columns, rows)) table.insert(row);
      },
    };
  };
}

async function alasql(): Promise<Open> {
  const library = (await peer("alasql@4.19.1")).default;
  return () => {
    const db = new library.Database();
    return {
      exec: (sql) => sql === "analyze" || db.exec(portable(sql).replaceAll(" date ", " text ")),
      prepare(sql) {
        const run = library.compile(portable(sql).replace("$1", "?"), db.databaseid);
        return (...params) => run(params);
      },
      load(table, rows) {
        const columns = Object.keys(db.tables[table].xcolumns);
        db.exec(`insert into ${table} select * from ?`, [toObjects(columns, rows)]);
      },
      close: () => library(`drop database ${db.databaseid}`),
    };
  };
}

/** Each loads its library, and returns a function that opens a new database. */
export const SYSTEMS: Record<string, () => Promise<Open>> = {
  groundwork,
  "node:sqlite": sqlite,
  PGlite: pglite,
  "pg-mem": pgMem,
  alasql,
};
