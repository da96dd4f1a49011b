/** Generates a migration and its way back. */
import { checkOptions } from "../../../_internal/options.ts";
import { BAD_QUERY } from "../../base/options.ts";
import type { Database } from "../../database.ts";
import type { TableBase } from "../../table.ts";
import { GENERATE_RULES, type GenerateOptions } from "../options.ts";
import { buildingConcurrently } from "./concurrent_indexes.ts";
import { diffManaged } from "./diff_guards.ts";
import { recordedGuards, renameGuards } from "../merge/guard_history.ts";
import { guardRecords } from "../text/guard_records.ts";
import { exchangesValues, resolveValues, withRenamedValues } from "./enum_values.ts";
import { checkDatabase, writeHeader } from "../text/header.ts";
import { type Consent, refuseLosses, writeConsent } from "../text/losses.ts";
import { diffGrants } from "./grants.ts";
import { guardsOf } from "../schema/guards.ts";
import { withInvokerViews } from "./invoker_views.ts";
import { keepRules, listingAllIndexes } from "./kept_rules.ts";
import { nextNumber } from "../_order.ts";
import { findOutsideTables } from "../trial/outside_tables.ts";
import { checkRenames, inDatabaseSpelling, splitKey } from "./rename_spelling.ts";
import { declaredRules, originsOf } from "./rule_origins.ts";
import { readRuleRecords, ruleRecords } from "../text/rule_records.ts";
import { seenRecords } from "../merge/table_events.ts";
import { stepOf } from "../_step.ts";
import { describeHistory, describeSteps, describeTables } from "../trial/trial.ts";
import {
  invert,
  keyOf,
  lossesOf,
  migrationText,
  noWayBack,
  renameStatements,
} from "../schema_diff.ts";
import { withKinds } from "../../sqlite/sqlite_kinds.ts";
import { declaredIn, viewKeys } from "../schema/views.ts";
import { withKeyCollations } from "../../adoption/key_collations.ts";
import { partlyModelled } from "../schema/underscore_tables.ts";
import { unmanagedTables, withoutTables } from "../../adoption/unmanaged_tables.ts";
import { type TrialSite, withTrialSite } from "../trial/trial_site.ts";
import { refuseNewOwnFunctions } from "../../sqlite/own_functions.ts";
import { sqliteDialect } from "../../sqlite/sqlite_dialect.ts";
import { DatabaseError } from "../../errors.ts";
import type { Migration } from "../migration.ts";
import type { Renames, SchemaDescription } from "../../ddl/schema_description.ts";

const ADDS_LABEL = /^ALTER TYPE (?<type>.*?) ADD VALUE '(?<label>(?:[^']|'')*)'/m;

