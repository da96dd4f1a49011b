/** The console's page for the SQLite database: its tables and their rows, and a box for statements. */
import {
  type Database,
  DatabaseError,
  raw,
  runInProcess,
  sqliteDialect,
} from "../../../orm/mod.ts";
import { drawTree } from "../../../orm/internal.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { databasePage } from "../../console/database_page.ts";
import {
  type DatabaseView,
  EXPORT_ROWS,
  type Rows,
  type RunLimits,
  type SqlSession,
  type StatementResult,
  TIMEOUT_MS,
} from "../../console/database_view.ts";
import { columnNamesOf, objectsOf, referrersOf, sectionsOf, structureOf } from "./_catalog.ts";
import { SQLITE } from "./definition.ts";

/** The database, and its file. */
interface Open {
  readonly db: Database;
  readonly path: string;
}

const OF_VIEW: RunLimits = { maxRows: 100_000, maxCellLength: 1_048_576, readOnly: true };
/** The longest that a timer waits: a tab's statement runs until it is cancelled. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

/** Turns a cell for a file back into what reading the table gives. */
function valueOf(text: string | null, type: string, { maxCellLength }: RunLimits): unknown {
  if (text === null) return null;
  if (type === "integer") return BigInt(text);
  if (type === "real") return Number(text);

  const isCut = type === "blob" ? text.endsWith("…") : text.length > maxCellLength;
  if (isCut) {
    throw new DatabaseError("bad_query", "A cell is too long for a download: use the command line");
  }
  if (type !== "blob") return text;

  const digits = text.slice("x'".length, -"'".length);
  return Uint8Array.fromHex(digits);
}

/** Runs a statement in a process of its own, which the signal ends, or else the time limit. */
function runApart(
  path: string,
  statement: string,
  limits: RunLimits,
  signal?: AbortSignal,
): ReturnType<typeof runInProcess> {
  const ending = signal ? { signal, timeoutMs: NO_TIMEOUT_MS } : { timeoutMs: TIMEOUT_MS };
  return runInProcess(path, statement, { ...limits, ...ending, types: limits.readOnly });
}

/** Like `runApart()`, but a read-only statement gives values in place of their text. */
async function runTyped(
  path: string,
  statement: string,
  limits: RunLimits,
  signal?: AbortSignal,
): Promise<StatementResult> {
  const { types, ...result } = await runApart(path, statement, limits, signal);
  if (types === undefined) return result;

  const rows = result.rows.map((cells, row) =>
    cells.map((text, column) => valueOf(text, types[row]![column]!, limits))
  );
  return { ...result, rows };
}

async function explain(path: string, statement: string, limits: RunLimits): Promise<object> {
  const { rows } = await runApart(path, `${sqliteDialect.explain} ${statement}`, limits);
  return { plan: drawTree(sqliteDialect.readPlan(rows)) };
}

/** A session holds no connection, since SQLite's statements can only be cancelled with their process. */
function openSession(path: string): SqlSession {
  let running = new AbortController();
  return {
    transaction: "idle",
    isClosed: false,
    beginRun() {
      running = new AbortController();
      return running.signal;
    },
    run: ({ text }, limits) => runTyped(path, text, limits, running.signal),
    explain: (statement, limits) => explain(path, statement, limits),
    cancel() {
      running.abort();
      return Promise.resolve();
    },
    close: () => running.abort(),
  };
}

/** The database as its page uses it. */
export function viewOf({ db, path }: Open): DatabaseView {
  return {
    dialect: "sqlite",
    command: `sqlite3 ${path}`,
    objects: () => objectsOf(db),
    columnNames: () => columnNamesOf(db),
    referrers: (object) => referrersOf(db, object),
    sections: (object) => sectionsOf(db, object),
    openSession: () => Promise.resolve(openSession(path)),
    structure: (object) => structureOf(db, object),
    literal: (value) =>
      typeof value === "string" ? `'${value.replaceAll("'", "''")}'` : `x'${value.toHex()}'`,
    // A view may never end.
    read: async ({ kind }, query) =>
      await (kind === "view" ? runTyped(path, query, OF_VIEW) : db.run(raw(query))),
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
      const { rows, isCut } = await runTyped(path, text, OF_VIEW);
      if (isCut) {
        throw new DatabaseError("bad_query", "The view has too many rows: use the command line");
      }
      yield rows;
    },
    run: async (statement, limits) => [await runTyped(path, statement, limits)],
    explain: (statement, limits) => explain(path, statement, limits),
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
