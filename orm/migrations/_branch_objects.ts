/** Keeps a merge from dropping what a branch has added by hand, and the models do not declare. */
import { AUTOMATIC_CHECK_NAME, readDrop, readRename } from "./_definitions.ts";
import { schemaParts } from "./_schema_parts.ts";
import { statementsOf, stepOf } from "./_step.ts";
import { describeHistory, describeSteps } from "./_trial.ts";
import { namesIn } from "../sql_text/sql_tokens.ts";
import type { TrialSite } from "./_trial_site.ts";
import type { Migration } from "./migrate.ts";
import type { SchemaDescription, TableDescription } from "../ddl/schema_description.ts";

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

const objectsOf = ({ indexes, constraints }: TableDescription) => [
  ...indexes.keys(),
  ...constraints.keys(),
];

/**
 * Adds to the models' schema the indexes and constraints that the `forked` migrations have added, and
 * that `merge` would drop. Returns `undefined` if it drops none.
 */
export async function withBranchObjects(
  target: SchemaDescription,
  migrations: readonly Migration[],
  forked: readonly string[],
  merge: Migration,
  db: TrialSite,
): Promise<SchemaDescription | undefined> {
  const dropped = statementsOf(merge.up, dialectOf(db)).flatMap((one) => readDrop(one) ?? [])
    .filter(({ type }) => type === "index" || type === "constraint")
    // Checks without a name cannot be told from those that the models have changed.
    .map(({ name }) => name.split(".").at(-1)!).filter((name) => !AUTOMATIC_CHECK_NAME.test(name));
  if (dropped.length === 0 || forked.length === 0) return undefined;

  const base = await describeHistory(
    migrations.filter(({ name }) => !forked.includes(name)),
    db,
  );
  const known = [...base.tables.values(), ...target.tables.values()].flatMap(objectsOf);
  const present = await describeRenamed(migrations, merge, db);

  const tables = [...target.tables].map(([key, table]) => {
    const source = present.tables.get(key) ?? table;
    const gone = source.columns.map(({ name }) => name)
      .filter((name) => !table.columns.some((column) => column.name === name));
    const isKept = (name: string, sql: string) =>
      dropped.includes(name) && !known.includes(name) &&
      !namesIn(sql).some((word) => gone.includes(word));

    const indexes = [...source.indexes].filter(([name, sql]) => isKept(name, sql));
    const constraints = [...source.constraints].filter(([name, { sql, target: parent }]) =>
      isKept(name, sql) && (parent === null || target.tables.has(parent))
    );
    return [key, {
      ...table,
      indexes: new Map([...table.indexes, ...indexes]),
      constraints: new Map([...table.constraints, ...constraints]),
    }] as const;
  });
  return { ...target, tables: new Map(tables) };
}
