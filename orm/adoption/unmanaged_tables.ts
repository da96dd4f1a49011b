/** The tables that migrations leave alone. */
import type { Renames, SchemaDescription } from "../ddl/schema_description.ts";
import { keyOf } from "../migrations/schema_diff.ts";

/** The tables in which tools keep their own state. No description has them. */
export const BOOKKEEPING_TABLES: readonly string[] = [
  "_migrations",
  "_prisma_migrations",
  "__drizzle_migrations",
  "__diesel_schema_migrations",
  "__EFMigrationsHistory",
  "_sqlx_migrations",
  "_litestream_lock",
  "_litestream_seq",
  "_cf_KV",
  "_cf_METADATA",
];

/**
 * The keys of the tables that start with an underscore and have no model. Adopted models may
 * leave such a table out, so its absence never means that the table should be dropped.
 */
export function unmanagedTables(
  present: SchemaDescription,
  target: SchemaDescription,
  { tables: renamed = {} }: Renames = {},
): string[] {
  return [...present.tables.values()].filter(({ name }) => name.startsWith("_")).map(keyOf)
    .filter((key) => !target.tables.has(key) && !Object.hasOwn(renamed, key));
}

/** A description without some tables, and without their triggers, policies and partitions. */
export function withoutTables(
  description: SchemaDescription,
  keys: readonly string[],
): SchemaDescription {
  const tables = [...description.tables].filter(([key]) => !keys.includes(key));
  const others = [...description.others]
    .filter(([, { table, schema }]) => !keys.includes(keyOf({ name: table, schema })));
  return { ...description, tables: new Map(tables), others: new Map(others) };
}

/**
 * The part of a database that is compared with models or migrations. The further tables of other
 * schemas may belong to another application.
 */
export function within(managed: SchemaDescription, all: SchemaDescription): SchemaDescription {
  const tables = [...all.tables].filter(([key, { schema }]) =>
    schema === undefined || managed.tables.has(key)
  );
  return withoutTables({ ...all, tables: new Map(tables) }, unmanagedTables(all, managed));
}
