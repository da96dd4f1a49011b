/** Runs models and migrations in an empty schema. */
import { rebase } from "./_rebase.ts";
import type { Step } from "./_step.ts";
import type { SchemaDescription } from "./schema_description.ts";
import { NO_TRANSACTION, withLabelsFromStart } from "./schema_diff.ts";
import type { Database } from "../database.ts";
import { memory } from "../sqlite/open_sqlite.ts";
import type { Dialect } from "../dialect.ts";
import type { DriverConnection } from "../driver.ts";
import { schemaDialectOf } from "../postgres_dialect.ts";

/** Runs a function on a connection of the database that is given, or of an empty SQLite database. */
export async function onConnection<T>(
  db: Database | undefined,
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
    NO_TRANSACTION.test(text) ? text.replaceAll(/\bCONCURRENTLY\b/gi, "") : text
  );
}

/** Describes the schema that rebased steps make, followed by `further` texts as they are. */
export function describeSteps(
  steps: readonly Step[],
  further: readonly string[],
  db: Database | undefined,
): Promise<SchemaDescription> {
  return onConnection(db, async (connection, dialect) => {
    const schema = schemaDialectOf(dialect);
    const texts = (await rebase(dialect, connection, steps)).map(({ text }) => text);
    return await schema.scratch(connection, async (scratch) => {
      for (const text of trialTexts([...texts, ...further])) await schema.apply(scratch, text);
      return await schema.introspect(scratch);
    });
  });
}
