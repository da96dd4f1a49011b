/** Runs psql's input: statements, commands, branches and included files. */
import { decode } from "../_text.ts";
import { Failure, Interrupted, Unsupported } from "../errors.ts";
import { runCommand } from "./commands.ts";
import { copy, sendSql } from "./copy.ts";
import { Lines, PsqlLexer, type Step } from "./lexer.ts";
import { LoginError } from "./login.ts";
import { booleanOf, type Session, type Source } from "./session.ts";

const MAX_INCLUDE_DEPTH = 32;
const TRANSACTION_MARKS: Readonly<Record<string, string>> = { T: "*", E: "!" };

/** An `\if`: its current branch runs, a later one may, or none will. */
type Branch = "running" | "waiting" | "done";

export interface ScriptOptions {
  /** Whether a person types it, who gets a prompt and can go on after any error. */
  readonly isInteractive?: boolean;
  /** Whether it is the command of `-c`, which reads data from standard input and fails with any error. */
  readonly isArgument?: boolean;
  readonly depth?: number;
}

class Script {
  readonly #session: Session;
  readonly #options: ScriptOptions;
  readonly #lexer: PsqlLexer;
  readonly #branches: Branch[] = [];

  constructor(session: Session, lines: Lines, options: ScriptOptions) {
    this.#session = session;
    this.#options = options;
    const { variables, process: { stdout } } = session;
    this.#lexer = new PsqlLexer(lines, {
      variables,
      capture: async (command) => decode(await session.capture(command)).replace(/\r?\n$/, ""),
      prompt: async (mark) => {
        if (!options.isInteractive) return;
        await stdout.write(this.#prompt(mark));
        session.isCancelled = false;
      },
      echo: (line) =>
        stdout.write(variables.get("ECHO") === "all" && !options.isInteractive ? line : ""),
    });
  }

  /** Returns `false` if an error has stopped it. */
  async run(): Promise<boolean> {
    const { isInteractive, isArgument } = this.#options;
    const stops = () => isArgument || !isInteractive && this.#session.isOn("ON_ERROR_STOP");
    for (let step; (step = await this.#lexer.next());) {
      const isQuit = "command" in step && /^q(?:uit)?$/.test(step.command);
      if (isQuit && !this.#lexer.isSkipping) return true;
      if (!await this.#attempt(step) && stops()) return false;
      if (this.#session.isCancelled) return false;
    }
    if (this.#branches.length === 0) return true;
    await this.#session.report("error", "reached EOF without finding closing \\endif(s)");
    return !stops();
  }

  #prompt(mark: string): string {
    const { target, status, parameters } = this.#session.connection;
    const end = parameters.get("is_superuser") === "on" ? "#" : ">";
    return `${target.login.dbname}${mark}${TRANSACTION_MARKS[status] ?? ""}${end} `;
  }

  async #attempt(step: Step): Promise<boolean> {
    const session = this.#session;
    try {
      if ("command" in step) return await this.#command(step.command);
      session.previous = step;
      return await sendSql(session, step);
    } catch (error) {
      const isTyped = this.#options.isInteractive &&
        (error instanceof Unsupported || error instanceof LoginError);
      if (!(error instanceof Failure || isTyped)) throw error;
      await session.report("error", error.message);
      if ("command" in step) this.#lexer.takeLine();
      return false;
    }
  }

  async #command(name: string): Promise<boolean> {
    const session = this.#session;
    const lexer = this.#lexer;
    if (/^(?:if|elif|else|endif)$/.test(name)) return await this.#branch(name);
    if (name === "copy" || name === "!") {
      const line = lexer.takeLine();
      if (lexer.isSkipping) return true;
      if (name === "copy") return await copy(session, { sql: `COPY ${line}`, lines: [] });
      await session.runShell(line);
      return true;
    }

    const args = await lexer.takeArguments();
    if (lexer.isSkipping) return true;
    if (/^(?:i|include|ir|include_relative)$/.test(name)) return await this.#include(name, args[0]);
    return await runCommand({ session, name, args, lexer });
  }

  async #include(command: string, path: string | undefined): Promise<boolean> {
    const session = this.#session;
    const { depth = 0 } = this.#options;
    if (path === undefined) throw new Failure(`\\${command}: missing required argument`);
    if (depth >= MAX_INCLUDE_DEPTH) throw new Failure("files include each other too deeply");
    const { name, input } = session.host.open(
      path.replace(/;+$/, ""),
      session,
      command.includes("r"),
    );
    return await runScript(session, { name, lines: new Lines(input) }, { depth: depth + 1 });
  }

  async #branch(command: string): Promise<boolean> {
    const lexer = this.#lexer;
    const branches = this.#branches;
    const before = command !== "if" ? branches.pop() : lexer.isSkipping ? "done" : "waiting";
    if (before === undefined) throw new Failure(`\\${command}: no matching \\if`);
    lexer.isSkipping = before !== "waiting";
    const condition = (await lexer.takeArguments()).join(" ");
    if (before === "waiting" && command !== "endif") {
      const isTaken = command === "else" || booleanOf(condition);
      if (isTaken === undefined) {
        const problem =
          `unrecognized value "${condition}" for "\\${command} expression": Boolean expected`;
        await this.#session.report("harmless error", problem);
      }
      branches.push(isTaken ? "running" : "waiting");
    } else if (command !== "endif") branches.push("done");
    lexer.isSkipping = branches.some((branch) => branch !== "running");
    return true;
  }
}

/** After Ctrl-C, what was typed is forgotten, and the session goes on with its transaction. */
async function converse(
  session: Session,
  source: Source,
  options: ScriptOptions,
): Promise<boolean> {
  for (;;) {
    try {
      const hasSucceeded = await new Script(session, source.lines, options).run();
      if (!session.isCancelled) return hasSucceeded;
    } catch (error) {
      if (!(error instanceof Interrupted)) throw error;
      await session.process.stdout.write("\n");
    }
    session.source = source;
  }
}

/**
 * Runs a script, and returns `false` if an error has stopped it. After a throw, the session's source
 * is still the place of that.
 *
 * @throws {LoginError} If `\connect` fails.
 * @throws {ConnectionLost}
 */
export async function runScript(
  session: Session,
  source: Source,
  options: ScriptOptions = {},
): Promise<boolean> {
  const outer = session.source;
  if (!options.isArgument) session.source = source;
  const hasSucceeded = options.isInteractive
    ? await converse(session, source, options)
    : await new Script(session, source.lines, options).run();
  session.source = outer;
  return hasSucceeded;
}
