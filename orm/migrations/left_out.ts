import { keyOf, read } from "./schema_diff.ts";
import type { Database } from "../database.ts";
import type { SchemaDescription } from "./schema_description.ts";

const HIDDEN_TABLES = {
  sqlite:
    "SELECT name FROM sqlite_master WHERE type IN ('table', 'view') AND substr(name, 1, 1) = '_'",
  postgres: `SELECT concat_ws('.', nullif(nspname, current_schema()), relname)
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind IN ('r', 'p', 'v', 'm') AND left(relname, 1) = '_'
      AND (nspname = current_schema() OR $1::jsonb ? nspname)`,
};

/** Names the views and tables for which `modelSource()` writes no model, such as `view adults`. */
export async function leftOut(
  db: Database,
  { others }: SchemaDescription,
  schemas: readonly string[],
): Promise<string[]> {
  const hidden = await db.exclusive((connection) =>
    db.dialect.name === "sqlite"
      ? read(connection, HIDDEN_TABLES.sqlite)
      : read(connection, HIDDEN_TABLES.postgres, JSON.stringify(schemas))
  );
  const relations = [...others.values()]
    .filter(({ type }) => type === "view" || type === "virtual table")
    .map(({ type, table, schema }) => `${type} ${keyOf({ name: table, schema })}`);
  const tables = hidden.flat().filter((name) => name !== "_migrations").sort()
    .map((name) => `table ${name}, whose name starts with an underscore`);
  return [...relations, ...tables];
}

/** An extension's tables are not the application's. */
const OTHER_SCHEMAS = `SELECT DISTINCT nspname::text
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND NOT $1::jsonb ? nspname
    AND nspname NOT IN (current_schema(), 'information_schema')
    AND NOT EXISTS (
      SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'
    )
  ORDER BY 1`;

/** Names PostgreSQL's schemas that have tables, other than the connection's own and `schemas`. */
export async function otherSchemas(db: Database, schemas: readonly string[]): Promise<string[]> {
  if (db.dialect.name === "sqlite") return [];
  const rows = await db.exclusive((connection) =>
    read(connection, OTHER_SCHEMAS, JSON.stringify(schemas))
  );
  return rows.map(([name]) => String(name));
}
