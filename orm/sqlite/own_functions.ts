/**
 * Keeps our functions out of new checks and generated columns. SQLite's own tools cannot create a table
 * that has one, so a restored dump would lack the table and its rows.
 *
 * @module
 */
import type { SchemaDescription } from "../ddl/schema_description.ts";
import { DatabaseError } from "../errors.ts";
import { tokensOf } from "../sql_text/sql_tokens.ts";
import { listFunctions } from "./sqlite_functions.ts";

const CASE_REMEDY = "pass { unicode: false } to lower(), upper() and ilike(), which then cover " +
  "A to Z, or use a plain column that the program fills";
const REMEDY = "write it in plain SQL with SQLite's own functions, or compute it in the program";

/** The calls of our functions in the checks and generated columns of a CREATE TABLE. */
function findCalls(createTable: string): string[] {
  const names = listFunctions();
  const tokens = tokensOf(createTable).map((token) => token.toLowerCase());
  const calls: string[] = [];
  let depth = 0;
  let isComputed = false;
  for (const [at, token] of tokens.entries()) {
    if (token === "(" && ++depth === 2) isComputed = /^(?:check|as)$/.test(tokens[at - 1]!);
    if (token === ")" && --depth < 2) isComputed = false;
    if (isComputed && names.includes(token) && tokens[at + 1] === "(") calls.push(token);
  }
  return calls;
}

/**
 * Refuses a CREATE TABLE that calls our functions more often than the `present` one does.
 *
 * @throws {DatabaseError} With code `bad_query`.
 */
export function refuseOwnFunctions(table: string, createTable: string, present = ""): void {
  const added = findCalls(createTable);
  for (const name of findCalls(present)) {
    if (added.includes(name)) added.splice(added.indexOf(name), 1);
  }
  if (added.length === 0) return;

  const remedy = added.some((name) => name.startsWith("unicode_")) ? CASE_REMEDY : REMEDY;
  throw new DatabaseError(
    "bad_query",
    `Cannot use ${added[0]}() in a check or a generated column of ${table} on SQLite, since its ` +
      `own tools could not restore the table from a dump: ${remedy}`,
  );
}

/** The same for all tables of a schema. It passes those of PostgreSQL. */
export function refuseNewOwnFunctions(present: SchemaDescription, target: SchemaDescription): void {
  if (target.types !== undefined) return;
  for (const [name, { sql }] of target.tables) {
    refuseOwnFunctions(name, sql, present.tables.get(name)?.sql);
  }
}
