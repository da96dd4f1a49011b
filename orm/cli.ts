/**
 * The command line of `orm`: migrations, a SQL shell, models out of a database.
 *
 * @module
 */
import process from "node:process";
import { createInterface } from "node:readline";
import { join, resolve, toFileUrl } from "@std/path";
import { readNumber, readSize, UsageError } from "../_internal/cli/command_line.ts";
import { commandLine } from "../_internal/cli/command_name.ts";
import {
  type Command,
  command,
  type Given,
  type Group,
  type Options,
} from "../_internal/cli/commands.ts";
import { runCommands } from "../_internal/cli/run_commands.ts";
import { readLog, readServerFlags, serverFlags } from "../_internal/cli/server_options.ts";
import { formatTable } from "../_internal/cli/table.ts";
import { type Log, logEntry } from "../_internal/log.ts";
import { startOnFreePort } from "../_internal/net/free_port.ts";
import { homeFolder, isWindows, onStopSignal } from "../_internal/platform.ts";
import { decodeText, Utf8Stream } from "../_internal/text_file.ts";
import { printable } from "./_box.ts";
import { inputLines } from "./_input_lines.ts";
import { TypeAhead } from "./_type_ahead.ts";
import { modelNotes } from "./adoption/model_notes.ts";
import { TIMESTAMP_FORMATS } from "./_times.ts";
import type { Engine } from "./engine/mod.ts";
import {
  adoptDatabase,
  checkSchema,
  type Database,
  DatabaseError,
  findBranches,
  generateMigration,
  introspect,
  mergeMigrations,
  migrateDown,
  migrateUp,
  type Migration,
  type MigrationBranches,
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
import { checkModelFiles } from "./migrations/check_model_files.ts";
import { hiddenTables, keptWithoutModel, leftOut, otherSchemas } from "./migrations/left_out.ts";
import { LossError } from "./migrations/losses.ts";
import { noMigrations, scanMigrations, setAside } from "./migrations/migration_files.ts";
import { environmentPassword, parseConnectionUrl } from "./postgres/options.ts";

const POSTGRES_PORT = 5432;
const IN_MEMORY = "sqlite::memory:";
const URL_HELP = "URL is sqlite:PATH, sqlite::memory: or postgres://USER:PASSWORD@HOST/DATABASE.";
const HISTORY_HELP = "The shell keeps what was typed in ~/.groundwork_sql_history.";

/** Words a refusal to lose data with the flags that allow it. */
function describeRefusal({ losses, migration }: LossError): string {
  const flags = losses.map((loss) => `--allow-loss-of ${shellWord(loss)}`).join(" ");
  return `Refused to lose data${migration === undefined ? "" : ` in ${migration}`}: ` +
    `${losses.join("; ")}. To allow it, add --allow-loss or ${flags}`;
}

/** Defines a command whose errors from the database end with their code. */
const databaseCommand: typeof command = (definition) =>
  command({
    ...definition,
    async run(given, context) {
      try {
        return await definition.run(given, context);
      } catch (error) {
        if (!(error instanceof DatabaseError)) throw error;
        const message = error instanceof LossError ? describeRefusal(error) : error.message;
        throw new Error(`${message} (${error.code})`, { cause: error });
      }
    },
  });

function openDatabase(url: string | undefined, create = false, exact = false): Database {
  if (url === undefined || !/^(?:sqlite:.|postgres(?:ql)?:\/\/)/s.test(url)) {
    throw new UsageError("Give the database as sqlite:PATH or postgres://…");
  }
  if (!url.startsWith("sqlite:")) return openPostgres(url);
  return open(url, create ? { exact } : { create, exact });
}

/** `PGPASSWORD` keeps a password off the command line. One in the URL wins, as in `psql`. */
function openPostgres(url: string): Database {
  const password = environmentPassword();
  if (!password || parseConnectionUrl(url).password) return open(url);
  return open(url, { postgres: { password } });
}

/** Opens a database that is only looked at: a file that is not there is empty, and is not made. */
function lookAt(url: string | undefined, mustExist: boolean, exact = false): Database {
  try {
    return openDatabase(url, false, exact);
  } catch (error) {
    const isMissing = error instanceof DatabaseError &&
      error.cause instanceof Deno.errors.NotFound;
    if (!isMissing || mustExist) throw error;
    return open(IN_MEMORY, { exact });
  }
}

/** Opens the database that migrations are written for. Without one, they are for SQLite. */
function openTarget(url: string | undefined, exact: boolean): Database | undefined {
  return url === undefined && !exact ? undefined : lookAt(url ?? IN_MEMORY, false, exact);
}

/** Opens the database of `--shadow-database`, if it is given. */
function openShadow({ text }: Given<typeof MIGRATE_OPTIONS>): Database | undefined {
  const url = text["shadow-database"];
  if (url === undefined) return undefined;
  if (![url, text.database ?? ""].every((one) => /^postgres(?:ql)?:\/\//.test(one))) {
    throw new UsageError("--shadow-database and --database must both be postgres://…");
  }
  return openPostgres(url);
}

async function readModels(path: string | undefined): Promise<TableBase[]> {
  if (path === undefined) throw new UsageError("Give the module of the models with --models");
  await checkModelFiles(path);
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

const MIGRATE_OPTIONS = {
  "--database <url>": "The database.",
  "--models <file>": null,
  "--dir <folder>": "The folder of the migrations. [default: migrations]",
  "--shadow-database <url>": "An empty PostgreSQL database in which migrations are replayed. " +
    "[default: in memory]",
} as const;
const MODELS_OPTIONS = {
  "--models <file>": "The module that exports the tables.",
  "--exact": "Fail on a model that SQLite may treat differently from PostgreSQL.",
} as const;
const SCHEMA_OPTION = { "--schema <name>...": "A further schema of PostgreSQL." } as const;
const CHANGE_OPTIONS = {
  ...MIGRATE_OPTIONS,
  "--allow-loss": "Allow whatever loses data.",
  "--allow-loss-of <loss>...": 'Allow this loss alone, as it is named: "column users.age".',
  "--dry-run": "Run everything, then roll back.",
} as const;

const GENERATE_OPTIONS = {
  ...MIGRATE_OPTIONS,
  ...MODELS_OPTIONS,
  "--database <url>": "The PostgreSQL database that the migrations are for. It is not changed. " +
    "[default: migrations for SQLite]",
  "--rename <old=new>...": "A renamed table; TABLE.OLD=NEW for a column, and " +
    "SCHEMA.OLD=SCHEMA.NEW in another schema.",
  "--was <column=kind>...": "The kind that TABLE.COLUMN has held so far, where SQLite's " +
    "table does not record it.",
} as const;
const NEWER_OPTION = {
  "--allow-newer": "Accept a database that has further migrations, from a newer release.",
} as const;
const NAME_OPTION = {
  "--name <migration>": "Revert this migration alone. [default: the last by name]",
} as const;

function renamesOf({ lists }: Given<typeof GENERATE_OPTIONS>) {
  return { ...readRenames(lists.rename), kinds: readKinds(lists.was) };
}

function changeOptionsOf({ flags, lists }: Given<typeof CHANGE_OPTIONS>) {
  return { allowLoss: flags["allow-loss"] || lists["allow-loss-of"], dryRun: flags["dry-run"] };
}

function checkTitle(title: string): string {
  if (/^\w+$/.test(title)) return title;
  throw new UsageError("Give a title made of letters, digits and _");
}

/**
 * Reads the folder of the migrations. A wrong folder must fail where success would let a deployment
 * go on without its schema; other commands are also used before the first migration is written.
 */
async function readMigrations(
  { text }: Given<typeof MIGRATE_OPTIONS>,
  ifWrongFolder?: "fail" | "warn",
): Promise<{ folder: string; migrations: Migration[]; skipped: readonly string[] }> {
  const folder = text.dir ?? "migrations";
  const { migrations, skipped, entries } = await scanMigrations(folder);
  for (const file of skipped) {
    console.error(`skipped ${folder}/${file}: a migration needs a file named NAME.up.sql`);
  }
  if (migrations.length === 0 && entries?.length !== 0 && text.database !== undefined) {
    if (ifWrongFolder === "fail") throw noMigrations(folder, entries);
    if (ifWrongFolder === "warn") console.error(noMigrations(folder, entries).message);
  }
  return { folder, migrations, skipped };
}

async function saveMigration(folder: string, migration: Migration | undefined): Promise<void> {
  if (migration === undefined) {
    return console.log("Nothing to do: the migrations make what the models say.");
  }
  await writeMigration(folder, migration);
  console.log(
    `Wrote ${folder}/${migration.name}.up.sql and .down.sql: read them before you apply them.`,
  );
}

/** Quotes a word for a shell, where it needs that. */
function shellWord(word: string): string {
  return /^[\w./:@=-]+$/.test(word) ? word : `"${word.replaceAll(/["$`]/g, "\\$&")}"`;
}

