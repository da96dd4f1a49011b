/** Runs models and migrations in an empty schema. */
import { withoutConcurrently } from "../generate/concurrent_indexes.ts";
import { guardKey } from "../schema/guards.ts";
import { withoutOutsideTables } from "./outside_tables.ts";
import { diffPostgres } from "../generate/postgres_diff.ts";
import { describeAfter } from "../schema/postgres_schema.ts";
import { diffSqlite } from "../schema/sqlite_schema.ts";
import { rebase } from "../merge/rebase.ts";
import { type Step, stepOf } from "../_step.ts";
import type { TrialSite } from "./trial_site.ts";
import type { Renames, SchemaDescription, SchemaDiff } from "../../ddl/schema_description.ts";
import { withNamedCollations } from "../../adoption/key_collations.ts";
import { declaredGrants } from "../../ddl/declared_grants.ts";
import { concurrentIndexes } from "../../postgres/postgres_create.ts";
import { declaredGuards } from "../../ddl/declared_guards.ts";
import { keyOf, NO_TRANSACTION, withLabelsFromStart } from "../schema_diff.ts";
import { DatabaseError } from "../../errors.ts";
import { infoOf, type TableBase } from "../../table.ts";
import type { Migration } from "../migration.ts";
import { memory } from "../../sqlite/open_sqlite.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";

/** Runs a function on a connection of the database that is given, or of an empty SQLite database. */
export async function onConnection<T>(
  db: TrialSite,
  run: (connection: DriverConnection, dialect: Dialect) => Promise<T>,
): Promise<T> {
  if (db !== undefined) return await db.exclusive((connection) => run(connection, db.dialect));
  await using empty = memory();
  return await onConnection(empty, run);
}

/** Adapts the texts of migrations to a trial, which is one transaction. */
export function trialTexts(texts: readonly string[]): string[] {
  // A schema without rows needs no index to be built beside its use.
  return withLabelsFromStart(texts).map((text) =>
    NO_TRANSACTION.test(text)
      ? text.replaceAll(/\bCONCURRENTLY\b/gi, "")
      : withoutConcurrently(text)
  );
}

/** Describes the schema that rebased steps make, followed by `further` texts as they are. */
export function describeSteps(
  steps: readonly Step[],
  further: readonly string[],
  db: TrialSite,
): Promise<SchemaDescription> {
  return onConnection(db, async (connection, dialect) => {
    const schema = schemaDialectOf(dialect);
    const rebased = (await rebase(dialect, connection, steps)).map(({ text }) => text);
    const replay = (texts: readonly string[]) =>
      schema.scratch(connection, async (scratch) => {
        for (const [at, text] of trialTexts([...texts, ...further]).entries()) {
          await schema.apply(scratch, text).catch((error) => {
            if (error instanceof DatabaseError && at < steps.length) {
              error.message = `Cannot replay migration ${steps[at]!.name}: ${error.message}`;
            }
            throw error;
          });
        }
        return await schema.introspect(scratch);
      });

    try {
      return await replay(rebased);
    } catch (error) {
      const lacksTable = error instanceof DatabaseError && error.code === "missing_table";
      if (!lacksTable || dialect.name !== "sqlite") throw error;
      return await replay(await withoutOutsideTables(connection, rebased));
    }
  });
}

/** Describes the schema that migrations make. */
export function describeHistory(
  migrations: readonly Migration[],
  db: TrialSite,
): Promise<SchemaDescription> {
  return describeSteps(migrations.map((migration) => stepOf(migration)), [], db);
}

/** Describes the schema that models make. */
export function describeTables(
  tables: readonly TableBase[],
  db: TrialSite,
): Promise<SchemaDescription> {
  return onConnection(db, (connection, dialect) => {
    const schema = schemaDialectOf(dialect);
    return schema.scratch(connection, async (scratch) => {
      const statements = dialect.createTables(tables, { isTrial: true });
      for (const text of statements) await scratch.script(text);
      const description = await schema.introspect(scratch);
      if (dialect.name === "sqlite") return description;

      const guards = tables.map(infoOf).flatMap((info) => {
        const relation = keyOf({ name: info.name, schema: info.options.schema });
        return [...declaredGuards(info).keys()].map((name) => guardKey(relation, name));
      });
      const grants = tables.map(infoOf).flatMap(declaredGrants);
      const concurrent = concurrentIndexes(tables);
      return {
        ...withNamedCollations(dialect, description, tables),
        ...guards.length > 0 && { guards: new Set(guards) },
        ...grants.length > 0 && { grants },
        ...concurrent.length > 0 && { concurrentIndexes: concurrent },
      };
    });
  });
}

/** Finds the statements that turn one schema into another. Renames need a trial. */
export function diffDescriptions(
  from: SchemaDescription,
  to: SchemaDescription,
  renames: Renames,
  db: TrialSite,
): Promise<SchemaDiff> {
  return onConnection(db, (connection, dialect) => {
    if (dialect.name === "sqlite") return diffSqlite(dialect, from, to, renames);
    const { scratch } = schemaDialectOf(dialect);
    return diffPostgres(
      dialect,
      from,
      to,
      renames,
      (sql) => describeAfter(scratch, connection, from, sql),
    );
  });
}
