import { withKeyCollations } from "../adoption/key_collations.ts";
import { consoleLog, type Log, logEntry } from "../../_internal/log.ts";
import { checkOptions, either } from "../../_internal/options.ts";
import { BAD_QUERY, guarding } from "../base/options.ts";
import { BypassWatch } from "./_bypassing_views.ts";
import {
  describeConflict,
  examine,
  findFailure,
  findUnseenDrops,
  type MigrationConflict,
  tryBranches,
} from "./_conflicts.ts";
import { unseenDependents } from "./_dependents.ts";
import { overwrittenGuards } from "./_drift.ts";
import { replayInEngine } from "./_replay.ts";
import { checkRenames } from "./_rename_spelling.ts";
import { checkTitle, migrationTo, noWayBack, whyNoWayBack } from "./_generate.ts";
import { restoresSwitch } from "./_guard_records.ts";
import { lockMigrations, type MigrationLock } from "./_lock.ts";
import { refusedLosses, refuseLosses } from "./losses.ts";
import { compareNames, inAppliedOrder } from "./_order.ts";
import { keepPragmas } from "./_pragmas.ts";
import { hasParts, rehearseParts, runInParts, type StepRun } from "./_run_in_parts.ts";
import { readSettings, restoreSettings } from "./_session_settings.ts";
import { type AppliedMigration, isProgressOf, isSame, StateTable } from "./_state_table.ts";
import { joinsIn, type Step, stepOf } from "./_step.ts";
import { describeHistory, describeTables, diffDescriptions } from "./_trial.ts";
import {
  TRIAL_RULES,
  type TrialPlaces,
  type TrialSite,
  withTrialDialect,
  withTrialSite,
} from "./_trial_site.ts";
import {
  lossesOf,
  migrationText,
  NO_DOWN_FILE,
  NO_TRANSACTION,
  schemasOf,
  splitNewLabels,
} from "./schema_diff.ts";
import { KINDS_VERSIONS, kindsVersion } from "../sqlite/sqlite_kinds.ts";
import { statementsIn } from "../sql_text/statements.ts";
import { BEFORE_BASELINE, withoutPresentTables } from "./_underscore_tables.ts";
import { declaredIn } from "./views.ts";
import { within } from "../adoption/unmanaged_tables.ts";
import type { Database } from "../database.ts";
import type { Dialect } from "../dialect.ts";
import type { DriverConnection } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { checkSchema, fingerprint, introspect, type IntrospectOptions } from "./introspect.ts";
import type { Renames } from "../ddl/schema_description.ts";
import { infoOf, type TableBase } from "../table.ts";
import type { Migration } from "./migration.ts";
import { schemaDialectOf } from "./schema_dialect.ts";

/**
 * The state of a migration.
 *
 * @category Migrations
 */
export interface MigrationStatus {
  /** Its name. */
  readonly name: string;
  /**
   * `changed`: the file is not the one that was applied; `missing`: there is no file; `dirty`: it
   * stopped partway, after it had committed something.
   */
  readonly state: "applied" | "pending" | "changed" | "missing" | "dirty";
}

/**
 * Where PostgreSQL's migrations are replayed to learn what they make. By default that is the SQL engine,
 * in memory. If it cannot run them, only their definitions run in empty schemas of the live database,
 * and are rolled back. The same holds in a bundle or an executable, unless the program has
 * `import "@groundwork/std/servers/postgres"`.
 *
 * Only a pending migration changes your database. To learn what the applied ones make, `generate`,
 * `merge` and `adopt` replay them elsewhere, and so do `check` and `up` when there are branches.
 * SQLite's are always replayed in memory. The engine needs no right to create databases, but cannot
 * run PostGIS or calls of `dblink`, for example. A replay gets empty copies of the roles, tables, sequences,
 * types and functions that were made outside the migrations. Migrations that you write may alter
 * such a table; generated ones then leave it alone.
 *
 * In your server, a replay runs only definitions, and `DO` blocks without their other statements,
 * in a transaction that is rolled back. `check` and `push` create the models in the same way. Data
 * changes, grants, roles, `CALL` and dynamic SQL are left out, so a table that `EXECUTE` or a
 * function creates is missing, and a warning names the statement.
 *
 * A shadow database stays empty even if the command is killed. If the migrations act on the whole
 * server, for example by creating replication slots, put it on another server.
 *
 * @category Migrations
 */
export interface TrialOptions {
  /**
   * An empty PostgreSQL database in which to replay the migrations. Everything in it is rolled
   * back.
   *
   * @default {a replay in memory, or else in a transaction that is rolled back}
   */
  shadowDatabase?: Database | undefined;
}

