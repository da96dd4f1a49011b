/**
 * The command line of `orm`: migrations, jobs, a SQL shell, models out of a database.
 *
 * @module
 */
import { readNumber, UsageError } from "../_internal/cli/command_line.ts";
import { commandLine } from "../_internal/cli/command_name.ts";
import type { Command, Given, Group } from "../_internal/cli/commands.ts";
import { importPathOf } from "../_internal/cli/deno_project.ts";
import { runCommands } from "../_internal/cli/run_commands.ts";
import { readLog } from "../_internal/cli/server_options.ts";
import { formatTable } from "../_internal/cli/table.ts";
import { messageOf } from "../_internal/message_of.ts";
import { printable } from "./shell/box.ts";
import { withErrorCodes } from "./shell/database_command.ts";
import { importModels, runInProject } from "./shell/load_models.ts";
import { HISTORY_HELP, runInput, talk } from "./shell/terminal.ts";
import { modelNotes } from "./adoption/model_notes.ts";
import { type JobFilter, JobQueue, type JobRecord, type JobState } from "./jobs.ts";
import { TIMESTAMP_FORMATS } from "./values/times.ts";
import {
  allowUnguarded,
  type Database,
  DatabaseError,
  open,
  TABLE,
  type TableBase,
} from "./mod.ts";
import {
  adoptDatabase,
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
  pushSchema,
  type TrialOptions,
  writeMigration,
} from "./migrations.ts";
import { Shell } from "./shell.ts";
import type { ValueKind } from "./values/value_kind.ts";
import {
  checkBypasses,
  compareGuards,
  compareWithModels,
  makesModels,
} from "./migrations/check/check_database.ts";
import {
  hiddenTables,
  keptWithoutModel,
  leftOut,
  otherSchemas,
} from "./migrations/schema/left_out.ts";
import { harmOf, LossError, suggestRemedy } from "./migrations/text/losses.ts";
import { noMigrations, scanMigrations, setAside } from "./migrations/migration_files.ts";
import { environmentPassword } from "./wire/environment.ts";
import { parseConnectionUrl } from "./wire/connection_url.ts";

const POSTGRES_URL = /^(?:postgres(?:ql)?:\/\/|engine:.)/s;
const URL_HELP =
  "URL is sqlite:PATH, sqlite::memory:, engine:PATH or postgres://USER:PASSWORD@HOST/DATABASE.";

/** Words a refusal to lose data with the flags that allow it. */
function describeRefusal({ losses, migration, remedy }: LossError): string {
  const flag = `--allow-loss-of ${shellWord(losses[0]!)}`;
  return `Refused to ${harmOf(losses)}${migration === undefined ? "" : ` in ${migration}`}: ` +
    `${losses.join("; ")}. ${remedy ? `${remedy}. ` : ""}To allow it, add --allow-loss or ${flag}` +
    (losses.length > 1 ? " and so on" : "");
}

const databaseCommand = withErrorCodes((error) =>
  error instanceof LossError ? describeRefusal(error) : error.message
);

function openDatabase(url = "", create = false): Database {
  if (/^sqlite:./s.test(url)) return open(url, create ? {} : { create });
  if (!POSTGRES_URL.test(url)) {
    throw new UsageError("Give the database as sqlite:PATH, engine:PATH or postgres://…");
  }
  if (!url.startsWith("engine:")) return openPostgres(url);

  // The engine makes a folder that is missing.
  const path = url.slice("engine:".length);
  try {
    if (!create && path !== ":memory:") Deno.statSync(path);
  } catch (cause) {
    throw new DatabaseError("connection", `Cannot open ${path}: ${messageOf(cause)}`, { cause });
  }
  return open(url);
}

/** `PGPASSWORD` keeps a password off the command line. One in the URL wins, as in `psql`. */
function openPostgres(url: string): Database {
  const password = environmentPassword();
  if (!password || parseConnectionUrl(url).password) return open(url);
  return open(url, { postgres: { password } });
}

/** Opens a database that is only looked at: a file that is not there is empty, and is not made. */
function lookAt(url: string | undefined, mustExist: boolean): Database {
  try {
    return openDatabase(url);
  } catch (error) {
    const isMissing = error instanceof DatabaseError &&
      error.cause instanceof Deno.errors.NotFound;
    if (!isMissing || mustExist) throw error;
    return open(url!.startsWith("engine:") ? "engine::memory:" : "sqlite::memory:");
  }
}

