import type { Dialect, SchemaDialect } from "../dialect.ts";
import { postgresSchema } from "../migrations/postgres_schema.ts";
import { queryDialect } from "../postgres/query_dialect.ts";

/**
 * The dialect of PostgreSQL 12 and later. Text columns sort by their bytes (`COLLATE "C"`),
 * as they do in SQLite. Generated columns are always stored.
 *
 * @category Drivers
 */
export const postgresDialect: Dialect = /* @__PURE__ */ withMigrations();

function withMigrations(): Dialect {
  return { ...queryDialect, schema: postgresSchema(queryDialect) };
}

/** Returns how a dialect's schemas are read and changed, also for a database from `postgres()`. */
export function schemaDialectOf(dialect: Dialect): SchemaDialect {
  return (dialect === queryDialect ? postgresDialect : dialect).schema;
}
