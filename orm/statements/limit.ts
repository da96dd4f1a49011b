/**
 * Writes limits. Both databases plan a statement anew for each run if its limit is a parameter,
 * which costs more than a small read does. So the size of a page is part of the text.
 */
import { dialectText, raw, Sql, value } from "../sql.ts";

/** The largest limit that gets a statement of its own: 100 rows, and one that tells of more. */
const MAX_WRITTEN_LIMIT = 101;

/** SQLite does not look at the value of a parameter that has a sign. */
const OPAQUE = dialectText(({ name }) => name === "sqlite" ? "+" : "");

/** Returns a small limit as text, and anything else as it is. */
export function writtenLimit<Rows>(rows: Rows): Rows | Sql {
  const isSmall = typeof rows === "number" && Number.isInteger(rows) && rows >= 0 &&
    rows <= MAX_WRITTEN_LIMIT;
  return isSmall ? raw(String(rows)) : rows;
}

/** Returns the clause. An inner select may become the text of a view, which must stay as it is. */
export function limitClause(rows: number | Sql, isOutermost: boolean): Sql {
  const { chunks } = value(writtenLimit(rows), "integer");
  const hidesValue = isOutermost && chunks.length === 1 && typeof chunks[0] !== "string";
  return new Sql(["LIMIT ", ...hidesValue ? OPAQUE.chunks : [], ...chunks]);
}
