/** The console's page for the SQLite database: its tables and their rows, and a box for statements. */
import {
  type Database,
  DatabaseError,
  drawTree,
  identifier,
  introspect,
  runInProcess,
  sql,
  sqliteDialect,
  type TableDescription,
} from "../../../orm/mod.ts";
import type { ConsolePage } from "../../stack/service.ts";
import {
  databasePage,
  type DatabaseView,
  EXPORT_ROWS,
  type RunLimits,
  type Structure,
  TIMEOUT_MS,
} from "../../console/database_page.ts";
import { SQLITE } from "./definition.ts";

/** The database, and its file. */
interface Open {
  readonly db: Database;
  readonly path: string;
}

function structureOf(table: TableDescription): Structure {
  return {
    columns: table.columns.map(({ name, type, notNull, default: value, primaryKey }) => {
      const reference = table.references.find(({ column }) => column === name);
      const target = reference &&
        `→ ${reference.table}${reference.target ? `.${reference.target}` : ""}`;
      return {
        name,
        type,
        nullable: notNull || primaryKey > 0 ? "no" : "yes",
        default: value ?? "",
        key: [primaryKey > 0 ? "primary" : "", target ?? ""].filter((text) => text).join(", "),
      };
    }),
    sql: [table.sql, ...table.indexes.values()].map((text) => `${text};`).join("\n"),
  };
}

/** All rows of a table in pieces: by their number, so that the last piece costs what the first does. */
async function* readTable(db: Database, table: string): AsyncGenerator<(readonly unknown[])[]> {
  const name = identifier(table);
  let last: unknown = null;
  for (let done = 0;; done += EXPORT_ROWS) {
    let rows: (readonly unknown[])[];
    try {
      const after = last === null ? sql`` : sql`WHERE rowid > ${last as number}`;
      const answer = await db.run(
        sql`SELECT rowid, * FROM ${name} ${after} ORDER BY rowid LIMIT ${EXPORT_ROWS}`,
      );
      rows = answer.rows.map((row) => row.slice(1));
      last = answer.rows.at(-1)?.[0];
    } catch (error) {
      // Tables WITHOUT ROWID have no such number.
      if (!(error instanceof DatabaseError) || !/no such column: rowid/.test(error.message)) {
        throw error;
      }
      rows = [
        ...(await db.run(sql`SELECT * FROM ${name} LIMIT ${EXPORT_ROWS} OFFSET ${done}`)).rows,
      ];
    }
    if (rows.length > 0) yield rows;
    if (rows.length < EXPORT_ROWS) return;
  }
}

/** Turns a cell for a file back into what reading the table gives. */
function valueOf(text: string | null, type: string, { maxCellLength }: RunLimits): unknown {
  if (text === null) return null;
  if (type === "integer") return BigInt(text);
  if (type === "real") return Number(text);
  if (type === "blob" ? text.endsWith("…") : text.length > maxCellLength) {
    throw new DatabaseError("bad_query", "A cell is too long for a download: use the command line");
  }
  return type === "blob" ? Uint8Array.fromHex(text.slice(2, -1)) : text;
}

function viewOf({ db, path }: Open): DatabaseView {
  // In a process of its own, which can be killed.
  const run = (statement: string, limits: RunLimits) =>
    runInProcess(path, statement, { ...limits, timeoutMs: TIMEOUT_MS, types: limits.readOnly });
  return {
    command: `sqlite3 ${path}`,
    tables: async () => [...(await introspect(db)).tables.keys()],
    structure: async (table) => structureOf((await introspect(db)).tables.get(table)!),
    slice: async (table, offset, limit) =>
      await db.run(sql`SELECT * FROM ${identifier(table)} LIMIT ${limit} OFFSET ${offset}`),
    scan: (table) => readTable(db, table),
    async run(statement, limits) {
      const { types, ...result } = await run(statement, limits);
      if (types === undefined) return result;
      const rows = result.rows.map((row, i) =>
        row.map((text, j) => valueOf(text, types[i]![j]!, limits))
      );
      return { ...result, rows };
    },
    async explain(statement, limits) {
      const { rows } = await run(`${sqliteDialect.explain} ${statement}`, limits);
      return { plan: drawTree(sqliteDialect.readPlan(rows)) };
    },
  };
}

/** The page `/orm` of the database that `current` gives, which is undefined while it is closed. */
export function ormPage(current: () => Open | undefined): ConsolePage {
  return databasePage({
    ...SQLITE.page,
    example:
      "SELECT name, count(*) FROM artists JOIN albums ON artist_id = artists.id GROUP BY name",
    hint: "One statement,",
  }, () => {
    const open = current();
    return open && viewOf(open);
  });
}