/** Says whether the migrations have branches, whether those conflict, and which command joins them. */
async function reportBranches(
  { text, flags }: Given<typeof MIGRATE_OPTIONS & typeof MODELS_OPTIONS>,
  migrations: readonly Migration[],
  db: Database | undefined,
  shadowDatabase: Database | undefined,
): Promise<MigrationBranches | undefined> {
  const branches = await findBranches(migrations, db, { shadowDatabase });
  if (branches === undefined) return undefined;

  const { conflicts, isTried, toReplace } = branches;
  console.error(`The migrations have branches: ${branches.migrations.join(", ")}`);
  for (const { migrations, reason } of conflicts) {
    console.error(`${migrations.join(" and ")} conflict: ${reason}`);
  }
  if (!isTried) {
    console.error(
      "They may conflict: they could not be tried in an empty schema.",
    );
  } else if (conflicts.length === 0) console.error("They do not conflict.");

  // A password must not get into a log.
  const [database, shadow] = [text.database, text["shadow-database"]].map((url) =>
    url?.replace(/(?<=\/\/[^:@/]*):[^/]*(?=@)|(?<=[?&])password=[^&]*&?/g, "")
  );
  const words = [
    ...["--models", text.models ?? "FILE"],
    ...text.dir === undefined ? [] : ["--dir", text.dir],
    ...database === undefined ? [] : ["--database", database],
    ...shadow === undefined ? [] : ["--shadow-database", shadow],
    ...flags.exact ? ["--exact"] : [],
    ...toReplace.flatMap((name) => ["--replace", name]),
  ];
  console.error(
    `To join them: ${commandLine("orm migrate merge")} ${words.map(shellWord).join(" ")}`,
  );
  return branches;
}

