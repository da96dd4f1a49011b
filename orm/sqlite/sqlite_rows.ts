/**
 * In Deno 2.9, `iterate()` of `node:sqlite` ends at an error as if the rows were complete, and `get()`
 * and `run()` miss a failed commit of a statement that returns rows. Only `all()` reports every error.
 *
 * @module
 */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { statementsIn } from "../sql_text/statements.ts";
import type { DriverValue } from "../dialect.ts";
import type { StreamQueryOptions } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { CompiledQuery } from "../sql.ts";
import { wholeText } from "./_whole_text.ts";

/** What SQLite passes over before a statement. */
const LEADING_BLANKS = /^(?:[\s;]+|--[^\n]*|\/\*[^]*?(?:\*\/|$))*/;

/** Returns a text from the first word of its statement on. */
export function withoutLeadingBlanks(text: string): string {
  return text.replace(LEADING_BLANKS, "");
}

/**
 * Compiles the first statement of a text.
 *
 * @throws {DatabaseError} With code `bad_query` if it has none, which would crash Deno 2.9.
 */
export function prepareFirst(database: DatabaseSync, text: string): StatementSync {
  if (withoutLeadingBlanks(text) === "") {
    throw new DatabaseError("bad_query", "The SQL query contains no statements", { query: text });
  }
  return database.prepare(text);
}

/** Compiles a statement that gives its rows as arrays; with `wide`, its integers as `bigint`. */
export function prepareArrays(database: DatabaseSync, text: string, wide: boolean): StatementSync {
  const statement = prepareFirst(database, wholeText(text));
  // Missing from the types of node:sqlite.
  (statement as unknown as { setReturnArrays(on: boolean): void }).setReturnArrays(true);
  if (wide) statement.setReadBigInts(true);
  return statement;
}

/** Node.js 22 binds bytes as NULL if no memory is behind them. */
const EMPTY_BLOB = new Uint8Array(new ArrayBuffer(1), 0, 0);

const isEmptyBlob = (value: DriverValue) => value instanceof Uint8Array && value.length === 0;

/** Returns the values to bind for a statement. */
export function parametersOf({ parameters }: CompiledQuery): Parameters<StatementSync["all"]> {
  const values = parameters.some(isEmptyBlob)
    ? parameters.map((value) => isEmptyBlob(value) ? EMPTY_BLOB : value)
    : parameters;
  return values as Parameters<StatementSync["all"]>;
}

/** A statement's rows one at a time, or its error. One that writes has committed before its first row. */
export function* readRows(
  database: DatabaseSync,
  query: CompiledQuery,
  { wide, onColumns }: Pick<StreamQueryOptions, "wide" | "onColumns">,
): Generator<DriverValue[], void> {
  const bound = parametersOf(query);
  const statement = prepareArrays(database, query.text, wide);
  const [first, second] = statementsIn(query.text, "sqlite");
  if (first === undefined || second !== undefined) {
    throw new DatabaseError("bad_query", "A stream needs exactly one statement", {
      query: query.text,
    });
  }

  const columns = statement.columns();
  onColumns?.(columns.map((column) => column.name));
  const names = columns.map((_, at) => `c${at}`);
  const inner = first.text.replace(/;$/, "");
  let marked: StatementSync;
  try {
    // A last row of ours proves that the query came to its end.
    const last = `SELECT ${"NULL, ".repeat(names.length)}1`;
    marked = prepareArrays(database, `SELECT *, NULL FROM (${inner}\n) UNION ALL ${last}`, wide);
  } catch {
    // It cannot be a subquery: a change, a PRAGMA or an EXPLAIN.
    return yield* statement.all(...bound) as unknown as DriverValue[][];
  }
  for (const row of marked.iterate(...bound) as Iterable<unknown> as Iterable<DriverValue[]>) {
    if (row.pop() !== null) return;
    yield row;
  }
  // Computing all values again, without keeping them, usually brings out the error.
  const counts = names.map((name) => `count(${name})`);
  database.prepare(`WITH _rows (${names}) AS (${inner}\n) SELECT ${counts} FROM _rows`).all(
    ...bound,
  );
  throw new DatabaseError("other", "The query failed before its last row", { query: query.text });
}
