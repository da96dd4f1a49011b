/**
 * SQLite's DISTINCT and set operations compare the stored text, in which `1.0` is not `1.00` and
 * `P1D` is not `PT24H`. Rows with such values are grouped by their keys instead.
 *
 * @module
 */
import { EQUALITY_KEY, keyed } from "./keys.ts";
import type { Selection } from "../_mapper.ts";
import { Column } from "../column.ts";
import { identifier, join, raw, type Sql, sql } from "../sql.ts";

/** The name of the column that says which side a row is from. */
const SIDE = "\u0001side";

/** Whether equal values of an expression may be stored as different texts. */
export function hasSeveralSpellings(expression: Sql): boolean {
  if (expression instanceof Column && expression.definition.scale !== undefined) return false;
  return /^(?:numeric|interval|json\[)/.test(expression.kind ?? "");
}

/** One of each group of equal rows of a query, whose columns have the selection's names. */
export function distinctRows(query: Sql, { names, expressions }: Selection): Sql {
  const columns = names.map((name) => identifier(name));
  const keys = columns.map((column, at) => keyed(column, expressions[at]!.kind, EQUALITY_KEY));
  return sql`SELECT ${join(columns)} FROM (${query}) GROUP BY ${join(keys)}`;
}

/** The UNION, INTERSECT or EXCEPT of two queries. */
export function combinedRows(left: Sql, operator: string, right: Sql, selection: Selection): Sql {
  const side = identifier(SIDE);
  const both = sql`SELECT *, 1 AS ${side} FROM (${left}) UNION ALL SELECT *, 2 FROM (${right})`;
  const groups = distinctRows(both, selection);
  if (operator === "UNION") return groups;
  return sql`${groups} HAVING sum(DISTINCT ${side}) = ${raw(operator === "EXCEPT" ? "1" : "3")}`;
}