/** Names the tables that a new baseline does not create. */
async function reportBaselineGaps(db: Database, schemas: readonly string[]): Promise<void> {
  for (const name of await hiddenTables(db)) {
    console.error(`The baseline leaves out the ${printable(name)}.`);
  }
  for (const name of await otherSchemas(db, schemas)) {
    console.error(`The baseline leaves out the schema ${printable(name)}: no --schema names it.`);
  }
}

function stepCommand(direction: "up" | "down"): Command<void> {
  const isUp = direction === "up";
  return databaseCommand({
    summary: isUp ? "Apply the pending migrations." : "Revert the last migration.",
    options: {
      ...CHANGE_OPTIONS,
      "--steps <number>": `How many. [default: ${isUp ? "all" : 1}]`,
      "--resume": "Continue a dirty migration: one that stopped after it had committed something.",
      ...isUp && NEWER_OPTION,
      ...!isUp && NAME_OPTION,
    },
    examples: ["--database sqlite:app.db"],
    async run(given) {
      const { text, flags } = given;
      const steps = readNumber("steps", text.steps, 1);
      const { migrations } = await readMigrations(given, isUp ? "fail" : "warn");
      const what = `${flags["dry-run"] ? "would have " : ""}${isUp ? "applied" : "took back"}`;
      await using shadowDatabase = openShadow(given);
      const options = {
        shadowDatabase,
        ...changeOptionsOf(given),
        ...steps && { steps },
        resume: flags.resume,
        onMigration: (name: string) => console.log(`${what} ${name}`),
      };
      await using db = isUp && !options.dryRun
        ? openDatabase(text.database, true)
        : lookAt(text.database, false);
      const newer = {
        allowNewer: flags["allow-newer"] === true,
        log: readLog("text", console.error),
      };
      const done = isUp
        ? await migrateUp(db, migrations, { ...options, ...newer })
        : await migrateDown(db, migrations, {
          ...options,
          ...text.name !== undefined && { name: text.name },
        });
      if (done.length === 0) console.log("Nothing to do.");
    },
  });
}

