/** The rows of plain SQL. */
import { layOut, narrow } from "../statements/mapper.ts";
import type { Dialect } from "../dialect.ts";
import type { DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { Sql } from "../sql.ts";

/**
 * Turns rows of a statement that was written by hand into objects; a repeated name is refused.
 *
 * @internal
 */
export function rowsByName(result: DriverResult, dialect: Dialect): Record<string, unknown>[] {
  const { columns, rows } = result;
  const repeated = columns.find((name, index) => columns.indexOf(name) !== index);
  if (repeated !== undefined) {
    throw new DatabaseError("bad_query", `Two columns are called ${repeated}: name them with AS`);
  }
  if (columns.length === 0) return [];
  const fields = Object.fromEntries(columns.map((name) => [name, new Sql([])]));
  // Object.entries would bring names like "1" to the front; the layout must keep the order.
  if (Object.keys(fields).some((name, index) => name !== columns[index])) {
    return rows.map((row) =>
      Object.fromEntries(columns.map((name, at) => [name, narrow(row[at])]))
    );
  }
  return layOut(fields).mapper(dialect)(rows) as Record<string, unknown>[];
}
