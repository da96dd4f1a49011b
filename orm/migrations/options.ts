/** The options that the commands of migrations share. */
import type { Log } from "../../_internal/log.ts";
import { either } from "../../_internal/options.ts";
import { guarding } from "../base/options.ts";
import type { Database } from "../database.ts";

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
 * Options of {@linkcode generateMigration} and {@linkcode mergeMigrations}.
 *
 * @category Migrations
 */
export interface GenerateOptions extends TrialOptions {
  /**
   * Consents to the migration's losses, or to those in a list, and refuses any other. The file keeps
   * the consent, so applying it needs no option.
   *
   * @default {the file has no consent, and `migrateUp()` asks for it}
   */
  allowLoss?: boolean | readonly string[];
}

/**
 * Options of {@linkcode migrateUp} and {@linkcode migrateDown}.
 *
 * @category Migrations
 */
export interface MigrateOptions extends TrialOptions {
  /**
   * Allows the losses to which the files do not consent: all, or those that a list names in the
   * words of the `-- loses:` lines (`column users.age`). A table without rows needs no consent.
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

export const TRIAL_RULES = { shadowDatabase: "object" } as const;
export const PUSH_RULES = { allowLoss: either("boolean", "strings"), dryRun: "boolean" } as const;
export const GENERATE_RULES = { ...TRIAL_RULES, allowLoss: PUSH_RULES.allowLoss } as const;
export const MIGRATE_RULES = {
  ...PUSH_RULES,
  ...TRIAL_RULES,
  steps: "nonNegative",
  resume: "boolean",
  onMigration: "function",
} as const;
export const MIGRATE_POLICY = guarding("dryRun", "steps", "name");
