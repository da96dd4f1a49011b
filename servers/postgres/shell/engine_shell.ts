import { printable, ScriptReader, type ScriptStep } from "../../../orm/internal.ts";
import { clusters } from "../engine.ts";
import { quoteLiteral } from "../functions/mod.ts";
import { LocalSession } from "../local_session.ts";
import { type Engine, type EngineSession, SqlError } from "../mod.ts";
import { parseStatements } from "../syntax/statements.ts";
import { countRows, formatError, formatPlan, FORMATS } from "./output.ts";

const MAX_PENDING_CHARACTERS = 64 * 1024 * 1024;
/** The lines that the shell answers itself. */
const COMMANDS = /^\s*(?:\\|(?:help|exit|quit);?\s*$)/i;
const EXIT = /^(?:exit|quit|\\q);?$/i;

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
  readonly #reader: ScriptReader = new ScriptReader({
    dialect: "postgres",
    commands: COMMANDS,
    maxCharacters: MAX_PENDING_CHARACTERS,
  });
  /** The COPY whose data is being read. */
  #copy: { readonly sql: string; data: string } | undefined;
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
    return this.#reader.pending;
  }

  /** Decodes input if the session's `client_encoding` is a single-byte encoding. */
  decode(lines: Uint8Array): string | undefined {
    return this.#session.backend.clientEncoding?.toText(lines);
  }

  /** Runs the statements that the lines complete. It prints as it goes, so `output` is empty. */
  async feed(text: string, ahead = ""): Promise<Status> {
    this.#failed = 0;
    let left = false;
    for (const step of this.#reader.read(text)) {
      left = step.kind === "command" && EXIT.test(step.text);
      if (left) break;
      await this.#take(step);
    }

    const next = (this.#copy?.data ?? this.#reader.unfinished) + ahead;
    const insertFollows = ahead !== "" && /^\s*insert\b/i.test(next);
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
    this.#reader.forget();
    this.#copy = undefined;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#session.close();
  }

  async #take(step: ScriptStep): Promise<void> {
    switch (step.kind) {
      case "command":
        return await this.#command(step.text);
      case "statement":
        return await this.#run(step.text);
      case "copy":
        this.#copy = { sql: step.text, data: "" };
        return;
      case "data":
        this.#copy!.data += step.text;
        if (this.#copy!.data.length > MAX_PENDING_CHARACTERS) throw tooLong();
        return;
      case "endOfData":
        return await this.#runPending();
      case "tooLong":
        throw tooLong();
    }
  }

  async #command(line: string): Promise<void> {
    if (/^(help|\\\?)/i.test(line)) return this.#print(HELP);
    const describe = /^\\dt?(?:\s+(.+))?$/.exec(line);
    await this.#run(!describe ? line : describe[1] ? listColumns(describe[1]) : LIST_TABLES);
  }

  #runPending(): Promise<void> {
    const { sql, data } = this.#copy ?? { sql: this.#reader.unfinished, data: "" };
    this.forget();
    return this.#run(sql, data);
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

function tooLong(): SqlError {
  return new SqlError("54000", `a statement is longer than ${MAX_PENDING_CHARACTERS} characters`);
}

function acknowledgment(sql: string, command: string, count: number): string {
  if (command in VERBS) return `${VERBS[command]} ${countRows(count)}.`;
  const [statement] = parseStatements(sql);
  const node = statement?.kind === "definition" ? statement.definition : undefined;
  const isCreated = (node?.kind === "createTable" || node?.kind === "createTableAs") &&
    !node.ifNotExists;
  return isCreated ? `Table '${printable(node.name.name)}' created.` : command;
}