const MIGRATE: Group<void> = {
  summary: "Write, apply and check migrations.",
  details: `${URL_HELP}

A migration is a file NUMBER_TITLE.up.sql; NUMBER_TITLE.down.sql, if there is one, reverts it.
Migrations run in the order of their numbers. One whose first line is "-- no transaction" runs a
statement at a time, for what a transaction refuses, such as CREATE INDEX CONCURRENTLY.`,
  commands: {
    generate: databaseCommand({
      summary: "Write the next migration: what the models have and the migrations do not make.",
      usage: "TITLE",
      words: [1, 1],
      options: GENERATE_OPTIONS,
      examples: ["add_tags --models models.ts"],
      async run(given) {
        const { text } = given;
        const title = checkTitle(given.words[0]!);
        const { folder, migrations } = await readMigrations(given);
        const tables = await readModels(text.models);
        const renames = renamesOf(given);
        const isUrl = /^(?:postgres|sqlite:.)/.test(text.database ?? "");
        await using db = openTarget(isUrl ? text.database : undefined, given.flags.exact);

        await using shadowDatabase = openShadow(given);

        const branches = await reportBranches(given, migrations, db, shadowDatabase);
        if (branches !== undefined && branches.toReplace.length > 0) return 1;

        const made = await generateMigration(migrations, tables, title, renames, db, {
          shadowDatabase,
        });
        await saveMigration(folder, made);
        return 0;
      },
    }),
    merge: databaseCommand({
      summary: "Join the migrations of two branches, and bring them to what the merged models say.",
      usage: "[TITLE]",
      words: [0, 1],
      options: {
        ...GENERATE_OPTIONS,
        "--replace <name>...": "Set this migration aside, and generate its changes again. " +
          "No database may have applied it.",
      },
      examples: ["--models models.ts"],
      async run(given) {
        const { text, lists } = given;
        const title = checkTitle(given.words[0] ?? "merge");
        const { folder, migrations } = await readMigrations(given);
        const tables = await readModels(text.models);
        await using db = openTarget(text.database, given.flags.exact);

        const status = db === undefined ? [] : await migrationStatus(db, migrations);
        for (const name of lists.replace) {
          if (!migrations.some((migration) => migration.name === name)) {
            throw new UsageError(`Cannot replace ${name}: ${folder} has no such migration`);
          }
          if (status.some((entry) => entry.name === name && entry.state !== "pending")) {
            throw new Error(
              `Cannot replace ${name}: the database has applied it. ` +
                `Revert it first with "migrate down --name ${name}"`,
            );
          }
        }

        const { replace } = lists;
        await using shadowDatabase = openShadow(given);
        const made = await mergeMigrations(migrations, tables, title, renamesOf(given), db, {
          replace,
          shadowDatabase,
        });
        for (const migration of migrations.filter(({ name }) => replace.includes(name))) {
          await setAside(folder, migration);
          console.log(`Set ${migration.name} aside: its files now end in .replaced.`);
        }
        await saveMigration(folder, made);
      },
    }),
    up: stepCommand("up"),
    down: stepCommand("down"),
    status: databaseCommand({
      summary: "List the migrations, each with its state in the database.",
      options: { ...MIGRATE_OPTIONS, "--shadow-database <url>": null, "--json": "Print JSON." },
      examples: ["--database sqlite:app.db"],
      async run(given) {
        const { migrations } = await readMigrations(given, "warn");
        await using db = lookAt(given.text.database, false);
        const list = await migrationStatus(db, migrations);
        if (given.flags.json) return console.log(JSON.stringify(list));
        if (list.length > 0) console.log(formatTable(list.map(({ state, name }) => [state, name])));
      },
    }),
    check: databaseCommand({
      summary: "Fail unless the database is as the migrations and the models say.",
      options: { ...MIGRATE_OPTIONS, ...MODELS_OPTIONS },
      details:
        "It also fails on a file that looks like a migration and is skipped, and reports\nbranches of migrations that are not joined yet.",
      examples: ["--database sqlite:app.db --models models.ts"],
      async run(given) {
        const { database, models } = given.text;
        const { migrations, skipped } = await readMigrations(given, models ? undefined : "fail");
        await using db = lookAt(database, false, given.flags.exact);
        const list = await migrationStatus(db, migrations);
        await using shadowDatabase = openShadow(given);
        await reportBranches(given, migrations, db, shadowDatabase);
        const behind = list.filter(({ state }) => state !== "applied");
        for (const { name, state } of behind) console.error(`The migration ${name} is ${state}`);
        // The pending migrations may well make what the database lacks of the models.
        if (behind.length > 0 || skipped.length > 0) return 1;

        const tables = models ? await readModels(models) : undefined;
        for (const name of tables ? await keptWithoutModel(db, tables) : []) {
          console.error(`No model for the table ${printable(name)}; migrations leave it as it is.`);
        }

        const statements = tables
          ? (await checkSchema(db, tables, { shadowDatabase })).statements
          : [];
        if (statements.length > 0) {
          console.error("The database differs from the models by these statements:");
          for (const statement of statements) {
            console.error(`${statement};`.replaceAll(/^/gm, "  "));
          }
          return 1;
        }
        console.log("The database is as the migrations and the models say.");
        return 0;
      },
    }),
    adopt: databaseCommand({
      summary: "Put an existing database under migrations: write a baseline, or mark them applied.",
      usage: "[TITLE]",
      words: [0, 1],
      options: {
        ...MIGRATE_OPTIONS,
        ...SCHEMA_OPTION,
        "--through <migration>": "The last migration whose changes the database has. Later ones " +
          "stay pending. [default: the last]",
      },
      examples: ["--database sqlite:app.db"],
      async run(given) {
        const title = checkTitle(given.words[0] ?? "baseline");
        const { folder, migrations } = await readMigrations(given);
        await using db = lookAt(given.text.database, true);
        await using shadowDatabase = openShadow(given);
        const adopted = await adoptDatabase(db, migrations, title, {
          schemas: given.lists.schema,
          ...given.text.through !== undefined && { through: given.text.through },
          shadowDatabase,
        });
        if (migrations.length === 0) await writeMigration(folder, adopted[0]!);
        for (const { name } of adopted) console.log(`adopted ${name}`);

        if (migrations.length === 0) await reportBaselineGaps(db, given.lists.schema);
        if (adopted.length > 1 && given.text.through === undefined) {
          console.error(
            "None of these was run, so any changes that they make to rows are missing. " +
              `--through ${adopted[0]!.name} adopts only the first.`,
          );
        }
      },
    }),
    push: databaseCommand({
      summary: "Bring a development database straight to what the models say, without migrations.",
      options: {
        ...CHANGE_OPTIONS,
        ...MODELS_OPTIONS,
        "--dir <folder>": null,
        "--shadow-database <url>": null,
      },
      examples: ["--database sqlite:dev.db --models models.ts"],
      async run(given) {
        const { database, models } = given.text;
        const options = changeOptionsOf(given);
        const { exact } = given.flags;
        await using db = options.dryRun
          ? lookAt(database, false, exact)
          : openDatabase(database, true, exact);
        const statements = await pushSchema(db, await readModels(models), options);
        for (const statement of statements) console.log(`${statement};`);
        if (statements.length === 0) console.log("Nothing to do.");
      },
    }),
  },
};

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

