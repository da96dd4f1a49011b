/** Runs the text of the SQL editor, and describes the outcome for its template. */
import { systemClock } from "../../_internal/time.ts";
import { statementsIn } from "../../orm/internal.ts";
import { DatabaseError, PostgresError } from "../../orm/postgres/mod.ts";
import type { DatabaseView, RunLimits, SqlSession, StatementResult } from "./database_view.ts";
import { type ExportFormat, exportRows, isExportFormat } from "./export_rows.ts";
import { formatDuration, formatNumber } from "./format.ts";
import { cellsOf, textOf } from "./grid.ts";
import { checkSessionUse } from "./_session_statements.ts";

const MAX_RESULTS = 100;
const MAX_NOTICES = 200;
const MAX_NOTICE_CHARACTERS = 2_000;
const MAX_HEADING_CHARACTERS = 200;
const MAX_STATEMENT_CHARACTERS = 100_000;
const ON_PAGE: RunLimits = { maxRows: 200, maxCellLength: 300, readOnly: false };
const IN_FILE: RunLimits = { maxRows: 100_000, maxCellLength: 1_048_576, readOnly: true };
const COUNTS_ROWS = /^(?:INSERT|UPDATE|DELETE|MERGE|SELECT|COPY)/;
const ONE_DOWNLOAD = "A download takes exactly one statement that returns rows.";

type Data = Record<string, unknown>;

/** A run of the editor. `action` is `run`, `explain` or the format of a download. */
export interface RunRequest {
  readonly text: string;
  readonly action: string;
  readonly signal: AbortSignal;
}

/** Collects the first notices of a run. */
class Notices {
  #count = 0;
  #lines: string[] = [];