/**
 * Options of {@linkcode migrateUp} and {@linkcode migrateDown}.
 *
 * @category Migrations
 */
export interface MigrateOptions extends TrialOptions {
  /**
   * Allows what loses data: all of it, or, as a list, what is named there in the words of the
   * migration's `-- loses:` lines (`column users.age`).
   *
   * On PostgreSQL, an index or constraint that was added outside the migrations and covers a
   * dropped column and another one is a further loss. So is a step that weakens a guard
   * (`guard tickets: changed policy own`), or overwrites a view or a policy that was changed by hand,
   * or that lets a role read around a policy (`guard totals: bypasses the policies of tickets`).
   *
   * @default {false}
   */
  allowLoss?: boolean | readonly string[];
  /**
   * Runs everything, then rolls back.
   *
   * The migrations run in one transaction, without their own `COMMIT`. PostgreSQL does not roll
   * back sequences.
   *
   * @default {false}
   */
  dryRun?: boolean;
  /** The number of migrations to run; all for up, one for down, by default. */
  steps?: number;
  /**
   * Resumes a dirty migration, after the last statement that it committed.
   *
   * It repeats the file's `SET` and `SELECT set_config()` statements, and drops the invalid index that a
   * failed `CREATE INDEX CONCURRENTLY` has left. Temporary tables are gone. Outside a transaction, a `DO`
   * block or a procedure that failed after committing some batches starts again from its beginning.
   *
   * @default {false}
   */
  resume?: boolean;
  /**
   * Gets the name of each migration as soon as it has run, even if a later one fails.
   *
   * @default {none}
   */
  onMigration?: (name: string) => void;
}

/**
 * Options of {@linkcode migrateDown}.
 *
 * @category Migrations
 */
export interface MigrateDownOptions extends MigrateOptions {
  /**
   * The one migration to revert, instead of the last by name. No applied migration may need it.
   *
   * @default {the last applied migration}
   */
  name?: string;
}

/**
 * Options of {@linkcode migrateUp}.
 *
 * @category Migrations
 */
export interface MigrateUpOptions extends MigrateOptions {
  /**
   * Accepts a database that has all of these migrations and further ones, as the previous release of an
   * application finds it during a rollout or after a rollback. `false` by default.
   *
   * It still fails if one of these migrations is pending or was changed. The command's flag is
   * `--allow-newer`.
   */
  allowNewer?: boolean;
  /**
   * Receives a warning with the names of the migrations that `allowNewer` accepts, and one that
   * says who holds the lock after a wait of two seconds. By default they are written to the
   * console.
   */
  log?: Log;
}

function statusOf(
  dialect: Dialect,
  migrations: readonly Migration[],
  applied: ReadonlyMap<string, AppliedMigration>,
): MigrationStatus[] {
  const names = new Set(migrations.map(({ name }) => name));
  const missing = [...applied.keys()].filter((name) => !names.has(name));
  return [
    ...missing.map((name): MigrationStatus => ({ name, state: "missing" })),
    ...migrations.map((migration): MigrationStatus => {
      const { name } = migration;
      const known = applied.get(name);
      if (known === undefined) return { name, state: "pending" };
      // The statements that have not run yet may be corrected.
      const isCorrected = known.progress?.startsWith("up ") &&
        isProgressOf(known.progress, statementsIn(partedText(migration.up), dialect.name));
      if (!isSame(migration, known.checksum) && !isCorrected) return { name, state: "changed" };
      return { name, state: known.progress === null ? "applied" : "dirty" };
    }),
  ].sort((a, b) => compareNames(a.name, b.name));
}

/**
 * Returns the state of each migration.
 *
 * @see {@linkcode migrateDown} for an example.
 *
 * @category Migrations
 */
export function migrationStatus(
  db: Database,
  migrations: readonly Migration[],
): Promise<MigrationStatus[]> {
  return db.exclusive(async (connection) =>
    statusOf(db.dialect, migrations, await new StateTable(connection, db.dialect).applied())
  );
}

const PUSH_RULES = { allowLoss: either("boolean", "strings"), dryRun: "boolean" } as const;
const MIGRATE_RULES = {
  ...PUSH_RULES,
  ...TRIAL_RULES,
  steps: "nonNegative",
  resume: "boolean",
  onMigration: "function",
} as const;
const MIGRATE_DOWN_RULES = { ...MIGRATE_RULES, name: "string" } as const;
const MIGRATE_UP_RULES = { ...MIGRATE_RULES, allowNewer: "boolean", log: "log" } as const;
const MIGRATE_POLICY = guarding("dryRun", "steps", "name");

