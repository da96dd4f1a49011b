import { checkOptions } from "../../../_internal/options.ts";
import { BAD_QUERY } from "../../base/options.ts";
import {
  describeConflict,
  examine,
  findFailure,
  findUnseenDrops,
  type MigrationConflict,
  tryBranches,
} from "./conflicts.ts";
import { checkTitle, migrationTo, withHeader } from "../generate/generate.ts";
import { restatedSwitches } from "../text/guard_records.ts";
import { dropsAnything } from "./_branch_objects.ts";
import { areTwins, compareNames, nextNumber } from "../_order.ts";
import { namePairsIn, repeatRenames } from "./_replaced_renames.ts";
import { checkRenames } from "../generate/rename_spelling.ts";
import { StateTable } from "../apply/state_table.ts";
import { JOINS, stepOf } from "../_step.ts";
import { inAnyOrder } from "./table_events.ts";
import { describeHistory, describeTables, onConnection } from "../trial/trial.ts";
import { type TrialSite, withTrialSite } from "../trial/trial_site.ts";
import type { Database } from "../../database.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import {
  GENERATE_RULES,
  type GenerateOptions,
  TRIAL_RULES,
  type TrialOptions,
} from "../options.ts";
import type { Migration } from "../migration.ts";
import type { Renames, SchemaDescription } from "../../ddl/schema_description.ts";
import { migrationText } from "../schema_diff.ts";
import type { TableBase } from "../../table.ts";

export type { MigrationConflict };

/**
 * Migrations that were written on different branches, and that no migration has joined yet.
 *
 * @category Migrations
 */
export interface MigrationBranches {
  /** The names of the migrations since the branches parted. */
  readonly migrations: readonly string[];
  /** The conflicts between them. */
  readonly conflicts: readonly MigrationConflict[];
  /** The migrations to leave out before {@linkcode mergeMigrations} can join the rest. */
  readonly toReplace: readonly string[];
  /**
   * Whether the migrations ran in an empty schema. If they are for another kind of database, or rely
   * on a table that they do not make, `conflicts` may be incomplete.
   */
  readonly isTried: boolean;
}

/** The orders to examine: by name, with equal numbers swapped, and as the database would see them. */
function ordersOf(migrations: readonly Migration[], applied: readonly string[]): Migration[][] {
  const swapped = migrations.toSorted(({ name }, other) =>
    compareNames(name, other.name) * (areTwins(name, other.name) ? -1 : 1)
  );
  const place = ({ name }: Migration) =>
    applied.includes(name) ? applied.indexOf(name) : applied.length;
  const orders = [[...migrations], swapped, migrations.toSorted((a, b) => place(a) - place(b))];
  return [...new Map(orders.map((list) => [list.map(({ name }) => name).join(), list])).values()];
}

async function survey(
  dialect: Dialect,
  connection: DriverConnection,
  migrations: readonly Migration[],
  applied: readonly string[],
): Promise<Omit<MigrationBranches, "toReplace">> {
  const branched = new Set<string>();
  const conflicts = new Map<string, MigrationConflict>();
  let isTried = true;
  for (const order of ordersOf(migrations, applied)) {
    const steps = order.map((migration) => stepOf(migration));
    const examination = await examine(dialect, connection, steps);
    const drops = await findUnseenDrops(dialect, connection, examination.steps);
    const names = [...examination.branched, ...drops.flatMap((drop) => drop.migrations)];
    if (names.length === 0) continue;
    for (const name of names) branched.add(name);

    const failures = await tryBranches(dialect, connection, steps, examination);
    isTried &&= failures !== undefined;
    for (const conflict of [...examination.conflicts, ...failures ?? [], ...drops]) {
      // Once a database has both, replacing one is no longer possible.
      const isMergeable = conflict.isMergeable ||
        conflict.migrations.every((name) => applied.includes(name));
      const key = `${conflict.migrations.toSorted()} ${isMergeable && conflict.reason}`;
      if (!conflicts.has(key)) conflicts.set(key, { ...conflict, isMergeable });
    }
  }

  const names = migrations.map(({ name }) => name);
  const start = names.findIndex((name) => branched.has(name));
  return {
    migrations: start < 0 ? [] : names.slice(start),
    conflicts: [...conflicts.values()],
    isTried,
  };
}

