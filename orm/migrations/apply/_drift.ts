/**
 * Compares what a generated migration creates again with what the live database has. The statement
 * of the opposite direction tells what the migration's author saw, so there are three versions:
 *
 * | The database has | The migration      | Result                                        |
 * | ---------------- | ------------------ | --------------------------------------------- |
 * | what was seen    | anything           | The statement runs as it is written.          |
 * | something else   | leaves it the same | The database's definition comes back.         |
 * | something else   | changes it         | The statement runs only with consent.         |
 *
 * @module
 */
import { type LiveObject, readObject } from "./_live_objects.ts";
import { objectNameOf } from "../text/postgres_names.ts";
import { printedForm, withoutCasts } from "../text/printed_text.ts";
import { creationsOf, findRecreations, type Recreation, type Recreations } from "./recreations.ts";
import { statementsOf, type Step } from "../_step.ts";
import { guardLoss } from "../text/losses.ts";
import { stableText } from "../generate/postgres_diff.ts";
import { keyOf } from "../schema_diff.ts";
import { declaredIn, viewOptionsOf, withViewOptions } from "../schema/views.ts";
import { namesIn } from "../../sql_text/sql_tokens.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";

/** The kinds that decide which rows a role reaches. Creating one reads no rows. */
const GUARDING = ["view", "policy", "trigger", "rule"];
const NOT_NULL = / NOT NULL;?$/;

/** A definition without the parts that {@linkcode statementFor} merges one by one. */
function coreOf(sql: string): string {
  const bare = withViewOptions(stableText(sql), new Map());
  return / ADD COLUMN /.test(bare) ? bare.replace(NOT_NULL, "") : bare;
}

const isAlike = (a: string, b: string) => printedForm(coreOf(a)) === printedForm(coreOf(b));

/** Runs a function and rolls its changes back. Returns `undefined` if a statement fails. */
async function tentatively<T>(
  connection: DriverConnection,
  run: () => Promise<T>,
): Promise<T | undefined> {
  await connection.script("SAVEPOINT _compare");
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof DatabaseError) || error.code === "connection") throw error;
    return undefined;
  } finally {
    await connection.script("ROLLBACK TO _compare; RELEASE _compare");
  }
}

/** The definition that a statement would give an object here. Servers print in different ways. */
function definitionBy(
  connection: DriverConnection,
  live: LiveObject,
  statement: string,
): Promise<string | undefined> {
  const release = live.release!;
  return tentatively(connection, async () => {
    await connection.script(live.kind === "view" ? `${release} CASCADE` : release);
    await connection.script(
      release.startsWith("DROP MATERIALIZED")
        ? statement.replace(/(?:\s+WITH\s+(?:NO\s+)?DATA)?\s*;?$/i, " WITH NO DATA")
        : statement,
    );
    return (await readObject(connection, live))?.definition ?? undefined;
  });
}

/** Whether one of some statements makes an object as it is before the step, or it is missing. */
async function isMadeBy(
  connection: DriverConnection,
  object: Recreation,
  statements: readonly string[],
): Promise<boolean> {
  const live = await readObject(connection, object.oldAddress);
  const definition = live?.definition ?? undefined;
  if (definition === undefined) return true;
  if (statements.some((statement) => isAlike(statement, definition))) return true;
  if (!GUARDING.includes(live!.kind)) return false;

  for (const statement of statements) {
    const made = await definitionBy(connection, live!, statement);
    if (made !== undefined && isAlike(made, definition)) return true;
  }
  return false;
}

/** Whether a step's own statement makes an object as it is once the step's renames are done. */
async function isMadeAfterRenames(
  connection: DriverConnection,
  object: Recreation,
  { renaming }: Recreations,
): Promise<boolean> {
  if (renaming.length === 0) return false;
  return await tentatively(connection, async () => {
    for (const statement of renaming) await connection.script(statement);
    return await isMadeBy(connection, { ...object, oldAddress: object.address }, [object.written]);
  }) ?? false;
}

/** Whether a step drops an object only because it is in the way. */
function isLeftSame({ written, base }: Recreation, { retyped, renamed }: Recreations): boolean {
  if (base === undefined) return false;
  const [ours, theirs] = [written, base].map(coreOf)
    .map((sql) => printedForm(retyped.size > 0 ? withoutCasts(sql) : sql, renamed));
  return ours === theirs;
}

/** Finds the objects whose live definition is to come back. Call it before the step runs. */
export async function findDrifted(
  connection: DriverConnection,
  recreations: Recreations,
): Promise<Set<Recreation>> {
  const drifted = new Set<Recreation>();
  for (const object of recreations.objects) {
    if (!isLeftSame(object, recreations)) continue;
    if (!await isMadeBy(connection, object, [object.base!, object.written])) drifted.add(object);
  }
  return drifted;
}

/** The statement that creates an object again, given the definition that it had when it was dropped. */
export function statementFor(object: Recreation, live: string, isDrifted: boolean): string {
  const { address, written, base, isIncidental } = object;
  const statement = isDrifted ? live : written;

  if (address.kind === "column") {
    const [isWritten, isLive] = [NOT_NULL.test(written), NOT_NULL.test(live)];
    let isRequired = isWritten || (isIncidental && isLive);
    if (base !== undefined && NOT_NULL.test(base) === isWritten) isRequired = isLive;
    if (isRequired === NOT_NULL.test(statement)) return statement;
    return statement.replace(/(?: NOT NULL)?;?$/, isRequired ? " NOT NULL" : "");
  }
  if (address.kind !== "view") return statement;

  // An option that is only missing is kept: a step that means to remove it resets it beforehand.
  const seen = viewOptionsOf(base ?? "");
  const added = [...viewOptionsOf(written)].filter(([name, value]) => seen.get(name) !== value);
  return withViewOptions(statement, new Map([...viewOptionsOf(live), ...added]));
}

/**
 * Names, as losses, the views, policies, triggers and rules that a generated step would overwrite
 * although they have been changed by hand. `history` has the texts of the applied migrations.
 */
export async function overwrittenGuards(
  connection: DriverConnection,
  { text, inverse }: Step,
  history: readonly string[],
): Promise<string[]> {
  const recreations = findRecreations(text, inverse, history);
  const losses: string[] = [];
  for (const object of recreations.objects) {
    const { address: { kind, relation, name }, oldAddress, written, base } = object;
    const key = keyOf(objectNameOf(relation));
    if (!GUARDING.includes(kind) || isLeftSame(object, recreations)) continue;
    // Without a down file, nothing tells which query the models had before.
    if (base === undefined && declaredIn([text]).includes(key)) continue;
    if (await isMadeBy(connection, object, [base ?? written, written])) continue;
    if (await isMadeAfterRenames(connection, object, recreations)) continue;

    // It cannot stay as it is without a column that it reads, so its statement was edited.
    const live = (await readObject(connection, oldAddress))!.definition!;
    const readsDropped = namesIn(live).some((word) => recreations.droppedColumns.includes(word));
    if (base === undefined && readsDropped) continue;

    // Another branch may have changed it, which is a matter for the merge.
    const earlier = creationsOf(
      oldAddress,
      history.flatMap((one) => statementsOf(one, "postgres")),
    );
    if (await isMadeBy(connection, object, earlier)) continue;
    const what = name === "" ? kind : `${kind} ${name}`;
    losses.push(guardLoss(key, `${what} as it was changed outside the migrations`));
  }
  return losses;
}
