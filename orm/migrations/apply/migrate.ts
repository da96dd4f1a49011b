import { consoleLog, logEntry } from "../../../_internal/log.ts";
import { checkOptions } from "../../../_internal/options.ts";
import { BypassWatch } from "./_bypass_watch.ts";
import {
  describeConflict,
  examine,
  findFailure,
  findUnseenDrops,
  type MigrationConflict,
  tryBranches,
} from "../merge/conflicts.ts";
import { unseenDependents } from "./_dependents.ts";
import { overwrittenGuards } from "./_drift.ts";
import { replayInEngine } from "../trial/replay.ts";
import { restoresSwitch } from "../text/guard_records.ts";
import { checkDatabase } from "../text/header.ts";
import { lockMigrations, type MigrationLock } from "./_lock.ts";
import { refuseLosses, withFileConsent } from "../text/losses.ts";
import { refuseNamedLosses } from "./_named_losses.ts";
import {
  MIGRATE_POLICY,
  MIGRATE_RULES,
  type MigrateDownOptions,
  type MigrateOptions,
  type MigrateUpOptions,
} from "../options.ts";
import { compareNames, inAppliedOrder } from "../_order.ts";
import { keepPragmas } from "./_pragmas.ts";
import { hasParts, rehearseParts, runInParts, type StepRun } from "./_run_in_parts.ts";
import { readSettings, restoreSettings } from "./_session_settings.ts";
import { type AppliedMigration, isProgressOf, isSame, StateTable } from "./state_table.ts";
import { joinsIn, type Step, stepOf } from "../_step.ts";
import { type TrialPlaces, withTrialDialect } from "../trial/trial_site.ts";
import { NO_DOWN_FILE, NO_TRANSACTION, splitNewLabels, whyNoWayBack } from "../schema_diff.ts";
import { statementsIn } from "../../sql_text/statements.ts";
import { withoutPresentTables } from "../schema/underscore_tables.ts";
import { findCrossingViews } from "../check/crossing_views.ts";
import type { Database } from "../../database.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { Migration } from "../migration.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";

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

/** The SQLSTATE for a label that is used in the transaction which adds it. */
const UNSAFE_NEW_LABEL = "55P04";

const MIGRATE_DOWN_RULES = { ...MIGRATE_RULES, name: "string" } as const;
const MIGRATE_UP_RULES = { ...MIGRATE_RULES, allowNewer: "boolean", log: "log" } as const;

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
        const consent = withFileConsent(options, [byName.get(name)?.up ?? ""]);
        if (baseline) await bypasses.recover(name, baseline, consent, Boolean(options.dryRun));
      }
      checkDatabase(migrations.filter(({ name }) => !found.has(name)), dialect.name);
      const isFresh = found.size === 0;
      const losses = { dialect: dialect.name, connection, consent: options, isFresh };
      if ([...found.keys()].every((name) => byName.has(name))) {
        refuseBad(statusOf(dialect, migrations, found), { resume: true });
        const applied = [...found.keys()].map((name) => byName.get(name)!);
        const { name } = options;
        if (name !== undefined) {
          await withTrials((tried) => checkRevertible(tried, connection, applied, name));
        }
        const first = await prepare(found, true);
        const pending = first === undefined ? [] : prepared.slice(first.history.length);
        await refuseNamedLosses({ ...losses, isFinal: false }, pending);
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
          throw new DatabaseError(
            "bad_query",
            `Cannot revert migration ${name}: there is no way back. ${reason}. ` +
              `To revert it anyway, rewrite ${name}.down.sql`,
          );
        }

        const unseen = await unseenDependents(dialect, connection, step, history!);
        const overwritten = dialect.name === "postgres"
          ? await overwrittenGuards(connection, step, history!)
          : [];
        refuseLosses([...unseen, ...overwritten], withFileConsent(options, [text]), name);
        await refuseNamedLosses({ ...losses, isFinal: true }, [step]);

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
          declared: findCrossingViews([...history!, text]),
          // A later file may consent, since one that is applied elsewhere cannot be changed.
          consent: withFileConsent(
            options,
            prepared.slice(history!.length).map(({ text }) => text),
          ),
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
          isFresh,
          bypasses,
          mayCommit,
          async apply(part) {
            const text = await withoutPresentTables(dialect.name, connection, {
              ...step,
              text: part,
            });
            await schemaDialectOf(dialect).apply(connection, text, history, step.inverse);
          },
        };
        const restorePragmas = await keepPragmas(dialect, connection, text);
        try {
          await namingFailure(step, () => runStep(run, Boolean(options.dryRun)));
        } catch (error) {
          await settle(restorePragmas);
          bypasses.explain(error);
          if (options.dryRun) explainNewLabel(error);
          throw error;
        }
        await restorePragmas();
        done.push(name);
        if (bypasses.isHolding) continue;

        for (const committed of done.slice(committedCount)) options.onMigration?.(committed);
        committedCount = done.length;
      }
      if (bypasses.isHolding) throw bypasses.refusal();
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

/** Adds to the error of a dry run that only its single transaction has caused it. */
function explainNewLabel(error: unknown): void {
  if (!(error instanceof DatabaseError) || error.sqlState !== UNSAFE_NEW_LABEL) return;
  error.message +=
    ". A dry run cannot try this file, since a new label needs a commit before its use";
}

/** Commits the labels of enums that a migration both adds and uses; returns the rest of it. */
export async function commitNewLabels(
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
 * @throws {DatabaseError} With code `bad_query` if a file is for another database, a step loses data
 * without consent, branches conflict or cannot be tried without the SQL engine, or an applied
 * migration's file was changed or is missing. A failed statement throws its own error.
 * The failed step is rolled back, or marked dirty if it had already committed something.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { integer, memory, table, text } from "@groundwork/std/orm";
 * import { generateMigration, migrateUp } from "@groundwork/std/orm/migrations";
 *
 * const before = table("users", { id: integer().primaryKey() });
 * const after = table("users", { id: integer().primaryKey(), name: text() });
 * const first = await generateMigration([], [before], "start");
 * const second = await generateMigration([first!], [after], "names");
 * assertEquals(second?.up.split("\n")[1], 'ALTER TABLE "users" ADD COLUMN "name" TEXT;');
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
 * import { memory } from "@groundwork/std/orm";
 * import { migrateUpWithoutEngine } from "@groundwork/std/orm/migrations";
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
 * import { memory } from "@groundwork/std/orm";
 * import { migrateDown, migrateUp, migrationStatus } from "@groundwork/std/orm/migrations";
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

/** Runs a function in one transaction that holds the lock of migrations. */
export function inOneStep(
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
