/** The statements that create models on PostgreSQL. */
import { createTableSql, indexSql, referenceSql, tablesAmong, viewSql } from "./schema_sql.ts";
import { quote, quoteText } from "../sql_text/sql_tokens.ts";
import type { Dialect } from "../dialect.ts";
import { TABLE, type TableBase } from "../table.ts";

/** Creates an enum unless it exists: tables share it, and it outlives them. */
export function createEnum(sql: string): string {
  return `DO $enum$ BEGIN ${sql}; EXCEPTION WHEN duplicate_object THEN NULL; END $enum$`;
}

/** The types of enumerations that are to be the database's own; several tables may share one. */
function enumTypes(tables: readonly TableBase[]): string[] {
  const types = new Map<string, string>();
  for (const table of tables) {
    for (const { definition } of table[TABLE].columns.values()) {
      const { databaseType, values } = definition;
      if (databaseType === undefined || values === undefined) continue;
      const name = databaseType.replace(/\[\]$/, "");
      types.set(name, `CREATE TYPE ${name} AS ENUM (${values.map(quoteText).join(", ")})`);
    }
  }
  return [...types.values()].map(createEnum);
}

/** Returns the statements that create tables and views, in an order that works. */
export function createStatements(dialect: Dialect, models: readonly TableBase[]): string[] {
  const tables = tablesAmong(models);
  const schemas = new Set(tables.flatMap((table) => table[TABLE].options.schema ?? []));
  return [
    ...[...schemas].map((schema) => `CREATE SCHEMA IF NOT EXISTS ${quote(schema)}`),
    ...enumTypes(tables),
    ...tables.flatMap((
      table,
    ) => [
      createTableSql(dialect, table, { references: false }),
      ...indexSql(dialect, table[TABLE]).values(),
    ]),
    // Tables may point at each other.
    ...tables.flatMap((table) => referenceSql(dialect, table)),
    ...viewSql(dialect, models),
  ];
}
