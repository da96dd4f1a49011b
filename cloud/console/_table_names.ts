/** The names that users type for tables and columns. */
import type { DatabaseObject, DatabaseView } from "./database_view.ts";
import { quoteName } from "./_quote_name.ts";

const MAX_POSTGRES_NAME_BYTES = 63;

/** Quotes a new name. It refuses one that PostgreSQL would shorten. */
export function quoteNewName({ dialect }: DatabaseView, name: string): string {
  if (dialect === "postgres" && new TextEncoder().encode(name).length > MAX_POSTGRES_NAME_BYTES) {
    throw new Error(
      `Choose a name of at most ${MAX_POSTGRES_NAME_BYTES} bytes in place of ${name}`,
    );
  }
  return quoteName(name);
}

/** Returns the SQL for a new table. In PostgreSQL, `sales.people` is a table of the schema `sales`. */
export function newTableSql(view: DatabaseView, name: string): string {
  const dot = view.dialect === "postgres" ? name.indexOf(".") : -1;
  const parts = dot > 0 ? [name.slice(0, dot), name.slice(dot + 1)] : [name];
  return parts.map((part) => quoteNewName(view, part)).join(".");
}

function unquote(name: string): string {
  return name.replace(/"(?<text>(?:[^"]|"")*)"/g, (_, text) => text.replaceAll('""', '"'));
}

/** Finds a table by a name that a user has typed. PostgreSQL lists names in quotes if they need them. */
export async function findTable(
  view: DatabaseView,
  typed: string,
): Promise<DatabaseObject | undefined> {
  const tables = (await view.objects()).filter(({ kind }) => kind === "table");
  const exact = tables.find(({ name }) => name === typed);
  if (exact !== undefined || view.dialect !== "postgres") return exact;
  return tables.find(({ name }) => [unquote(name), `public.${unquote(name)}`].includes(typed));
}
