/** Runs a script as `psql -v ON_ERROR_STOP=1 -f FILE` does, in sessions of an engine. */
import { existsSync, readFileSync } from "node:fs";
import zlib from "node:zlib";
import { decodeText } from "../../../_internal/text_file.ts";
import {
  type Engine,
  type EngineSession,
  type QueryResult,
  SqlError,
} from "../../../orm/engine/mod.ts";
import { unquote } from "../../../orm/internal.ts";
import { PsqlLexer } from "./_psql_lexer.ts";
import { lineOf, reasonOf, refuseOpenTransaction, ScriptError } from "./_script.ts";

const MAX_INCLUDE_DEPTH = 32;
/** Commands that only change or add to what psql prints, or that guard a dump against its server. */
const WITHOUT_EFFECT =
  /^(?:[aCfHtTxz]|d\w*\+?|l(?:ist)?\+?|conninfo|encoding|pset|timing|(?:un)?restrict)$/;
/** A COPY from a file or stdin: what stands before the source, the source, and the options. */
const COPY_FROM =
  /^(COPY\b(?!\s*\()(?:"[^"]*"|[^'"])*?\bFROM\s+)(?!PROGRAM\b)('(?:[^']|'')+'|[^\s;(]+)(.*)$/is;
const SERVER_VARIABLES = `SELECT current_setting('server_version') AS "SERVER_VERSION_NAME",
  current_setting('server_version_num') AS "SERVER_VERSION_NUM"`;

/** The surroundings of psql: its server, its files and its output. */
export interface PsqlHost {
  readonly engine: Engine;
  readonly user: string;
  readonly database: string;
  /** The variables for `\getenv`. */
  readonly env: Readonly<Record<string, string>>;
  /** Returns the path on this machine of a file that the script `from` names. */
  locate(path: string, from: string): string;
  /** Runs a command of the shell, and returns its output. */
  runShell(command: string): Promise<string>;
  print(line: string): void;
  warn(line: string): void;
}

type TextResult = QueryResult<(string | null)[]>;

/** An `\if`: its current branch runs, a later one may, or none will. */
type Branch = "running" | "waiting" | "done";

function readScript(path: string): string {
  if (!existsSync(path)) throw new Error(`there is no file ${path}`);
  let bytes: Uint8Array = readFileSync(path);
  if (path.endsWith(".gz")) bytes = zlib.gunzipSync(bytes);
  else if (path.endsWith(".zst") && zlib.zstdDecompressSync) bytes = zlib.zstdDecompressSync(bytes);
  else if (/\.(?:xz|zst)$/.test(path)) throw new Error("unpack it, or compress it with gzip");
  const { text } = decodeText(bytes, path);
  // With only CR between its lines, a file's first comment would reach to its end.
  return text.includes("\n") ? text : text.replaceAll("\r", "\n");
}

function booleanOf(word: string): boolean | undefined {
  if (/^(?:t(?:r(?:ue?)?)?|y(?:es?)?|on|1)$/i.test(word)) return true;
  return /^(?:f(?:a(?:l(?:se?)?)?)?|no?|off?|0)$/i.test(word) ? false : undefined;
}

/** One run of psql: its connection and its variables, which included files share. */
class Psql implements AsyncDisposable {
  readonly #host: PsqlHost;
  readonly #variables = new Map([["ON_ERROR_STOP", "1"]]);
  #login: { user: string; database: string };
  #session: EngineSession | undefined;
  #previous = "";

  constructor(host: PsqlHost) {
    this.#host = host;
    this.#login = { user: host.user, database: host.database };
  }

