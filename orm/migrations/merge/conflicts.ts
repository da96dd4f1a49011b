/** Finds the migrations that are on different branches, and where they conflict. */
import { areTwins, compareNames, numberOf } from "../_order.ts";
import { rebase } from "./rebase.ts";
import { joinsIn, type RebasedStep, type Step } from "../_step.ts";
import { trialTexts } from "../trial/trial.ts";
import { findVanished } from "./_vanished.ts";
import { read } from "../schema_diff.ts";
import { quote } from "../../sql_text/sql_tokens.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";

/**
 * Two migrations of different branches that disagree.
 *
 * @category Migrations
 */
export interface MigrationConflict {
  /** Their names, in the order in which they would run. */
  readonly migrations: readonly [string, string];
  /** The disagreement, such as `both change the default of users.role`. */
  readonly reason: string;
  /** Whether a further migration can settle it. Otherwise one of the two must be generated again. */
  readonly isMergeable: boolean;
}

/** The result of examining steps in one order. */
export interface Examination {
  readonly steps: readonly RebasedStep[];
  /** The migrations that have the number of another, or missed its changes, and are not joined. */
  readonly branched: readonly string[];
  /** The conflicts that no migration has joined. */
  readonly conflicts: readonly MigrationConflict[];
}

/** A migration that does not run in an empty schema. */
interface Failure {
  readonly name: string;
  readonly message: string;
}

/** Returns a test for whether one of the steps joins two migrations. */
function joinedBy(steps: readonly Step[]): (name: string, other: string) => boolean {
  const joins = joinsIn(steps.map(({ text }) => text));
  return (name, other) => joins.some((names) => names.includes(name) && names.includes(other));
}

/** Rebases steps, and collects what that shows. It needs no access to the database. */
export async function examine(
  dialect: Dialect,
  connection: DriverConnection,
  given: readonly Step[],
): Promise<Examination> {
  const steps = await rebase(dialect, connection, given);
  const isJoined = joinedBy(steps);
  const byNumber = Map.groupBy(steps, ({ name }) => numberOf(name));

  const branched = steps.flatMap(({ name, text, unseen, conflicts }) => {
    const twins = byNumber.get(numberOf(name))!.map((step) => step.name)
      .filter((other) => areTwins(name, other));
    // A join names all migrations since the fork, so any other among them has come from a third branch.
    const [joined] = joinsIn([text]);
    const passedOver = joined === undefined
      ? []
      : steps.map((step) => step.name).filter((other) =>
        compareNames(joined[0]!, other) < 0 && compareNames(other, name) < 0 &&
        !joined.includes(other)
      );
    return [...twins, ...passedOver, ...unseen, ...conflicts.map(({ rival }) => rival)]
      .filter((other) => other !== name && !isJoined(name, other))
      .flatMap((other) => [other, name]);
  });
  const conflicts = steps.flatMap(({ name, conflicts }) =>
    conflicts.filter(({ rival }) => rival !== name && !isJoined(name, rival))
      .map(({ rival, ...rest }): MigrationConflict => ({ migrations: [rival, name], ...rest }))
  );
  return { steps, branched: [...new Set(branched)], conflicts };
}

/**
 * Finds the conflicts that only show in the schema: a rebased step from the position `from` on drops
 * something that it never saw. The connection must be in no transaction.
 */
export async function findUnseenDrops(
  dialect: Dialect,
  connection: DriverConnection,
  steps: readonly Step[],
  from = 0,
): Promise<MigrationConflict[]> {
  const isJoined = joinedBy(steps);
  const vanished = (await findVanished(dialect, connection, steps, from))
    .filter(({ author, step }) => !step.isUp || !isJoined(author, step.name));

  const byPair = Map.groupBy(vanished, ({ author, step }) => `${author} ${step.name}`);
  return [...byPair.values()].map((list) => ({
    migrations: [list[0]!.author, list[0]!.step.name],
    reason: `the second would drop ${
      list.map(({ description }) => description).join(", ")
    }, which the first adds`,
    isMergeable: false,
  }));
}