/** Chooses the steps that remain to be run, given the applied migrations. */
type Planner = (applied: ReadonlyMap<string, AppliedMigration>) => Step[];

/**
 * Rebases the remaining steps on the applied ones, and refuses to start if they conflict. Returns the
 * steps of both. The connection must be in no transaction if `mayTry` is set.
 */
async function prepareSteps(
  dialect: Dialect,
  connection: DriverConnection,
  history: readonly Step[],
  remaining: readonly Step[],
  mayTry: boolean,
): Promise<readonly Step[]> {
  const steps = [...history, ...remaining];
  const examination = await examine(dialect, connection, steps);
  const isUp = remaining[0]?.isUp;
  const isRemaining = ({ migrations }: MigrationConflict) =>
    remaining.some(({ name }) => name === migrations[1]);

  // A failing statement would roll back only its own migration, so branches are tried beforehand.
  const needsTrial = mayTry && isUp &&
    remaining.some(({ name }) => examination.branched.includes(name));
  const failures = needsTrial ? await tryBranches(dialect, connection, steps, examination) : [];
  const drops = mayTry
    ? await findUnseenDrops(dialect, connection, examination.steps, history.length)
    : [];
  const conflict = [...isUp ? examination.conflicts : [], ...failures ?? [], ...drops]
    .find(isRemaining);
  if (conflict === undefined) return examination.steps;

  const advice = isUp
    ? 'Run "migrate check" for the command that joins them'
    : `Revert ${conflict.migrations[0]} first, or edit ${conflict.migrations[1]}.down.sql`;
  throw new DatabaseError("bad_query", `Cannot migrate: ${describeConflict(conflict)}. ${advice}`);
}

/** Refuses to revert a migration that is not applied, or without which the others would not run. */
async function checkRevertible(
  dialect: Dialect,
  connection: DriverConnection,
  applied: readonly Migration[],
  name: string,
): Promise<void> {
  const refusal = (reason: string) =>
    new DatabaseError("bad_query", `Cannot revert migration ${name}: ${reason}`);
  const failureOf = async (migrations: readonly Migration[]) => {
    const { steps } = await examine(dialect, connection, migrations.map((one) => stepOf(one)));
    return (await findFailure(dialect, connection, steps))?.name;
  };

  const rest = applied.filter((migration) => migration.name !== name);
  if (rest.length === applied.length) throw refusal("the database has not applied it");
  if (applied.at(-1)!.name === name) return;

  // If it ran again after its merge, it would turn off what the merge has turned on.
  const reverted = applied.find((migration) => migration.name === name)!;
  const merge = applied.find(({ up }) =>
    joinsIn([up]).flat().includes(name) && restoresSwitch(up, reverted.up)
  );
  if (merge !== undefined) throw refusal(`${merge.name} needs it; revert that first`);

  const dependent = await failureOf(rest);
  if (dependent !== undefined && dependent !== await failureOf(applied)) {
    throw refusal(`${dependent} needs it; revert that first`);
  }
}

/**
 * Runs steps one transaction each, so that a process that is killed leaves each of them done or not
 * begun, and the next run goes on from there. The steps from one that opens a bypass to the one that
 * closes it share a transaction.
 */
