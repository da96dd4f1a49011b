/** Generates a migration and its way back. */
import { buildingConcurrently } from "./_concurrent_indexes.ts";
import { diffManaged } from "./_diff_guards.ts";
import { recordedGuards, renameGuards } from "./_guard_history.ts";
import { guardRecords } from "./_guard_records.ts";
import { diffGrants } from "./_grants.ts";
import { guardsOf } from "./_guards.ts";
import { withInvokerViews } from "./_invoker_views.ts";
import { keepRules, listingAllIndexes } from "./_kept_rules.ts";
import { nextNumber } from "./_order.ts";
import { findOutsideTables } from "./_outside_tables.ts";
import { inDatabaseSpelling } from "./_rename_spelling.ts";
import { declaredRules, originsOf } from "./_rule_origins.ts";
import { readRuleRecords, ruleRecords } from "./_rule_records.ts";
import { seenRecords } from "./_table_events.ts";
import { stepOf } from "./_step.ts";
import { describeHistory, describeSteps } from "./_trial.ts";
import { invert, migrationText, renameStatements } from "./schema_diff.ts";
import { withKinds } from "../sqlite/sqlite_kinds.ts";
import { declaredIn, viewKeys } from "./views.ts";
import { withKeyCollations } from "../adoption/key_collations.ts";
import { partlyModelled } from "./_underscore_tables.ts";
import { unmanagedTables, withoutTables } from "../adoption/unmanaged_tables.ts";
import type { TrialSite } from "./_trial_site.ts";
import { refuseNewOwnFunctions } from "../sqlite/own_functions.ts";
import { sqliteDialect } from "../sqlite/sqlite_dialect.ts";
import { DatabaseError } from "../errors.ts";
import type { Migration } from "./migration.ts";
import type { Renames, SchemaDescription, SchemaDiff } from "../ddl/schema_description.ts";

/** Makes the migration from the schema that the migrations so far make to `models`, if any. */
export async function migrationTo(
  migrations: readonly Migration[],
  models: SchemaDescription,
  title: string,
  given: Renames,
  db: TrialSite,
): Promise<Required<Migration> | undefined> {
  const history = await describeHistory(migrations, db);
  const renames = inDatabaseSpelling(given, history, models);
  const partial = partlyModelled(history, models, migrations);
  const unmanaged = [...unmanagedTables(history, models, renames), ...partial];
  const present = withoutTables(history, unmanaged);
  const outside = madeOutside(migrations, history, models, db?.dialect.name ?? "sqlite");
  const recorded = recordedGuards(migrations, renames.tables);
  const modelled = withoutTables(models, [...outside, ...partial]);

  const steps = migrations.map((one) => stepOf(one));
  const renaming = renameStatements(db?.dialect ?? sqliteDialect, history, modelled, renames);
  const renamed = renaming.length === 0
    ? history
    : await describeSteps(steps, [migrationText({ statements: renaming, losses: [] })], db);
  refuseNewOwnFunctions(renamed, modelled);

  const origins = await originsOf(migrations, history, db);
  const kept = keepRules(history, modelled, origins, renamed, renames.tables);
  const target = withKeyCollations(
    present,
    withInvokerViews(renamed, kept.target, recorded.declared),
    renames,
  );

  const texts = migrations.map(({ up }) => up);
  const views = [...viewKeys(target), ...declaredIn(texts)];
  const declared = target.guards ?? new Set<string>();
  const guards = new Set([...declared, ...recorded.declared]);
  const wanted = { ...target, guards: declared };
  const up = await diffManaged(history, wanted, { views, guards, ignored: unmanaged }, renames, db);
  const recordedRules = readRuleRecords(texts);
  const grants = diffGrants(recordedRules, history, models, renames.tables);
  if (up.statements.length + grants.up.length === 0) return undefined;

  const back = {
    tables: invert(renames.tables ?? {}),
    columns: Object.fromEntries(
      Object.entries(renames.columns ?? {}).map(([key, to]) => {
        const at = key.lastIndexOf(".");
        const table = key.slice(0, at);
        const old = invert(renames.tables ?? {})[table] ?? table;
        return [`${old}.${to}`, key.slice(at + 1)];
      }),
    ),
  };
  const name = `${nextNumber(migrations)}_${title}`;
  const oldGuards = guardsOf(present);
  // An option that a view gets by default is not recorded, so it stays if its table is opened.
  const implied = [...declared].filter((key) => !models.guards?.has(key));
  const unrecorded = new Set([...renameGuards(oldGuards.keys(), renames.tables), ...implied]);
  const records = guardRecords(recorded, unrecorded, target);
  const text = migrationText({
    statements: buildingConcurrently([...up.statements, ...grants.up], renamed, models),
    losses: [...up.losses, ...kept.losses],
  });
  // The way back starts from what the step makes, which keeps what models cannot say.
  const after = await describeSteps(steps, [text], db);
  const rules = ruleRecords(recordedRules, declaredRules(after, models));
  const seen = seenRecords(migrations, records + text, history);
  const made = { name, up: records + seen + rules + text };
  const before = (db?.dialect.name ?? "sqlite") === "sqlite"
    ? withKinds(present, renames)
    : present;
  // A table that was dropped returns with all its guards.
  const returning = [...oldGuards].filter(([, { relation }]) =>
    !after.tables.has(renames.tables?.[relation] ?? relation) && present.tables.has(relation)
  ).map(([key]) => key);
  const managed = {
    views,
    guards: new Set([...renameGuards(guards, back.tables), ...returning]),
    ignored: unmanaged,
  };
  const diffBack = async (to: SchemaDescription) => {
    const { statements, losses } = await diffManaged(
      after,
      listingAllIndexes(to),
      managed,
      back,
      db,
    );
    return { statements: [...statements, ...grants.down], losses };
  };
  try {
    return { ...made, down: migrationText(await diffBack(before)) };
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    // These statements never run, but a merge of branches learns the old definitions from them.
    const { statements } = await diffBack(reachable(before, after, renames)).catch((error) => {
      if (error instanceof DatabaseError) return { statements: [] };
      throw error;
    });
    const all = [...noWayBack(error.message).statements, ...statements];
    return { ...made, down: migrationText({ statements: all, losses: [] }) };
  }
}