/** Opens the database that migrations are written for. Without one, the folder decides. */
function openTarget(url: string | undefined): Database | undefined {
  return url === undefined ? undefined : lookAt(url, false);
}

/** Opens the database of `--shadow-database`, if it is given. */
function openShadow({ text }: Given<typeof MIGRATE_OPTIONS>): Database | undefined {
  const url = text["shadow-database"];
  if (url === undefined) return undefined;
  if (![url, text.database ?? ""].every((one) => POSTGRES_URL.test(one))) {
    throw new UsageError("--shadow-database and --database must both be postgres://… or engine:…");
  }
  return openDatabase(url);
}

async function readModels({ text, flags }: Given<typeof MODELS_OPTIONS>): Promise<TableBase[]> {
  const path = text.models;
  if (path === undefined) throw new UsageError("Give the module of the models with --models");
  const module = await importModels(path);
  const tables = Object.values(module).filter((content): content is TableBase =>
    typeof content === "object" && content !== null && TABLE in content
  );
  if (tables.length === 0) throw new UsageError(`${path} exports no table`);
  return flags["allow-unguarded"] ? allowUnguarded(tables) : tables;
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

function readValues(words: readonly string[]): Record<string, string> {
  return Object.fromEntries(words.map((word) => {
    const [, old, value] = /^(.+\..+\..*?)=(.*)$/.exec(word) ?? [];
    if (old !== undefined) return [old, value!];
    throw new UsageError(`--rename-value takes TABLE.COLUMN.OLD=NEW, not ${word}`);
  }));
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
  "--allow-unguarded": "On SQLite, go on without the policies and view options of the models.",
} as const;
const SCHEMA_OPTION = { "--schema <name>...": "A further schema of PostgreSQL." } as const;
const LOSS_OPTIONS = {
  "--allow-loss": "Allow whatever loses data, weakens a guard or drops a rule.",
  "--allow-loss-of <loss>...": 'Allow this loss alone, as it is named: "column users.age".',
} as const;
const CHANGE_OPTIONS = {
  ...MIGRATE_OPTIONS,
  ...LOSS_OPTIONS,
  "--dry-run": "Run everything, then roll back.",
} as const;

const GENERATE_OPTIONS = {
  ...MIGRATE_OPTIONS,
  ...MODELS_OPTIONS,
  ...LOSS_OPTIONS,
  "--database <url>": "The database that the migrations are for. It is not changed. " +
    "[default: one like the folder's, or else SQLite]",
  "--rename <old=new>...": "A renamed table; TABLE.OLD=NEW for a column, and " +
    "SCHEMA.OLD=SCHEMA.NEW in another schema.",
  "--rename-value <old=new>...": "A renamed value of an enumeration: TABLE.COLUMN.OLD=NEW.",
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
  const values = readValues(lists["rename-value"]);
  return { ...readRenames(lists.rename), values, kinds: readKinds(lists.was) };
}

function readConsent({ flags, lists }: Given<typeof LOSS_OPTIONS>): true | readonly string[] {
  return flags["allow-loss"] || lists["allow-loss-of"];
}

function changeOptionsOf(given: Given<typeof CHANGE_OPTIONS>) {
  return { allowLoss: readConsent(given), dryRun: given.flags["dry-run"] };
}

function checkTitle(title: string): string {
  if (/^\w+$/.test(title)) return title;
  throw new UsageError(
    "Give the migration a title made of letters, digits and _, such as add_tags",
  );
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
    ...flags["allow-unguarded"] ? ["--allow-unguarded"] : [],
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

/** Compares a database that has all migrations with them and with the models. Returns the exit code. */
async function reportDifferences(
  db: Database,
  migrations: readonly Migration[],
  models: readonly TableBase[] | undefined,
  options: TrialOptions,
): Promise<number> {
  const guards = await compareGuards(db, migrations, options);
  const bypasses = await checkBypasses(db, migrations, options);
  const faults = [...guards.faults, ...bypasses.faults];
  const notes = [...guards.notes, ...bypasses.notes];
  for (const line of [...faults, ...notes]) console.error(`${printable(line)}.`);

  const { statements = [], losses = [] } = models
    ? await compareWithModels(db, models, options, migrations)
    : {};
  if (statements.length > 0) {
    console.error("The database differs from the models by these statements:");
  }
  for (const statement of statements) console.error(`${statement};`.replaceAll(/^/gm, "  "));
  const remedy = suggestRemedy(losses);
  if (remedy !== undefined) console.error(`That loses: ${losses.join("; ")}. ${remedy}.`);
  if (faults.length > 0 || statements.length > 0) return 1;

  if (models === undefined) {
    console.log("Every migration is applied. To compare the tables too, add --models.");
  } else if (notes.length > 0) {
    console.log("Every migration is applied, and the database is as the models say.");
  } else if (await makesModels(db, migrations, models, options)) {
    console.log("The database is as the migrations and the models say.");
  } else {
    console.log("Every migration is applied, and the database is as the models say.");
    console.error("The migrations alone may not make all of it. Run `migrate generate` to see.");
  }
  return 0;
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
      words: [0, 1],
      options: GENERATE_OPTIONS,
      examples: ["add_tags --models models.ts"],
      async run(given) {
        const { text } = given;
        const title = checkTitle(given.words[0] ?? "");
        const { folder, migrations } = await readMigrations(given);
        const tables = await readModels(given);
        const renames = renamesOf(given);
        await using db = openTarget(text.database);
        await using shadowDatabase = openShadow(given);

        const branches = await reportBranches(given, migrations, db, shadowDatabase);
        if (branches !== undefined && branches.toReplace.length > 0) return 1;

        const made = await generateMigration(migrations, tables, title, renames, db, {
          allowLoss: readConsent(given),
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
        const tables = await readModels(given);
        await using db = openTarget(text.database);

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
          allowLoss: readConsent(given),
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
      summary:
        "Fail if a migration is pending, a guard is missing or bypassed, or the models differ.",
      options: { ...MIGRATE_OPTIONS, ...MODELS_OPTIONS },
      details:
        `The guards are PostgreSQL's row-level security, policies and view options. Tables are compared only
with --models. It also fails on a file that looks like a migration and is skipped, and reports
branches of migrations that are not joined yet.`,
      examples: ["--database sqlite:app.db --models models.ts"],
      async run(given) {
        const { database, models } = given.text;
        const { migrations, skipped } = await readMigrations(given, models ? undefined : "fail");
        await using db = lookAt(database, false);
        const list = await migrationStatus(db, migrations);
        await using shadowDatabase = openShadow(given);
        await reportBranches(given, migrations, db, shadowDatabase);
        const behind = list.filter(({ state }) => state !== "applied");
        for (const { name, state } of behind) console.error(`The migration ${name} is ${state}`);
        // The pending migrations may well make what the database lacks of the models.
        if (behind.length > 0 || skipped.length > 0) return 1;

        const tables = models ? await readModels(given) : undefined;
        for (const name of tables ? await keptWithoutModel(db, tables) : []) {
          console.error(`No model for the table ${printable(name)}; migrations leave it as it is.`);
        }

        return await reportDifferences(db, migrations, tables, { shadowDatabase });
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
        const { database } = given.text;
        const options = changeOptionsOf(given);
        await using db = options.dryRun ? lookAt(database, false) : openDatabase(database, true);
        const statements = await pushSchema(db, await readModels(given), options);
        for (const statement of statements) console.log(`${statement};`);
        if (statements.length === 0) console.log("Nothing to do.");
      },
    }),
  },
};

const JOB_STATES: readonly JobState[] = [
  "delayed",
  "ready",
  "running",
  "cancelling",
  "done",
  "failed",
  "cancelled",
  "scheduled",
];
const JOB_OPTIONS = {
  "--database <url>": "The database.",
  "--schema <name>": "The schema that holds the tables of jobs. [default: the connection's]",
  "--state <state>": `Only the jobs in this state: ${JOB_STATES.join(", ")}.`,
  "--name <name>": "Only the jobs of this name.",
  "--key <key>": "Only the jobs with this key.",
} as const;

type JobArguments = Readonly<
  Partial<Record<"schema" | "state" | "name" | "key", string | undefined>>
>;

function createQueue({ schema }: JobArguments): JobQueue {
  return new JobQueue(schema === undefined ? {} : { schema });
}

function readJobFilter({ state: given, name, key }: JobArguments): JobFilter {
  const state = JOB_STATES.find((state) => state === given);
  if (state !== given) throw new UsageError(`--state takes one of ${JOB_STATES.join(", ")}.`);
  return {
    ...state !== undefined && { state },
    ...name !== undefined && { name },
    ...key !== undefined && { key },
  };
}

function rowOfJob({ id, name, state, runAt, tenant, role, errors }: JobRecord): string[] {
  const error = errors.at(-1)?.split("\n")[0] ?? "";
  return [id, name, state, runAt.toJSON() ?? "", tenant ?? role ?? "", error].map(printable);
}

function jobCommand(action: "retry" | "cancel", summary: string, refusal: string): Command<void> {
  return databaseCommand({
    summary,
    usage: "[ID...]",
    words: [0, Infinity],
    options: JOB_OPTIONS,
    examples: [
      "019b8f2e-6c00-7000-8a3d-5f1c2b7e9d40 --database sqlite:app.db",
      "--name mail --state failed --database sqlite:app.db",
    ],
    async run({ words, text }) {
      const filter = readJobFilter(text);
      const hasFilter = Object.keys(filter).length > 0;
      if (hasFilter === words.length > 0) {
        throw new UsageError("Give either the ids of jobs, or --name, --state or --key.");
      }

      await using db = openDatabase(text.database);
      const jobs = createQueue(text);
      if (hasFilter) {
        const count = await jobs[`${action}All`](db, filter);
        const verb = action === "retry" ? "retried" : "cancelled";
        console.log(`${verb} ${count} ${count === 1 ? "job" : "jobs"}`);
        return 0;
      }

      let exitCode = 0;
      for (const id of words) {
        try {
          const result = await jobs[action](db, id);
          if (result) {
            const note = result === "cancelling" ? ": a worker holds it, so it may still run" : "";
            console.log(`${result === true ? "retried" : result} ${id}${note}`);
            continue;
          }
          console.error(`Cannot ${action} the job ${id}: ${refusal}`);
        } catch (error) {
          if (!(error instanceof DatabaseError && error.code === "unique")) throw error;
          console.error(error.message);
        }
        exitCode = 1;
      }
      return exitCode;
    },
  });
}

const JOBS: Group<void> = {
  summary: "List, retry and cancel background jobs.",
  details: URL_HELP,
  commands: {
    list: databaseCommand({
      summary: "List jobs, oldest first, each with its last error.",
      options: {
        ...JOB_OPTIONS,
        "--limit <number>": "The most jobs to list. [default: 100]",
        "--after <id>": "The last job of the previous page.",
        "--json": "Print JSON, with each job's input and all of its errors.",
      },
      examples: ["--database sqlite:app.db --state failed"],
      async run({ text, flags }) {
        const filter = readJobFilter(text);
        const limit = readNumber("limit", text.limit, 1) ?? 100;

        await using db = openDatabase(text.database);
        const jobs = await createQueue(text).list(db, {
          limit,
          ...filter,
          ...text.after !== undefined && { after: text.after },
        });
        if (flags.json) console.log(JSON.stringify(jobs));
        else if (jobs.length > 0) console.log(formatTable(jobs.map(rowOfJob)));
        if (jobs.length === limit) console.error(`For more, add --after ${jobs.at(-1)!.id}`);
      },
    }),
    retry: jobCommand(
      "retry",
      "Run failed, cancelled or delayed jobs now.",
      "it does not exist, or is ready, running, cancelling or done",
    ),
    cancel: jobCommand(
      "cancel",
      "Cancel jobs that are waiting, running or have failed.",
      "it does not exist, or is done or cancelled",
    ),
  },
};

/** These commands are the server's, which the library's own commands do not load. */
async function loadPostgres(): Promise<Group<void>> {
  const server = await import("../servers/postgres/cli.ts");
  return server.COMMANDS;
}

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
    jobs: JOBS,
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
        "--camel-case": "Write variables and properties in camel case.",
        "--dates": "Read a Date from all of PostgreSQL's timestamps, and from SQLite's integers " +
          "that look like dates.",
        "--guards":
          "Also declare PostgreSQL's row-level security, policies, and views with their " +
          "options.",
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
        const { dates, guards } = flags;
        const schema = await introspect(db, { values: true, schemas: lists.schema, views: guards });
        const options = {
          relations: true,
          dates,
          dateFormat,
          guards,
          camelCase: flags["camel-case"],
        };
        console.log(modelSource(schema, { ...options, library: importPathOf("orm") }).trimEnd());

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
    postgres: {
      name: "postgres",
      summary: "Serve, query, dump and repair a PostgreSQL-compatible database.",
      load: loadPostgres,
    },
  },
};

/** Runs the command line; returns the exit code: 0, 1 for a failure, 2 for a wrong command line. */
export async function main(args: readonly string[]): Promise<number> {
  return await runInProject(args) ?? await runCommands(COMMANDS, args, undefined);
}

export { main as runProgram };

if (import.meta.main) Deno.exit(await main(Deno.args));