/** Chooses migrations to leave out, with those that need them, until the rest can be joined. */
async function chooseReplaced(
  dialect: Dialect,
  connection: DriverConnection,
  migrations: readonly Migration[],
  applied: readonly string[],
  found: Pick<MigrationBranches, "migrations" | "conflicts">,
): Promise<string[]> {
  const replaced: string[] = [];
  for (let { conflicts } = found;;) {
    const pair = conflicts.find(({ isMergeable }) => !isMergeable)?.migrations;
    let name = pair?.toSorted(compareNames).findLast((name) => !applied.includes(name));
    if (name === undefined) return replaced.sort(compareNames);

    let rest = migrations;
    while (name !== undefined && found.migrations.includes(name)) {
      replaced.push(name);
      rest = migrations.filter((migration) => !replaced.includes(migration.name));
      const { steps } = await examine(dialect, connection, rest.map((one) => stepOf(one)));
      name = (await findFailure(dialect, connection, steps))?.name;
    }
    ({ conflicts } = await survey(dialect, connection, rest, applied));
  }
}

/**
 * Finds migrations that were written on different branches: they have the same number, or one would
 * overwrite a change that it never saw. Returns `undefined` if there are none, or if they are joined.
 *
 * The migrations are tried in an empty schema, for SQLite or for the database that is given. The
 * order in which that database has applied them is examined too. Nothing in it is changed.
 *
 * @see {@linkcode mergeMigrations} for an example.
 *
 * @category Migrations
 */
export async function findBranches(
  migrations: readonly Migration[],
  db?: Database,
  options: TrialOptions = {},
): Promise<MigrationBranches | undefined> {
  options = checkOptions("findBranches()", options, TRIAL_RULES, BAD_QUERY);
  return await withTrialSite(db, migrations, options, (site) => branchesOf(migrations, site));
}

function branchesOf(
  migrations: readonly Migration[],
  db: TrialSite,
): Promise<MigrationBranches | undefined> {
  return onConnection(db, async (connection, dialect) => {
    const applied = [...(await new StateTable(connection, dialect).applied()).keys()];
    const found = await survey(dialect, connection, migrations, applied);
    if (found.migrations.length === 0) return undefined;

    const toReplace = await chooseReplaced(dialect, connection, migrations, applied, found);
    return { ...found, toReplace };
  });
}

/** Adds the renames of the replaced migrations to those that are given. */
async function withRepeatedRenames(
  given: Renames,
  kept: readonly Migration[],
  replaced: readonly Migration[],
  target: SchemaDescription,
  db: TrialSite,
): Promise<Renames> {
  const pairsIn = (migrations: readonly Migration[]) =>
    namePairsIn(migrations.map(({ up }) => up), db?.dialect.name ?? "sqlite");
  const pairs = pairsIn(replaced);
  if (pairs.length === 0) return given;

  const present = await describeHistory(kept, db);
  const { tables, columns } = repeatRenames(present, target, pairs, pairsIn(kept));
  return {
    ...given,
    tables: { ...tables, ...given.tables },
    columns: { ...columns, ...given.columns },
  };
}

/** Explains a column that replaced migrations could add, because they took several steps. */
function withStepsAdvice(error: unknown): unknown {
  if (!(error instanceof DatabaseError) || error.column === undefined) return error;
  const message =
    `Cannot add ${error.table}.${error.column} in one migration: existing rows have ` +
    "no value for it. Merge without its notNull(), then put that back and generate another " +
    "migration. If it is a renamed column, add --rename instead";
  return new DatabaseError(error.code, message, { ...error, cause: error });
}

