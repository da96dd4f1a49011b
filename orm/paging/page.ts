/** Cursor pagination: the statement that reads one page, and the cursors at its ends. */
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { checkOptions, either, integer } from "../../_internal/options.ts";
import type { DeadlineOptions } from "../base/deadline.ts";
import { enumerationOf, ranked } from "../values/enumerations.ts";
import { keyed, SORT_KEY } from "../values/keys.ts";
import { narrow, type Selection } from "../statements/mapper.ts";
import { BAD_QUERY, DEADLINE_RULES } from "../base/options.ts";
import { Column } from "../column.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { identifier, join, type Sql, sql, value } from "../sql.ts";
import { limitClause } from "../statements/limit.ts";
import { readCursor, writeCursor } from "./_cursor.ts";
import { after, type PagedShape, reversed, type SortKey, sortKeysOf, termOf } from "./_keys.ts";

/**
 * Which page to read. Without a cursor, it is the first.
 *
 * @category Queries
 */
export interface PageOptions extends DeadlineOptions {
  /** The most rows. */
  limit: number;
  /** The `next` of an earlier page. @default {the first page} */
  after?: string | null | undefined;
  /** The `previous` of an earlier page. @default {none} */
  before?: string | null | undefined;
  /**
   * Expressions that together identify a row, to break ties in the order.
   *
   * @default {the primary keys of the query's tables, or what it is grouped by}
   */
  key?: readonly Sql[] | undefined;
}

/**
 * One page of a query's rows, with the cursors of the pages around it.
 *
 * @category Queries
 */
export interface Page<Row> {
  /** The rows, in the query's order. */
  rows: Row[];
  /** The cursor to pass as `after`; `null` on the last page. */
  next: string | null;
  /** The cursor to pass as `before`; `null` on the first page. */
  previous: string | null;
}

const CURSOR = either("string", "null");
const RULES = {
  limit: integer(1),
  after: CURSOR,
  before: CURSOR,
  key: "array",
  ...DEADLINE_RULES,
} as const;
const ALIAS = "paged";

/** The reading of one page. */
export class Paging {
  /** The fields that the query must select, or `undefined` if it keeps its own. */
  readonly fields: Record<string, Sql> | undefined;
  readonly #dialect: Dialect;
  readonly #selection: Selection;
  readonly #limit: number;
  readonly #isBackward: boolean;
  /** The query's fields, and its keys in the direction of reading, as columns of a subquery. */
  readonly #columns: readonly Sql[];
  readonly #keys: readonly SortKey[];
  readonly #checksum: number;
  readonly #start: DriverValue[] | undefined;
  #next: string | null = null;
  #previous: string | null = null;

  constructor(dialect: Dialect, shape: PagedShape, selection: Selection, options: PageOptions) {
    const { limit, after, before, key } = checkPageOptions(options);
    this.#dialect = dialect;
    this.#selection = selection;
    this.#limit = limit;
    this.#isBackward = Boolean(before);

    const keys = sortKeysOf(shape, selection.expressions, key);
    this.#checksum = checksumOf(keys, dialect);
    const cursor = after || before;
    this.#start = cursor ? readCursor(cursor, this.#checksum, keys.length) : undefined;

    // Where whole rows are compared, a further field would change the result.
    const isFixed = shape.distinct || shape.compounds.length > 0;
    const names = isFixed ? selection.names : selection.names.map((_, at) => `c${at}`);
    const keyNames = keys.map(({ expression }, at) =>
      isFixed ? selectedName(selection, expression) : `k${at}`
    );
    this.fields = isFixed ? undefined : Object.fromEntries([
      ...selection.expressions.map((expression, at) => [names[at], handedOver(expression)]),
      ...keys.map(({ expression }, at) => [keyNames[at], expression]),
    ]);

    this.#columns = names.map((name) => identifier(ALIAS, name));
    this.#keys = keys.map((key, at) => {
      const column = identifier(ALIAS, keyNames[at]!);
      const { kind } = key.expression;
      const sorted = ranked(keyed(column, kind, SORT_KEY), enumerationOf(key.expression));
      const outer = { ...key, expression: sorted };
      return this.#isBackward ? reversed(outer) : outer;
    });
  }

  /** The statement for the page. As a subquery, the query keeps the values of its aggregates and windows. */
  statement(query: Sql): Sql {
    // The program's types would round: a `Date` has no microseconds. PostgreSQL's text and SQLite's cells are exact.
    const isSqlite = this.#dialect.name === "sqlite";
    const exact = this.#keys.map(({ expression }) =>
      isSqlite ? expression : sql`CAST(${expression} AS text)`
    );
    const start = this.#start?.map((cell) =>
      cell === null ? null : value(cell, isSqlite ? "dynamic" : "text")
    );

    const list = join([...this.#columns, ...exact]);
    const where = start === undefined ? sql`` : sql` WHERE ${after(this.#keys, start)}`;
    const order = join(this.#keys.map(termOf));
    // One row more shows whether another page follows.
    const limit = limitClause(this.#limit + 1, true);
    return sql`SELECT ${list} FROM (${query}) AS ${
      identifier(ALIAS)
    }${where} ORDER BY ${order} ${limit}`;
  }

  /** Takes the statement's cells, read with wide integers, and returns the page's rows. */
  map(found: DriverValue[][]): unknown[] {
    const cells = found.slice(0, this.#limit);
    const cursorOf = (row: DriverValue[] | undefined) =>
      row === undefined ? null : writeCursor(this.#checksum, row.slice(this.#columns.length));
    const onward = found.length > cells.length ? cursorOf(cells.at(-1)) : null;
    const back = this.#start === undefined ? null : cursorOf(cells[0]);
    this.#next = this.#isBackward ? back : onward;
    this.#previous = this.#isBackward ? onward : back;

    if (this.#isBackward) cells.reverse();
    const { wide, mapper } = this.#selection;
    const rows = wide ? cells : cells.map((row) => row.map(narrow) as DriverValue[]);
    return mapper(this.#dialect)(rows);
  }

  /** The page of the rows that {@linkcode map} returned. */
  pageOf<Row>(rows: Row[]): Page<Row> {
    return { rows, next: this.#next, previous: this.#previous };
  }
}

function checkPageOptions(options: PageOptions): PageOptions {
  const checked = checkOptions("page()", options, RULES, BAD_QUERY);
  if (checked.limit === undefined) {
    throw new DatabaseError("bad_query", "A page needs a limit, as in page({ limit: 20 })");
  }
  if (checked.after && checked.before) {
    throw new DatabaseError("bad_query", "A page takes after or before, not both");
  }
  if (checked.key?.length === 0) {
    throw new DatabaseError("bad_query", "The key of a page needs an expression");
  }
  return checked;
}

/** Tells one order from another. Values in its expressions, such as the present time, may change between pages. */
function checksumOf(keys: readonly SortKey[], dialect: Dialect): number {
  const terms = keys.map((key) =>
    termOf({ ...key, expression: ranked(key.expression, enumerationOf(key.expression)) })
  );
  const { text } = join(terms).prepare(dialect);
  return crc32c(new TextEncoder().encode(text));
}

/** A column that is only handed over needs no check of its stored values. */
function handedOver(expression: Sql): Sql {
  return expression instanceof Column ? identifier(expression.table, expression.name) : expression;
}

function selectedName({ names, expressions }: Selection, expression: Sql): string {
  const name = names[expressions.indexOf(expression)];
  if (name !== undefined) return name;
  throw new DatabaseError("bad_query", "A distinct or compound query is paged by what it selects");
}
