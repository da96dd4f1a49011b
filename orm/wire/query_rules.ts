/** The checks of a query's arguments, which a pool makes before it has loaded the connection. */
import { integer, oneOf } from "../../_internal/options.ts";
import { DEADLINE_RULES } from "../base/options.ts";
import { DatabaseError } from "../errors.ts";
import { INTEGER_MODE } from "./options.ts";

/** Refuses a query that is not a string with an array of values. */
export function checkQuery(text: unknown, parameters: unknown = []): void {
  if (typeof text === "string" && Array.isArray(parameters)) return;
  throw new DatabaseError(
    "bad_query",
    "A query is a string and an array of values: query(text, values)",
  );
}

/** The options of the ORM's queries, with 64-bit integers as numbers and as bigints. */
export const NARROW_ROWS = { asArray: true, integers: "number", format: "auto" } as const;
export const WIDE_ROWS = { asArray: true, integers: "bigint", format: "auto" } as const;

/** The rules of `QueryOptions`. */
export const QUERY_RULES = {
  asArray: "boolean",
  integers: INTEGER_MODE,
  format: oneOf("auto", "text", "binary", "raw"),
  parameterTypes: "array",
  prepare: "boolean",
  ...DEADLINE_RULES,
} as const;

/** The rules of `CursorOptions`. */
export const CURSOR_RULES = {
  ...QUERY_RULES,
  batchRows: integer(1, 0x7fffffff),
  onColumns: "function",
} as const;
