/** psql's backslash commands, except those that decide what is read next. */
import { unquote } from "../../../orm/internal.ts";
import { Failure, Unsupported } from "../errors.ts";
import type { Result } from "./connection.ts";
import { sendSql } from "./copy.ts";
import { describe } from "./describe.ts";
import type { PsqlLexer, Statement } from "./lexer.ts";
import { isConnectionString, mergeLogins, readDatabase } from "./login.ts";
import { changeSetting } from "./print_settings.ts";
import { booleanOf, type Session } from "./session.ts";

/** The commands that only change or add to what psql prints. */
const ONLY_PRINTING = /^(?:[aCfHtTxz]|d\w*\+?|l(?:ist)?\+?|conninfo|encoding|pset|timing)$/;
/** The other commands that the real psql has. */
const NOT_SUPPORTED =
  /^(?:[hHeEpsTwz]|e[fv]|s[fv]\+?|lo_\w+|bind\w*|copyright|crosstabview|edit|errverbose|gdesc|help|parse|password|print|prompt|watch|write|\w*pipeline)$/;
const HELP = `  \\q  quit             \\c [DBNAME [USER]]  connect     \\i FILE  run a file
  \\l  list databases   \\dt \\dv \\di \\ds \\dn \\du \\df \\dx  list objects
  \\d NAME  describe    \\x  expanded output  \\copy, \\set, \\echo, \\gexec, \\timing`;

interface Call {
  readonly session: Session;
  readonly name: string;
  readonly args: readonly string[];
  readonly lexer: PsqlLexer;
}

/** Returns `false` if it has failed and has said why. It may also throw a {@linkcode Failure}. */
type Command = (call: Call) => unknown;

function required({ name, args }: Call, at = 0): string {
  if (args[at] === undefined) throw new Failure(`\\${name}: missing required argument`);
  return args[at];
}

function placeOf({ connection: { target: { host, isSocket, login } } }: Session): string {
  return `${isSocket ? "via socket in" : "on host"} "${host}" at port "${login.port}"`;
}

/** Takes `DATABASE USER HOST PORT`, where `-` keeps the present one, or a connection string. */
const connect: Command = async ({ session, args }) => {
  const [database, user, host, port] = args.filter((word) => !word.startsWith("-reuse-previous"))
    .map((word) => unquote(word.replace(/;+$/, "")))
    .map((word) => word === "-" ? undefined : word);
  const reuses = args.includes("-reuse-previous=on") || !isConnectionString(database ?? "");
  const { target } = session.connection;
  const before = placeOf(session);

  await session.connect(
    mergeLogins(reuses ? target.login : {}, readDatabase(database), { user, host, port }),
  );
  const { login } = session.connection.target;
  const place = placeOf(session) === before ? "" : ` ${placeOf(session)}`;
  await session.inform(
    `Switched to database "${login.dbname}" with the user "${login.user}"${place}.`,
  );
};

const echo: Command = ({ session, name, args }) => {
  const output = { warn: session.process.stderr, qecho: session.output }[name] ??
    session.process.stdout;
  return output.write(args[0] === "-n" ? args.slice(1).join(" ") : `${args.join(" ")}\n`);
};

function takeStatement({ session, lexer }: Call): Statement {
  const statement = lexer.takeStatement();
  if (statement.sql !== "") session.previous = statement;
  return session.previous;
}

/** `\g` and `\gx`, with settings in parentheses and a file for this one result. */
const go: Command = async (call) => {
  const { session, name, args } = call;
  const { output, printOptions } = session;
  const { settings = "", path = "" } = /^(?:\((?<settings>.*)\)\s*)?(?<path>.*)$/s.exec(
    args.join(" "),
  )!.groups!;
  const statement = takeStatement(call);
  try {
    session.printOptions = { ...printOptions, ...name === "gx" && { isExpanded: true } };
    for (
      const [setting = "", value] of settings.match(/\S+/g)?.map((pair) => pair.split("=")) ?? []
    ) {
      changeSetting(session.printOptions, setting, value);
    }
    if (path !== "") redirect(session, path);
    return await sendSql(session, statement);
  } finally {
    Object.assign(session, { output, printOptions });
  }
};

function redirect(session: Session, path: string | undefined): void {
  if (path?.startsWith("|")) throw new Unsupported("a pipe as psql's output");
  session.output = path === undefined ? session.process.stdout : session.process.files.open(path);
}

/** Sends the statement so far, and passes its rows on instead of printing them. */
async function withRows(call: Call, use: (result: Result) => unknown): Promise<unknown> {
  const results: Result[] = [];
  const receiver = { result: (result: Result) => void results.push(result) };
  if (!await sendSql(call.session, takeStatement(call), receiver)) return false;
  return results.length === 0 || await use(results.at(-1)!);
}