function withLock(
  db: Database,
  migrations: readonly Migration[],
  options: MigrateUpOptions & MigrateDownOptions,
  inEngine: TrialPlaces["inEngine"],
  plan: Planner,
): Promise<string[]> {
  const { dialect } = db;
  const byName = new Map(migrations.map((migration) => [migration.name, migration]));
  const withTrials = <T>(run: (dialect: Dialect) => Promise<T>) =>
    withTrialDialect(dialect, migrations, { ...options, inEngine }, run);
  return db.exclusive(async (connection) => {
    const lock = await lockMigrations(dialect, connection, options.log);
    const table = new StateTable(connection, dialect);
    const bypasses = new BypassWatch(connection, dialect);
    const done: string[] = [];
    let committedCount = 0;

    // The rebased steps stay valid as long as the database goes through exactly these steps.
    let prepared: readonly Step[] = [];
    const prepare = async (applied: ReadonlyMap<string, AppliedMigration>, mayTry: boolean) => {
      const remaining = plan(applied).filter((_, at) =>
        done.length + at < (options.steps ?? Infinity)
      );
      if (remaining.length === 0) return undefined;
      const next = remaining[0]!;
      const history = [...applied.keys()].filter((name) => !next.isUp || name !== next.name)
        .map((name) => stepOf(byName.get(name)!));

      const isValid = [...history, next].every(({ name, isUp }, at) =>
        prepared[at]?.name === name && prepared[at].isUp === isUp
      );
      if (!isValid) {
        prepared = await withTrials((tried) =>
          prepareSteps(tried, connection, history, remaining, mayTry)
        );
      }
      const texts = prepared.slice(0, history.length).map(({ text }) => text);
      return { step: prepared[history.length]!, history: texts };
    };

    try {
      const found = await table.applied();
      for (const [name, { baseline }] of found) {
        if (baseline) await bypasses.recover(name, baseline, options, Boolean(options.dryRun));
      }
      if ([...found.keys()].every((name) => byName.has(name))) {
        refuseBad(statusOf(dialect, migrations, found), { resume: true });
        const applied = [...found.keys()].map((name) => byName.get(name)!);
        const { name } = options;
        if (name !== undefined) {
          await withTrials((tried) => checkRevertible(tried, connection, applied, name));
        }
        const first = await prepare(found, true);
        if (first !== undefined) refuseNamedLosses(prepared.slice(first.history.length), options);
      }

      for (;;) {
        // On SQLite this is the lock: a concurrent run waits here, and then finds the step done.
        if (options.dryRun ? done.length === 0 : !bypasses.isHolding) await lock.begin();
        await table.prepare();
        const applied = await table.applied();
        const status = statusOf(dialect, migrations, applied);
        if (options.allowNewer && isAhead(status, options)) break;
        refuseBad(status, options);

        const { step, history } = await prepare(applied, false) ?? {};
        if (step === undefined) break;
        const { name, text } = step;
        const migration = byName.get(name)!;
        if (text === NO_DOWN_FILE) {
          const cause = migration.down === NO_DOWN_FILE
            ? `${name}.down.sql does not exist`
            : 'it has no "down" statements';
          throw new DatabaseError("bad_query", `Cannot revert migration ${name}: ${cause}`);
        }
        const reason = whyNoWayBack(text);
        if (reason !== undefined) {
          // The code is that of the file's own failing statement.
          throw new DatabaseError(
            "missing_table",
            `Cannot revert migration ${name}: there is no way back. ${reason}. ` +
              `To revert it anyway, rewrite ${name}.down.sql`,
          );
        }

        const unseen = await unseenDependents(dialect, connection, step, history!);
        const overwritten = dialect.name === "postgres"
          ? await overwrittenGuards(connection, step, history!)
          : [];
        refuseLosses([...lossesOf(text), ...unseen, ...overwritten], options, name);

        const progress = applied.get(name)?.progress ?? null;
        const commitsPartway = progress !== null || hasParts(text, dialect) ||
          splitNewLabels(text).early.length > 0;
        if (commitsPartway && !options.dryRun && !await lock.extend()) {
          done.length = committedCount;
          bypasses.reset();
          continue;
        }

        const mayCommit = await bypasses.before({
          migration: name,
          text,
          later: prepared.slice(history!.length + 1),
          declared: declaredIn([...history!, text]),
          consent: options,
          isDryRun: Boolean(options.dryRun),
        });
        const run: StepRun = {
          dialect,
          connection,
          lock,
          table,
          migration,
          step,
          progress,
          settings: await readSettings(dialect, connection, text),
          isFresh: found.size === 0,
          bypasses,
          mayCommit,
          apply: (text) => applyStep(db, connection, { ...step, text }, history!),
        };
        const restorePragmas = await keepPragmas(dialect, connection, text);
        try {
          await namingFailure(step, () => runStep(run, Boolean(options.dryRun)));
        } catch (error) {
          await settle(restorePragmas);
          bypasses.explain(error);
          throw error;
        }
        await restorePragmas();
        done.push(name);
        if (bypasses.isHolding) continue;

        for (const committed of done.slice(committedCount)) options.onMigration?.(committed);
        committedCount = done.length;
      }
      if (bypasses.isHolding) throw bypasses.refusal(done.at(-1));
      await connection.script(options.dryRun ? "ROLLBACK" : "COMMIT");
      return done;
    } catch (error) {
      await rollBack(connection);
      await settle(async () => {
        const mended = await bypasses.revokeCommitted(error);
        if (mended !== undefined) await table.dropBaseline(mended);
      });
      throw error;
    } finally {
      await settle(() => lock.release());
    }
  });
}

/** Refuses, before any step runs, the losses that the steps name. */
function refuseNamedLosses(steps: readonly Step[], options: MigrateOptions): void {
  const refused = steps.filter(({ text }) => refusedLosses(lossesOf(text), options).length > 0);
  const losses = new Set(refused.flatMap(({ text }) => lossesOf(text)));
  refuseLosses([...losses], options, refused.map(({ name }) => name).join(", "));
}