/** The keys of the models whose tables the migrations alter, though something else created them. */
function madeOutside(
  migrations: readonly Migration[],
  history: SchemaDescription,
  models: SchemaDescription,
  dialect: string,
): string[] {
  const added = [...models.tables].filter(([key]) => !history.tables.has(key));
  if (added.length === 0) return [];

  const { remaining } = findOutsideTables(migrations.map(({ up }) => up), dialect);
  return added.map(([key]) => key)
    .filter((key) => remaining.has(dialect === "sqlite" ? key.toLowerCase() : key));
}

/** An old schema without what prevents a return to it: columns that need a value, and fewer labels. */
function reachable(
  before: SchemaDescription,
  after: SchemaDescription,
  renames: Renames,
): SchemaDescription {
  const newKeys = new Map(Object.entries(renames.tables ?? {}));
  const tables = [...before.tables].map(([key, table]) => {
    const newKey = newKeys.get(key) ?? key;
    const columns = table.columns.map((column) => {
      const newName = renames.columns?.[`${newKey}.${column.name}`] ?? column.name;
      const isDropped = after.tables.get(newKey)?.columns.every(({ name }) => name !== newName);
      const needsValue = isDropped && column.default === null && column.primaryKey === 0;
      return needsValue ? { ...column, notNull: false } : column;
    });
    return [key, { ...table, columns }] as const;
  });
  return { ...before, tables: new Map(tables), ...after.types && { types: after.types } };
}

/** Returns the title of a migration if it can be part of a file name. */
export function checkTitle(title: string): string {
  if (/^\w+$/.test(title)) return title;
  throw new DatabaseError("bad_query", "A migration's title is made of letters, digits and _");
}

/** A down migration that fails, and says why in its text. */
export function noWayBack(reason: string): SchemaDiff {
  return {
    statements: [`SELECT "${reason.replaceAll('"', '""')}" FROM "there is no way back"`],
    losses: [],
  };
}

const NO_WAY_BACK = /^SELECT "(?<reason>(?:[^"]|"")*)" FROM "there is no way back"/m;

/** The reason in a text of {@linkcode noWayBack}; `undefined` for any other text. */
export function whyNoWayBack(text: string): string | undefined {
  return NO_WAY_BACK.exec(text)?.groups?.reason?.replaceAll('""', '"');
}
