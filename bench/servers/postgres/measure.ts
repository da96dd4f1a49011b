/** `measure.ts SYSTEM basics|tpch` measures one system, and prints a line of JSON for each figure. */
import process from "node:process";
import { setting } from "../../../_internal/testing/settings.ts";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { parseRecords } from "../../../servers/postgres/conformance/logic_records.ts";
import { type Database, SYSTEMS } from "./systems.ts";
import { type Row, TpchData } from "./tpch_data.ts";

/** Either a value, with a checksum of the rows if there were any, or the reason why there is none. */
export interface Figure {
  group: string;
  unit?: string;
  value?: number;
  checksum?: number;
  error?: string;
}

const USERS = 10_000;
const SCALE = Number(setting("GROUNDWORK_TPCH_SCALE") ?? 0.1);
const TPCH = `${SUITES}/sql/tpch`;
/** With the primary keys of the schema, these keep a system without hash joins from quadratic plans. */
const INDEXES = [
  "lineitem (l_orderkey)",
  "lineitem (l_partkey, l_suppkey)",
  "partsupp (ps_partkey, ps_suppkey)",
  "orders (o_custkey)",
];

/** On a shared machine, the processor time of all threads says more than the time that has passed. */
const nowMs = setting("GROUNDWORK_CLOCK") === "cpu"
  ? () => Object.values(process.cpuUsage()).reduce((a, b) => a + b) / 1000
  : () => performance.now();

function report(figure: Figure): void {
  console.log(JSON.stringify(figure));
}

/** The median time of a run in the later half of slices of about 20 ms. */
async function timeMs(run: () => unknown, budgetMs: number): Promise<number> {
  const times = [];
  for (let runs = 1, end = nowMs() + budgetMs; nowMs() < end || times.length < 3;) {
    const start = nowMs();
    for (let i = 0; i < runs; i++) {
      const pending = run();
      if (pending instanceof Promise) await pending;
    }
    const elapsed = nowMs() - start;
    if (elapsed < 15) runs *= 2;
    else times.push(elapsed / runs);
  }
  const warm = times.slice(times.length >> 1).sort((a, b) => a - b);
  return warm[warm.length - 1 >> 1]!;
}

async function measureQuery(db: Database, group: string, sql: string): Promise<void> {
  const query = db.prepare(sql);
  let id = 0;
  const run = sql.includes("$1") ? () => query(id = (id + 7919) % USERS) : query;
  const rows = await run();
  const checksum = rows.flatMap(Object.values)
    .reduce((sum, value) => sum + (value instanceof Date ? 0 : Number(value) || 0), rows.length);
  report({ group, unit: "ms", value: await timeMs(run, run === query ? 400 : 2500), checksum });
}

async function basics(open: () => Database | Promise<Database>): Promise<void> {
  const answering = async () => {
    const db = await open();
    await db.prepare("select 1 + 1")();
    return db;
  };
  const start = nowMs(), db = await answering(), all = [db];
  report({ group: "first database of a process", unit: "ms", value: nowMs() - start });
  // A system that is far past the goal with a few is not asked for more.
  while (all.length < 100 && process.memoryUsage.rss() < 400e6) all.push(await answering());
  report({
    group: "process with up to 100 databases",
    unit: "MB",
    value: process.memoryUsage.rss() / 1e6,
  });
  const value = await timeMs(async () => await (await answering()).close?.(), 300);
  report({ group: "new database to first result", unit: "ms", value });
  await db.exec("create table users (id int primary key, name text, age int)");
  await db.load("users", Array.from({ length: USERS }, (_, i) => [i, `user ${i}`, i % 90]));
  if (db.fork) report({ group: "fork", unit: "ms", value: await timeMs(db.fork, 300) });
  await measureQuery(db, "point read", "select name, age from users where id = $1");
  for (const one of all) await one.close?.();
}

async function loadTpch(db: Database): Promise<void> {
  await db.exec(
    Deno.readTextFileSync(`${TPCH}/create.sql`).toLowerCase().replace(/(--.*|\s)+/g, " "),
  );
  const pending: Record<string, Row[]> = {};
  for (const [table, row] of new TpchData(SCALE).rows()) {
    if (pending[table]?.length === 10_000) await db.load(table, pending[table].splice(0));
    (pending[table] ??= []).push(row);
  }
  for (const [table, rows] of Object.entries(pending)) await db.load(table, rows);
  for (const [i, index] of INDEXES.entries()) await db.exec(`create index index${i} on ${index}`);
  await db.exec("analyze");
}

async function tpch(db: Database): Promise<void> {
  const start = nowMs();
  await loadTpch(db);
  report({ group: "TPC-H load", unit: "ms", value: nowMs() - start });
  // The two without joins come first, as some systems never finish a join.
  for (const number of new Set([1, 6, ...Array.from({ length: 22 }, (_, i) => i + 1)])) {
    const group = `TPC-H Q${number}`;
    try {
      for (
        const { words, sql } of parseRecords(
          Deno.readTextFileSync(`${TPCH}/queries/q${number}.slt`),
        )
      ) {
        await (words[0] === "query" ? measureQuery(db, group, sql) : db.exec(sql));
      }
    } catch (error) {
      report({ group, error: String(error).split("\n")[0]! });
    }
  }
  await db.close?.();
}

const open = await SYSTEMS[Deno.args[0]!]!();
await (Deno.args[1] === "tpch" ? tpch(await open()) : basics(open));