/**
 * Whether the database has all of these migrations and further ones, which it then logs. A release
 * cannot add its own migrations to such a database, since it does not know what they would overwrite.
 */
function isAhead(
  status: readonly MigrationStatus[],
  { log = consoleLog(), resume = false }: MigrateUpOptions,
): boolean {
  const newer = status.filter(({ state }) => state === "missing").map(({ name }) => name);
  const own = status.filter(({ state }) => state !== "missing");
  // Without any migration of its own, the program has more likely read the wrong folder.
  if (newer.length === 0 || own.length === 0) return false;

  refuseBad(own, { resume });
  const pending = own.find(({ state }) => state !== "applied");
  if (pending !== undefined) {
    throw new DatabaseError(
      "bad_query",
      `Cannot apply migration ${pending.name}: the database has ${newer.join(", ")}, which this ` +
        "release lacks; merge those files into it first",
    );
  }
  log(logEntry("warn", "the database has newer migrations", { migrations: newer }));
  return true;
}

/** Runs a step, and puts its name into the message of a failure. The error keeps its class. */
async function namingFailure({ name, isUp }: Step, run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    if (error instanceof DatabaseError && !error.message.includes(`Migration ${name} `)) {
      error.message = `Cannot ${isUp ? "apply" : "revert"} migration ${name}: ${error.message}`;
    }
    throw error;
  }
}

/** Commits the labels of enums that a migration both adds and uses; returns the rest of it. */
async function commitNewLabels(
  lock: MigrationLock,
  connection: DriverConnection,
  text: string,
  isHolding = false,
): Promise<string> {
  const { early, rest } = splitNewLabels(text);
  for (const statement of early) await connection.script(statement);
  if (early.length === 0 || isHolding) return rest;

  await connection.script("COMMIT");
  await lock.begin();
  return rest;
}

/** Applies a step, and names the likely reason if SQLite's statements fail on another database. */
async function applyStep(
  { dialect }: Database,
  connection: DriverConnection,
  step: Step,
  history: readonly string[],
): Promise<void> {
  const { name, inverse } = step;
  const text = await withoutPresentTables(dialect.name, connection, step);
  try {
    await schemaDialectOf(dialect).apply(connection, text, history, inverse);
  } catch (error) {
    const isSqlites = kindsVersion(text) !== KINDS_VERSIONS.none || /\bAUTOINCREMENT\b/.test(text);
    if (!(error instanceof DatabaseError) || dialect.name === "sqlite" || !isSqlites) throw error;
    const message = `Migration ${name} was generated for SQLite; generate it with ` +
      `--database and a PostgreSQL URL: ${error.message}`;
    throw new DatabaseError(error.code, message, { ...error, cause: error });
  }
}

function refuseBad(list: readonly MigrationStatus[], { resume = false }: MigrateOptions): void {
  for (const { name, state } of list) {
    if (state === "changed" || state === "missing") {
      throw new DatabaseError(
        "bad_query",
        `Migration ${name} is ${state}: it was applied, and its file must stay as it was`,
      );
    }
    if (state === "dirty" && !resume) {
      throw new DatabaseError(
        "bad_query",
        `Migration ${name} is dirty: it stopped partway; see what its last statement did, ` +
          "then continue with resume",
      );
    }
  }
}

/** The text whose statements a dirty migration's progress counts. */
function partedText(text: string): string {
  return NO_TRANSACTION.test(text) ? text : splitNewLabels(text).rest;
}

/** Runs a step in the transaction that is open, and commits it unless a dry run or a bypass forbids. */
async function runStep(run: StepRun, isDryRun: boolean): Promise<void> {
  const { dialect, connection, table, migration, step, settings } = run;
  const keepsLabels = isDryRun || NO_TRANSACTION.test(step.text);
  const text = keepsLabels
    ? step.text
    : await commitNewLabels(run.lock, connection, step.text, run.bypasses.isHolding);

  // A dirty migration may have been corrected into one without parts.
  const isParted = run.progress !== null || hasParts(text, dialect);
  if (isParted && !isDryRun) {
    try {
      await runInParts({ ...run, step: { ...step, text } });
    } catch (error) {
      await rollBack(connection);
      await settle(() => restoreSettings(connection, settings));
      throw error;
    }
    return await restoreSettings(connection, settings);
  }

  await (isParted ? rehearseParts(run) : run.apply(text));
  const mayCommit = await run.mayCommit();
  await restoreSettings(connection, settings);
  await (step.isUp ? table.save(migration, null) : table.remove(step.name));
  if (mayCommit && !isDryRun) await connection.script("COMMIT");
}