/** SQLite accepts a foreign key to a table or a column that does not exist. */
const DANGLING_KEY =
  `SELECT m.name, k."table" FROM sqlite_master m, pragma_foreign_key_list(m.name) k
  WHERE m.type = 'table' AND NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(k."table") c
    WHERE c.name = coalesce(k."to", c.name) COLLATE NOCASE)`;

/** Fails on the foreign keys and views that PostgreSQL would not have let a migration break. */
async function refuseDangling(scratch: DriverConnection): Promise<void> {
  for (const [view] of await read(scratch, "SELECT name FROM sqlite_master WHERE type = 'view'")) {
    await read(scratch, `SELECT * FROM ${quote(view as string)} LIMIT 0`);
  }

  const rows = await read(scratch, DANGLING_KEY);
  if (rows.length === 0) return;
  const [table, target] = rows[0]!;
  throw new DatabaseError("foreign_key", `a foreign key of ${table} loses its target in ${target}`);
}

/** Runs rebased steps in an empty schema, and returns the first that fails. */
export async function findFailure(
  dialect: Dialect,
  connection: DriverConnection,
  steps: readonly Step[],
): Promise<Failure | undefined> {
  let at = 0;
  try {
    await schemaDialectOf(dialect).scratch(connection, async (scratch) => {
      for (const text of trialTexts(steps.map((step) => step.text))) {
        await schemaDialectOf(dialect).apply(scratch, text, []);
        if (dialect.name === "sqlite") await refuseDangling(scratch);
        at++;
      }
    });
    return undefined;
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    return { name: steps[at]?.name ?? "", message: error.message };
  }
}

/** Whether the last step runs once `omitted`, and the steps that need them, are left out. */
async function runsWithout(
  dialect: Dialect,
  connection: DriverConnection,
  steps: readonly Step[],
  omitted: readonly string[],
): Promise<boolean> {
  let rest = steps.filter(({ name }) => !omitted.includes(name));
  for (;;) {
    const failure = await findFailure(dialect, connection, await rebase(dialect, connection, rest));
    if (failure === undefined) return true;
    if (failure.name === rest.at(-1)!.name || failure.name === "") return false;
    rest = rest.filter(({ name }) => name !== failure.name);
  }
}

/** The most migrations before a failing one that are each tried as its cause. */
const MAX_SUSPECTS = 20;

/**
 * Tries examined steps in an empty schema, for the conflicts that make a statement fail. The connection
 * must be in no transaction.
 *
 * @returns `undefined` if a step fails for another reason, such as a table that no migration makes.
 */
export async function tryBranches(
  dialect: Dialect,
  connection: DriverConnection,
  given: readonly Step[],
  { steps, branched }: Examination,
): Promise<MigrationConflict[] | undefined> {
  const failure = await findFailure(dialect, connection, steps);
  if (failure === undefined) return [];

  const names = given.map(({ name }) => name);
  const end = names.indexOf(failure.name);
  const start = names.findIndex((name) => branched.includes(name));
  const suspects = names.slice(start, Math.max(start, end)).slice(-MAX_SUSPECTS).reverse();
  // It may conflict with several of them.
  const trials = [
    ...suspects.map((name) => [name]),
    ...suspects.map((_, at) => suspects.slice(0, at + 1).reverse()).slice(1),
  ];
  for (const omitted of trials) {
    if (!await runsWithout(dialect, connection, given.slice(0, end + 1), omitted)) continue;
    const reason = `the second fails after the first: ${failure.message}`;
    return [{ migrations: [omitted[0]!, failure.name], reason, isMergeable: false }];
  }
  return undefined;
}

/** Describes a conflict in a sentence without its full stop. */
export function describeConflict({ migrations, reason }: MigrationConflict): string {
  return `${migrations.join(" and ")} conflict: ${reason}`;
}
