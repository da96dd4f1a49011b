/** A page for a database: its tables and their rows, and an editor for statements. */
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError } from "../../orm/postgres/mod.ts";
import type { Context } from "../../web/mod.ts";
import type { ConsoleMount, ConsolePage } from "../stack/service.ts";
import { SCRIPT, STYLE, TEMPLATE } from "./_database_assets.ts";
import { exportRows, isExportFormat } from "./export_rows.ts";

export const TIMEOUT_MS = 5_000;
/** Rows that are read at a time for a file. */
export const EXPORT_ROWS = 500;
/** Rows of a table on one page. */
const PAGE_ROWS = 25;
const MAX_PAGE = 1_000_000;
/** The most tables that the page lists. */
const MAX_TABLES = 200;
const MAX_STATEMENT_CHARACTERS = 100_000;
const MAX_CELL_CHARACTERS = 300;
const ON_PAGE: RunLimits = { maxRows: 200, maxCellLength: MAX_CELL_CHARACTERS, readOnly: false };
const IN_FILE: RunLimits = { maxRows: 100_000, maxCellLength: 1_048_576, readOnly: true };

export type Rows = readonly (readonly unknown[])[];
type Data = Record<string, unknown>;

export interface Grid {
  readonly columns: readonly string[];
  readonly rows: Rows;
}

export interface RunLimits {
  readonly maxRows: number;
  readonly maxCellLength: number;
  readonly readOnly: boolean;
}

export interface Structure {
  readonly columns: Record<"name" | "type" | "nullable" | "default" | "key", string>[];
  readonly sql: string;
}

/** An open database as its page uses it. Tables are named as `tables()` gives them. */
export interface DatabaseView {
  /** The command line that opens it. */
  readonly command: string;
  /** Its name, and all databases of its server, if that has several. */
  readonly database?: string;
  databases?(): Promise<string[]>;
  tables(): Promise<string[]>;
  structure(table: string): Promise<Structure>;
  slice(table: string, offset: number, limit: number): Promise<Grid>;
  scan(table: string): AsyncIterable<Rows>;
  run(statement: string, limits: RunLimits): Promise<Grid & { changes: number; isCut: boolean }>;
  /** The template's `plan` or `steps`. */
  explain(statement: string, limits: RunLimits): Promise<Data>;
  /** Further panels. */
  reports?(): Promise<(Grid & { title: string })[]>;
}

interface PageDescription extends Omit<ConsolePage, "mount"> {
  readonly example: string;
  /** What the editor takes; the time limit follows it. */
  readonly hint: string;
}

interface Cell {
  readonly text: string;
  readonly missing: boolean;
}

function cellOf(content: unknown): Cell {
  if (content === null) return { text: "", missing: true };
  const text = content instanceof Uint8Array
    ? `x'${content.subarray(0, MAX_CELL_CHARACTERS).toHex()}'`
    : String(content);
  const isCut = text.length > MAX_CELL_CHARACTERS;
  return { text: isCut ? `${text.slice(0, MAX_CELL_CHARACTERS)}…` : text, missing: false };
}

function cellsOf({ columns, rows }: Grid): Grid {
  return { columns, rows: rows.map((row) => row.map(cellOf)) };
}

/** The text of a database's error; any other is thrown. */
function messageOf(error: unknown): string {
  // By name, since importing the class would load the whole SQL engine for SQLite's page too.
  if (!(error instanceof DatabaseError || (error as Error)?.name === "SqlError")) throw error;
  const { message, sqlState, code } = error as DatabaseError;
  return `${message} (${sqlState ?? code})`;
}

async function describeTable(view: DatabaseView, table: string, c: Context): Promise<Data> {
  if (c.query("view") === "structure") return { structure: await view.structure(table) };
  const wanted = Number(c.query("page", "1"));
  const page = Number.isSafeInteger(wanted) && wanted >= 1 && wanted <= MAX_PAGE ? wanted : 1;
  const first = (page - 1) * PAGE_ROWS;
  // One row more than is shown says whether there is another page; counting all would take long.
  const { columns, rows } = await view.slice(table, first, PAGE_ROWS + 1);
  const shown = rows.slice(0, PAGE_ROWS);
  return {
    range: shown.length === 0 ? "" : `rows ${first + 1} to ${first + shown.length}`,
    previous: page - 1,
    next: rows.length > PAGE_ROWS ? page + 1 : 0,
    rows: shown.length === 0 ? null : cellsOf({ columns, rows: shown }),
  };
}

