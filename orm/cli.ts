/**
 * The command line of `orm`: migrations, a SQL shell, models out of a database.
 *
 * @module
 */
import process from "node:process";
import { createInterface } from "node:readline";
import { join, resolve, toFileUrl } from "@std/path";
import {
  didYouMean,
  readArguments,
  readNumber,
  readPort,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
import { commandName } from "../_internal/cli/command_name.ts";
import { formatTextLog } from "../_internal/log.ts";
import { startOnFreePort } from "../_internal/net/free_port.ts";
import { homeFolder, isWindows, onStopSignal } from "../_internal/platform.ts";
import { decodeText, Utf8Stream } from "../_internal/text_file.ts";
import { printable } from "./_box.ts";
import { inputLines } from "./_input_lines.ts";
import { TypeAhead } from "./_type_ahead.ts";
import type { EngineOptions, EngineServerOptions } from "./engine/mod.ts";
import {
  adoptDatabase,
  checkSchema,
  type Database,
  DatabaseError,
  generateMigration,
  introspect,
  migrateDown,
  migrateUp,
  migrationStatus,
  modelSource,
  open,
  pushSchema,
  Shell,
  TABLE,
  type TableBase,
  writeMigration,
} from "./mod.ts";
import type { ValueKind } from "./dialect.ts";
import { noMigrations, scanMigrations } from "./migrations/migration_files.ts";

const USAGE = `Migrate a database, talk to it, write models from it.

Usage: ${commandName("orm")} <command> [options]
       ${commandName("orm", "sql")} [serve] [PATH] [options]

Commands:
  shell URL                    statements on stdin, or at a prompt
  sql [PATH]                   the shell of the built-in PostgreSQL engine, on a
                               database in the folder PATH or in memory
  sql serve [PATH]             serve that database to PostgreSQL clients
  sql repair PATH              save what can be read of a damaged folder
  introspect URL               models of the tables that are there, on stdout
  migrate generate TITLE       write the next migration: what the models have
                               and the migrations so far do not make
  migrate up|down|status|check go forward or back; say where the database stands;
                               fail unless it has what the models say
  migrate adopt [TITLE]        take a database that is there under migrations:
                               write a baseline, or note those that are there
                               as applied
  migrate push                 bring a development database straight to what
                               the models say, without migrations

URL is sqlite:PATH, sqlite::memory: or postgres://USER:PASSWORD@HOST/DATABASE.

Options:
  --database URL     the database of migrate; for generate a PostgreSQL one,
                     where a schema is made and rolled back (without it:
                     migrations for SQLite)
  --models FILE      the module that exports the tables, for generate, check
                     and push
  --dir FOLDER       where migrations are kept (default: migrations)
  --rename OLD=NEW   with generate: a table, or TABLE.OLD=NEW for a column;
                     SCHEMA.OLD=SCHEMA.NEW in another schema; may be repeated
  --was COLUMN=KIND  with generate: the kind that TABLE.COLUMN has held so far,
                     where SQLite's table does not record it; may be repeated
  --schema NAME      with introspect and adopt: a further schema of PostgreSQL;
                     may be repeated
  --steps N          how many (default: all up, one down)
  --allow-loss       allow whatever loses data
  --allow-loss-of X  allow this loss alone, in the words in which it is named
                     ("column users.age"); may be repeated
  --dry-run          run everything, then roll back
  --resume           continue a migration that is dirty: it runs without a
                     transaction, and stopped partway
  --json, --csv      with sql: print only rows, in this format
  --folder FOLDER    with sql and sql serve: let foreign tables and COPY read the
                     files under it; may be repeated
  --locale NAME      with sql and sql serve: the order of text, such as
                     en_US.UTF-8 (default: C)
  --max-query-bytes N, --max-database-bytes N
                     with sql and sql serve: the memory of one statement and of
                     one database (default: 12.5 % and 70 % of the heap)
  --help, --version

Options of sql serve:
  --port N           the port (default: 5432, or the next free one)
  --host ADDRESS     the address to listen on (default: 127.0.0.1)
  --password TEXT    the password of postgres (default: $POSTGRES_PASSWORD, or a
                     random one)
  --socket-dir DIR   also listen on a Unix socket in this folder
  --tls-cert FILE, --tls-key FILE
                     require TLS, with this certificate and its key
  --tls-ca FILE      the authority of clients' certificates
  --hba FILE         who may log in and how, as in pg_hba.conf

A migration is a file NUMBER_TITLE.up.sql; NUMBER_TITLE.down.sql, if there is
one, reverts it. Migrations run in the order of their numbers.

A migration whose first line is "-- no transaction" runs a statement at a time,
each by itself: for what a transaction refuses, CREATE INDEX CONCURRENTLY for one.

The shell keeps what was typed in ~/.groundwork_sql_history.

Permissions: --allow-read --allow-write for the database and the folder,
--allow-net for a server, --allow-env for its settings and the home folder;
--models runs that module with them.
`;

function openDatabase(url: string | undefined, create = false): Database {
  if (url === undefined || !/^(?:sqlite:.|postgres(?:ql)?:\/\/)/s.test(url)) {
    throw new UsageError("Give the database as sqlite:PATH or postgres://…");
  }
  return open(url, url.startsWith("sqlite:") && !create ? { create } : {});
}

/** Opens a database that is only looked at: a file that is not there is empty, and is not made. */
function lookAt(url: string | undefined, mustExist: boolean): Database {
  try {
    return openDatabase(url);
  } catch (error) {
    const isMissing = error instanceof DatabaseError &&
      /there is no such file$/.test(error.message);
    if (!isMissing || mustExist) throw error;
    return open("sqlite::memory:");
  }
}

async function readModels(path: string | undefined): Promise<TableBase[]> {
  if (path === undefined) throw new UsageError("Give the module of the models with --models");
  const module: Record<string, unknown> = await import(toFileUrl(resolve(path)).href);
  const tables = Object.values(module).filter((content): content is TableBase =>
    typeof content === "object" && content !== null && TABLE in content
  );
  if (tables.length === 0) throw new UsageError(`${path} exports no table`);
  return tables;
}

function readRenames(words: readonly string[]) {
  const tables: Record<string, string> = {};
  const columns: Record<string, string> = {};
  for (const word of words) {
    const [old, name, ...rest] = word.split("=");
    if (!old || !name || rest.length > 0) {
      throw new UsageError(`--rename takes OLD=NEW, not ${word}`);
    }
    (old.includes(".") && !name.includes(".") ? columns : tables)[old] = name;
  }
  return { tables, columns };
}

function readKinds(words: readonly string[]): Record<string, ValueKind> {
  return Object.fromEntries(words.map((word) => {
    const [, column, kind] = /^(.+\..+)=(.+)$/.exec(word) ?? [];
    if (column === undefined) throw new UsageError(`--was takes TABLE.COLUMN=KIND, not ${word}`);
    return [column, kind as ValueKind];
  }));
}

const SERVER_OPTIONS = [
  "port",
  "host",
  "password",
  "socket-dir",
  "tls-cert",
  "tls-key",
  "tls-ca",
  "hba",
] as const;
const ENGINE_LIMITS = ["max-query-bytes", "max-database-bytes"] as const;
const NAMES = {
  text: ["database", "models", "dir", "steps", "locale", ...ENGINE_LIMITS, ...SERVER_OPTIONS],
  flags: ["json", "csv", "allow-loss", "dry-run", "resume"],
  lists: ["rename", "was", "schema", "allow-loss-of", "folder"],
} as const;

type Given = Exclude<
  ReturnType<
    typeof readArguments<
      typeof NAMES.text[number],
      typeof NAMES.flags[number],
      typeof NAMES.lists[number]
    >
  >,
  string
>;

const LOSSES = ["allow-loss", "allow-loss-of"];
/** The options of each verb, beside --database, --models and --dir. */
const VERBS: Readonly<Record<string, readonly string[]>> = {
  generate: ["rename", "was"],
  up: ["steps", "dry-run", "resume", ...LOSSES],
  down: ["steps", "dry-run", "resume", ...LOSSES],
  status: [],
  check: [],
  adopt: ["schema"],
  push: ["dry-run", ...LOSSES],
};

/** Refuses options that the command does not take: one that protects must not be passed over. */
function refuseOthers(
  { text, flags, lists }: Given,
  command: string,
  own: readonly string[],
): void {
  const given = [
    ...Object.entries(text).filter(([, value]) => value !== undefined),
    ...Object.entries(flags).filter(([, value]) => value),
    ...Object.entries(lists).filter(([, value]) => value.length > 0),
  ].map(([name]) => name);
  const other = given.find((name) => !own.includes(name));
  if (other !== undefined) throw new UsageError(`${command} does not take --${other}`);
}

async function migrate(words: readonly string[], given: Given): Promise<number> {
  const [verb, title, ...rest] = words;
  if (verb === undefined || !Object.hasOwn(VERBS, verb)) {
    throw new UsageError(`migrate takes ${Object.keys(VERBS).join(", ")}`);
  }
  const isTitled = verb === "generate" || verb === "adopt";
  if (rest.length > 0 || (title !== undefined && !isTitled)) throw new UsageError("Too many words");
  refuseOthers(given, `migrate ${verb}`, ["database", "models", "dir", ...VERBS[verb]!]);
  const { text, flags, lists } = given;
  if (isTitled && !/^\w+$/.test(title ?? (verb === "adopt" ? "baseline" : ""))) {
    throw new UsageError("Give a title made of letters, digits and _");
  }
  const folder = text.dir ?? "migrations";
  const { migrations, misnamed, entries } = await scanMigrations(folder);
  for (const file of misnamed) {
    console.error(`orm: skipped ${folder}/${file}: a migration needs a file named NAME.up.sql`);
  }
  if (verb === "generate") {
    const tables = await readModels(text.models);
    const renames = { ...readRenames(lists.rename), kinds: readKinds(lists.was) };
    await using server = /^postgres/.test(text.database ?? "")
      ? openDatabase(text.database)
      : undefined;
    const made = await generateMigration(migrations, tables, title!, renames, server);
    if (made === undefined) {
      console.log("Nothing to do: the migrations make what the models say.");
      return 0;
    }
    await writeMigration(folder, made);
    console.log(
      `Wrote ${folder}/${made.name}.up.sql and .down.sql: read them before you apply them.`,
    );
    return 0;
  }
  const steps = readNumber("steps", text.steps, 1, Number.MAX_SAFE_INTEGER);
  const options = {
    allowLoss: flags["allow-loss"] || lists["allow-loss-of"],
    dryRun: flags["dry-run"],
  };
  const isWrongFolder = migrations.length === 0 && entries?.length !== 0;
  if (isWrongFolder && text.database !== undefined) {
    const error = noMigrations(folder, entries);
    // Success would let a deployment go on without its schema. The other commands are also used
    // before the first migration is written.
    if (verb === "up" || (verb === "check" && text.models === undefined)) throw error;
    if (verb === "status" || verb === "down") console.error(`orm: ${error.message}`);
  }
  const writes = (verb === "up" || verb === "push") && !options.dryRun;
  await using db = writes
    ? openDatabase(text.database, true)
    : lookAt(text.database, verb === "adopt");
  if (verb === "adopt") {
    const adopted = await adoptDatabase(db, migrations, title, { schemas: lists.schema });
    if (migrations.length === 0) await writeMigration(folder, adopted[0]!);
    for (const { name } of adopted) console.log(`adopted ${name}`);
    return 0;
  }
  if (verb === "push") {
    const statements = await pushSchema(db, await readModels(text.models), options);
    for (const statement of statements) console.log(`${statement};`);
    if (statements.length === 0) console.log("Nothing to do.");
    return 0;
  }
  if (verb === "up" || verb === "down") {
    const run = verb === "up" ? migrateUp : migrateDown;
    const done = await run(db, migrations, {
      ...options,
      resume: flags.resume,
      ...(steps === undefined ? {} : { steps }),
    });
    const what = verb === "up" ? "applied" : "took back";
    for (const name of done) console.log(`${options.dryRun ? "would have " : ""}${what} ${name}`);
    if (done.length === 0) console.log("Nothing to do.");
    return 0;
  }
  const list = await migrationStatus(db, migrations);
  if (verb === "status") {
    for (const { name, state } of list) console.log(`${state.padEnd(8)} ${name}`);
    return 0;
  }
  const behind = list.filter(({ state }) => state !== "applied");
  for (const { name, state } of behind) console.error(`orm: migration ${name} is ${state}`);
  const { statements } = text.models === undefined
    ? { statements: [] }
    : await checkSchema(db, await readModels(text.models));
  for (const statement of statements) console.error(`orm: the database lacks ${statement}`);
  if (behind.length + statements.length > 0) return 1;
  console.log("The database is as the migrations and the models say.");
  return 0;
}

const HISTORY_LINES = 1_000;

/** Where the shell keeps what was typed; undefined where there is no home folder. */
function historyFile(): string | undefined {
  const home = homeFolder();
  return home === undefined ? undefined : join(home, ".groundwork_sql_history");
}

function readHistory(file: string | undefined): string[] {
  try {
    return file === undefined ? [] : Deno.readTextFileSync(file).trimEnd().split("\n").reverse();
  } catch {
    // A first run, or a folder that is not to be read: then there is none.
    return [];
  }
}

interface Conversation extends Pick<Shell, "finish" | "forget" | "pending"> {
  /** `ahead` is the input that has arrived after `text`. */
  feed(text: string, ahead?: string): ReturnType<Shell["feed"]>;
  /** Cancels the statement that is running. */
  cancel?(): void;
  /** Decodes input if the session has chosen an encoding other than UTF-8. */
  decode?(lines: Uint8Array): string | undefined;
}

/** The shell at a terminal, with history and editing. */
async function talk(session: Conversation, prompt: string, continuation: string): Promise<number> {
  const file = historyFile();
  using input = new TypeAhead(process.stdin, () => session.cancel?.());
  const lines = createInterface({
    input,
    output: process.stdout,
    terminal: true,
    history: readHistory(file),
    historySize: HISTORY_LINES,
    removeHistoryDuplicates: true,
  });
  let history: string[] = [];
  lines.on("history", (now: string[]) => history = [...now]);
  lines.on("line", () => input.hold());
  const ask = () => {
    lines.setPrompt(session.pending ? continuation : prompt);
    lines.prompt();
  };
  lines.on("SIGINT", () => {
    session.forget();
    // Takes away what stands before and after the cursor.
    lines.write(null, { ctrl: true, name: "u" });
    lines.write(null, { ctrl: true, name: "k" });
    console.log("^C");
    ask();
  });
  try {
    ask();
    for await (const line of lines) {
      const { output, left } = await session.feed(`${line}\n`, input.waiting);
      if (output !== "") console.log(output.trimEnd());
      if (left) break;
      ask();
      input.release();
    }
    return 0;
  } finally {
    lines.close();
    if (file !== undefined && history.length > 0) {
      // What was typed may hold secrets.
      const kept = history.slice(0, HISTORY_LINES).reverse().join("\n");
      Deno.writeTextFileSync(file, `${kept}\n`, { mode: 0o600 });
      if (!isWindows()) Deno.chmodSync(file, 0o600);
    }
  }
}

async function shell(url: string | undefined): Promise<number> {
  await using db = openDatabase(url, true);
  await using session = new Shell(db);
  if (!Deno.stdin.isTerminal()) return await runInput(session);
  console.log("\\? for help, \\q to leave");
  return await talk(session, "sql> ", "...> ");
}

async function runInput(session: Conversation): Promise<number> {
  let failed = 0;
  const print = (result: { output: string; failed: number }) => {
    if (result.output !== "") console.log(result.output.trimEnd());
    failed += result.failed;
  };
  const bytes = Deno.stdin.readable.pipeThrough(new Utf8Stream());
  for await (const [lines, ahead] of inputLines(bytes, (raw) => session.decode?.(raw))) {
    const result = await session.feed(lines, ahead);
    print(result);
    if (result.left) return failed === 0 ? 0 : 1;
  }
  print(await session.finish());
  return failed === 0 ? 0 : 1;
}

function engineOptions({ text, lists }: Given): EngineOptions {
  const [maxQueryBytes, maxDatabaseBytes] = ENGINE_LIMITS.map((name) =>
    readNumber(name, text[name], 1, Number.MAX_SAFE_INTEGER)
  );
  return {
    readableFolders: lists.folder,
    log: (entry) => console.error(`orm: ${formatTextLog(entry)}`),
    ...text.locale !== undefined && { locale: text.locale },
    ...maxQueryBytes && { maxQueryBytes },
    ...maxDatabaseBytes && { maxDatabaseBytes },
  };
}

function serverOptions(text: Given["text"]): Partial<EngineServerOptions> {
  const read = (path: string) => decodeText(Deno.readFileSync(path), path).text;
  const {
    host,
    hba,
    "socket-dir": socketDirectory,
    "tls-cert": cert,
    "tls-key": key,
    "tls-ca": ca,
  } = text;
  const password = text.password ?? Deno.env.get("POSTGRES_PASSWORD");
  if ((cert || key || ca) && !(cert && key)) {
    throw new UsageError("TLS needs both --tls-cert and --tls-key");
  }
  return {
    ...host && { hostname: host },
    ...password !== undefined && { password },
    ...socketDirectory && { socketDirectory },
    ...hba && { hba: read(hba) },
    ...cert && { tls: { cert: read(cert), key: read(key!), ...ca && { ca: read(ca) } } },
    log: ({ address, message }) => console.error(printable(`orm: ${address}: ${message}`)),
  };
}

async function serveEngine(path: string | undefined, given: Given): Promise<number> {
  const { text } = given;
  const options = serverOptions(text);
  const port = readPort("port", text.port);
  const { Engine, EngineServer } = await import("./engine/mod.ts");
  await using engine = await Engine.open(path, engineOptions(given));
  const start = (port: number) => EngineServer.start({ ...options, engine, port });
  await using server = await (port !== undefined ? start(port) : startOnFreePort(5432, start, {
    onTaken: (taken) => console.error(`orm: port ${taken} is taken; trying the next`),
  }));
  const stopped = Promise.withResolvers();
  using _signals = onStopSignal(stopped.resolve);
  console.log(
    `Listening on ${options.password ? server.url.replace(/:[^:]*@/, "@") : server.url}`,
  );
  await stopped.promise;
  return 0;
}

/** The engine is imported only here: the other commands start faster without it. */
async function repairEngine(path: string, given: Given): Promise<number> {
  refuseOthers(given, "sql repair", []);
  const { Engine } = await import("./engine/mod.ts");
  for (const message of await Engine.repair(path)) console.log(printable(message));
  console.log(
    "The folder opens again. Check it for rows that are missing, or were deleted before.",
  );
  return 0;
}

async function sql(words: readonly string[], given: Given): Promise<number> {
  if (words[0] === "repair" && words.length === 2) return await repairEngine(words[1]!, given);
  const serves = words[0] === "serve";
  const [path, ...rest] = words.slice(Number(serves));
  if (rest.length > 0) throw new UsageError("Too many words");
  refuseOthers(
    given,
    serves ? "sql serve" : "sql",
    ["folder", "locale", ...ENGINE_LIMITS, ...serves ? SERVER_OPTIONS : ["json", "csv"]],
  );
  if (serves) return await serveEngine(path, given);
  const { json, csv } = given.flags;
  if (json && csv) throw new UsageError("Give either --json or --csv");
  const { Engine } = await import("./engine/mod.ts");
  const { EngineShell } = await import("./engine/shell/engine_shell.ts");
  await using engine = await Engine.open(path, engineOptions(given));
  await using session = new EngineShell(engine, json ? "json" : csv ? "csv" : "table", console);
  if (!json && !csv) console.log('MiniSQL v1.0\nType "help" for commands, "exit" to quit.\n');
  return await (Deno.stdin.isTerminal() ? talk(session, "> ", "  ") : runInput(session));
}

async function run(args: readonly string[]): Promise<number> {
  const given = readArguments(args, NAMES);
  if (given === "help" || given === "version") {
    console.log(given === "help" ? USAGE.trimEnd() : VERSION);
    return 0;
  }
  const [command, ...words] = given.words;
  if (command === "sql") return await sql(words, given);
  if (command === "migrate") return await migrate(words, given);
  if (command !== "shell" && command !== "introspect") {
    const known = ["shell", "introspect", "migrate", "sql"];
    throw new UsageError(
      command === undefined
        ? "Give a command"
        : `There is no command ${command}.${didYouMean(command, known)}`,
    );
  }
  if (words.length > 1) throw new UsageError("Too many words");
  refuseOthers(given, command, command === "shell" ? [] : ["schema"]);
  if (command === "shell") return await shell(words[0]);
  await using db = openDatabase(words[0]);
  const schema = await introspect(db, { values: true, schemas: given.lists.schema });
  console.log(modelSource(schema).trimEnd());
  return 0;
}

/** Runs the command line; returns the exit code: 0, 1 for a failure, 2 for a wrong command line. */
export function main(args: readonly string[]): Promise<number> {
  return runCommand(
    async () => {
      try {
        return await run(args);
      } catch (error) {
        if (!(error instanceof DatabaseError)) throw error;
        throw new Error(`${error.message} (${error.code})`, { cause: error });
      }
    },
    (line) => console.error(`orm: ${line}`),
  );
}

export { main as runProgram };

if (import.meta.main) Deno.exit(await main(Deno.args));
