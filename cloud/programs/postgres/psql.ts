/** The command line of psql. */
import { Input } from "../_io.ts";
import { readOptions } from "../_options.ts";
import { type Process, type Program, streamInput } from "../_process.ts";
import { Failure } from "../errors.ts";
import { ConnectionLost } from "./connection.ts";
import { sendSql } from "./copy.ts";
import { Lines } from "./lexer.ts";
import { LoginError, loginOfOptions, mergeLogins, readDatabase } from "./login.ts";
import { formatMessage } from "./messages.ts";
import { changeSetting } from "./print_settings.ts";
import { runScript } from "./script.ts";
import { Session } from "./session.ts";

const EXIT = { success: 0, failure: 1, badConnection: 2, stoppedScript: 3 } as const;
const NEWEST_VERSION = "18.0";
const CONNECTION_LOST = "server closed the connection unexpectedly\n" +
  "\tThe service may have been stopped or restarted.";

type Options = ReturnType<typeof readOptions<"psql">>;
type Action = readonly [kind: string, value: string];

function configure(session: Session, { given }: Options): void {
  const { printOptions, variables } = session;
  for (const [option, value] of given) {
    const { name = "", text } = /^(?<name>[^=]*)(?:=(?<text>.*))?$/s.exec(value)!.groups!;
    if (option === "set" || option === "variable") {
      if (text === undefined) variables.delete(name);
      else variables.set(name, text);
    } else if (option === "pset") changeSetting(printOptions, name, text);
    else if (option === "csv") printOptions.format = "csv";
    else if (option === "no-align") printOptions.format = "unaligned";
    else if (option === "expanded") printOptions.isExpanded = true;
    else if (option === "tuples-only") printOptions.isTuplesOnly = true;
    else if (option === "field-separator") printOptions.fieldSeparator = value;
    else if (option === "field-separator-zero") printOptions.fieldSeparator = "\0";
    else if (option === "record-separator") printOptions.recordSeparator = value;
    else if (option === "record-separator-zero") printOptions.recordSeparator = "\0";
    else if (option === "output") session.output = session.process.files.open(value);
    else if (option === "quiet") variables.set("QUIET", "on");
    else if (option.startsWith("echo-")) variables.set("ECHO", option.slice("echo-".length));
  }
}

async function logIn(session: Session, options: Options): Promise<void> {
  const operands = [...options.operands];
  const database = options.get("dbname") ?? operands.shift();
  const user = options.get("username") ?? operands.shift();
  for (const extra of operands) {
    await session.process.stderr.write(
      `psql: warning: extra command-line argument "${extra}" ignored\n`,
    );
  }
  const fallback = options.has("list") ? "postgres" : undefined;
  await session.connect(
    mergeLogins(loginOfOptions(options), { user }, readDatabase(database ?? fallback)),
  );
}

async function runFile(session: Session, path: string): Promise<number> {
  const source = path === "-" ? { name: "<stdin>", lines: session.stdin } : {
    name: path.replace(/^(?:\.\/)+/, ""),
    lines: new Lines(streamInput(session.process, path)),
  };
  return await runScript(session, source) ? EXIT.success : EXIT.stoppedScript;
}

/** The text of `-c` is a backslash command, or SQL for the server as it is. */
async function runArgument(session: Session, text: string): Promise<number> {
  if (session.variables.get("ECHO") === "all" && text[0] !== "\\") {
    await session.process.stdout.write(`${text}\n`);
  }
  const hasSucceeded = text[0] === "\\"
    ? await runScript(session, { lines: new Lines(Input.of(text)) }, { isArgument: true })
    : await sendSql(session, { sql: text, lines: [] });
  return hasSucceeded ? EXIT.success : EXIT.failure;
}

async function runActions(
  session: Session,
  actions: readonly Action[],
  isAtomic: boolean,
): Promise<number> {
  const silently = async (sql: string) => {
    const error = await session.connection.query(sql);
    if (error) await session.report("server error", formatMessage(error));
    return error === undefined;
  };
  if (isAtomic) await silently("BEGIN");
  let status: number = EXIT.success;
  const isStopped = () => status !== EXIT.success && session.isOn("ON_ERROR_STOP");
  for (const [kind, value] of actions) {
    try {
      status = await (kind === "file" ? runFile(session, value) : runArgument(session, value));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      await session.process.stderr.write(`psql: error: ${error.message}\n`);
      status = EXIT.failure;
    }
    if (isStopped()) break;
  }
  if (!isAtomic || await silently(isStopped() ? "ROLLBACK" : "COMMIT")) return status;
  return session.isOn("ON_ERROR_STOP") ? EXIT.stoppedScript : status;
}

async function runInput(session: Session, { stdin, stdout, terminal }: Process): Promise<number> {
  const isInteractive = stdin.isTerminal && stdout.isTerminal;
  const version = session.variables.get("VERSION_NAME");
  if (isInteractive) await session.inform(`psql (${version})\nType \\? for help.\n`);

  // A request fails only if the program is being ended.
  const cancel = () => void session.cancel().catch(() => {});
  using _interrupts = isInteractive ? terminal?.onInterrupt(cancel) : undefined;
  return await runScript(session, session.source, { isInteractive })
    ? EXIT.success
    : EXIT.stoppedScript;
}

/** An image's client has the version of its server. */
export async function versionOf(process: Process): Promise<string> {
  const env = process.guest.isMachine ? process.env : {};
  const user = env.PGUSER ?? process.env.POSTGRES_USER ?? "postgres";
  await using session = new Session({ ...process, env });
  try {
    await session.connect({ user, dbname: "postgres" });
    return session.variables.get("VERSION_NAME")!;
  } catch (error) {
    if (error instanceof LoginError) return NEWEST_VERSION;
    throw error;
  }
}

export const psql: Program = async (process) => {
  const options = readOptions("psql", process);
  if (options.has("version")) {
    return await process.stdout.write(`psql (PostgreSQL) ${await versionOf(process)}\n`);
  }

  await using session = new Session(process);
  configure(session, options);
  try {
    await logIn(session, options);
  } catch (error) {
    throw error instanceof LoginError
      ? new Failure(`error: ${error.message}`, EXIT.badConnection)
      : error;
  }

  const actions: Action[] = options.given.filter(([option]) =>
    option === "command" || option === "file"
  );
  const isAtomic = options.has("single-transaction");
  try {
    if (options.has("list")) return await runArgument(session, "\\l");
    if (actions.length === 0 && !isAtomic) return await runInput(session, process);
    return await runActions(session, actions.length > 0 ? actions : [["file", "-"]], isAtomic);
  } catch (error) {
    if (error instanceof LoginError) {
      await session.report("error", `\\connect: ${error.message}`);
      return session.source.lines.number === 0 ? EXIT.failure : EXIT.badConnection;
    }
    if (!(error instanceof ConnectionLost)) throw error;
    await session.report("server error", `${error.message}${CONNECTION_LOST}`);
    await session.report("error", "the session has been cut off");
    return EXIT.badConnection;
  }
};