/** As much of the database as can be read: a locked table does not hide who locks it. */
async function describe(view: DatabaseView | undefined, c: Context): Promise<Data> {
  if (view === undefined) return { problem: "The database is not open." };
  const data: Data = { command: view.command };
  try {
    const names = await view.databases?.();
    data["databases"] = names?.map((name) => ({ name, current: name === view.database }));
    data["database"] = view.database;
    if (names?.includes(view.database!) === false) {
      return { ...data, problem: `There is no database ${view.database}.` };
    }
    data["reports"] = (await view.reports?.())?.map((report) => ({
      ...report,
      ...cellsOf(report),
    }));
    const all = await view.tables();
    const table = c.query("table") || all[0];
    data["count"] = all.length > MAX_TABLES ? `${MAX_TABLES} of ${all.length}` : `${all.length}`;
    data["tables"] = all.slice(0, MAX_TABLES).map((name) => ({ name, current: name === table }));
    if (table === undefined) return data;
    if (!all.includes(table)) return { ...data, problem: `There is no table ${table}.` };
    return { ...data, table, ...await describeTable(view, table, c) };
  } catch (error) {
    return { ...data, problem: messageOf(error) };
  }
}

async function act(
  view: DatabaseView,
  statement: string,
  action: string,
): Promise<Data | Response> {
  if (statement.length > MAX_STATEMENT_CHARACTERS) {
    return { error: `The text is longer than ${MAX_STATEMENT_CHARACTERS} characters.` };
  }
  if (action === "explain") return await view.explain(statement, ON_PAGE);
  const result = await view.run(statement, isExportFormat(action) ? IN_FILE : ON_PAGE);
  const { columns, rows, changes, isCut } = result;
  if (isExportFormat(action)) {
    return isCut
      ? { error: `There are more than ${IN_FILE.maxRows} rows: use the command line.` }
      : exportRows("answer", action, columns, ReadableStream.from([rows]));
  }
  const count = (number: number) => number === 1 ? "1 row" : `${number} rows`;
  if (columns.length === 0) return { message: `Done: ${count(changes)} changed.` };
  return {
    message: isCut ? `The first ${count(rows.length)}; there are more.` : `${count(rows.length)}.`,
    answer: cellsOf(result),
  };
}

/** The page of the database that `current` gives, which is undefined while it is closed. */
export function databasePage(
  page: PageDescription,
  current: (database: string | undefined) => DatabaseView | undefined,
): ConsolePage {
  const mount = (console: ConsoleMount): void => {
    console.template(TEMPLATE);
    const options = {
      scripts: [console.asset("orm.js", SCRIPT)],
      styles: [console.asset("orm.css", STYLE)],
    };
    const fixed = {
      ...page,
      base: page.path,
      seconds: TIMEOUT_MS / 1_000,
    };
    const viewOf = (c: Context) => current(c.query("database") || undefined);
    const show = async (c: Context, more: Data): Promise<Response> =>
      console.render(c, { ...fixed, ...more, ...await describe(viewOf(c), c) }, options);
    console.get("/", (c) => show(c, {}));
    console.get("/export", async (c) => {
      const [view, table, format] = [viewOf(c), c.query("table", ""), c.query("format", "")];
      const isThere = view && (await view.databases?.())?.includes(view.database!) !== false &&
        (await view.tables()).includes(table);
      if (!isThere || !isExportFormat(format)) {
        return c.text("There is no such table, or it cannot be written so.\n", 404);
      }
      return exportRows(table, format, (await view.slice(table, 0, 1)).columns, view.scan(table));
    });
    console.post("/", async (c) => {
      const form = await c.req.formData();
      const [view, statement] = [viewOf(c), String(form.get("statement") ?? "")];
      if (view === undefined || statement.trim() === "") return await show(c, { statement });
      const start = systemClock.monotonic();
      const outcome = await act(view, statement, String(form.get("do")))
        .catch((error) => ({ error: messageOf(error) }));
      const took = `${Math.round(systemClock.monotonic() - start)} ms`;
      return outcome instanceof Response ? outcome : await show(c, { statement, took, ...outcome });
    });
  };
  return { ...page, mount };
}