  /** @throws {ScriptError} */
  async runFile(path: string, depth = 0): Promise<void> {
    let lexer: PsqlLexer | undefined;
    try {
      if (depth === 0) await this.#connect([]);
      lexer = new PsqlLexer(readScript(path), this.#variables);
      await this.#runSteps(lexer, path, depth);
      if (depth === 0) await this.#leave(path);
    } catch (error) {
      if (error instanceof ScriptError || (lexer === undefined && depth > 0)) throw error;
      throw new ScriptError(lexer === undefined ? path : `${path}:${lexer.line}`, error);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#session?.close();
  }

  async #runSteps(lexer: PsqlLexer, path: string, depth: number): Promise<void> {
    const branches: Branch[] = [];
    const takeArguments = () => lexer.takeArguments(this.#host.runShell);
    for (let step; (step = lexer.next());) {
      if ("sql" in step) {
        await this.#send(this.#previous = step.sql, lexer, path);
      } else if (/^(?:if|elif|else|endif)$/.test(step.command)) {
        await this.#branch(step.command, branches, lexer, path);
      } else if (step.command === "copy" || step.command === "!") {
        const line = lexer.takeLine();
        if (lexer.isSkipping) continue;
        if (step.command === "!") this.#host.print(await this.#host.runShell(line));
        else await this.#copy(`COPY ${line}`, lexer, path);
      } else if (lexer.isSkipping) {
        await takeArguments();
      } else if (step.command === "q" || step.command === "quit") {
        return;
      } else await this.#command(step.command, await takeArguments(), lexer, path, depth);
    }
    if (branches.length > 0) throw new Error("reached the end without finding closing \\endif");
  }

  async #branch(
    command: string,
    branches: Branch[],
    lexer: PsqlLexer,
    path: string,
  ): Promise<void> {
    const before = command !== "if" ? branches.pop() : lexer.isSkipping ? "done" : "waiting";
    if (before === undefined) throw new Error(`\\${command}: no matching \\if`);
    lexer.isSkipping = before !== "waiting";
    const condition = (await lexer.takeArguments(this.#host.runShell)).join(" ");
    if (before === "waiting" && command !== "endif") {
      const isTaken = command === "else" || booleanOf(condition);
      // psql goes on as if it were false.
      if (isTaken === undefined) {
        this.#host.warn(`${path}:${lexer.line}: "${condition}" is not a Boolean`);
      }
      branches.push(isTaken ? "running" : "waiting");
    } else if (command !== "endif") branches.push("done");
    lexer.isSkipping = branches.some((branch) => branch !== "running");
  }

  async #command(
    command: string,
    args: string[],
    lexer: PsqlLexer,
    path: string,
    depth: number,
  ): Promise<void> {
    const [first = "", ...rest] = args;
    const send = () =>
      this.#send(this.#previous = lexer.takeStatement() || this.#previous, lexer, path);
    switch (command) {
      case "c":
      case "connect":
        await this.#leave(path);
        return await this.#connect(args);
      case "set":
        return this.#assign(first, rest.join(""));
      case "unset":
        return this.#assign(first, null);
      case "getenv":
        return this.#assign(first, this.#host.env[rest[0]!] ?? this.#variables.get(first) ?? null);
      case "echo":
      case "qecho":
      case "warn":
        return this.#host.print((first === "-n" ? rest : args).join(" "));
      case "i":
      case "include":
      case "ir":
      case "include_relative":
        if (depth >= MAX_INCLUDE_DEPTH) throw new Error("files include each other too deeply");
        return await this.runFile(this.#host.locate(first.replace(/;+$/, ""), path), depth + 1);
      case "g":
      case "gx":
        return void await send();
      case "gset":
        return this.#assignRow(await send(), first);
      case "gexec":
        for (const sql of (await send())?.rows.flat() ?? []) {
          if (sql !== null) await this.#query(sql, () => `${path}:${lexer.line}`);
        }
        return;
    }
    if (!WITHOUT_EFFECT.test(command)) throw new Error(`\\${command} is not supported`);
  }

  #assign(name: string, value: string | null): void {
    if (value === null) this.#variables.delete(name);
    else this.#variables.set(name, value);
  }

  #assignRow(result: TextResult | undefined, prefix: string): void {
    if (result === undefined) return;
    const [row, another] = result.rows;
    if (row === undefined || another !== undefined) {
      throw new Error(`${row ? "more than one row" : "no rows"} returned for \\gset`);
    }
    for (const [at, { name }] of result.columns.entries()) this.#assign(prefix + name, row[at]!);
  }

  /** Takes `DATABASE USER`, where `-` keeps the present one, or the `dbname=…` of pg_dumpall. */
  async #connect(args: readonly string[]): Promise<void> {
    const words = args.filter((word) => !word.startsWith("-reuse-previous"))
      .map((word) => unquote(word.replace(/;+$/, "")))
      .map((word) => word === "-" || word === "" ? undefined : word);
    const field = (name: string) => {
      const [, quoted, plain] = new RegExp(`\\b${name}=(?:'((?:[^'\\\\]|\\\\.)*)'|(\\S+))`)
        .exec(words[0]!) ?? [];
      return quoted?.replace(/\\(.)/g, "$1") ?? plain;
    };
    const [database = this.#login.database, user = this.#login.user] = words[0]?.includes("=")
      ? [field("dbname"), field("user")]
      : words;
    await this.#session?.close();
    this.#login = { user, database };
    this.#session = this.#host.engine.session({
      ...this.#login,
      onNotice: ({ severity, message }) => this.#host.print(`${severity}: ${message}`),
    });
    this.#variables.set("DBNAME", database).set("USER", user);
    this.#assignRow(await this.#session.query(SERVER_VARIABLES, [], { raw: true }), "");
  }

  /** psql rolls an open transaction back without a word. */
  async #leave(path: string): Promise<void> {
    await refuseOpenTransaction(this.#session!).catch(({ message }) => {
      this.#host.warn(`${path}: ${message}`);
    });
  }

  async #send(sql: string, lexer: PsqlLexer, path: string): Promise<TextResult | undefined> {
    if (COPY_FROM.test(sql)) return await this.#copy(sql, lexer, path);
    return await this.#query(sql, (error) => `${path}:${lineOf(sql, lexer.line, error)}`);
  }

  /** The engine reads no files, so a file's rows are sent like those that follow in the script. */
  async #copy(sql: string, lexer: PsqlLexer, path: string): Promise<TextResult | undefined> {
    const [, head, source = "", tail] = COPY_FROM.exec(sql) ?? [];
    if (head === undefined) throw new Error("\\copy is supported only from a file or stdin");
    const name = source.replace(/^'|'$/g, "").replaceAll("''", "'");
    const file = /^stdin$/i.test(source) ? path : this.#host.locate(name, path);
    const { data, line } = file === path ? lexer.takeData() : { data: readScript(file), line: 1 };
    const placeOf = ({ fields }: SqlError) => {
      const row = /^COPY .*, line (\d+)/.exec(fields.where ?? "")?.[1];
      return row === undefined ? `${path}:${lexer.line}` : `${file}:${line + Number(row) - 1}`;
    };
    return await this.#query(`${head}stdin${tail}`, placeOf, data);
  }

  /** Returns nothing for an error that the script has chosen to go on after. */
  async #query(
    sql: string,
    placeOf: (error: SqlError) => string,
    copyData?: string,
  ): Promise<TextResult | undefined> {
    try {
      const data = copyData === undefined ? {} : { copyData };
      return await this.#session!.query(sql, [], { raw: true, ...data });
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      const stops = this.#variables.get("ON_ERROR_STOP") ?? "off";
      if (booleanOf(stops) !== false) throw new ScriptError(placeOf(error), error);
      this.#host.warn(`${placeOf(error)}: ${reasonOf(error)}`);
      return undefined;
    }
  }
}

/**
 * Runs a file of SQL, which may be compressed, one statement at a time.
 *
 * @throws {ScriptError} At the first error, with its file and line.
 */
export async function runPsql(host: PsqlHost, path: string): Promise<void> {
  await using psql = new Psql(host);
  await psql.runFile(path);
}
