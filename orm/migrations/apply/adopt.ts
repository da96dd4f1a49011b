/** Puts an existing database under migrations. */
import { checkOptions } from "../../../_internal/options.ts";
import { withKeyCollations } from "../../adoption/key_collations.ts";
import { within } from "../../adoption/unmanaged_tables.ts";
import { guarding } from "../../base/options.ts";
import type { Database } from "../../database.ts";
import { DatabaseError } from "../../errors.ts";
import { checkTitle } from "../generate/generate.ts";
import { writeHeader } from "../text/header.ts";
import { fingerprint, introspect, type IntrospectOptions } from "../schema/introspect.ts";
import { inOneStep, migrationStatus } from "./migrate.ts";
import type { Migration } from "../migration.ts";
import { TRIAL_RULES, type TrialOptions } from "../options.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";
import { migrationText, noWayBack, schemasOf } from "../schema_diff.ts";
import { StateTable } from "./state_table.ts";
import { describeHistory, diffDescriptions } from "../trial/trial.ts";
import { type TrialSite, withTrialSite } from "../trial/trial_site.ts";
import { BEFORE_BASELINE } from "../schema/underscore_tables.ts";

/** Refuses migrations that do not make the database's schema. */
async function checkAdoptable(
  db: Database,
  migrations: readonly Migration[],
  site: TrialSite,
  isManaged: boolean,
): Promise<void> {
  const made = await describeHistory(migrations, site);
  const present = within(made, await introspect(db, { schemas: schemasOf(made) }));
  if (fingerprint(made) === fingerprint(present)) return;

  const { statements } = await diffDescriptions(
    made,
    withKeyCollations(made, { ...present, others: made.others }),
    {},
    site,
  );
  // A migration that was generated for an existing table spells its definition in its own way.
  if (isManaged && statements.length === 0) return;

  const advice = migrations.length > 1 && !isManaged
    ? `. If it has only the first, add --through ${migrations[0]!.name}`
    : "";
  const difference = statements[0]?.split("\n")[0] ?? "the order or the names of its parts";
  throw new DatabaseError(
    "bad_query",
    `Cannot adopt the database: the migrations make another schema; it differs by ${difference}` +
      advice,
  );
}

/**
 * Options of {@linkcode adoptDatabase}.
 *
 * @category Migrations
 */
export interface AdoptOptions extends Pick<IntrospectOptions, "schemas">, TrialOptions {
  /**
   * The last migration whose changes the database has. Later ones stay pending. If the database is
   * under migrations already, this must be its next pending migration.
   *
   * @default {the last migration}
   */
  through?: string;
}

/** The migrations up to a name, or all without one. */
function migrationsThrough(migrations: readonly Migration[], last?: string): Migration[] {
  if (last === undefined) return [...migrations];

  const at = migrations.findIndex(({ name }) => name === last);
  if (at >= 0) return migrations.slice(0, at + 1);
  throw new DatabaseError("bad_query", `Cannot adopt through ${last}: there is no such migration`);
}

/**
 * Puts an existing database under migrations. If there are no migrations yet, it returns a baseline
 * that creates the database's schema, and records it as applied; save it with
 * {@linkcode writeMigration}. If there are migrations and the database has none of them, it records
 * all as applied without running them, provided that they produce its schema. `through` limits
 * them.
 *
 * The baseline cannot be reverted. It omits owners, privileges, comments, storage parameters and
 * table inheritance.
 *
 * @throws {DatabaseError} With code `bad_query` if the database is under migrations, or the
 * migrations produce a different schema.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { memory } from "@groundwork/std/orm";
 * import { adoptDatabase, migrateUp } from "@groundwork/std/orm/migrations";
 *
 * await using db = memory();
 * await db.script("CREATE TABLE users (id INTEGER PRIMARY KEY, name VARCHAR(40))");
 * const [baseline] = await adoptDatabase(db, []);
 * assertEquals(baseline?.name, "0001_baseline");
 * assertEquals(await migrateUp(db, [baseline!]), []);
 * ```
 *
 * @category Migrations
 */
export async function adoptDatabase(
  db: Database,
  migrations: readonly Migration[],
  title = "baseline",
  options: AdoptOptions = {},
): Promise<Migration[]> {
  options = checkOptions(
    "adoptDatabase()",
    options,
    { ...TRIAL_RULES, schemas: "strings", through: "string" },
    guarding("through"),
  );
  const status = await migrationStatus(db, migrations);
  const adopted = migrationsThrough(migrations, options.through);
  const isManaged = status.some(({ state }) => state !== "pending");
  const next = status.find(({ state }) => state !== "applied");
  if (isManaged && (next?.state !== "pending" || next.name !== options.through)) {
    const advice = options.through ? ": only its next pending migration can be adopted" : "";
    throw new DatabaseError("bad_query", `The database is under migrations already${advice}`);
  }

  if (adopted.length === 0) {
    const statements = schemaDialectOf(db.dialect).statements(
      await introspect(db, { schemas: options.schemas ?? [] }),
    );
    adopted.push({
      name: `0001_${checkTitle(title)}`,
      up: writeHeader(db.dialect.name) + migrationText({ statements, losses: [] }),
      down: migrationText(noWayBack(BEFORE_BASELINE)),
    });
  }
  try {
    await withTrialSite(
      db,
      adopted,
      options,
      (site) => checkAdoptable(db, adopted, site, isManaged),
    );
  } catch (error) {
    const isEngines = db.dialect.name === "postgres" && options.shadowDatabase === undefined;
    if (!(error instanceof DatabaseError) || !isEngines) throw error;
    // The engine may print a definition differently, so the server has the last word.
    await checkAdoptable(db, adopted, db, isManaged);
  }

  const noted = isManaged ? adopted.slice(-1) : adopted;
  await inOneStep(db, async (connection) => {
    const table = new StateTable(connection, db.dialect);
    await table.prepare();
    for (const migration of noted) await table.save(migration, null);
  });
  return noted;
}
