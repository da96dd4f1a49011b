import { systemClock } from "../_internal/time.ts";
import { drawTree } from "./shell/draw_tree.ts";
import { drawBox, printable } from "./shell/box.ts";
import { ScriptReader, type ScriptStep } from "./sql_text/statements.ts";
import type { DriverConnection, DriverResult } from "./driver.ts";
import { DatabaseError } from "./errors.ts";
import type { Database } from "./database.ts";
import { introspect } from "./migrations/schema/introspect.ts";
import type { SchemaDescription, TableDescription } from "./ddl/schema_description.ts";
import { raw } from "./sql.ts";
import { schemaDialectOf } from "./migrations/schema/schema_dialect.ts";
import { copyInOf } from "./postgres/pool_driver.ts";

/** What opens a transaction, ends it, and what is a setting of the session. */
const BEGINS = /^\s*(?:BEGIN|START\s+TRANSACTION)\b/i;
const ENDS = /^\s*(?:COMMIT|END|ABORT|ROLLBACK(?!\s+(?:WORK\s+|TRANSACTION\s+)?TO\b))\b/i;
const SETS = /^\s*(?:SET|RESET|PREPARE|LISTEN|CREATE\s+(?:LOCAL\s+)?TEMP(?:ORARY)?)\b/i;
const CHANGES_SESSION = /\b(?:set_config|pg_(?:try_)?advisory_lock(?:_shared)?)\s*\(/i;
/** How many rows of a result are drawn. */
const MAX_ROWS = 10_000;
/** How much text may wait for its semicolon. */
const MAX_PENDING_CHARACTERS = 16 * 1024 * 1024;

const HELP = `\\dt         the tables
\\d          the tables, views and triggers
\\d NAME     one of them
\\timing     show how long each statement takes, or stop it
\\q          leave
Statements end with a semicolon. EXPLAIN draws the plan as a tree.`;

function show(cell: unknown): string {
  if (cell === null) return "NULL";
  return cell instanceof Uint8Array ? `x'${cell.toHex()}'` : String(cell);
}

function explained(statement: string): string | undefined {
  return /^EXPLAIN\s+(?:QUERY\s+PLAN\s+)?(SELECT|WITH|INSERT|UPDATE|DELETE|VALUES)\b/i
      .test(statement)
    ? statement.replace(/^EXPLAIN\s+(?:QUERY\s+PLAN\s+)?/i, "")
    : undefined;
}

/**
 * A SQL shell without its terminal: text goes in, text comes out.
 */
export class Shell implements AsyncDisposable {
  readonly #database: Database;
  readonly #reader: ScriptReader;
  /** Held while a transaction is open, or once a setting was made that ends with it. */
  #connection: DriverConnection | undefined;
  #isSet = false;
  #inTransaction = false;
  #timing = false;
  /** The COPY that takes the next lines. */
  #copy: { writer: WritableStreamDefaultWriter<string>; rowCount: Promise<number> } | undefined;

  /** Works on a database, which stays the caller's to close. */
  constructor(database: Database) {
    this.#database = database;
    this.#reader = new ScriptReader({
      dialect: database.dialect.name,
      commands: /^\\/,
      maxCharacters: MAX_PENDING_CHARACTERS,
    });
  }

  /** Whether a statement was begun and not ended. */
  get pending(): boolean {
    return this.#reader.pending;
  }

  /**
   * Takes one or more lines; gives back what to print. `failed` counts the statements that did not
   * succeed; `left` says that the user asked to leave. It throws only errors other than
   * {@linkcode DatabaseError}.
   */
  async feed(text: string): Promise<{ output: string; failed: number; left: boolean }> {
    let output = "";
    let failed = 0;

    for (const step of this.#reader.read(text)) {
      if (step.kind === "command" && /^\\q(?:\s|$)/.test(step.text)) {
        return { output, failed, left: true };
      }
      if (step.kind === "tooLong") {
        failed++;
        output += `error: a statement may have ${MAX_PENDING_CHARACTERS} characters\n`;
        continue;
      }

      try {
        const answer = await this.#take(step);
        if (answer !== undefined) output += `${answer}\n`;
      } catch (error) {
        // No data is expected for a COPY that could not start.
        if (step.kind === "copy") this.#reader.forget();
        if (!(error instanceof DatabaseError)) throw error;
        failed++;
        output += `error (${error.code}): ${error.message}\n`;
      }
    }
    return { output, failed, left: false };
  }

  /** Carries out a step, and returns what to print. */
  async #take(step: Exclude<ScriptStep, { kind: "tooLong" }>): Promise<string | undefined> {
    switch (step.kind) {
      case "command": {
        const [command, ...words] = step.text.split(/\s+/);
        return await this.#command(command!, words.join(" "));
      }
      case "statement":
        return await this.#run(step.text);
      case "copy":
        return await this.#startCopy(step.text);
      case "data":
        // A COPY that failed says so at its end: its remaining lines are not statements.
        await this.#copy?.writer.write(step.text).catch(() => {});
        return undefined;
      case "endOfData":
        return await this.#endCopy();
    }
  }

  async #startCopy(text: string): Promise<string> {
    this.#connection ??= await this.#database.reserve();
    const { writable, rowCount } = copyInOf(this.#connection)!(text);
    this.#copy = { writer: writable.getWriter(), rowCount };
    return "Copying up to a line with \\.";
  }

  async #endCopy(): Promise<string> {
    const { writer, rowCount } = this.#copy!;
    this.#copy = undefined;
    await writer.close().catch(() => {});
    if (!this.#inTransaction && !this.#isSet) this.#release();
    return `OK, ${await rowCount} copied`;
  }

  /** Discards an unfinished statement. */
  forget(): void {
    this.#copy?.writer.abort();
    this.#copy = undefined;
    this.#reader.forget();
  }

  /** Runs a last statement that lacks its semicolon, at the end of the input. */
  async finish(): Promise<{ output: string; failed: number; left: boolean }> {
    const result = await this.feed(this.#copy === undefined ? "\n;\n" : "");
    if (!this.pending) return result;
    this.forget();
    const output = `${result.output}error (syntax): The input ends within a statement\n`;
    return { ...result, output, failed: result.failed + 1 };
  }

  async #command(command: string, argument: string): Promise<string> {
    switch (command) {
      case "\\d":
        return await this.#describe(argument);
      case "\\dt":
        return await this.#list(false);
      case "\\timing":
        this.#timing = !this.#timing;
        return `Timing is ${this.#timing ? "on" : "off"}.`;
      case "\\?":
        return HELP;
      default:
        throw new DatabaseError("bad_query", `There is no command ${command}; see \\?`);
    }
  }

  async #describe(name: string): Promise<string> {
    if (name === "") return await this.#list(true);
    const { tables, others } = await this.#introspect();
    const table = tables.get(name);
    const other = others.get(name);
    if (table === undefined && other !== undefined) return printableLines(other.sql);
    if (table === undefined) {
      throw new DatabaseError("missing_table", `There is no table ${name}`, { table: name });
    }
    return describeTable(table);
  }

  /** In the transaction that is open, which sees what it has changed. */
  #introspect(): Promise<SchemaDescription> {
    return this.#connection === undefined
      ? introspect(this.#database)
      : schemaDialectOf(this.#database.dialect).introspect(this.#connection);
  }

  async #list(all: boolean): Promise<string> {
    const { tables, others } = await this.#introspect();
    const rows = [...tables.values()].map((table) => [table.name, "table"]);
    for (const [other, { type }] of all ? others : []) rows.push([other, type]);
    return drawBox(["Name", "Type"], rows);
  }

  async #execute(text: string): Promise<DriverResult> {
    const begins = BEGINS.test(text);
    const sets = SETS.test(text) || CHANGES_SESSION.test(text);
    if (begins || sets) this.#connection ??= await this.#database.reserve();
    try {
      const connection = this.#connection;
      if (connection === undefined) return await this.#database.run(raw(text));
      const result = await connection.execute({ text, parameters: [] }, { wide: true });
      if (begins) this.#inTransaction = true;
      if (sets) this.#isSet = true;
      if (ENDS.test(text)) this.#inTransaction = false;
      return result;
    } finally {
      if (!this.#inTransaction && !this.#isSet) this.#release();
    }
  }

  #release(): void {
    this.#connection?.release();
    this.#connection = undefined;
  }

  /** Rolls back a transaction that is open, and releases its connection. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.forget();
    try {
      if (this.#inTransaction) await this.#connection?.script("ROLLBACK");
    } catch (error) {
      // A connection that was lost has rolled back by itself.
      if (!(error instanceof DatabaseError)) throw error;
    } finally {
      this.#inTransaction = false;
      this.#release();
    }
  }

  async #run(statement: string): Promise<string> {
    const start = systemClock.monotonic();
    const plan = explained(statement);
    const { dialect } = this.#database;
    const text = plan === undefined ? statement : `${dialect.explain} ${plan}`;
    const { columns, rows, changes } = await this.#execute(text);
    const took = this.#timing ? `\nTime: ${(systemClock.monotonic() - start).toFixed(3)} ms` : "";
    // PostgreSQL's answer to every form of EXPLAIN that gives text.
    const isPlan = columns.length === 1 && columns[0] === "QUERY PLAN";
    if (plan !== undefined || isPlan) return drawTree(dialect.readPlan(rows)) + took;
    if (columns.length === 0) {
      return `OK, ${changes} ${changes === 1 ? "row" : "rows"} changed${took}`;
    }
    const drawn = drawBox(columns, rows.slice(0, MAX_ROWS).map((row) => row.map(show)));
    const more = rows.length > MAX_ROWS ? `, the first ${MAX_ROWS} shown` : "";
    return `${drawn}\n(${rows.length} ${rows.length === 1 ? "row" : "rows"}${more})${took}`;
  }
}

function describeTable(table: TableDescription): string {
  const rows = table.columns.map((column) => {
    const reference = table.references.find((one) => one.column === column.name);
    return [
      column.name,
      column.type,
      column.notNull || column.primaryKey > 0 ? "no" : "yes",
      column.default ?? "",
      column.primaryKey > 0 ? "primary key" : reference ? `references ${reference.table}` : "",
    ];
  });
  const more = [...table.indexes.values()];
  for (const [name, { sql }] of table.constraints) more.push(`${name}: ${sql}`);
  return drawBox(["Column", "Type", "Null", "Default", "Key"], rows) +
    more.map((line) => `\n${printableLines(line)}`).join("");
}

/** Text of several lines without what could steer a terminal. */
function printableLines(content: string): string {
  return content.split("\n").map(printable).join("\n");
}
