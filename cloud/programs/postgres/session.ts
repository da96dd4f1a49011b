/** One run of psql: its connection, its variables and its output, which included files share. */
import native, { posix } from "node:path";
import { systemClock } from "../../../_internal/time.ts";
import type { ServerFields } from "../../../orm/postgres/mod.ts";
import { Collector, type Input, Output } from "../_io.ts";
import { openInput, type Process } from "../_process.ts";
import { Connection, type Receiver, type Result, targetOf } from "./connection.ts";
import { Lines, type Statement } from "./lexer.ts";
import type { Login } from "./login.ts";
import { formatMessage } from "./messages.ts";
import { DEFAULT_PRINT_OPTIONS, formatTable, type PrintOptions, type Table } from "./table.ts";

/** The statements that `AUTOCOMMIT off` begins no transaction for. */
const OUTSIDE_TRANSACTION =
  /^\s*(?:abort|begin|start|commit|end|rollback|vacuum|discard\s+all|alter\s+system|(?:create|drop)\s+(?:database|tablespace|(?:unique\s+)?index\s+concurrently))\b/i;
const SAVEPOINT = "SAVEPOINT pg_psql_temporary_savepoint";

/** A script that is being read. */
export interface Source {
  /** Missing for `-c` and for plain standard input, whose messages name no place. */
  readonly name?: string | undefined;
  readonly lines: Lines;
}

/** Something for standard error. */
export interface Report {
  /** A harmless error stops no script. The server's messages have their severity in the text. */
  readonly level: "error" | "harmless error" | "server error" | "server notice";
  readonly text: string;
  readonly fields?: ServerFields | undefined;
  readonly statement?: Statement | undefined;
}

/** The parts in which init scripts differ from the program. */
export interface PsqlHost {
  /** Opens a file that a script names. `isRelative` says that the name is relative to that script. */
  open(path: string, session: Session, isRelative: boolean): { name: string; input: Input };
  /** Runs a command of the shell, and returns its exit code. */
  runShell(command: string, process: Process): Promise<number>;
  report(report: Report, session: Session): void | Promise<void>;
  /** Is called before a connection is left. */
  leave?(session: Session): void;
  /** Whether nobody reads results, so that the commands which only print are left out. */
  readonly isSilent?: boolean;
}

export const PROGRAM_HOST: PsqlHost = {
  open(path, { process, source }, isRelative) {
    const paths = process.guest.isMachine ? native : posix;
    const isJoined = isRelative && !paths.isAbsolute(path);
    const name = isJoined ? paths.join(paths.dirname(source.name ?? "."), path) : path;
    return { name, input: openInput(process, name) };
  },
  runShell: (command, process) => process.spawn(["sh", "-c", command], process),
  report({ level, text }, { process, source: { name, lines } }) {
    const label = level.startsWith("server") ? "" : "error: ";
    return process.stderr.write(
      name ? `psql:${name}:${lines.number}: ${label}${text}\n` : `${text}\n`,
    );
  },
};

export function booleanOf(word: string): boolean | undefined {
  if (/^(?:t(?:r(?:ue?)?)?|y(?:es?)?|on|1)$/i.test(word)) return true;
  return /^(?:f(?:a(?:l(?:se?)?)?)?|no?|off?|0)$/i.test(word) ? false : undefined;
}

export class Session implements AsyncDisposable {
  readonly variables: Map<string, string> = new Map([["AUTOCOMMIT", "on"]]);
  readonly stdin: Lines;
  printOptions: PrintOptions = { ...DEFAULT_PRINT_OPTIONS };
  /** Where results go. */
  output: Output;
  source: Source;
  isTiming = false;
  /** Whether Ctrl-C has been pressed since the last prompt. */
  isCancelled = false;
  /** The statement that `\g` sends again. */
  previous: Statement = { sql: "", lines: [] };
  /** The first line of the latest COPY's data. */
  dataStart: { name: string | undefined; line: number } | undefined;
  #connection: Connection | undefined;

  constructor(public process: Process, readonly host: PsqlHost = PROGRAM_HOST) {
    this.output = process.stdout;
    this.stdin = new Lines(process.stdin);
    this.source = { lines: this.stdin };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connection?.[Symbol.asyncDispose]();
  }