const ENGINE_OPTIONS = {
  "--data <folder>": "The data folder. [default: in memory]",
  "--folder <folder>...": "Let foreign tables and COPY read the files under this folder.",
  "--locale <name>": "The order of text, such as en_US.UTF-8. [default: C]",
  "--pg-version <major>": "The version of PostgreSQL, from 13 to 18. [default: 15]",
  "--setting <name=value>...": "Like postgres -c, such as wal_level=logical.",
  "--max-query-bytes <size>": "The memory of one statement. [default: 12.5 % of the heap]",
  "--max-database-bytes <size>": "The memory of one database. [default: 70 % of the heap]",
  "--cache-bytes <size>": "The memory for the rows of a data folder. [default: 128 MiB]",
} as const;

/** The data folder: `--data`, or the only word. */
function folderOf({ text, words }: Given<{ "--data <folder>": string }>): string | undefined {
  if (text.data && words.length > 0) throw new UsageError(`Unexpected argument "${words[0]}".`);
  return text.data ?? words[0];
}

/** The engine is imported only when it is needed: the other commands start faster without it. */
async function openEngine(given: Given<typeof ENGINE_OPTIONS>, log: Log): Promise<Engine> {
  const { text, lists } = given;
  const limit = (name: "max-query-bytes" | "max-database-bytes" | "cache-bytes") => {
    const bytes = readSize(name, text[name]);
    if (bytes === 0) throw new UsageError(`--${name} must be above 0.`);
    return bytes;
  };
  const version = text["pg-version"];
  if (version !== undefined && !/^1[3-8]$/.test(version)) {
    throw new UsageError("--pg-version must be a major version from 13 to 18.");
  }
  const maxQueryBytes = limit("max-query-bytes");
  const maxDatabaseBytes = limit("max-database-bytes");
  const cacheBytes = limit("cache-bytes");
  const settings = Object.fromEntries(lists.setting.map((setting) => {
    const { name, value } = /^(?<name>[^=]+)=(?<value>.*)$/s.exec(setting)?.groups ?? {};
    if (name === undefined) throw new UsageError(`--setting takes name=value, not "${setting}".`);
    return [name, value!];
  }));
  const { Engine } = await import("./engine/mod.ts");
  return await Engine.open(folderOf(given), {
    settings,
    readableFolders: lists.folder,
    log,
    ...text.locale !== undefined && { locale: text.locale },
    ...version !== undefined && { version: Number(version) },
    ...maxQueryBytes && { maxQueryBytes },
    ...maxDatabaseBytes && { maxDatabaseBytes },
    ...cacheBytes && { cacheBytes },
  });
}

