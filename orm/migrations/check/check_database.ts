/** The comparisons of `migrate check`: a database with its models, and with its migrations. */
import { type Bypass, findBypasses, isDeclared, lossOf } from "./bypasses.ts";
import { refusedLosses, withFileConsent, writeConsent } from "../text/losses.ts";
import { diffManaged } from "../generate/diff_guards.ts";
import { migrationTo } from "../generate/generate.ts";
import { type Guard, guardKey, guardsOf } from "../schema/guards.ts";
import { missingGrants } from "../generate/grants.ts";
import { withInvokerViews } from "../generate/invoker_views.ts";
import { keepRules } from "../generate/kept_rules.ts";
import { originsOf, unknownOrigins } from "../generate/rule_origins.ts";
import { type Origins, rulesOf } from "../generate/rules.ts";
import { withKeptPolicies } from "./_kept_policies.ts";
import { intendedOptions } from "./_lost_options.ts";
import { printedForm, withoutCasts } from "../text/printed_text.ts";
import { describeHistory, describeTables, onConnection, trialTexts } from "../trial/trial.ts";
import { NoTrialError, type TrialSite, withModelSite, withTrialSite } from "../trial/trial_site.ts";
import { qualified } from "../../sql_text/sql_tokens.ts";
import { keyOf, read, schemasOf } from "../schema_diff.ts";
import { findCrossingViews } from "./crossing_views.ts";
import { viewKeys } from "../schema/views.ts";
import { refuseNewOwnFunctions } from "../../sqlite/own_functions.ts";
import { withKeyCollations } from "../../adoption/key_collations.ts";
import { partlyModelled } from "../schema/underscore_tables.ts";
import { within, withoutTables } from "../../adoption/unmanaged_tables.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";
import { DatabaseError } from "../../errors.ts";
import { withHeldSizes } from "./held_kinds.ts";
import type { Database } from "../../database.ts";
import type { TableBase } from "../../table.ts";
import type { TrialOptions } from "../options.ts";
import type { Migration } from "../migration.ts";
import type { SchemaDescription, SchemaDiff } from "../../ddl/schema_description.ts";

const MAY_GUARD = /\b(?:POLICY|SECURITY|security_\w+|check_option|CHECK\s+OPTION)\b/i;

const INVALID_INDEXES =
  `SELECT nullif(nspname, current_schema())::text, t.relname::text, i.relname::text
  FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_class t ON t.oid = indrelid
  JOIN pg_namespace n ON n.oid = t.relnamespace WHERE NOT indisvalid`;

function describeLive(db: Database, schemas: readonly string[]): Promise<SchemaDescription> {
  return onConnection(
    db,
    (connection, dialect) => schemaDialectOf(dialect).introspect(connection, schemas),
  );
}

/** Finds the indexes of some tables that a failed concurrent build has left. They enforce nothing. */
async function findInvalidIndexes(db: Database, { tables }: SchemaDescription): Promise<string[]> {
  if (db.dialect.name !== "postgres") return [];
  const rows = await db.exclusive((connection) => read(connection, INVALID_INDEXES));
  return (rows as [string | null, string, string][]).flatMap(([space, table, name]) => {
    const schema = space ?? undefined;
    return tables.has(keyOf({ name: table, schema })) ? qualified({ name, schema }) : [];
  });
}

/** Finds what of the models a database lacks. With `migrations`, it skips what they leave alone. */
export async function compareWithModels(
  db: Database,
  models: readonly TableBase[],
  options: TrialOptions,
  migrations?: readonly Migration[],
): Promise<SchemaDiff> {
  const all = await withModelSite(db, options, (site) => describeTables(models, site));
  const live = within(all, await describeLive(db, schemasOf(all)));
  const skipped = migrations === undefined ? [] : partlyModelled(live, all, migrations);
  const [found, target] = [withoutTables(live, skipped), withoutTables(all, skipped)];

  const present = db.dialect.name === "sqlite"
    ? await db.exclusive((connection) => withHeldSizes(connection, found, target))
    : found;
  if (migrations === undefined) refuseNewOwnFunctions(present, target);

  let kept = keepRules(present, target, unknownOrigins);
  if (migrations !== undefined && kept.hasSurplus) {
    const origins = await unlessFailing(() => liveOrigins(db, migrations, options));
    if (!(origins instanceof DatabaseError)) kept = keepRules(present, target, origins);
  }

  const wanted = withKeyCollations(present, withInvokerViews(present, kept.target));
  const managed = { views: viewKeys(wanted), guards: wanted.guards ?? new Set<string>() };
  const { statements, losses } = await diffManaged(present, wanted, managed, {}, db);
  const repairs = (await findInvalidIndexes(db, wanted))
    .filter((index) => !statements.includes(`DROP INDEX ${index}`))
    .map((index) => `REINDEX INDEX ${index}`);
  return {
    statements: [...repairs, ...statements, ...await missingGrants(db, all.grants ?? [])],
    losses: [...losses, ...kept.losses],
  };
}

/** The origins of a database's rules. One that no migration makes is as unknown as in a push. */
function liveOrigins(
  db: Database,
  migrations: readonly Migration[],
  options: TrialOptions,
): Promise<Origins> {
  return withTrialSite(db, migrations, options, async (site): Promise<Origins> => {
    const history = await describeHistory(migrations, site);
    const origins = await originsOf(migrations, history, site);
    return (table, rule) => {
      const isMade = rulesOf(history, table).some(({ key }) => key === rule.key);
      return (isMade ? origins : unknownOrigins)(table, rule);
    };
  });
}