  get connection(): Connection {
    if (this.#connection === undefined) throw new Error("psql is not connected");
    return this.#connection;
  }

  /**
   * Replaces the connection, if the new one succeeds.
   *
   * @throws {LoginError}
   */
  async connect(given: Login): Promise<void> {
    const connection = await Connection.open(this.process, targetOf(this.process, given));
    if (this.#connection) this.host.leave?.(this);
    await this[Symbol.asyncDispose]();
    this.#connection = connection;

    const { login, host } = connection.target;
    const version = connection.parameters.get("server_version") ?? "";
    const number = String(
      connection.version * 10_000 + (parseInt(version.split(".")[1] ?? "") || 0),
    );
    this.variables.set("DBNAME", login.dbname).set("USER", login.user).set("HOST", host)
      .set("PORT", login.port).set("ENCODING", "UTF8")
      .set("SERVER_VERSION_NAME", version).set("SERVER_VERSION_NUM", number)
      .set("VERSION_NAME", version).set("VERSION_NUM", number);
  }

  /** Cancels the statement that runs, and with it the rest of its line and of included files. */
  async cancel(): Promise<void> {
    this.isCancelled = true;
    if (this.connection.status !== "") return;
    await this.process.stderr.write("Cancel request sent\n");
    await this.connection.cancel(this.process.signal);
  }

  /** A variable that is set to nothing is on. */
  isOn(name: string): boolean {
    const value = this.variables.get(name);
    return value === "" || booleanOf(value ?? "off") === true;
  }

  async report(level: Report["level"], text: string): Promise<void> {
    await this.host.report({ level, text }, this);
  }

  /** Prints a line unless psql is quiet. */
  async inform(line: string): Promise<void> {
    if (!this.isOn("QUIET")) await this.process.stdout.write(`${line}\n`);
  }

  async print(table: Table, changes: Partial<PrintOptions> = {}): Promise<void> {
    if (this.host.isSilent) return;
    await this.output.write(formatTable(table, { ...this.printOptions, ...changes }));
  }

  async printResult({ columns, rows, tag }: Result): Promise<void> {
    if (columns) await this.print({ columns, rows });
    const hasTag = !columns || /^(?:INSERT|UPDATE|DELETE|MERGE)/.test(tag);
    if (hasTag && !this.isOn("QUIET")) await this.output.write(`${tag}\n`);
  }

  /** Returns what a command of the shell prints. */
  async capture(command: string): Promise<Uint8Array> {
    const printed = new Collector();
    const stdout = new Output((bytes) => printed.add(bytes));
    await this.runShell(command, { stdout });
    return printed.bytes();
  }

  async runShell(command: string, changes: Partial<Process> = {}): Promise<void> {
    const code = await this.host.runShell(command, { ...this.process, ...changes });
    this.variables.set("SHELL_ERROR", String(code !== 0)).set("SHELL_EXIT_CODE", String(code));
  }

  /** Sends a statement, and by default prints its results. Returns whether it has succeeded. */
  async send(statement: Statement, receiver: Receiver = {}): Promise<boolean> {
    const { connection, process: { stdout } } = this;
    const { sql } = statement;
    if (this.variables.get("ECHO") === "queries") await stdout.write(`${sql}\n`);
    if (!this.isOn("AUTOCOMMIT") && connection.status === "I" && !OUTSIDE_TRANSACTION.test(sql)) {
      await connection.query("BEGIN");
    }
    const isGuarded = connection.status === "T" && this.isOn("ON_ERROR_ROLLBACK");
    if (isGuarded) await connection.query(SAVEPOINT);

    const startMs = systemClock.monotonic();
    const { error, tag } = await this.#exchange(statement, receiver);
    const elapsedMs = systemClock.monotonic() - startMs;
    if (isGuarded && connection.status === "E") await connection.query(`ROLLBACK TO ${SAVEPOINT}`);
    else if (
      isGuarded && connection.status === "T" && !/^(?:COMMIT|SAVEPOINT|RELEASE|ROLLBACK)/.test(tag)
    ) {
      await connection.query(`RELEASE ${SAVEPOINT}`);
    }

    this.variables.set("ERROR", String(error !== undefined)).set(
      "SQLSTATE",
      error?.sqlState ?? "00000",
    )
      .set("ROW_COUNT", /\d+$/.exec(error ? "" : tag)?.[0] ?? "0");
    if (error) {
      this.variables.set("LAST_ERROR_MESSAGE", error.message).set(
        "LAST_ERROR_SQLSTATE",
        error.sqlState,
      );
      await this.#relay("server error", error, statement);
      if (this.variables.get("ECHO") === "errors") {
        await this.report("server notice", `STATEMENT:  ${sql}`);
      }
    }
    if (this.isTiming) await stdout.write(`Time: ${elapsedMs.toFixed(3)} ms\n`);
    return error === undefined;
  }

  /** Yields the rows that follow in a script. */
  dataOf({ name, lines }: Source): AsyncIterable<Uint8Array> {
    this.dataStart = { name, line: lines.number + 1 };
    return lines.data();
  }

  async #exchange(
    statement: Statement,
    receiver: Receiver,
  ): Promise<{ error: ServerFields | undefined; tag: string }> {
    const notifications: string[] = [];
    let tag = "";
    let isCopyingOut = false;
    this.dataStart = undefined;
    const error = await this.connection.query(statement.sql, {
      notice: (fields) => this.#relay("server notice", fields, statement),
      notification(channel, payload, processId) {
        const content = payload === "" ? "" : ` with payload "${payload}"`;
        notifications.push(
          `Asynchronous notification "${channel}"${content} received from server process with PID ${processId}.\n`,
        );
      },
      copyIn: receiver.copyIn ?? (() => this.dataOf(this.source)),
      copyOutBegins: () => isCopyingOut = !receiver.copyOut,
      copyOut: receiver.copyOut ?? ((bytes) => this.output.write(bytes)),
      result: async (result) => {
        tag = result.tag;
        if (result.columns && receiver.result) await receiver.result(result);
        // A tag would look like one more row of the data.
        else if (!isCopyingOut) await this.printResult(result);
        isCopyingOut = false;
      },
    });
    await this.output.write(notifications.join(""));
    return { error, tag };
  }

  async #relay(level: Report["level"], fields: ServerFields, statement: Statement): Promise<void> {
    const text = formatMessage(fields, statement.sql, this.variables.get("VERBOSITY"));
    await this.host.report({ level, text, fields, statement }, this);
  }
}
