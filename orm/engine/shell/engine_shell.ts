import { END_OF_DATA, printable, splitStatements } from "../../internal.ts";
import { clusters } from "../engine.ts";
import { quoteLiteral } from "../functions/mod.ts";
import { LocalSession } from "../local_session.ts";
import { type Engine, type EngineSession, SqlError } from "../mod.ts";
import { parseStatements } from "../syntax/statements.ts";
import { countRows, formatError, formatPlan, FORMATS } from "./output.ts";

const MAX_PENDING_CHARACTERS = 64 * 1024 * 1024;

const HELP = `help       show this text
exit       quit
\\d         list the tables and views
\\d NAME    list the columns of one
Statements end with a semicolon. EXPLAIN draws the plan as a tree.`;

const LIST_TABLES = `SELECT table_schema AS schema, table_name AS name, lower(table_type) AS type
FROM information_schema.tables WHERE table_schema NOT IN ('pg_catalog', 'information_schema') ORDER BY 1, 2`;

const listColumns = (table: string) =>
  `SELECT attname AS column, format_type(atttypid, atttypmod) AS type, NOT attnotnull AS nullable
FROM pg_attribute WHERE attrelid = ${
    quoteLiteral(table)
  }::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;

const VERBS: Record<string, string> = {
  UPDATE: "Updated",
  DELETE: "Deleted",
  MERGE: "Merged",
  COPY: "Copied",
};

type Status = { output: string; failed: number; left: boolean };

/** The SQL shell of the engine, without its terminal. Errors and notices go to `console.error`. */
export class EngineShell implements AsyncDisposable {
  readonly #session: EngineSession & Pick<LocalSession, "backend">;
  #pending = "";
  /** The COPY whose data is pending. */
  #copy: string | undefined;
  /** The rows of consecutive INSERTs, which are reported together. */
  #inserted: number | undefined;
  #failed = 0;
  #running: AbortController | undefined;

  constructor(
    engine: Engine,
    readonly format: keyof typeof FORMATS,
    readonly console: Pick<Console, "log" | "error">,
  ) {
    this.#session = new LocalSession(clusters.get(engine)!.first, {
      onNotice: ({ severity, message }) => console.error(printable(`${severity}: ${message}`)),
    });
  }

  get pending(): boolean {
    return this.#copy !== undefined || this.#pending.trim() !== "";
  }

  /** Decodes input if the session's `client_encoding` is a single-byte encoding. */
  decode(lines: Uint8Array): string | undefined {
    return this.#session.backend.clientEncoding?.toText(lines);
  }

  /** Runs the statements that the lines complete. It prints as it goes, so `output` is empty. */
  async feed(text: string, ahead = ""): Promise<Status> {
    this.#failed = 0;
    let left = false;
    for (const line of text.split(/(?<=\n)/)) {
      left = !this.pending && /^(exit|quit|\\q);?$/i.test(line.trim());
      if (left) break;
      await this.#take(line);
    }
    const insertFollows = ahead !== "" && /^\s*insert\b/i.test(this.#pending + ahead);
    if (left || !insertFollows) this.#reportInserts();
    return { output: "", failed: this.#failed, left };
  }

  /** Runs what is left at the end of the input. */
  async finish(): Promise<Status> {
    this.#failed = 0;
    if (this.pending) await this.#runPending();
    this.#reportInserts();
    return { output: "", failed: this.#failed, left: true };
  }

  cancel(): void {
    this.#running?.abort(new SqlError("57014", "canceling statement due to user request"));
  }

  forget(): void {
    this.#pending = "";
    this.#copy = undefined;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#session.close();
  }

  async #take(line: string): Promise<void> {
    if (!this.pending && /^\s*(--|\\|help;?\s*$)/i.test(line)) {
      return await this.#command(line.trim());
    }
    if (this.#copy !== undefined && END_OF_DATA.test(line)) return await this.#runPending();
    this.#pending += line;
    if (this.#pending.length > MAX_PENDING_CHARACTERS) {
      throw new SqlError(
        "54000",
        `a statement is longer than ${MAX_PENDING_CHARACTERS} characters`,
      );
    }
    if (this.#copy !== undefined || !line.includes(";")) return;
    const { statements, rest } = splitStatements(this.#pending, "postgres");
    this.#pending = rest;
    for (const { text, data } of statements) {
      if (data === undefined) await this.#run(text);
      else [this.#copy, this.#pending] = [text, data];
    }
  }

  async #command(line: string): Promise<void> {
    // Comments, and the lines with which pg_dump guards psql's own commands.
    if (/^(--|\\(un)?restrict )/.test(line)) return;
    if (/^(help|\\\?)/i.test(line)) return this.#print(HELP);
    const describe = /^\\dt?(?:\s+(.+))?$/.exec(line);
    await this.#run(!describe ? line : describe[1] ? listColumns(describe[1]) : LIST_TABLES);
  }

  #runPending(): Promise<void> {
    const [copy, text] = [this.#copy, this.#pending];
    this.forget();
    return copy === undefined ? this.#run(text) : this.#run(copy, text);
  }

  async #run(sql: string, copyData = ""): Promise<void> {
    const text = this.format === "table"
      ? sql.replace(/^\s*explain\s+(?![\s(]|analy[sz]e|verbose)/i, "EXPLAIN (FORMAT JSON) ")
      : sql;
    try {
      const { signal } = this.#running = new AbortController();
      const result = await this.#session.query(text, [], { raw: true, copyData, signal });
      if (text !== sql) return this.#print(formatPlan(JSON.parse(result.rows[0]![0]!)[0].Plan));
      if (result.columns.length > 0) return this.#print(FORMATS[this.format](result));
      if (this.format !== "table" || result.command === "") return;
      if (result.command === "INSERT") this.#inserted = (this.#inserted ?? 0) + result.rowCount;
      else this.#print(acknowledgment(sql, result.command, result.rowCount));
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      this.#failed++;
      this.#reportInserts();
      this.console.error(formatError(error));
    }
  }

  #reportInserts(): void {
    if (this.#inserted !== undefined) this.console.log(`Inserted ${countRows(this.#inserted)}.\n`);
    this.#inserted = undefined;
  }

  #print(text: string): void {
    this.#reportInserts();
    this.console.log(this.format === "table" ? `${text}\n` : text);
  }
}

function acknowledgment(sql: string, command: string, count: number): string {
  if (command in VERBS) return `${VERBS[command]} ${countRows(count)}.`;
  const [statement] = parseStatements(sql);
  const node = statement?.kind === "definition" ? statement.definition : undefined;
  const isCreated = (node?.kind === "createTable" || node?.kind === "createTableAs") &&
    !node.ifNotExists;
  return isCreated ? `Table '${printable(node.name.name)}' created.` : command;
}
