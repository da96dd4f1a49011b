import { keyOf, read } from "../schema_diff.ts";
import { introspect } from "./introspect.ts";
import { quoteText } from "../../sql_text/sql_tokens.ts";
import { BOOKKEEPING_TABLES } from "../../adoption/unmanaged_tables.ts";
import { infoOf, type TableBase } from "../../table.ts";
import type { Database } from "../../database.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";

const BOOKKEEPING = BOOKKEEPING_TABLES.map(quoteText).join(", ");

const HIDDEN_TABLES = {
  sqlite: `SELECT name, 'r' FROM sqlite_master
    WHERE type = 'table' AND name IN (${BOOKKEEPING}) AND name <> '_migrations' ORDER BY 1`,
  postgres: `SELECT concat_ws('.', nullif(nspname, current_schema()), relname), relkind::text
    FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind = 'f' OR (relname IN (${BOOKKEEPING}) AND relname <> '_migrations') ORDER BY 1`,
};

/** Names the tables that get no model and are in no baseline, such as `foreign table sales`. */
export async function hiddenTables(db: Database): Promise<string[]> {
  const query = db.dialect.name === "sqlite" ? HIDDEN_TABLES.sqlite : HIDDEN_TABLES.postgres;
  const rows = await db.exclusive((connection) => read(connection, query));
  return rows.map(([name, kind]) =>
    kind === "f" ? `foreign table ${name}` : `table ${name}, which holds another tool's state`
  );
}

/** Names the views and tables for which `modelSource()` writes no model, such as `view adults`. */
export async function leftOut(db: Database, { others }: SchemaDescription): Promise<string[]> {
  const relations = [...others.values()]
    .filter(({ type, columns }) => (type === "view" && !columns) || type === "virtual table")
    .map(({ type, table, schema }) => `${type} ${keyOf({ name: table, schema })}`);
  return [...relations, ...await hiddenTables(db)];
}

/** Names the tables that have no model, and that migrations keep all the same. */
export async function keptWithoutModel(
  db: Database,
  models: readonly TableBase[],
): Promise<string[]> {
  const { tables } = await introspect(db);
  return [...tables.keys()].filter((name) =>
    name.startsWith("_") && models.every((model) => infoOf(model).name !== name)
  );
}

/** An extension's tables are not the application's. */
const OTHER_SCHEMAS = `SELECT DISTINCT nspname::text
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND NOT $1::jsonb ? nspname
    AND nspname NOT IN (current_schema(), 'information_schema') AND relname NOT IN (${BOOKKEEPING})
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