async function rollBack(connection: DriverConnection): Promise<void> {
  await settle(() => connection.script("ROLLBACK"));
}

/** Does what may fail after a failure: the database has ended the transaction by itself, or is gone. */
async function settle(run: () => void | Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
  }
}

/**
 * Applies the migrations that are pending; returns their names.
 *
 * A generated migration preserves schema changes that were merged from other branches after it was
 * generated. If two branches conflict, nothing is applied; see {@linkcode findBranches}.
 *
 * Each migration runs in a transaction. If it adds a label to a native enum and uses it, the label
 * is committed first, and stays after a failure. A migration that lets a role read around a policy
 * shares its transaction with those that follow, up to the one that closes the bypass.
 *
 * @throws {DatabaseError} With code `bad_query` if a step loses data without `allowLoss`, branches
 * conflict or cannot be tried without the SQL engine, or an applied migration's file was changed or is
 * missing. A failed statement throws its own error.
 * The failed step is rolled back, or marked dirty if it had already committed something.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { generateMigration, integer, memory, migrateUp, table, text } from "@groundwork/std/orm";
 *
 * const before = table("users", { id: integer().primaryKey() });
 * const after = table("users", { id: integer().primaryKey(), name: text() });
 * const first = await generateMigration([], [before], "start");
 * const second = await generateMigration([first!], [after], "names");
 * assertEquals(second?.up, 'ALTER TABLE "users" ADD COLUMN "name" TEXT;\n');
 *
 * await using db = memory();
 * assertEquals(await migrateUp(db, [first!, second!]), ["0001_start", "0002_names"]);
 * ```
 *
 * @category Start here
 */
export function migrateUp(
  db: Database,
  migrations: readonly Migration[],
  options: MigrateUpOptions = {},
): Promise<string[]> {
  return applyPending(db, migrations, options, replayInEngine);
}

/**
 * Like {@linkcode migrateUp}, but never loads the SQL engine.
 *
 * The two differ only when PostgreSQL's pending migrations come from several branches. This one
 * tries them in temporary schemas of the database, in a transaction that is rolled back, or in
 * `shadowDatabase`. {@linkcode TrialOptions} lists the statements that such a trial leaves out.
 *
 * @throws {DatabaseError} Like {@linkcode migrateUp}. Also with code `bad_query`, before anything
 * is applied, if branches need a trial, the role lacks `CREATE` on the database, and there is no
 * `shadowDatabase`.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { memory, migrateUpWithoutEngine } from "@groundwork/std/orm";
 *
 * const notes = { name: "0001_notes", up: "CREATE TABLE notes (body TEXT);", down: "" };
 * await using db = memory();
 * assertEquals(await migrateUpWithoutEngine(db, [notes]), ["0001_notes"]);
 * ```
 *
 * @category Migrations
 */
export function migrateUpWithoutEngine(
  db: Database,
  migrations: readonly Migration[],
  options: MigrateUpOptions = {},
): Promise<string[]> {
  return applyPending(db, migrations, options, undefined);
}

function applyPending(
  db: Database,
  migrations: readonly Migration[],
  options: MigrateUpOptions,
  inEngine: TrialPlaces["inEngine"],
): Promise<string[]> {
  return withLock(
    db,
    migrations,
    checkOptions("a migration", options, MIGRATE_UP_RULES, MIGRATE_POLICY),
    inEngine,
    (applied) =>
      migrations.filter(({ name }) => applied.get(name)?.progress !== null)
        .map((migration) => stepOf(migration)),
  );
}

/**
 * Reverts the last migration by name, or several, or the one that `name` gives; returns their names.
 * Throws like {@linkcode migrateUp}.
 *
 * @example
 * ```ts
 * import { memory, migrateDown, migrateUp, migrationStatus } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const migrations = [{
 *   name: "0001_notes",
 *   up: "CREATE TABLE notes (body TEXT);",
 *   down: "DROP TABLE notes;",
 * }];
 * await using db = memory();
 * await migrateUp(db, migrations);
 *
 * assertEquals(await migrateDown(db, migrations), ["0001_notes"]);
 * assertEquals(await migrationStatus(db, migrations), [{ name: "0001_notes", state: "pending" }]);
 * ```
 *
 * @category Migrations
 */