/**
 * Generates the next migration from the difference between the models and the migrations so far. It
 * is for the given database, which is not changed, or else for that of the migrations so far, or else
 * for SQLite; see {@linkcode TrialOptions}.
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
  options: GenerateOptions = {},
): Promise<Required<Migration> | undefined> {
  options = checkOptions("generateMigration()", options, GENERATE_RULES, BAD_QUERY);
  checkTitle(title);
  checkRenames(renames);
  const models = [...tables];
  return await withTrialSite(db, migrations, options, async (site) => {
    const made = await migrationTo(
      migrations,
      await describeTables(models, site),
      title,
      renames,
      site,
    );
    return made && withHeader(made, site, options);
  });
}

/** Makes the migration from the schema that the migrations so far make to `models`, if any. */
export async function migrationTo(
  migrations: readonly Migration[],
  models: SchemaDescription,
  title: string,
  given: Renames,
  db: TrialSite,
): Promise<Required<Migration> | undefined> {
  const database = db?.dialect.name ?? "sqlite";
  checkDatabase(migrations, database);
  const history = await describeHistory(migrations, db);
  const renames = inDatabaseSpelling(given, history, models);
  const partial = partlyModelled(history, models, migrations);
  const unmanaged = [...unmanagedTables(history, models, renames), ...partial];
  const present = withoutTables(history, unmanaged);
  const outside = madeOutside(migrations, history, models, database);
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
  const statements = withRenamedValues([...up.statements, ...grants.up], models, renames);
  const isSame = up.statements.length + grants.up.length === 0;
  if (isSame && !exchangesValues(models, renames)) return undefined;

  const back = invertRenames(renames, models);
  const name = `${nextNumber(migrations)}_${title}`;
  const oldGuards = guardsOf(present);
  // An option that a view gets by default is not recorded, so it stays if its table is opened.
  const implied = [...declared].filter((key) => !models.guards?.has(key));
  const unrecorded = new Set([...renameGuards(oldGuards.keys(), renames.tables), ...implied]);
  const records = guardRecords(recorded, unrecorded, target);
  const text = migrationText({
    statements: buildingConcurrently(statements, renamed, models),
    losses: [...up.losses, ...kept.losses],
  });
  // The way back starts from what the step makes, which keeps what models cannot say.
  const after = await describeSteps(steps, [text], db);
  const rules = ruleRecords(recordedRules, declaredRules(after, models));
  const seen = seenRecords(migrations, records + text, history);
  const made = { name, up: records + seen + rules + text };
  const before = database === "sqlite" ? withKinds(present, renames) : present;
  // A table that was dropped returns with all its guards.
  const returning = [...oldGuards].filter(([, { relation }]) =>
    !after.tables.has(renames.tables?.[relation] ?? relation) && present.tables.has(relation)
  ).map(([key]) => key);
  const managed = {
    views,
    guards: new Set([...renameGuards(guards, back.tables), ...returning]),
    ignored: unmanaged,
  };
  const diffBack = async (to: SchemaDescription, back: Renames) => {
    // Another branch may have added labels too, which a new type would lack.
    const { type, label } = ADDS_LABEL.exec(text)?.groups ?? {};
    if (type !== undefined && to === before) {
      const message =
        `Cannot take ${label} from the type ${type} by reverting. Remove it from the model, and generate a migration`;
      throw new DatabaseError("bad_query", message);
    }
    const { statements, losses } = await diffManaged(
      after,
      listingAllIndexes(to),
      managed,
      back,
      db,
    );
    return { statements: withRenamedValues([...statements, ...grants.down], to, back), losses };
  };
  try {
    return { ...made, down: migrationText(await diffBack(before, back)) };
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error;
    // These statements never run, but a merge of branches learns the old definitions from them.
    const { statements } = await diffBack(reachable(before, after, renames), {
      ...back,
      values: {},
    }).catch((error) => {
      if (error instanceof DatabaseError) return { statements: [] };
      throw error;
    });
    const all = [...noWayBack(error.message).statements, ...statements];
    return { ...made, down: migrationText({ statements: all, losses: [] }) };
  }
}

/** The renames that undo others. */
function invertRenames(
  renames: Renames,
  models: SchemaDescription,
): Required<Omit<Renames, "kinds">> {
  const tables = invert(renames.tables ?? {});
  const oldColumns = new Map<string, string>();
  const columns: Record<string, string> = {};
  for (const [key, name] of Object.entries(renames.columns ?? {})) {
    const [table, old] = splitKey(key);
    columns[`${tables[table] ?? table}.${name}`] = old;
    oldColumns.set(`${table}.${name}.`, old);
  }

  const values: Record<string, string> = {};
  for (const { table, column, prefix, old, value } of resolveValues(models, renames)) {
    const key = tables[keyOf(table)] ?? keyOf(table);
    values[`${key}.${oldColumns.get(prefix) ?? column.name}.${value}`] = old;
  }
  return { tables, columns, values };
}

/** Puts the header into a new migration, with the consent to its losses if the caller has decided. */
export function withHeader(
  migration: Required<Migration>,
  site: TrialSite,
  consent: Consent,
): Required<Migration> {
  const losses = consent.allowLoss === undefined ? [] : [...new Set(lossesOf(migration.up))];
  refuseLosses(losses, consent, migration.name);
  const header = writeHeader(site?.dialect.name ?? "sqlite") + losses.map(writeConsent).join("");
  return { ...migration, up: header + migration.up };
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
