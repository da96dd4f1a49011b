/** Keeps a merge of branches that do not conflict from dropping anything. */
import { readRename } from "../text/definitions.ts";
import { schemaParts } from "./schema_parts.ts";
import { statementsOf, stepOf } from "../_step.ts";
import { describeSteps } from "../trial/trial.ts";
import type { TrialSite } from "../trial/trial_site.ts";
import type { Migration } from "../migration.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";

const dialectOf = (db: TrialSite) => db?.dialect.name ?? "sqlite";

/** Describes the schema after some migrations, and the renames of the next one. */
function describeRenamed(
  migrations: readonly Migration[],
  next: Migration,
  db: TrialSite,
): Promise<SchemaDescription> {
  const renames = statementsOf(next.up, dialectOf(db))
    .filter((statement) => readRename(statement)?.table.startsWith("_new_") === false);
  return describeSteps(migrations.map((one) => stepOf(one)), renames, db);
}

/** Whether the next migration drops or replaces a column, an index, a constraint or the like. */
export async function dropsAnything(
  migrations: readonly Migration[],
  next: Migration,
  db: TrialSite,
): Promise<boolean> {
  const before = schemaParts(await describeRenamed(migrations, next, db), dialectOf(db));
  const steps = migrations.map((one) => stepOf(one));
  const after = schemaParts(await describeSteps(steps, [next.up], db), dialectOf(db));
  return [...before.keys()].some((key) => !after.has(key));
}
