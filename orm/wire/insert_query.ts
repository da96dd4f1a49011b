import { quote } from "../sql_text/sql_tokens.ts";
import { DatabaseError } from "../errors.ts";

/**
 * Writes an INSERT of objects. Only the listed columns are taken, so an object from a request cannot
 * set others; `undefined` stands for a column's default. The table is a name, or a schema and a name.
 *
 * @throws {DatabaseError} With code `bad_query` without a column or without a row.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { insertQuery } from "@groundwork/std/orm/postgres";
 *
 * assertEquals(insertQuery("users", ["name"], [{ name: "Ada", admin: true }]), {
 *   text: 'INSERT INTO "users" ("name") VALUES ($1)',
 *   parameters: ["Ada"],
 * });
 * ```
 */
export function insertQuery<Row extends object>(
  table: string | readonly [schema: string, name: string],
  columns: readonly (keyof NoInfer<Row> & string)[],
  rows: readonly Row[],
): { text: string; parameters: unknown[] } {
  if (![columns, rows].every((list) => Array.isArray(list) && list.length > 0)) {
    throw new DatabaseError(
      "bad_query",
      "insertQuery() needs a list of columns and a list of rows",
    );
  }
  const parameters: unknown[] = [];
  const cell = (value: unknown) => value === undefined ? "DEFAULT" : `$${parameters.push(value)}`;
  const values = rows.map((row) => `(${columns.map((name) => cell(row[name])).join(", ")})`);
  const target = `${[table].flat().map(quote).join(".")} (${columns.map(quote).join(", ")})`;
  return { text: `INSERT INTO ${target} VALUES ${values.join(", ")}`, parameters };
}
