import type { Dialect, SchemaDialect } from "./dialect.ts";
import { postgresSchema } from "./migrations/postgres_schema.ts";
import type { SchemaDescription } from "./migrations/schema_description.ts";
import { queryDialect } from "./postgres/query_dialect.ts";

/**
 * PostgreSQL's spelling, of version 12 and later. Text columns sort by their bytes (`COLLATE "C"`),
 * as they do in SQLite. Generated columns are always stored.
 *
 * @category Drivers
 */
export const postgresDialect: Dialect = /* @__PURE__ */ withMigrations();

function withMigrations(): Dialect {
  const schema = postgresSchema(queryDialect);
  const diff: SchemaDialect["diff"] = (connection, from, to, renames) =>
    schema.diff(connection, from, keepingNow(from, to), renames);
  return { ...queryDialect, schema: { ...schema, diff } };
}

/** `default(now())` as releases up to 0.3 wrote it, and as it is written now. */
const NOW = /^(?:CURRENT_TIMESTAMP|date_trunc\('milliseconds'(?:::text)?, CURRENT_TIMESTAMP\))$/;

/** The wanted schema with the spellings of `now()` that are there, so that an upgrade needs no migration. */
function keepingNow(from: SchemaDescription, to: SchemaDescription): SchemaDescription {
  const tables = [...to.tables].map(([key, table]) => {
    const columns = table.columns.map((column) => {
      const present = from.tables.get(key)?.columns.find(({ name }) => name === column.name);
      const isSame = present?.type === column.type &&
        [present, column].every((each) => NOW.test(each.default ?? ""));
      return isSame ? { ...column, default: present.default } : column;
    });
    return [key, { ...table, columns }] as const;
  });
  return { ...to, tables: new Map(tables) };
}

/** Returns how a dialect's schemas are read and changed, also for a database from `postgres()`. */
export function schemaDialectOf(dialect: Dialect): SchemaDialect {
  return (dialect === queryDialect ? postgresDialect : dialect).schema;
}