const assignRow: Command = (call) =>
  withRows(call, ({ columns = [], rows: [row, another] }) => {
    if (row === undefined || another !== undefined) {
      throw new Failure(`${row ? "more than one row" : "no rows"} returned for \\gset`);
    }
    for (const [at, { name }] of columns.entries()) {
      const variable = (call.args[0] ?? "") + name;
      if (row[at] === null) call.session.variables.delete(variable);
      else call.session.variables.set(variable, row[at]!);
    }
  });

const executeRows: Command = (call) =>
  withRows(call, async ({ rows }) => {
    const { session } = call;
    let hasSucceeded = true;
    for (const sql of rows.flat()) {
      if (sql === null) continue;
      if (session.variables.get("ECHO") === "all") await session.process.stdout.write(`${sql}\n`);
      hasSucceeded = await sendSql(session, { sql, lines: [] }) && hasSucceeded;
      if (!hasSucceeded && session.isOn("ON_ERROR_STOP")) break;
    }
    return hasSucceeded;
  });

async function pset(session: Session, name: string, value: string | undefined): Promise<void> {
  const sentence = changeSetting(session.printOptions, name, value);
  if (sentence !== undefined) await session.inform(sentence);
}

const COMMANDS: Readonly<Record<string, Command>> = {
  c: connect,
  connect,
  echo,
  qecho: echo,
  warn: echo,
  g: go,
  gx: go,
  gset: assignRow,
  gexec: executeRows,
  // These guard a dump against the server that made it.
  restrict() {},
  unrestrict() {},
  "?": ({ session }) => session.process.stdout.write(`${HELP}\n`),
  a: ({ session }) =>
    pset(session, "format", session.printOptions.format === "aligned" ? "unaligned" : "aligned"),
  C: ({ session, args }) => pset(session, "title", args[0]),
  f: ({ session, args }) => pset(session, "fieldsep", args[0]),
  t: ({ session, args }) => pset(session, "tuples_only", args[0]),
  x: ({ session, args }) => pset(session, "expanded", args[0]),
  pset: ({ session, args: [name = "", value] }) => pset(session, name, value),
  o: ({ session, args }) => redirect(session, args[0]),
  out: ({ session, args }) => redirect(session, args[0]),
  unset: (call) => void call.session.variables.delete(required(call)),
  set({ session: { variables, process }, args: [name, ...value] }) {
    if (name !== undefined) return variables.set(name, value.join(""));
    return process.stdout.write(
      [...variables].sort().map(([name, value]) => `${name} = '${value}'\n`).join(""),
    );
  },
  getenv(call) {
    const value = call.session.process.env[required(call, 1)];
    if (value !== undefined) call.session.variables.set(required(call), value);
  },
  setenv(call) {
    const { process } = call.session;
    call.session.process = {
      ...process,
      env: { ...process.env, [required(call)]: call.args[1] ?? "" },
    };
  },
  cd({ session, args: [path = "/"] }) {
    const { files } = session.process;
    if (!files.stat(path)?.isDirectory) {
      throw new Failure(`\\cd: could not change directory to "${path}": No such file or directory`);
    }
    session.process = { ...session.process, files: files.from(path) };
  },
  r({ session, lexer }) {
    lexer.takeStatement();
    return session.inform("Discarded the statement typed so far.");
  },
  timing({ session, args: [value] }) {
    session.isTiming = value === undefined ? !session.isTiming : booleanOf(value) === true;
    return session.inform(`Timing is ${session.isTiming ? "on" : "off"}.`);
  },
  encoding({ session, args: [name] }) {
    if (name === undefined) return session.process.stdout.write("UTF8\n");
    // SQL_ASCII converts nothing. Dumps choose it before they connect to a database such as `my-app`.
    if (!/^(?:utf-?8|sql_ascii)$/i.test(name)) throw new Unsupported(`\\encoding ${name}`);
  },
  conninfo({ session }) {
    const { dbname, user } = session.connection.target.login;
    const sentence = `This session uses database "${dbname}" with the user "${user}" ${
      placeOf(session)
    }.\n`;
    return session.process.stdout.write(sentence);
  },
};

/**
 * Runs a command, and returns whether it has succeeded.
 *
 * @throws {Failure}
 */
export async function runCommand(call: Call): Promise<boolean> {
  const { session, name, args } = call;
  if (session.host.isSilent && ONLY_PRINTING.test(name)) return true;
  if (Object.hasOwn(COMMANDS, name)) return await COMMANDS[name]!(call) !== false;
  if (/^(?:d|l(?:ist)?\+?$)/.test(name)) {
    return await describe(session, name, args[0]?.replace(/;+$/, ""));
  }
  throw NOT_SUPPORTED.test(name)
    ? new Unsupported(`\\${name}`)
    : new Failure(`invalid command \\${name}`);
}