/** PostgreSQL's own client programs are in a module that this one may not import; `groundwork` runs them. */
function dumpCommand(
  name: string,
  definition: Pick<Command<void>, "summary" | "usage" | "examples"> & { options: Options },
): Command<void> {
  return {
    ...definition,
    options: {
      "-h, --host <host>": "The server. [default: $PGHOST, or this machine]",
      "-p, --port <port>": "Its port. [default: $PGPORT, or 5432]",
      "-U, --username <name>": "The role. [default: $PGUSER, or your name]",
      "-d, --dbname <name>": "A database, or a URL.",
      ...definition.options,
    },
    details: `It takes the options of PostgreSQL's ${name}, and -? lists them all.
The password comes from the URL, $PGPASSWORD or ~/.pgpass.`,
    isRaw: true,
    run() {
      throw new UsageError(`Run "${commandLine(`postgres ${name}`)}" instead.`);
    },
  };
}

const POSTGRES: Group<void> = {
  name: "postgres",
  oldNames: ["sql", "postgresql"],
  summary: "Serve, query, dump and repair a PostgreSQL-compatible database.",
  fallback: "shell",
  commands: {
    serve: databaseCommand({
      summary: "Serve the database to PostgreSQL clients.",
      words: [0, 1],
      options: {
        ...serverFlags(POSTGRES_PORT),
        "--password-file <file>": "The password of the role postgres. " +
          "[default: $POSTGRES_PASSWORD, or a random one that is printed]",
        "--password <text>": null,
        "--tls-ca <file>": "The authority of clients' certificates.",
        "--socket-dir <folder>": "Also listen on a Unix socket in this folder.",
        "--hba <file>": "Who may log in and how, as in pg_hba.conf.",
        ...ENGINE_OPTIONS,
      },
      details: "If the default port is taken, the next free one is used.",
      examples: ["--data db"],
      async run(given) {
        const { text } = given;
        const read = (path: string) => decodeText(Deno.readFileSync(path), path).text;
        const { port, dataDir: _, tls, ...common } = readServerFlags(text, console.error);
        if (text["tls-ca"] && !tls) {
          throw new UsageError("--tls-ca needs --tls-cert and --tls-key.");
        }
        if (text.password && common.password) {
          throw new UsageError("Give --password-file or --password, not both.");
        }
        const password = common.password ?? text.password ?? Deno.env.get("POSTGRES_PASSWORD");
        const options = {
          ...common,
          ...password !== undefined && { password },
          ...text["socket-dir"] && { socketDirectory: text["socket-dir"] },
          ...text.hba && { hba: read(text.hba) },
          ...tls && { tls: { ...tls, ...text["tls-ca"] && { ca: read(text["tls-ca"]) } } },
        };
        await using engine = await openEngine(given, common.log);
        const { EngineServer } = await import("./engine/mod.ts");
        const start = (port: number) => EngineServer.start({ ...options, engine, port });
        const onTaken = (port: number) =>
          common.log(logEntry("warn", "the port is taken; trying the next", { port }));
        await using server = await (port !== undefined
          ? start(port)
          : startOnFreePort(POSTGRES_PORT, start, { onTaken }));
        const { warmUpBeside } = await import("./engine/internal.ts");
        await using _warming = warmUpBeside({}, (message) =>
          common.log(logEntry("warn", message, {})));
        const stopped = Promise.withResolvers();
        using _signals = onStopSignal(stopped.resolve);
        console.log(`Listening on ${password ? server.url.replace(/:[^:]*@/, "@") : server.url}`);
        await stopped.promise;
      },
    }),
    shell: databaseCommand({
      summary: "Run statements from standard input or at a prompt, without a server.",
      usage: "[FOLDER]",
      words: [0, 1],
      options: {
        ...ENGINE_OPTIONS,
        "--json": "Print only rows, as JSON.",
        "--csv": "Print only rows, as CSV.",
      },
      details: HISTORY_HELP,
      examples: ["--data db", "--data db --json"],
      async run(given) {
        const { json, csv } = given.flags;
        if (json && csv) throw new UsageError("Give either --json or --csv");
        await using engine = await openEngine(given, readLog("text", console.error));
        const { EngineShell } = await import("./engine/shell/internal.ts");
        const format = json ? "json" : csv ? "csv" : "table";
        await using session = new EngineShell(engine, format, console);
        if (format === "table") {
          console.log(`groundwork postgres, with the data in ${folderOf(given) ?? "memory"}`);
          console.log('Type "help" for commands, "exit" to quit.\n');
        }
        return await (Deno.stdin.isTerminal() ? talk(session, "> ", "  ") : runInput(session));
      },
    }),
    pg_dump: dumpCommand("pg_dump", {
      summary: "Save a database of a running server as SQL, or as an archive for pg_restore.",
      usage: "[DATABASE]",
      options: {
        "-f, --file <file>": "The output. [default: standard output]",
        "-F, --format <form>": "plain, custom or directory. [default: plain]",
        "-s, --schema-only": "Leave out the rows.",
        "-a, --data-only": "Save only the rows.",
        "-t, --table <pattern>...": "Save only these tables.",
      },
      examples: ["-U app shop", "-Fc -f shop.dump postgres://app:secret@127.0.0.1:5432/shop"],
    }),
    pg_dumpall: dumpCommand("pg_dumpall", {
      summary: "Save the roles and all databases of a running server as SQL.",
      options: {
        "-f, --file <file>": "The output. [default: standard output]",
        "-g, --globals-only": "Save only the roles.",
      },
      examples: ["-U postgres -f all.sql"],
    }),
    pg_restore: dumpCommand("pg_restore", {
      summary: "Load an archive of pg_dump into a running server.",
      usage: "[FILE]",
      options: {
        "-c, --clean": "Drop the objects first.",
        "-O, --no-owner": "Let the role that restores own all objects.",
        "-1, --single-transaction": "Restore all or nothing.",
        "-l, --list": "Print the table of contents instead.",
      },
      examples: ["-U app -d shop shop.dump"],
    }),
    repair: databaseCommand({
      summary: "Save what can be read of a damaged folder.",
      usage: "[FOLDER]",
      words: [0, 1],
      options: { "--data <folder>": "The data folder." },
      examples: ["db"],
      async run(given) {
        const folder = folderOf(given);
        if (folder === undefined) throw new UsageError("The folder is missing.");
        const { Engine } = await import("./engine/mod.ts");
        for (const message of await Engine.repair(folder)) console.log(printable(message));
        console.log(
          "The folder opens again. Check it for rows that are missing, or were deleted before.",
        );
      },
    }),
  },
};

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<void> = {
  name: "orm",
  summary: "Migrate a database, talk to it, and write models from it.",
  details:
    `Needs --allow-read and --allow-write for the database and the folder, --allow-net for a server, and
--allow-env for its settings and the home folder. The module of the models runs with them.`,
  commands: {
    migrate: MIGRATE,
    shell: databaseCommand({
      summary: "Run statements from standard input or at a prompt.",
      usage: "URL",
      words: [1, 1],
      details: `${URL_HELP}\n${HISTORY_HELP}`,
      examples: ["sqlite:app.db"],
      async run({ words }) {
        await using db = openDatabase(words[0], true);
        await using session = new Shell(db);
        if (!Deno.stdin.isTerminal()) return await runInput(session);
        console.log("\\? for help, \\q to leave");
        return await talk(session, "sql> ", "...> ");
      },
    }),
    introspect: databaseCommand({
      summary: "Write the models of a database's tables to standard output.",
      usage: "URL",
      words: [1, 1],
      options: {
        ...SCHEMA_OPTION,
        "--dates": "Read a Date from all of PostgreSQL's timestamps, and from SQLite's integers " +
          "that look like dates.",
        "--date-format <format>": "The format of SQLite's DATETIME columns: " +
          `${TIMESTAMP_FORMATS.join(", ")}. [default: that of their rows]`,
      },
      details: `${URL_HELP}\nGuesses, and lines that you may need to add, go to standard error.`,
      examples: ["sqlite:app.db"],
      async run({ words, lists, flags, text }) {
        const dateFormat = TIMESTAMP_FORMATS.find((format) => format === text["date-format"]);
        if (dateFormat !== text["date-format"]) {
          throw new UsageError(`--date-format takes one of ${TIMESTAMP_FORMATS.join(", ")}.`);
        }

        await using db = openDatabase(words[0]);
        const schema = await introspect(db, { values: true, schemas: lists.schema });
        const options = { relations: true, dates: flags.dates, dateFormat };
        console.log(modelSource(schema, options).trimEnd());

        for (const note of modelNotes(schema, options)) {
          console.error(note.split("\n").map(printable).join("\n"));
        }
        for (const name of await leftOut(db, schema)) {
          console.error(`No model for the ${printable(name)}; migrations leave it as it is.`);
        }
        for (const name of (await otherSchemas(db, lists.schema)).map(printable)) {
          console.error(
            `No models for the schema ${name}: add --schema ${name}. Otherwise ` +
              "`migrate generate` drops the tables that your migrations made there.",
          );
        }
      },
    }),
    postgres: POSTGRES,
  },
};

/** Runs the command line; returns the exit code: 0, 1 for a failure, 2 for a wrong command line. */
export function main(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}

export { main as runProgram };

if (import.meta.main) Deno.exit(await main(Deno.args));