  readonly add = (notice: string): void => {
    this.#count++;
    if (this.#count <= MAX_NOTICES) this.#lines.push(textOf(notice, MAX_NOTICE_CHARACTERS));
    if (this.#count === MAX_NOTICES + 1) this.#lines.push("Further notices are not shown.");
  };

  /** Returns those that have come since the last call. */
  take(): string {
    return this.#lines.splice(0).join("\n");
  }
}

export function isDatabaseError(error: unknown): boolean {
  // By name, since importing the class would load the whole SQL engine for SQLite's page too.
  return error instanceof DatabaseError || (error as Error)?.name === "SqlError";
}

/** Returns the text of a database's error. Any other error is thrown. */
export function describeError(error: unknown): string {
  if (!isDatabaseError(error)) throw error;
  const { message, sqlState, code } = error as DatabaseError;
  const { detail, hint, where } = error instanceof PostgresError ? error.fields : {};
  return [
    `${message} (${sqlState ?? code})`,
    detail && `DETAIL: ${detail}`,
    hint && `HINT: ${hint}`,
    where && `CONTEXT: ${where}`,
  ].filter(Boolean).join("\n");
}

/** Finds an error's place. PostgreSQL counts characters, and SQLite only quotes a word. */
function offsetOf(statement: string, error: Error & { position?: number }): number | undefined {
  if (error.position) return [...statement].slice(0, error.position - 1).join("").length;
  const quoted = /near "(?<word>.+)": syntax|no such \w+: (?:main\.)?(?<name>\S+)/;
  const { word, name } = quoted.exec(error.message)?.groups ?? {};
  const text = word ?? name;
  return text && statement.split(text).length === 2 ? statement.indexOf(text) : undefined;
}

function describeResult(result: StatementResult, wasIdle = false): Data {
  const count = (number: number) => number === 1 ? "1 row" : `${formatNumber(number)} rows`;
  const { command, columns, changes } = result;
  if (columns.length > 0) {
    const rows = count(result.rows.length);
    const message = result.isCut ? `The first ${rows}; there are more.` : `${rows}.`;
    return { message, answer: cellsOf(result) };
  }

  if (wasIdle && (command === "ROLLBACK" || command === "COMMIT")) {
    return { message: "Nothing was done: there is no open transaction." };
  }
  if (command === "ROLLBACK") return { message: "Rolled back." };
  if (command === "COMMIT") return { message: "Committed." };
  const changesRows = !command || COUNTS_ROWS.test(command);
  return { message: changesRows ? `Done: ${count(changes)} changed.` : "Done." };
}

/** Keeps the last results of a long script, and marks the very last. */
function lastResults(results: Data[], total = results.length): Data {
  const shown = results.slice(-MAX_RESULTS);
  return {
    omitted: total - shown.length,
    results: shown.map((result, at) => ({ ...result, isLast: at === shown.length - 1 })),
  };
}

async function download(
  results: readonly StatementResult[],
  format: ExportFormat,
): Promise<Data | Response> {
  const [result, ...others] = results.filter(({ columns }) => columns.length > 0);
  if (result === undefined || others.length > 0) return { error: ONE_DOWNLOAD };
  return result.isCut
    ? { error: `There are more than ${IN_FILE.maxRows} rows: use the command line.` }
    : await exportRows("answer", format, result.columns, ReadableStream.from([result.rows]))
      .catch(({ message }) => ({ error: message }));
}

function checkLength(text: string): Data | undefined {
  if (text.length <= MAX_STATEMENT_CHARACTERS) return undefined;
  return { error: `The text is longer than ${MAX_STATEMENT_CHARACTERS} characters.` };
}

/** Runs a text in a session that ends with it, for clients without the page's script. */
export async function runAlone(
  view: DatabaseView,
  { text, action }: RunRequest,
): Promise<object | Response> {
  const tooLong = checkLength(text);
  if (tooLong) return tooLong;
  if (action === "explain") {
    return await view.explain(text, ON_PAGE).catch((error) => ({ error: describeError(error) }));
  }
  const { refusal, warning } = checkSessionUse(text, view.dialect);
  if (refusal !== undefined) return { error: refusal };

  const notices = new Notices();
  try {
    if (isExportFormat(action)) return download(await view.run(text, IN_FILE), action);
    const results = await view.run(text, ON_PAGE, notices.add);
    return {
      ...lastResults(results.map((result) => describeResult(result))),
      warning,
      notices: notices.take(),
    };
  } catch (error) {
    const errorAt = offsetOf(text, error as Error);
    return { error: describeError(error), errorAt, notices: notices.take() };
  }
}

/** Runs a text in a tab's session as psql runs a file: one statement after another, up to an error. */
export async function runInSession(
  session: SqlSession,
  dialect: DatabaseView["dialect"],
  { text, action, signal }: RunRequest,
): Promise<object | Response> {
  const tooLong = checkLength(text);
  if (tooLong) return tooLong;
  const statements = statementsIn(text, dialect);
  if (statements.length !== 1 && action !== "run") {
    const rule = action === "explain" ? "Explain takes one statement." : ONE_DOWNLOAD;
    return { error: `${rule} Select it first.` };
  }
  // SQLite runs each statement in a process of its own.
  for (const statement of dialect === "sqlite" ? statements : []) {
    const { refusal } = checkSessionUse(statement.text, dialect);
    if (refusal !== undefined) return { error: refusal };
  }

  const notices = new Notices();
  const results: Data[] = [];
  const cancelled = AbortSignal.any([signal, session.beginRun()]);
  let start = 0;
  for (const [done, statement] of statements.entries()) {
    const stop = (error: string, offset?: number): Data => ({
      ...lastResults(results, done),
      error,
      errorAt: offset === undefined ? undefined : start + offset,
      notices: notices.take(),
      stopped: statements.length > 1 &&
        `The script stopped at statement ${done + 1} of ${statements.length}.`,
    });
    if (cancelled.aborted) return stop("Cancelled.");

    start = text.indexOf(statement.text, start);
    const startMs = systemClock.monotonic();
    try {
      if (action === "explain") return await session.explain(statement.text, ON_PAGE);
      if (isExportFormat(action)) return download([await session.run(statement, IN_FILE)], action);
      const wasIdle = session.transaction === "idle";
      const result = await session.run(statement, ON_PAGE, notices.add);
      results.push({
        ...describeResult(result, wasIdle),
        statement: textOf(statement.text.replace(/\s+/g, " "), MAX_HEADING_CHARACTERS),
        took: formatDuration(systemClock.monotonic() - startMs),
        notices: notices.take(),
      });
    } catch (error) {
      const offset = action === "explain" ? undefined : offsetOf(statement.text, error as Error);
      return stop(describeError(error), offset);
    }
    if (results.length > MAX_RESULTS) results.shift();
    start += statement.text.length;
  }
  return lastResults(results, statements.length);
}
