/**
 * Chooses where PostgreSQL's trials run. All trials of one command run in one place, so that their
 * descriptions compare.
 *
 * @module
 */
import { messageOf } from "../../../_internal/message_of.ts";
import { findOutsideTables } from "./outside_tables.ts";
import { createdIn, rolesCreatedIn } from "../text/postgres_names.ts";
import { scratch as liveScratch } from "./postgres_scratch.ts";
import {
  EngineLimit,
  EngineUnavailable,
  type History,
  replayInEngine,
  replayInShadow,
  ShadowRefusal,
} from "./replay.ts";
import { checkUp } from "../_step.ts";
import { findDatabase } from "../text/header.ts";
import { open } from "../../open.ts";
import { read } from "../schema_diff.ts";
import type { Database } from "../../database.ts";
import type { Dialect } from "../../dialect.ts";
import { type SchemaDialect, withScratch } from "../schema/schema_dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import type { TrialOptions } from "../options.ts";
import type { Migration } from "../migration.ts";

/** A database whose dialect runs trials in the chosen place; `undefined` for SQLite in memory. */
export type TrialSite = Pick<Database, "dialect" | "exclusive"> | undefined;

function historyOf(migrations: readonly Pick<Migration, "name" | "up">[]): History {
  const texts = migrations.map(checkUp);
  return {
    created: texts.flatMap(createdIn),
    outside: findOutsideTables(texts, "postgres"),
    roles: texts.flatMap(rolesCreatedIn),
  };
}

async function inShadow<T>(
  dialect: Dialect,
  migrations: readonly Pick<Migration, "name" | "up">[],
  shadow: Database,
  run: (dialect: Dialect) => Promise<T>,
): Promise<T> {
  const scratch: SchemaDialect["scratch"] = (live, trial) =>
    replayInShadow(live, shadow, historyOf(migrations), trial);

  try {
    return await run(withScratch(dialect, scratch));
  } catch (error) {
    if (!(error instanceof ShadowRefusal)) throw error;
    throw new DatabaseError("bad_query", `Cannot use the shadow database: ${error.message}`);
  }
}

const MAY_CREATE_SCHEMA = "SELECT 1 WHERE has_database_privilege(current_database(), 'CREATE')";

/** Stops a trial. A `DatabaseError` would be taken for the failure of a migration. */
class TrialRefusal extends Error {}

/** The error of a command that needs a trial, and has no place for it. */
export class NoTrialError extends DatabaseError {}

/** Runs a function with trials in the live database, and calls `onDenied` if the role may run none. */
async function inLiveDatabase<T>(
  dialect: Dialect,
  migrations: readonly Pick<Migration, "name" | "up">[],
  onDenied: () => never,
  run: (dialect: Dialect) => Promise<T>,
): Promise<T> {
  const scratch: SchemaDialect["scratch"] = async (live, trial) => {
    if ((await read(live, MAY_CREATE_SCHEMA)).length === 0) onDenied();
    return await liveScratch(live, trial, historyOf(migrations).outside);
  };

  try {
    return await run(withScratch(dialect, scratch));
  } catch (error) {
    if (!(error instanceof TrialRefusal)) throw error;
    throw new NoTrialError("bad_query", error.message);
  }
}

function refuseTrial(lastResort: string): never {
  throw new TrialRefusal(
    "Cannot replay the migrations to check them: the role may not create a schema. " +
      `Grant it CREATE on the database, give a shadowDatabase, or ${lastResort}`,
  );
}

/** Refuses a trial, given the reason why the engine has run none. */
function refuseAfter(failure: unknown): never {
  const remedy = failure instanceof EngineUnavailable
    ? "make the SQL engine available"
    : "change what the SQL engine cannot run";
  refuseTrial(`${remedy}. ${messageOf(failure)}`);
}

/** The options of a command's trials. */
export interface TrialPlaces extends TrialOptions {
  /** Replays migrations in the SQL engine. Without it, trials run in the server. */
  readonly inEngine?: typeof replayInEngine | undefined;
}

/**
 * Runs a function with a dialect whose trials replay migrations in the shadow database, or else in the
 * engine. If the engine cannot run them, the function runs again, with trials in the live database. It
 * must therefore change nothing.
 *
 * @throws {DatabaseError} If a trial is needed, the engine cannot run it, and the role may not run one.
 */
export async function withTrialDialect<T>(
  dialect: Dialect,
  migrations: readonly Pick<Migration, "name" | "up">[],
  { shadowDatabase: shadow, inEngine }: TrialPlaces,
  run: (dialect: Dialect) => Promise<T>,
): Promise<T> {
  if (dialect.name !== "postgres") return await run(dialect);
  if (shadow !== undefined) return await inShadow(dialect, migrations, shadow, run);
  if (inEngine === undefined) {
    return await inLiveDatabase(dialect, migrations, () => refuseTrial("call migrateUp()"), run);
  }

  const failures = new Set<unknown>();
  const scratch: SchemaDialect["scratch"] = (live, trial) =>
    inEngine(live, historyOf(migrations), trial).catch((error) => {
      failures.add(error);
      throw error;
    });
  try {
    return await run(withScratch(dialect, scratch));
  } catch (error) {
    if (!(error instanceof EngineLimit) && !failures.has(error)) throw error;
    return await inLiveDatabase(dialect, migrations, () => refuseAfter(error), run);
  }
}

/**
 * Like {@linkcode withTrialDialect}, for a function that takes its connections itself. Without a
 * database, it gets an empty one of the kind that the migrations are for.
 */
export async function withTrialSite<T>(
  db: Database | undefined,
  migrations: readonly Pick<Migration, "name" | "up">[],
  options: TrialOptions,
  run: (site: TrialSite) => Promise<T>,
): Promise<T> {
  if (db === undefined) {
    if (migrations.map(findDatabase).find(Boolean) !== "postgres") return await run(undefined);
    await using engine = open("engine::memory:");
    return await withTrialSite(engine, migrations, options, run);
  }
  return await withTrialDialect(
    db.dialect,
    migrations,
    { ...options, inEngine: replayInEngine },
    (dialect) => run({ dialect, exclusive: (use) => db.exclusive(use) }),
  );
}

const UNDEFINED_FUNCTION = "42883";

/** Whether a trial in the live database would be refused, or would fire an event trigger. */
const NEEDS_DISTANCE = `SELECT 1 WHERE current_setting('transaction_read_only') = 'on'
  OR NOT has_database_privilege(current_database(), 'CREATE')
  OR EXISTS (SELECT FROM pg_event_trigger WHERE evtenabled <> 'D')`;

/**
 * Like {@linkcode withTrialSite}, for trials of models alone. They are compared with the live schema,
 * so they stay in that server, which prints definitions in its own way, unless that has a side effect.
 */
export async function withModelSite<T>(
  db: Database | undefined,
  options: TrialOptions,
  run: (site: TrialSite) => Promise<T>,
): Promise<T> {
  const needsDistance = async (connection: DriverConnection) =>
    (await read(connection, NEEDS_DISTANCE)).length > 0;
  const staysLive = db?.dialect.name !== "postgres" ||
    (options.shadowDatabase === undefined && !await db.exclusive(needsDistance));
  try {
    if (staysLive) return await run(db);
  } catch (error) {
    // A real function does not accept the stand-in of an enum, whereas its copy in the engine does.
    const lacksFunction = error instanceof DatabaseError && error.sqlState === UNDEFINED_FUNCTION;
    if (!lacksFunction) throw error;
  }
  return await withTrialSite(db, [], options, run);
}
