/** The rows of plain SQL. */
import { cellMapper } from "../statements/mapper.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import type { DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { Sql } from "../sql.ts";

type Mapper = (rows: DriverValue[][]) => unknown[];

/** By the names of the columns. Values of no known kind are read alike in all dialects. */
const MAPPERS = new Map<string, Mapper>();
const MAX_MAPPERS = 1_000;

/**
 * Turns rows of a statement that was written by hand into objects; a repeated name is refused.
 *
 * @internal
 */
export function rowsByName(result: DriverResult, dialect: Dialect): Record<string, unknown>[] {
  const { columns, rows } = result;
  // A name has no NUL.
  const key = columns.map((name) => `${name}\0`).join("");
  let mapper = MAPPERS.get(key);
  if (mapper === undefined) {
    if (MAPPERS.size >= MAX_MAPPERS) MAPPERS.clear();
    MAPPERS.set(key, mapper = mapperOf(columns, dialect));
  }
  return mapper(rows) as Record<string, unknown>[];
}

function mapperOf(columns: readonly string[], dialect: Dialect): Mapper {
  const repeated = columns.find((name, index) => columns.indexOf(name) !== index);
  if (repeated !== undefined) {
    throw new DatabaseError("bad_query", `Two columns are called ${repeated}: name them with AS`);
  }
  if (columns.length === 0) return () => [];

  const cells = columns.map((key, index) => ({ key, index, expression: new Sql([]) }));
  return cellMapper(cells, true, dialect);
}