/** How a database's guards differ from those that its migrations make, in sentences. */
export interface GuardDifferences {
  /** The guards that are missing or changed. */
  readonly faults: readonly string[];
  /** The policies that only the database has. */
  readonly notes: readonly string[];
}

const nameOf = ({ name, relation }: Guard) => `${name} of ${relation}`;
const meaningOf = ({ value }: Guard) => printedForm(withoutCasts(value));

async function guardDifferences(
  db: Database,
  migrations: readonly Migration[],
  site: TrialSite,
): Promise<GuardDifferences> {
  const made = await describeHistory(migrations, site);
  const schemas = [...made.others.values()].flatMap(({ schema }) => schema ?? []);
  const wanted = await withKeptPolicies(guardsOf(made), migrations, site);
  const present = guardsOf(await describeLive(db, schemas));

  const faults = [...wanted].flatMap(([key, guard]) => {
    const found = present.get(key);
    if (found === undefined) return `The database lacks the ${nameOf(guard)}`;
    if (meaningOf(found) === meaningOf(guard)) return [];
    return `The ${nameOf(guard)} is not as the migrations make it: ${found.create}`;
  });
  const views = viewKeys(made);
  for (const [view, names] of intendedOptions(migrations)) {
    for (const name of views.includes(view) ? names : []) {
      const key = guardKey(view, name);
      if (wanted.has(key) || present.has(key)) continue;
      faults.push(
        `The database lacks the ${name} of ${view}, which a generated migration took off`,
      );
    }
  }

  const notes = [...present]
    .filter(([key, { policy, relation }]) =>
      policy && !wanted.has(key) && made.tables.has(relation)
    )
    .map(([, guard]) => `No migration makes the ${nameOf(guard)}`);
  return { faults, notes };
}

/** Runs a comparison that replays the migrations. Returns the error if they cannot be replayed. */
async function unlessFailing<T>(run: () => Promise<T>): Promise<T | DatabaseError> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof DatabaseError) || error.code === "connection") throw error;
    return error;
  }
}

/** Compares row-level security, policies and the options of views with those of the migrations. */
export async function compareGuards(
  db: Database,
  migrations: readonly Migration[],
  options: TrialOptions,
): Promise<GuardDifferences> {
  const mayHaveGuards = db.dialect.name === "postgres" &&
    migrations.some(({ up }) => MAY_GUARD.test(up));
  if (!mayHaveGuards) return { faults: [], notes: [] };

  const found = await unlessFailing(() =>
    withTrialSite(db, migrations, options, (site) => guardDifferences(db, migrations, site))
  );
  if (!(found instanceof DatabaseError)) return found;
  if (found instanceof NoTrialError) throw found;
  return { faults: [], notes: [`The guards were not compared: ${found.message}`] };
}

/**
 * Finds the bypasses of policies to which no file consents. One that the migrations make is only a
 * note, since `up` had consent for it when it was applied.
 */
export async function checkBypasses(
  db: Database,
  migrations: readonly Migration[],
  options: TrialOptions,
): Promise<GuardDifferences> {
  const texts = migrations.map(({ up }) => up);
  const [consent, declared] = [withFileConsent({}, texts), findCrossingViews(texts)];
  const found = (db.dialect.name === "postgres" ? await db.exclusive(findBypasses) : [])
    .filter((bypass) => !isDeclared(bypass, declared))
    .filter((bypass) => refusedLosses([lossOf(bypass)], consent).length > 0);
  if (found.length === 0) return { faults: [], notes: [] };

  const replay = (site: TrialSite) =>
    onConnection(
      site,
      (connection, dialect) =>
        schemaDialectOf(dialect).scratch(connection, async (scratch) => {
          for (const text of trialTexts(texts)) await scratch.script(text);
          return await findBypasses(scratch);
        }),
    );
  const made = await unlessFailing(() => withTrialSite(db, migrations, options, replay));
  // A role may get its members outside the migrations.
  const isSame = (bypass: Bypass, other: Bypass) =>
    lossOf(bypass) === lossOf(other) && bypass.privilege === other.privilege &&
    (bypass.isInherited || bypass.role === other.role);
  const isMade = (bypass: Bypass) =>
    made instanceof DatabaseError || made.some((other) => isSame(bypass, other));
  const describe = (bypass: Bypass) =>
    `The role ${bypass.role} can bypass the policies of ${bypass.table} through ${bypass.name}. ` +
    `To accept that, add a migration with the line "${writeConsent(lossOf(bypass)).trim()}"`;
  return {
    faults: [...new Set(found.filter((bypass) => !isMade(bypass)).map(describe))],
    notes: [...new Set(found.filter(isMade).map(describe))],
  };
}

/** Whether the migrations are known to make all that the models say. */
export async function makesModels(
  db: Database,
  migrations: readonly Migration[],
  models: readonly TableBase[],
  options: TrialOptions,
): Promise<boolean> {
  const generate = async (site: TrialSite) =>
    migrationTo(migrations, await describeTables(models, site), "check", {}, site);
  return await unlessFailing(() => withTrialSite(db, migrations, options, generate)) === undefined;
}
