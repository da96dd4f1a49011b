import { DatabaseError } from "../errors.ts";

/**
 * The result of awaiting a change: its rows after `returning()`, otherwise their count.
 *
 * @category Queries
 */
export type Outcome<Row> = [Row] extends [never] ? number : Row[];

/** Returns the row of `firstOrThrow()`, or fails with code `not_found`. */
export function requireRow<Row>(row: Row | undefined, table: string | undefined): Row {
  if (row !== undefined) return row;
  const subject = table === undefined ? "No row" : `No row of ${table}`;
  throw new DatabaseError("not_found", `${subject} matches the query`, { table });
}
