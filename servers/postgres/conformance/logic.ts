/** The suites in the sqllogictest format: SQLite's, DuckDB's and TPC-H. */
import { splitStatements } from "../../../orm/internal.ts";
import { PostgresConnection, PostgresError, type QueryResult } from "../../../orm/postgres/mod.ts";
import {
  type Cell,
  compareRows,
  type Dialect,
  DUCKDB,
  type LogicRecord,
  parseRecords,
  SQLITE,
  TPCH,
} from "./logic_records.ts";
import {
  type FileResult,
  isSelected,
  listFiles,
  readApplicable,
  type RunOptions,
} from "./suite.ts";

const BOOLEAN_OID = 16;
const decoder = new TextDecoder();

/** Runs a record, and says how its outcome differs, if it does. */
async function check(
  connection: PostgresConnection,
  record: LogicRecord,
  dialect: Dialect,
): Promise<string | undefined> {
  const mustFail = record.words[1] === "error";
  try {
    if (record.words[0] === "statement") {
      await connection.script(record.sql);
      return mustFail ? "  - an error" : undefined;
    }
    let result: QueryResult | undefined;
    for (const { text } of splitStatements(`${record.sql}\n;`, "postgres").statements) {
      result = await connection.query(text, [], { format: "raw", asArray: true, prepare: false });
    }
    const cellOf = (bytes: Uint8Array | null, at: number): Cell =>
      bytes &&
      (result!.fields[at]!.type === BOOLEAN_OID
        ? decoder.decode(bytes) === "t"
        : decoder.decode(bytes));
    const rows = (result?.rows ?? []) as unknown as (Uint8Array | null)[][];
    return compareRows(record, rows.map((row) => row.map(cellOf)), dialect);
  } catch (error) {
    const refused = error instanceof PostgresError && error.sqlState !== "XX000";
    return mustFail && refused ? undefined : `  + ${error}`;
  }
}

/** Runs a file. Of the records that are not judged, only those that may change data are run. */
async function runFile(
  url: string,
  folder: string,
  name: string,
  dialect: Dialect,
  judged = (_: LogicRecord) => true,
): Promise<FileResult> {
  await using stack = new AsyncDisposableStack();
  const sessions = new Map<string | undefined, PostgresConnection>();
  const records = [...parseRecords(Deno.readTextFileSync(`${folder}/${name}`))];
  const failures: string[] = [];
  for (const record of records.slice(0, records.findLastIndex(judged) + 1)) {
    if (
      !judged(record) &&
      /^\s*(select|with|from|explain)\b(?![^]*\b(insert|update|delete|nextval)\b)/i.test(record.sql)
    ) continue;
    const label = record.words.find((word) => /^con\d+$/.test(word));
    if (!sessions.has(label)) {
      sessions.set(label, stack.use(await PostgresConnection.connect(url)));
      await sessions.get(label)!.script(
        "SET statement_timeout = '60s'; SET lock_timeout = '1s'; SET TIME ZONE 'UTC'",
      );
    }
    const difference = await check(sessions.get(label)!, record, dialect);
    if (difference === undefined || !judged(record)) continue;
    failures.push(
      `${name}:${record.line} ${record.sql.replace(/\s+/g, " ").slice(0, 300)}\n${difference}`,
    );
  }
  return { name, total: records.filter(judged).length, failures };
}

export async function* runSqlite({ folder, names, open }: RunOptions): AsyncIterable<FileResult> {
  for (const file of listFiles(`${folder}/sqlite`).filter((file) => isSelected(file, names))) {
    await using target = await open();
    yield await runFile(target.url, folder, `sqlite/${file}`, SQLITE);
  }
}

export async function* runDuckdb({ folder, names, open }: RunOptions): AsyncIterable<FileResult> {
  for (const [file, lines] of readApplicable("duckdb")) {
    if (!isSelected(file, names)) continue;
    await using target = await open();
    yield await runFile(target.url, folder, file, DUCKDB, ({ line }) => lines.includes(line));
  }
}

export async function* runTpch({ folder, names, open }: RunOptions): AsyncIterable<FileResult> {
  await using target = await open();
  await using connection = await PostgresConnection.connect(target.url);
  await connection.script(Deno.readTextFileSync(`${folder}/tpch/create.sql`));
  for (const file of listFiles(`${folder}/tpch/data`)) {
    const data = Deno.readTextFileSync(`${folder}/tpch/data/${file}`).replace(/\|$/gm, "");
    const copy = connection.copyIn(
      `COPY ${file.replace(".tbl", "")} FROM STDIN (DELIMITER '|')`,
    );
    await Promise.all([ReadableStream.from([data]).pipeTo(copy.writable), copy.rowCount]);
  }
  await connection.script("ANALYZE");
  for (
    const file of listFiles(`${folder}/tpch/queries`).filter((file) => isSelected(file, names))
  ) {
    yield await runFile(
      target.url,
      folder,
      `tpch/queries/${file}`,
      TPCH,
      ({ words }) => words[0] === "query",
    );
  }
}