/**
 * Makes the migration that joins branches. It names their migrations, and brings the schema that they
 * make together to what the merged models say. The arguments are those of
 * {@linkcode generateMigration}, and without branches so is the result. It keeps the indexes and
 * constraints that a branch has added by hand, and drops nothing if the branches do not conflict.
 *
 * `replace` names migrations to leave out, whose changes and renames it then makes itself. No database
 * may have applied them, and the caller removes their files.
 *
 * In either order, each branch keeps the other's columns, indexes, constraints, triggers and
 * labels. If they do not conflict, the migration only records the merge. If both change a default,
 * a constraint or a view, it sets what the models say. So it does if one turns off a table's
 * row-level security and the other adds a policy. Under `migrate merge --replace`, the replaced
 * files get the ending `.replaced`, and the merge repeats their renames.
 *
 * A hand-written or edited rebuild of a table runs as it is written. If it would drop another
 * branch's column, index, constraint, trigger or label, the two conflict: add those to its SQL, and
 * give it the next number. Do not just renumber a hand-written migration, since it then counts as
 * having seen the earlier ones.
 *
 * Keep the generated down files: they tell which schema a migration was generated from. Without its
 * down file, a migration that you renumber can undo another branch's constraints, defaults and
 * labels. Apply merged branches with `migrate up`, since `sqlite3` and `psql` run each file as it
 * is written.
 *
 * @throws {DatabaseError} With code `bad_query` if a conflict is not mergeable.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { table, text } from "@groundwork/std/orm";
 * import { findBranches, generateMigration, mergeMigrations } from "@groundwork/std/orm/migrations";
 *
 * const users = (role: string) => [table("users", { role: text().default(role) })];
 * const start = (await generateMigration([], users("user"), "start"))!;
 * const guests = (await generateMigration([start], users("guest"), "guests"))!;
 * const members = (await generateMigration([start], users("member"), "members"))!;
 *
 * const migrations = [start, guests, members];
 * const branches = await findBranches(migrations);
 * assertEquals(branches?.conflicts[0]?.reason, "both change the default of users.role");
 *
 * const merge = (await mergeMigrations(migrations, users("guest"), "merge"))!;
 * assertEquals(await findBranches([...migrations, merge]), undefined);
 * ```
 *
 * @category Migrations
 */
export async function mergeMigrations(
  migrations: readonly Migration[],
  tables: Iterable<TableBase>,
  title = "merge",
  renames: Renames = {},
  db?: Database,
  options: GenerateOptions & {
    /** The migrations to leave out, whose changes the merge then makes itself. @default {none} */
    replace?: readonly string[];
  } = {},
): Promise<Required<Migration> | undefined> {
  const { replace = [], ...trial } = checkOptions(
    "mergeMigrations()",
    options,
    { ...GENERATE_RULES, replace: "strings" },
    BAD_QUERY,
  );
  checkTitle(title);
  checkRenames(renames);
  const unknown = replace.find((name) => !migrations.some((one) => one.name === name));
  if (unknown !== undefined) {
    throw new DatabaseError("bad_query", `Cannot replace ${unknown}: there is no such migration`);
  }

  const models = [...tables];
  return await withTrialSite(db, migrations, trial, async (site) => {
    const made = await joinBranches(migrations, replace, models, title, renames, site);
    return made && withHeader(made, site, trial);
  });
}

async function joinBranches(
  migrations: readonly Migration[],
  replace: readonly string[],
  tables: readonly TableBase[],
  title: string,
  renames: Renames,
  db: TrialSite,
): Promise<Required<Migration> | undefined> {
  const replaced = migrations.filter(({ name }) => replace.includes(name));
  const kept = migrations.filter(({ name }) => !replace.includes(name));

  const branches = await branchesOf(kept, db);
  const conflict = branches?.conflicts.find(({ isMergeable }) => !isMergeable);
  if (conflict !== undefined) {
    const advice = `replace ${branches!.toReplace.join(" and ")}`;
    throw new DatabaseError(
      "bad_query",
      `Cannot join the branches: ${describeConflict(conflict)}; ${advice}`,
    );
  }

  const target = await describeTables(tables, db);
  renames = await withRepeatedRenames(renames, kept, replaced, target, db);
  let made = await migrationTo(kept, target, title, renames, db).catch((error) => {
    throw replaced.length > 0 ? withStepsAdvice(error) : error;
  });

  if (made !== undefined && branches?.conflicts.length === 0 && replaced.length === 0) {
    if (await dropsAnything(kept, made, db)) made = undefined;
  }

  if (branches === undefined) return made;

  const joined = kept.filter(({ name }) => branches.migrations.includes(name))
    .map((migration) => migration.up);
  const { text: up, restated } = inAnyOrder(made?.up ?? "", joined, target);
  const switches = restatedSwitches(joined, target).filter((statement) => !up.includes(statement));
  const statements = [...new Set([...switches, ...restated])];
  return {
    name: made?.name ?? `${nextNumber(kept)}_${title}`,
    up: `${JOINS}${branches.migrations.join(", ")}\n${up}${
      migrationText({ statements, losses: [] })
    }`,
    down: made?.down ?? "",
  };
}
