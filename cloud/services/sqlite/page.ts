/** The console's page for the SQLite database: its tables and their rows, and a box for statements. */
import {
  type Database,
  DatabaseError,
  drawTree,
  raw,
  runInProcess,
  sql,
  sqliteDialect,
} from "../../../orm/mod.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { databasePage } from "../../console/database_page.ts";
import {
  type ColumnName,
  type DatabaseObject,
  type DatabaseView,
  EXPORT_ROWS,
  quoteName,
  type Referrer,
  type Rows,
  type RunLimits,
  type Section,
  type SqlSession,
  type StatementResult,
  type Structure,
  TIMEOUT_MS,
} from "../../console/database_view.ts";
import { SQLITE } from "./definition.ts";

/** The database, and its file. */
interface Open {
  readonly db: Database;
  readonly path: string;
}

const OF_VIEW: RunLimits = { maxRows: 100_000, maxCellLength: 1_048_576, readOnly: true };
/** The longest that a timer waits: a tab's statement runs until it is cancelled. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;
const OWN = sql`type IN ('table', 'view') AND name NOT LIKE 'sqlite!_%' ESCAPE '!'`;

async function structureOf(db: Database, { name, kind }: DatabaseObject): Promise<Structure> {
  const rowsOf = async (query: ReturnType<typeof sql>) =>
    (await db.run(query)).rows as readonly (readonly string[])[];
  const keyOf = async (table: string) =>
    (await rowsOf(sql`SELECT name FROM pragma_table_info(${table}) WHERE pk ORDER BY pk`)).flat();
  const columns = await rowsOf(sql`SELECT name, type, coalesce(dflt_value, ''),
      NOT ("notnull" OR pk), hidden > 1
    FROM pragma_table_xinfo(${name}) WHERE hidden <> 1`);
  const unique = await rowsOf(sql`SELECT i.name, c.name FROM pragma_index_list(${name}) i,
    pragma_index_info(i.name) c WHERE origin = 'u' ORDER BY i.seq, c.seqno`);
  const keys = await rowsOf(sql`SELECT id, "from", "to", (SELECT name FROM sqlite_schema
      WHERE name = "table" COLLATE NOCASE) FROM pragma_foreign_key_list(${name}) ORDER BY id, seq`);
  const references = [];
  for (const parts of Map.groupBy(keys, ([id]) => id).values()) {
    const [, , target, table] = parts[0]!;
    const targets = target ? parts.map((part) => part[2]!) : await keyOf(table ?? "");
    if (table) references.push({ table, targets, columns: parts.map((part) => part[1]!) });
  }
  const texts = await rowsOf(
    sql`SELECT sql || ';' FROM sqlite_schema WHERE tbl_name = ${name} AND sql NOTNULL`,
  );
  const [isWithoutRowid] = (await rowsOf(sql`SELECT wr FROM pragma_table_list(${name})`))[0] ?? [];
  return {
    columns: columns.map(([name, type, value, isNullable, isGenerated]) => ({
      name: name!,
      type: type!,
      default: value!,
      isNullable: Boolean(isNullable),
      isGenerated: Boolean(isGenerated),
      choices: /^bool/i.test(type!) ? ["1", "0"] : undefined,
    })),
    primaryKey: await keyOf(name),
    uniqueKeys: [...Map.groupBy(unique, ([index]) => index).values()]
      .map((parts) => parts.map(([, column]) => column!)),
    rowKey: kind === "table" && !isWithoutRowid ? ["_rowid_"] : [],
    references,
    sql: texts.join("\n"),
  };
}

async function referrersOf(db: Database, { name }: DatabaseObject): Promise<Referrer[]> {
  // A key that names no columns refers to the primary key.
  const { rows } = await db.run(sql`SELECT s.name, k.id, k."from",
      (SELECT c.name FROM pragma_table_info(${name}) c
        WHERE iif(k."to" ISNULL, c.pk = k.seq + 1, c.name = k."to" COLLATE NOCASE)),
      iif(on_delete IN ('NO ACTION', 'RESTRICT'), 'refuse', lower(on_delete))
    FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
    WHERE s.type = 'table' AND k."table" = ${name} COLLATE NOCASE ORDER BY s.name, k.id, k.seq`);

  const keys = Map.groupBy(
    rows as readonly (readonly string[])[],
    ([table, id]) => `${id} ${table}`,
  );
  return [...keys.values()].map((parts) => {
    const [table, , , , onDelete] = parts[0]!;
    return {
      table: { name: table!, sql: quoteName(table!), kind: "table" },
      columns: parts.map((part) => part[2]!),
      targets: parts.map((part) => part[3] ?? ""),
      onDelete: onDelete as Referrer["onDelete"],
    };
  });
}

/** SQLite keeps `CHECK` constraints only in the table's text, which the page shows as its definition. */
async function sectionsOf(db: Database, { name }: DatabaseObject): Promise<Section[]> {
  const keyOf = sql`'FOREIGN KEY (' || group_concat(k."from", ', ') || ') REFERENCES ' || k."table"
    || coalesce('(' || group_concat(k."to", ', ') || ')', '')
    || coalesce(' ON UPDATE ' || nullif(on_update, 'NO ACTION'), '')
    || coalesce(' ON DELETE ' || nullif(on_delete, 'NO ACTION'), '')`;
  const queries = {
    "Indexes": sql`SELECT '"' || i.name || '" ' || CASE WHEN origin = 'pk' THEN 'PRIMARY KEY '
        WHEN "unique" THEN 'UNIQUE ' ELSE '' END || '(' || group_concat(coalesce(c.name, 'expression'), ', ')
        || iif(partial, '), partial', ')')
      FROM pragma_index_list(${name}) i, pragma_index_info(i.name) c GROUP BY i.name`,
    "Foreign-key constraints":
      sql`SELECT ${keyOf} FROM pragma_foreign_key_list(${name}) k GROUP BY id`,
    "Referenced by": sql`SELECT 'TABLE "' || s.name || '" ' || ${keyOf}
      FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
      WHERE s.type = 'table' AND k."table" = ${name} COLLATE NOCASE GROUP BY s.name, id`,
    "Triggers": sql`SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ${name}`,
  };
  const sections = [];
  for (const [title, query] of Object.entries(queries)) {
    const { rows } = await db.run(query);
    if (rows.length > 0) sections.push({ title, lines: rows.map(String) });
  }
  return sections;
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
  // In a process of its own, which can be killed. With a signal, only that ends it.
  const run = (statement: string, limits: RunLimits, signal?: AbortSignal) =>
    runInProcess(path, statement, {
      ...limits,
      ...signal ? { signal, timeoutMs: NO_TIMEOUT_MS } : { timeoutMs: TIMEOUT_MS },
      types: limits.readOnly,
    });
  const runTyped = async (
    statement: string,
    limits: RunLimits,
    signal?: AbortSignal,
  ): Promise<StatementResult> => {
    const { types, ...result } = await run(statement, limits, signal);
    if (types === undefined) return result;
    const rows = result.rows.map((row, i) =>
      row.map((text, j) => valueOf(text, types[i]![j]!, limits))
    );
    return { ...result, rows };
  };
  const explain = async (statement: string, limits: RunLimits): Promise<object> => {
    const { rows } = await run(`${sqliteDialect.explain} ${statement}`, limits);
    return { plan: drawTree(sqliteDialect.readPlan(rows)) };
  };
  // It holds no connection, since a statement of SQLite can only be cancelled with its process.
  const openSession = (): SqlSession => {
    let running = new AbortController();
    const stop = () => running.abort();
    return {
      transaction: "idle",
      isClosed: false,
      beginRun: () => (running = new AbortController()).signal,
      run: ({ text }, limits) => runTyped(text, limits, running.signal),
      explain,
      cancel: () => Promise.resolve(stop()),
      close: stop,
    };
  };

  return {
    dialect: "sqlite",
    command: `sqlite3 ${path}`,
    async objects() {
      const { rows } = await db.run(
        sql`SELECT name, type FROM sqlite_schema WHERE ${OWN} ORDER BY type, rowid`,
      );
      return rows.map(([name, kind]) =>
        ({ name, kind, sql: quoteName(String(name)) }) as DatabaseObject
      );
    },
    async columnNames() {
      const { rows } = await db.run(sql`SELECT s.name, c.name, c.type
        FROM sqlite_schema s, pragma_table_info(s.name) c WHERE s.type = 'table' ORDER BY 2`);
      return rows.map(([table, name, type]) => ({ table, name, type }) as ColumnName);
    },
    referrers: (object) => referrersOf(db, object),
    sections: (object) => sectionsOf(db, object),
    openSession: () => Promise.resolve(openSession()),
    structure: (object) => structureOf(db, object),
    literal: (value) =>
      typeof value === "string" ? `'${value.replaceAll("'", "''")}'` : `x'${value.toHex()}'`,
    // A view may never end.
    read: async ({ kind }, query) =>
      await (kind === "view" ? runTyped(query, OF_VIEW) : db.run(raw(query))),
    write: (statements) =>
      db.transaction(async (transaction) => {
        let result = { changes: 0, rows: [] as Rows };
        for await (const text of statements) result = await transaction.run(raw(text));
        return result;
      }),
    async *scan({ kind }, text) {
      if (kind === "table") {
        return yield* db.stream({ text, parameters: [] }, true, { batchRows: EXPORT_ROWS });
      }
      const { rows, isCut } = await runTyped(text, OF_VIEW);
      if (isCut) {
        throw new DatabaseError("bad_query", "The view has too many rows: use the command line");
      }
      yield rows;
    },
    run: async (statement, limits) => [await runTyped(statement, limits)],
    explain,
  };
}

/** The page `/orm` of the database that `current` gives, which is undefined while it is closed. */
export function ormPage(current: () => Open | undefined): ConsolePage {
  return databasePage({
    ...SQLITE.page,
    example:
      "SELECT name, count(*) FROM artists JOIN albums ON artist_id = artists.id GROUP BY name",
    hint: "Each statement has a connection of its own.",
  }, () => {
    const open = current();
    return open && viewOf(open);
  });
}