export function migrateDown(
  db: Database,
  migrations: readonly Migration[],
  options: MigrateDownOptions = {},
): Promise<string[]> {
  const steps = options.steps ?? 1;
  return withLock(
    db,
    migrations,
    checkOptions("a migration", { ...options, steps }, MIGRATE_DOWN_RULES, MIGRATE_POLICY),
    replayInEngine,
    (applied) =>
      inAppliedOrder(migrations, [...applied.keys()]).reverse()
        .filter(({ name }) => name === (options.name ?? name))
        .map((migration) => stepOf(migration, false)),
  );
}

/**
 * Generates the next migration from the difference between the models and the migrations so far. It
 * is for SQLite, or for the given database, which is not changed; see {@linkcode TrialOptions}.
 *
 * It removes only what a model once declared. Indexes, constraints, defaults, policies, grants,
 * triggers and functions that were written by hand stay; remove them by hand too. In a rename, both
 * `hourlyRate` and `hourly_rate` name a column in snake case.
 *
 * SQLite stores many types as `INTEGER` or `TEXT`, so generated tables record the real types in
 * comments. Tables marked `kinds v1` record no scales or lengths. The next generated migration adds
 * them, and fails rather than round or cut a value, unless you name the old type with `--was`.
 * Until then, `migrate check` and `migrate push` compare their rows with the model.
 *
 * @see {@linkcode migrateUp} for an example.
 *
 * @category Migrations
 */
export async function generateMigration(
  migrations: readonly Migration[],
  tables: Iterable<TableBase>,
  title = "changes",
  renames: Renames = {},
  db?: Database,
  options: TrialOptions = {},
): Promise<Required<Migration> | undefined> {
  options = checkOptions("generateMigration()", options, TRIAL_RULES, BAD_QUERY);
  checkTitle(title);
  checkRenames(renames);
  const models = [...tables];
  return await withTrialSite(
    db,
    migrations,
    options,
    async (site) =>
      migrationTo(migrations, await describeTables(models, site), title, renames, site),
  );
}

/** Runs a function in one transaction that holds the lock of migrations. */
function inOneStep(
  db: Database,
  run: (connection: DriverConnection, lock: MigrationLock) => Promise<void>,
): Promise<void> {
  return db.exclusive(async (connection) => {
    const lock = await lockMigrations(db.dialect, connection);
    try {
      await lock.begin();
      await run(connection, lock);
      await connection.script("COMMIT");
    } catch (error) {
      await rollBack(connection);
      throw error;
    } finally {
      await settle(() => lock.release());
    }
  });
}

/** Refuses migrations that do not make the database's schema. */
async function checkAdoptable(
  db: Database,
  migrations: readonly Migration[],
  site: TrialSite,
  isManaged: boolean,
): Promise<void> {
  const made = await describeHistory(migrations, site);
  const present = within(made, await introspect(db, { schemas: schemasOf(made) }));
  if (fingerprint(made) === fingerprint(present)) return;

  const { statements } = await diffDescriptions(
    made,
    withKeyCollations(made, { ...present, others: made.others }),
    {},
    site,
  );
  // A migration that was generated for an existing table spells its definition in its own way.
  if (isManaged && statements.length === 0) return;

  const advice = migrations.length > 1 && !isManaged
    ? `. If it has only the first, add --through ${migrations[0]!.name}`
    : "";
  const difference = statements[0]?.split("\n")[0] ?? "the order or the names of its parts";
  throw new DatabaseError(
    "bad_query",
    `Cannot adopt the database: the migrations make another schema; it differs by ${difference}` +
      advice,
  );
}

/**
 * Options of {@linkcode adoptDatabase}.
 *
 * @category Migrations
 */
export interface AdoptOptions extends Pick<IntrospectOptions, "schemas">, TrialOptions {
  /**
   * The last migration whose changes the database has. Later ones stay pending. If the database is
   * under migrations already, this must be its next pending migration.
   *
   * @default {the last migration}
   */
  through?: string;
}

/** The migrations up to a name, or all without one. */
function migrationsThrough(migrations: readonly Migration[], last?: string): Migration[] {
  if (last === undefined) return [...migrations];

  const at = migrations.findIndex(({ name }) => name === last);
  if (at >= 0) return migrations.slice(0, at + 1);
  throw new DatabaseError("bad_query", `Cannot adopt through ${last}: there is no such migration`);
}

/**
 * Puts an existing database under migrations. If there are no migrations yet, it returns a baseline
 * that creates the database's schema, and records it as applied; save it with
 * {@linkcode writeMigration}. If there are migrations and the database has none of them, it records
 * all as applied without running them, provided that they produce its schema. `through` limits
 * them.
 *
 * The baseline cannot be reverted. It omits owners, privileges, comments, storage parameters and
 * table inheritance.
 *
 * @throws {DatabaseError} With code `bad_query` if the database is under migrations, or the
 * migrations produce a different schema.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { adoptDatabase, memory, migrateUp } from "@groundwork/std/orm";
 *
 * await using db = memory();
 * await db.script("CREATE TABLE users (id INTEGER PRIMARY KEY, name VARCHAR(40))");
 * const [baseline] = await adoptDatabase(db, []);
 * assertEquals(baseline?.name, "0001_baseline");
 * assertEquals(await migrateUp(db, [baseline!]), []);
 * ```
 *
 * @category Migrations
 */
export async function adoptDatabase(
  db: Database,
  migrations: readonly Migration[],
  title = "baseline",
  options: AdoptOptions = {},
): Promise<Migration[]> {
  options = checkOptions(
    "adoptDatabase()",
    options,
    { ...TRIAL_RULES, schemas: "strings", through: "string" },
    guarding("through"),
  );
  const status = await migrationStatus(db, migrations);
  const adopted = migrationsThrough(migrations, options.through);
  const isManaged = status.some(({ state }) => state !== "pending");
  const next = status.find(({ state }) => state !== "applied");
  if (isManaged && (next?.state !== "pending" || next.name !== options.through)) {
    const advice = options.through ? ": only its next pending migration can be adopted" : "";
    throw new DatabaseError("bad_query", `The database is under migrations already${advice}`);
  }

  if (adopted.length === 0) {
    const statements = schemaDialectOf(db.dialect).statements(
      await introspect(db, { schemas: options.schemas ?? [] }),
    );
    adopted.push({
      name: `0001_${checkTitle(title)}`,
      up: migrationText({ statements, losses: [] }),
      down: migrationText(noWayBack(BEFORE_BASELINE)),
    });
  }
  try {
    await withTrialSite(
      db,
      adopted,
      options,
      (site) => checkAdoptable(db, adopted, site, isManaged),
    );
  } catch (error) {
    const isEngines = db.dialect.name === "postgres" && options.shadowDatabase === undefined;
    if (!(error instanceof DatabaseError) || !isEngines) throw error;
    // The engine may print a definition differently, so the server has the last word.
    await checkAdoptable(db, adopted, db, isManaged);
  }

  const noted = isManaged ? adopted.slice(-1) : adopted;
  await inOneStep(db, async (connection) => {
    const table = new StateTable(connection, db.dialect);
    await table.prepare();
    for (const migration of noted) await table.save(migration, null);
  });
  return noted;
}

/**
 * Brings a development database straight to what the models say, without migrations; returns the
 * statements that it ran. All of them happen or none.
 *
 * It has no history, so it cannot tell whether a constraint, a default or an index that the models
 * lack was written by hand. Dropping one is a loss, such as `rule variants: check no_oversell`.
 *
 * @throws {DatabaseError} With code `bad_query` if data or a rule would be lost without `allowLoss`, or
 * rows have no value for a new column.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { integer, memory, pushSchema, table, text } from "@groundwork/std/orm";
 *
 * await using db = memory();
 * await pushSchema(db, [table("users", { id: integer().primaryKey() })]);
 * const users = table("users", { id: integer().primaryKey(), name: text() });
 * assertEquals(await pushSchema(db, [users]), ['ALTER TABLE "users" ADD COLUMN "name" TEXT']);
 * assertEquals(await pushSchema(db, [users]), []);
 * ```
 *
 * @category Migrations
 */
export async function pushSchema(
  db: Database,
  tables: Iterable<TableBase>,
  options: Pick<MigrateOptions, "allowLoss" | "dryRun"> = {},
): Promise<readonly string[]> {
  options = checkOptions("pushSchema()", options, PUSH_RULES, MIGRATE_POLICY);
  const models = [...tables];
  const { statements, losses } = await checkSchema(db, models);
  refuseLosses(losses, options);
  if (options.dryRun || statements.length === 0) return statements;
  await inOneStep(db, async (connection, lock) => {
    const rest = await commitNewLabels(lock, connection, migrationText({ statements, losses }));
    const checkGuards = await new BypassWatch(connection, db.dialect).before({
      migration: undefined,
      text: rest,
      later: [],
      declared: models.map(infoOf).filter(({ view }) => view?.query).map(({ name }) => name),
      consent: options,
      isDryRun: false,
    });
    await schemaDialectOf(db.dialect).apply(connection, rest, []);
    await checkGuards();
  });
  return statements;
}
