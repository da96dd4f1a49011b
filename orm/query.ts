import type { DeadlineOptions } from "./_deadline.ts";
import { DECIMAL_FRACTIONS, FRACTION_QUERIES, withAllDigits } from "./_integer_sums.ts";
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { checkOptions, truthy } from "../_internal/options.ts";
import { refuseMembers } from "../_internal/refuse_members.ts";
import { conditionOf, refuseAllButOptions, refuseExtra } from "./_conditions.ts";
import {
  combinedRows,
  distinctRows,
  type Fields,
  hasAmbiguousRows,
  hasMixedForms,
  hasMixedScales,
  hasSeveralSpellings,
  leadingField,
} from "./values/equal_rows.ts";
import { bounded, DETACHED, type Executor } from "./_executor.ts";
import { CheckedTemplate } from "./_foreign_values.ts";
import { isKeyed } from "./values/keys.ts";
import { difference, inFormatOf, inTypeOf, withPlainList } from "./values/kinds.ts";
import { fixedScale, SCALES } from "./values/scales.ts";
import {
  layOut,
  layOutJoin,
  layOutTable,
  listOf,
  narrow,
  readCount,
  type Selection,
  type SelectionFields,
} from "./_mapper.ts";
import { MISSING_IN_PREPARED, MISSING_IN_SELECT } from "./_missing_members.ts";
import { BAD_QUERY, withBatchRows } from "./_options.ts";
import { requireRow } from "./_outcome.ts";
import {
  hasSelectHooks,
  noteSubquery,
  runAfterSelect,
  runBeforeSelect,
  type SelectShape,
} from "./_select_hooks.ts";
import { Column } from "./column.ts";
import type { Dialect, DriverValue, ValueKind } from "./dialect.ts";
import type { DriverResult } from "./driver.ts";
import { DatabaseError } from "./errors.ts";
import { and, asc, comparable, count, Order, orderList, over, rowNumber } from "./expressions.ts";
import { type Page, type PageOptions, Paging } from "./paging/page.ts";
import {
  type CompiledQuery,
  dialectText,
  identifier,
  join,
  Sql,
  sql,
  type SqlChunk,
  SqlSource,
  type TablesOf,
  value,
} from "./sql.ts";
import {
  type ColumnsOf,
  computedColumn,
  type InferSelect,
  infoOf,
  makeTable,
  type NameOf,
  sourceSql,
  TABLE,
  type TableBase,
  type TableInfo,
} from "./table.ts";

/**
 * The tables that a select reads, by their names: their rows, with null where a join may miss.
 *
 * @category Queries
 */
export type Scope = Record<string, unknown>;

/**
 * The type of one field of a select.
 *
 * @category Queries
 */
export type FieldValue<F, S extends Scope, Outer = never> = F extends Column<infer T, infer N>
  ? N extends keyof S ? null extends S[N] ? T | null : T
  : string extends N ? T
  : N extends Outer ? T
  : { readonly "needs a join of": N }
  : F extends Sql<infer T>
    ? string extends keyof S ? T : null extends S[TablesOf<F> & keyof S] ? T | null : T
  : F extends TableBase ? NameOf<F> extends keyof S ? S[NameOf<F>] : InferSelect<F>
  : { [K in keyof F]: FieldValue<F[K], S, Outer> };

/**
 * The rows of a select: what its fields say; without fields the row of its only table, or where
 * there are joins an object of the tables' rows. `Outer` names the other tables that its fields may read.
 *
 * @category Queries
 */
export type ResultOf<
  F,
  S extends Scope,
  J extends boolean,
  Outer = [keyof S] extends [never] ? string : never,
> = F extends SelectionFields ? { [K in keyof F]: FieldValue<F[K], S, Outer> }
  : J extends true ? { [K in keyof S]: S[K] }
  : S[keyof S];

/**
 * A query under a name, to select from.
 *
 * @category Queries
 */
export type Subquery<N extends string, Row> =
  & { readonly [TABLE]: TableBase<N>[typeof TABLE] }
  & { readonly [K in keyof Row]: Column<Row[K], N> };

/**
 * The row of a table or of a named query.
 *
 * @category Queries
 */
export type RowOfSource<T> = T extends TableBase
  ? string extends keyof ColumnsOf<T> ? SubqueryRow<T> : InferSelect<T>
  : never;

/**
 * The row of a named query.
 *
 * @category Queries
 */
export type SubqueryRow<T> = { [K in keyof T as K extends string ? K : never]: ValueOf<T[K]> };

/**
 * The type of an expression's value.
 *
 * @category Queries
 */
export type ValueOf<C> = C extends Sql<infer T> ? T : never;

/**
 * The same tables where an outer join may miss each.
 *
 * @category Queries
 */
export type Nullable<S extends Scope> = { [K in keyof S]: S[K] | null };

interface Joined {
  readonly kind: "INNER JOIN" | "LEFT JOIN" | "RIGHT JOIN" | "FULL JOIN" | "CROSS JOIN";
  readonly source: TableInfo;
  readonly on: Sql | undefined;
  readonly lateral: boolean;
}

interface SelectState {
  readonly fields: SelectionFields | undefined;
  readonly source: TableInfo | undefined;
  readonly joins: readonly Joined[];
  readonly where: Sql | undefined;
  readonly groupBy: readonly Sql[];
  readonly having: Sql | undefined;
  readonly orderBy: readonly (Sql | Order)[];
  readonly limit: number | Sql | undefined;
  readonly offset: number | Sql | undefined;
  readonly distinct: boolean;
  readonly distinctOn: readonly Sql[];
  readonly primary: boolean;
  readonly lock: Sql | undefined;
  readonly deleted: boolean;
  readonly with: readonly TableInfo[];
  readonly compounds: readonly { readonly operator: string; readonly query: SqlSource }[];
}

const EMPTY: SelectState = {
  fields: undefined,
  source: undefined,
  joins: [],
  where: undefined,
  groupBy: [],
  having: undefined,
  orderBy: [],
  limit: undefined,
  offset: undefined,
  distinct: false,
  distinctOn: [],
  primary: false,
  lock: undefined,
  deleted: false,
  with: [],
  compounds: [],
};

interface Compiled {
  readonly shape: SelectShape;
  readonly template: CheckedTemplate;
  readonly selection: Selection;
  /** Whether a read replica may serve it. */
  readonly replica: boolean;
  readonly map: (rows: DriverValue[][]) => unknown[];
}

/**
 * Options of a stream.
 *
 * @category Queries
 */
export interface StreamOptions {
  /** How many rows are read at a time; 256 by default. */
  batchRows?: number;
  /** Ends the stream and frees its connection, even while nobody reads. */
  signal?: AbortSignal;
  /** Does the same this many milliseconds after the first read; 0 for no limit. */
  timeoutMs?: number;
}

/**
 * Options of a lock on rows.
 *
 * @category Queries
 */
export interface LockOptions {
  /** The tables whose rows are locked; all of the query where it is left out. */
  of?: readonly TableBase[];
  /** Leaves out rows that another transaction has locked. */
  skipLocked?: boolean;
  /** Fails with code `busy` rather than to wait. */
  noWait?: boolean;
}

/**
 * A query that was compiled once and runs often.
 *
 * @see {@linkcode placeholder} for an example.
 *
 * @category Queries
 */
export class PreparedQuery<Row> {
  readonly #executor: Executor;
  readonly #compiled: Compiled;

  /** Programs call {@linkcode Select.prepare}. */
  constructor(executor: Executor, compiled: Compiled) {
    this.#executor = executor;
    this.#compiled = compiled;
  }

  /**
   * Returns all rows, for the values of the named placeholders.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.find({ id: 1 }), [{ id: 1, name: "Ada" }]);
   * ```
   */
  find(values: Readonly<Record<string, unknown>> = {}, options?: DeadlineOptions): Promise<Row[]> {
    return read(bounded(this.#executor, options), this.#compiled, values) as Promise<Row[]>;
  }

  /**
   * Returns the first row, or `undefined`. The query itself should say `limit(1)`.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.first({ id: 1 }), { id: 1, name: "Ada" });
   * ```
   */
  async first(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row | undefined> {
    return (await read(bounded(this.#executor, options), this.#compiled, values, 1))[0] as
      | Row
      | undefined;
  }

  /**
   * Returns the first row, which must exist. The query itself should say `limit(1)`.
   *
   * @throws {DatabaseError} With code `not_found` if there is no row.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values({ id: 1 }).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.firstOrThrow({ id: 1 }), { id: 1 });
   * ```
   */
  async firstOrThrow(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row> {
    return requireRow(await this.first(values, options), this.#compiled.shape.source?.name);
  }

  /** The rows, read in batches. */
  async *stream(
    values: Readonly<Record<string, unknown>> = {},
    options: StreamOptions = {},
  ): AsyncIterableIterator<Row> {
    const { template, selection, shape, map, replica } = this.#compiled;
    const hasHooks = hasSelectHooks(this.#executor, shape);
    if (hasHooks) await runBeforeSelect(this.#executor, shape);

    const batches = this.#executor.stream((await template.current()).bind(values), selection.wide, {
      ...withBatchRows(options),
      replica,
    });
    for await (const batch of batches) {
      const rows = map(batch);
      if (hasHooks) await runAfterSelect(this.#executor, shape, rows);
      yield* rows as Row[];
    }
  }
}

refuseMembers("prepared", PreparedQuery.prototype, MISSING_IN_PREPARED);

function execute(
  executor: Executor,
  { template, selection, replica }: Compiled,
  values: Readonly<Record<string, unknown>>,
): DriverResult | Promise<DriverResult> {
  const current = template.current();
  return current instanceof Promise
    ? current.then((late) => executor.execute(late.bind(values), selection.wide, replica))
    : executor.execute(current.bind(values), selection.wide, replica);
}

/** Runs a select with its hooks, and returns its rows. */
async function read(
  executor: Executor,
  compiled: Compiled,
  values: Readonly<Record<string, unknown>>,
  maxRows = Infinity,
): Promise<unknown[]> {
  const { shape, map } = compiled;
  const hasHooks = hasSelectHooks(executor, shape);
  if (hasHooks) await runBeforeSelect(executor, shape);

  const result = execute(executor, compiled, values);
  const { rows: cells } = result instanceof Promise ? await result : result;
  const rows = map(cells.length > maxRows ? cells.slice(0, maxRows) : cells);
  if (hasHooks) await runAfterSelect(executor, shape, rows);
  return rows;
}

const LATERAL = dialectText(({ name }) => {
  if (name !== "sqlite") return "LATERAL ";
  throw new DatabaseError(
    "bad_query",
    "SQLite has no LATERAL: use a relation with a limit, or distinctOn()",
  );
});

const BY_STORED_VALUES = "it compares the stored values";

const LOCK_RULES = { of: "array", skipLocked: truthy, noWait: truthy } as const;

/** The fields of the first select of a compound, which the others follow. */
type FirstFields = Pick<Selection, "names" | "expressions">;

/**
 * Renders an operand of a set operation with its fields in the order and the formats of `first`.
 * `compared` says that the operation compares its rows.
 */
let aligned: (query: SqlSource, first: FirstFields, compared: boolean) => Sql;

/** The fields of an operand's selects, for each of the first select's. They are unknown for plain SQL. */
let fieldsBeside: (query: SqlSource, first: FirstFields) => Fields[];

/**
 * A select. Immutable: each method returns a new one, and nothing runs before a terminal.
 *
 * @example
 * ```ts
 * import { asc, desc, integer, memory, table, text } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const scores = table("scores", { name: text(), points: integer() });
 * await using db = memory();
 * await db.createTables(scores);
 * await db.insert(scores).values([{ name: "Bob", points: 3 }, { name: "Ada", points: 3 }, {
 *   name: "Cy",
 * }]).run();
 *
 * const best = db.select({ name: scores.name }).from(scores).orderBy(
 *   desc(scores.points).nullsLast(),
 *   asc(scores.name),
 * ).limit(2);
 * assertEquals(await best.find(), [{ name: "Ada" }, { name: "Bob" }]);
 * ```
 *
 * @category Queries
 */
export class Select<F, S extends Scope, J extends boolean> extends SqlSource {
  readonly #executor: Executor;
  readonly #state: SelectState;
  #compiled: Compiled | undefined;

  static {
    aligned = (query, first, compared) =>
      #state in query ? query.#inOrderOf(first, compared) : query.toSql();
    fieldsBeside = (query, { names }) => {
      const unknown = names.map(() => [new Sql([])]);
      if (!(#state in query)) return unknown;
      const selection = query.#select();
      const fields = query.#fieldsOfAll(selection);
      return positionsOf(names, selection)?.map((at) => fields[at]!) ?? unknown;
    };
  }

  /** Programs call `db.select()`. */
  constructor(executor: Executor, change: Partial<SelectState> = {}, base: SelectState = EMPTY) {
    super();
    this.#executor = executor;
    // One clone and a few stores: a second spread copies property by property.
    this.#state = Object.assign({ ...base }, change);
  }

  #next<G = F, T extends Scope = S, K extends boolean = J>(
    change: Partial<SelectState>,
  ): Select<G, T, K> {
    return new Select<G, T, K>(this.#executor, change, this.#state);
  }

  /**
   * Sets the table or subquery to read.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals(await db.select().from(users).count(), 2);
   * ```
   */
  from<T extends TableBase>(source: T): Select<F, { [K in NameOf<T>]: RowOfSource<T> }, false> {
    refuseExtra("from", arguments, 1);
    return this.#next({ source: infoOf(source) });
  }

  #join(
    kind: Joined["kind"],
    source: TableBase,
    on: Sql | undefined,
    lateral = false,
  ): readonly Joined[] {
    const info = infoOf(source);
    if (
      [this.#state.source, ...this.#state.joins.map((one) => one.source)]
        .some((other) => other?.alias === info.alias)
    ) {
      throw new DatabaseError("bad_query", `${info.alias} is joined twice: use alias()`);
    }
    const condition = kind === "CROSS JOIN" ? undefined : conditionOf(on, "A join");
    return [...this.#state.joins, { kind, source: info, on: condition, lateral }];
  }

  /**
   * Adds an inner join: only rows that match the condition are returned.
   *
   * @example
   * ```ts
   * import { alias, gt, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const next = alias(users, "next");
   * const result = await db.select().from(users).innerJoin(next, gt(next.id, users.id)).count();
   * assertEquals(result, 1);
   * ```
   */
  innerJoin<T extends TableBase>(
    source: T,
    on: Sql,
  ): Select<F, S & { [K in NameOf<T>]: RowOfSource<T> }, true> {
    refuseExtra("innerJoin", arguments, 2);
    return this.#next({ joins: this.#join("INNER JOIN", source, on) });
  }

  /**
   * Adds a left join: the joined table is `null` where no row matches.
   *
   * @example
   * ```ts
   * import { alias, gt, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const next = alias(users, "next");
   * const result = await db.select().from(users).leftJoin(next, gt(next.id, users.id)).count();
   * assertEquals(result, 2);
   * ```
   */
  leftJoin<T extends TableBase>(
    source: T,
    on: Sql,
  ): Select<F, S & { [K in NameOf<T>]: RowOfSource<T> | null }, true> {
    refuseExtra("leftJoin", arguments, 2);
    return this.#next({ joins: this.#join("LEFT JOIN", source, on) });
  }

  /** Joins rows that fit; null for what was there before where none does. */
  rightJoin<T extends TableBase>(
    source: T,
    on: Sql,
  ): Select<F, Nullable<S> & { [K in NameOf<T>]: RowOfSource<T> }, true> {
    refuseExtra("rightJoin", arguments, 2);
    return this.#next({ joins: this.#join("RIGHT JOIN", source, on) });
  }

  /** Joins rows that fit; null on either side where none does. */
  fullJoin<T extends TableBase>(
    source: T,
    on: Sql,
  ): Select<F, Nullable<S> & { [K in NameOf<T>]: RowOfSource<T> | null }, true> {
    refuseExtra("fullJoin", arguments, 2);
    return this.#next({ joins: this.#join("FULL JOIN", source, on) });
  }

  /** Joins every row with every row. */
  crossJoin<T extends TableBase>(
    source: T,
  ): Select<F, S & { [K in NameOf<T>]: RowOfSource<T> }, true> {
    refuseExtra("crossJoin", arguments, 1);
    return this.#next({ joins: this.#join("CROSS JOIN", source, undefined) });
  }

  /** Joins a query that reads the tables before it, once for each of their rows. PostgreSQL only. */
  innerJoinLateral<T extends TableBase>(
    query: T,
    on: Sql = sql`TRUE`,
  ): Select<F, S & { [K in NameOf<T>]: RowOfSource<T> }, true> {
    refuseExtra("innerJoinLateral", arguments, 2);
    return this.#next({ joins: this.#join("INNER JOIN", query, on, true) });
  }

  /** {@linkcode innerJoinLateral}, with null where the query gives no row. */
  leftJoinLateral<T extends TableBase>(
    query: T,
    on: Sql = sql`TRUE`,
  ): Select<F, S & { [K in NameOf<T>]: RowOfSource<T> | null }, true> {
    refuseExtra("leftJoinLateral", arguments, 2);
    return this.#next({ joins: this.#join("LEFT JOIN", query, on, true) });
  }

  /**
   * Filters the rows. Several calls are combined with AND, and `undefined` is ignored.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.select().from(users).where(eq(users.id, 1)).find();
   * assertEquals(result, [{ id: 1, name: "Ada" }]);
   * ```
   */
  where(condition: Sql | undefined): Select<F, S, J> {
    refuseExtra("where", arguments, 1);
    if (condition === undefined) return this;
    const { where } = this.#state;
    const given = conditionOf(condition, "where()");
    return this.#next({ where: where === undefined ? given : and(where, given) });
  }

  /**
   * Returns one row for each group. Replaces the expressions of an earlier call.
   *
   * @example
   * ```ts
   * import { count, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const groups = db.select({ n: count() }).from(users).groupBy(users.name);
   * assertEquals(await groups.find(), [{ n: 1 }, { n: 1 }]);
   * ```
   */
  groupBy(...expressions: Sql[]): Select<F, S, J> {
    return this.#next({ groupBy: expressions });
  }

  /**
   * Filters the groups. Several calls are combined with AND.
   *
   * @example
   * ```ts
   * import { count, gt, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const names = db.select({ name: users.name }).from(users).groupBy(users.name);
   * assertEquals(await names.having(gt(count(), 1)).find(), []);
   * ```
   */
  having(condition: Sql): Select<F, S, J> {
    refuseExtra("having", arguments, 1);
    const { having } = this.#state;
    const given = conditionOf(condition, "having()");
    return this.#next({ having: having === undefined ? given : and(having, given) });
  }

  /**
   * Sorts the rows. Replaces the order of an earlier call.
   *
   * @example
   * ```ts
   * import { desc, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.select({ id: users.id }).from(users).orderBy(desc(users.name)).find();
   * assertEquals(result, [{ id: 2 }, { id: 1 }]);
   * ```
   */
  orderBy(...orders: (Sql | Order)[]): Select<F, S, J> {
    return this.#next({ orderBy: orders });
  }

  /**
   * Limits the number of rows. Replaces the limit of an earlier call.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.select({ id: users.id }).from(users).orderBy(users.id).limit(1).find();
   * assertEquals(result, [{ id: 1 }]);
   * ```
   */
  limit(rows: number | Sql): Select<F, S, J> {
    refuseExtra("limit", arguments, 1);
    return this.#next({ limit: checkCount("limit", rows) });
  }

  /**
   * Skips this many rows.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.select({ id: users.id }).from(users).orderBy(users.id).offset(1).find();
   * assertEquals(result, [{ id: 2 }]);
   * ```
   */
  offset(rows: number | Sql): Select<F, S, J> {
    refuseExtra("offset", arguments, 1);
    return this.#next({ offset: checkCount("offset", rows) });
  }

  /**
   * Removes duplicate rows.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * await db.insert(users).values({ name: "Ada" }).run();
   * assertEquals(await db.select({ name: users.name }).from(users).distinct().count(), 2);
   * ```
   */
  distinct(): Select<F, S, J> {
    refuseExtra("distinct", arguments, 0);
    return this.#next({ distinct: true });
  }

  /**
   * Keeps the first row, by `orderBy()`, of those that agree in these expressions. Unlike PostgreSQL's
   * `DISTINCT ON`, the order need not begin with them.
   *
   * @example
   * ```ts
   * import { desc, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * await db.insert(users).values({ name: "Ada" }).run();
   * const latest = db.select({ id: users.id }).from(users)
   *   .distinctOn(users.name).orderBy(desc(users.id));
   * assertEquals(await latest.find(), [{ id: 3 }, { id: 2 }]);
   * ```
   */
  distinctOn(...expressions: Sql[]): Select<F, S, J> {
    if (expressions.length === 0) {
      throw new DatabaseError("bad_query", "distinctOn() needs an expression");
    }
    return this.#next({ distinctOn: expressions });
  }

  /**
   * Reads from the primary rather than a replica, which may lag behind one's own writes.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals(await db.select().from(users).onPrimary().count(), 2);
   * ```
   */
  onPrimary(): Select<F, S, J> {
    return this.#next({ primary: true });
  }

  /**
   * Reads rows that were soft-deleted, too.
   *
   * @example
   * ```ts
   * import { open, table, timestamp } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const notes = table("notes", { deletedAt: timestamp() }, (t) => ({ softDelete: t.deletedAt }));
   * await using db = open("sqlite::memory:");
   * await db.createTables(notes);
   * await db.insert(notes).values({ deletedAt: new Date() }).run();
   *
   * assertEquals(await db.select().from(notes).withDeleted().count(), 1);
   * ```
   */
  withDeleted(): Select<F, S, J> {
    return this.#next({ deleted: true });
  }

  /**
   * Locks the rows until the transaction ends, for readers that lock as well. SQLite has no row
   * locks, and needs none: its transactions start by locking the database for writers, so that the
   * clause is left out there, and nothing is ever waited for or skipped.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * await db.transaction(async (tx) => {
   *   const ada = await tx.select().from(users).where(eq(users.id, 1)).forUpdate().first();
   *   assertEquals(ada?.name, "Ada");
   * });
   * ```
   */
  forUpdate(options: LockOptions = {}): Select<F, S, J> {
    return this.#lock("UPDATE", options);
  }
  /** {@linkcode forUpdate}, but lets foreign keys to the rows be checked. */
  forNoKeyUpdate(options: LockOptions = {}): Select<F, S, J> {
    return this.#lock("NO KEY UPDATE", options);
  }
  /** Locks the rows against changes only: others may share the lock. On SQLite like {@linkcode forUpdate}. */
  forShare(options: LockOptions = {}): Select<F, S, J> {
    return this.#lock("SHARE", options);
  }
  /** {@linkcode forShare}, but allows changes that leave the key as it is. */
  forKeyShare(options: LockOptions = {}): Select<F, S, J> {
    return this.#lock("KEY SHARE", options);
  }

  #lock(strength: string, options: LockOptions): Select<F, S, J> {
    const { of = [], skipLocked, noWait } = checkOptions(
      "a row lock",
      options,
      LOCK_RULES,
      BAD_QUERY,
    );
    const names = of.length === 0
      ? sql``
      : sql` OF ${join(of.map((one) => identifier(one[TABLE].alias)))}`;
    const tail = new Sql([skipLocked ? " SKIP LOCKED" : noWait ? " NOWAIT" : ""]);
    return this.#next({
      primary: true,
      lock: sql`${new Sql([` FOR ${strength}`])}${names}${tail}`,
    });
  }

  /**
   * Returns the rows of both queries, without duplicates. In all set operations, fields are matched by name if both sides have
   * the same names, and otherwise by position.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const ids = db.select({ id: users.id }).from(users);
   * assertEquals(await ids.union(ids.where(eq(users.id, 1))).count(), 2);
   * ```
   */
  union(other: Select<F, S, J> | SqlSource): Select<F, S, J> {
    refuseExtra("union", arguments, 1);
    return this.#compound("UNION", other);
  }
  /**
   * Returns the rows of both queries, with duplicates.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const ids = db.select({ id: users.id }).from(users);
   * assertEquals(await ids.unionAll(ids.where(eq(users.id, 1))).count(), 3);
   * ```
   */
  unionAll(other: Select<F, S, J> | SqlSource): Select<F, S, J> {
    refuseExtra("unionAll", arguments, 1);
    return this.#compound("UNION ALL", other);
  }
  /**
   * Returns the rows that both queries have.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const ids = db.select({ id: users.id }).from(users);
   * assertEquals(await ids.intersect(ids.where(eq(users.id, 1))).count(), 1);
   * ```
   */
  intersect(other: Select<F, S, J> | SqlSource): Select<F, S, J> {
    refuseExtra("intersect", arguments, 1);
    return this.#compound("INTERSECT", other);
  }
  /**
   * Returns the rows that the other query lacks.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const ids = db.select({ id: users.id }).from(users);
   * assertEquals(await ids.except(ids.where(eq(users.id, 1))).count(), 1);
   * ```
   */
  except(other: Select<F, S, J> | SqlSource): Select<F, S, J> {
    refuseExtra("except", arguments, 1);
    return this.#compound("EXCEPT", other);
  }

  #compound(operator: string, query: SqlSource): Select<F, S, J> {
    const { orderBy, limit, offset, compounds, lock } = this.#state;
    if (orderBy.length > 0 || limit !== undefined || offset !== undefined || lock !== undefined) {
      throw new DatabaseError(
        "bad_query",
        `Order, limit and locks go after ${operator}, not before`,
      );
    }
    return this.#next({ compounds: [...compounds, { operator, query }] });
  }

  /**
   * Gives the query a name, to select from it or to join it; for `with()` as well.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const first = db.select().from(users).where(eq(users.id, 1)).as("first");
   * assertEquals(await db.select({ name: first.name }).from(first).find(), [{ name: "Ada" }]);
   * ```
   */
  as<const N extends string>(name: N): Subquery<N, ResultOf<F, S, J, string>> {
    const selection = this.#select();
    const { names, expressions } = selection;
    const columns = new Map(names.map((key, index) => {
      const inner = expressions[index]!;
      if (!(inner instanceof Column)) return [key, computedColumn(name, key, inner)];
      const { kind, codec } = inner.definition;
      return [key, new Column(name, key, { kind, ...(codec && { codec }) })];
    }));
    const info: TableInfo = {
      name,
      alias: name,
      columns,
      options: { primaryKey: [] },
      source: this.#toSql(true),
    };
    noteSubquery(info, this.#state);
    const subquery = makeTable(info);
    const { distinct, compounds } = this.#state;
    const comparesRows = distinct || compounds.length > 0;
    if (!comparesRows && expressions.some((one) => DECIMAL_FRACTIONS.has(one))) {
      FRACTION_QUERIES.set(subquery, (keys) => this.#withAllDigits(keys).as(name));
    }
    if (compounds.length > 0) {
      FRACTION_QUERIES.set(subquery, () => {
        const widest = this.#fieldsOfAll(selection).map((fields, at) =>
          [names[at]!, computedColumn(name, names[at]!, leadingField(fields))] as const
        );
        return makeTable({ ...info, columns: new Map(widest) });
      });
    }
    return subquery as unknown as Subquery<N, ResultOf<F, S, J, string>>;
  }

  #withAllDigits(keys: readonly string[]): Select<F, S, J> {
    const { names, expressions } = this.#select();
    const fields = names.map((key, at) => {
      const field = expressions[at]!;
      return [key, keys.includes(key) ? withAllDigits(field) : field];
    });
    return this.#next({ fields: Object.fromEntries(fields) });
  }

  /** The statement, as a piece of another. */
  override toSql(): Sql {
    const selection = this.#select();
    const { expressions } = selection;
    const kind = expressions.length === 1 ? expressions[0]!.kind : undefined;
    return new Sql(this.#toSql(true, selection).chunks, kind);
  }

  /** For each field, the fields that all selects of the compound have there. */
  #fieldsOfAll(selection: Selection): Fields[] {
    const others = this.#state.compounds.map(({ query }) => fieldsBeside(query, selection));
    return selection.expressions.map((field, at) => [field, ...others.flatMap((all) => all[at]!)]);
  }

  /** Brings a field into the form of the first select's. A view keeps the SQL of earlier releases. */
  #converted(first: Sql, field: Sql): Sql {
    return this.#executor === DETACHED ? inFormatOf(first, field) : inTypeOf(first, field);
  }

  #inOrderOf(first: FirstFields, compared: boolean): Sql {
    const selection = this.#select();
    const positions = positionsOf(first.names, selection);
    if (positions === undefined) return this.#toSql(true, selection, compared);

    const names = positions.map((at) => selection.names[at]!);
    const fields = positions.map((at) => selection.expressions[at]!);
    const expressions = fields.map((field, at) => this.#converted(first.expressions[at]!, field));
    const isSame = expressions.every((field, at) =>
      field === selection.expressions[at] && names[at] === selection.names[at]
    );
    if (isSame) return this.#toSql(true, selection, compared);

    if (this.#state.compounds.length > 0 || this.#state.distinctOn.length > 0) {
      const list = names.map((name, at) => {
        const field = new Sql(identifier(name).chunks, fields[at]!.kind);
        const converted = this.#converted(first.expressions[at]!, field);
        return converted === field ? field : sql`${converted} AS ${identifier(name)}`;
      });
      const inner = this.#toSql(true, selection, compared);
      return sql`SELECT ${join(list)} FROM (${inner}) AS ${identifier("aligned")}`;
    }
    // A subquery would not do here: SQLite refuses one in the step of a recursive query.
    return this.#toSql(true, { ...selection, names, expressions }, compared);
  }

  #select(): Selection {
    const selection = this.#layOut();
    if (this.#state.compounds.length === 0) return selection;
    return this.#fieldsOfAll(selection).some(hasMixedScales)
      ? { ...selection, mapper: (dialect) => selection.mapper(dialect, true) }
      : selection;
  }

  #layOut(): Selection {
    const { fields, source, joins } = this.#state;
    if (fields !== undefined) return layOut(fields);
    if (source === undefined) throw new DatabaseError("bad_query", "A select needs from()");
    if (joins.length === 0) return layOutTable(source);
    return layOutJoin([source, ...joins.map((one) => one.source)]);
  }

  #sourceSql(info: TableInfo, alive: Sql | undefined): Sql {
    if (info.source === undefined && alive === undefined) return sourceSql(info);
    const name = identifier(info.alias);
    const known = this.#state.with.some((other) => other.source === info.source);
    if (info.source !== undefined && known) return name;
    const renamed = sourceSql(info);
    return info.source !== undefined || alive === undefined
      ? renamed
      : sql`(SELECT * FROM ${renamed} WHERE ${alive}) AS ${name}`;
  }

  #alive(info: TableInfo): Sql | undefined {
    const column = this.#state.deleted ? undefined : info.options.softDelete;
    return column && sql`${column} IS NULL`;
  }

  /** DISTINCT ON by a window function, which both databases have. */
  #firstOfEach({ names, expressions }: Selection, compared: boolean): Sql {
    const { distinctOn, orderBy, limit, offset, compounds } = this.#state;
    if (compounds.length > 0) {
      throw new DatabaseError(
        "bad_query",
        "Name a query with distinctOn() by as() before combining it",
      );
    }
    const orders = orderBy.map((one) => one instanceof Order ? one : asc(one));
    const place = over(rowNumber(), { partitionBy: distinctOn, orderBy });
    const all = [...expressions, ...orders.map(({ expression }) => expression), place];
    const fields = Object.fromEntries(all.map((expression, at) => [`c${at}`, expression]));
    const source =
      this.#next({ fields, distinctOn: [], orderBy: [], limit: undefined, offset: undefined }).as(
        "ranked",
      )[TABLE];
    const columns = [...source.columns.values()];
    const outer = new Select(this.#executor, {
      source,
      where: sql`${columns.at(-1)} = 1`,
      orderBy: orders.map(({ direction, nulls }, at) =>
        new Order(columns[names.length + at]!, direction, nulls)
      ),
      limit,
      offset,
    });
    const selection = { ...this.#select(), expressions: columns.slice(0, names.length) };
    return outer.#toSql(true, selection, compared);
  }

  #comparesRows(): boolean {
    const { distinct, compounds } = this.#state;
    return distinct || compounds.some(({ operator }) => operator !== "UNION ALL");
  }

  /** The fields by whose keys SQLite has to compare whole rows. A view must do without our functions. */
  #keyedFields(selection: Selection): Selection | undefined {
    if (!this.#comparesRows() || this.#executor === DETACHED) return undefined;
    if (this.#executor.dialect.name !== "sqlite") return undefined;

    const fields = this.#fieldsOfAll(selection);
    const isSelected = (order: Sql | Order) =>
      selection.expressions.includes(order instanceof Order ? order.expression : order);
    return fields.some(hasSeveralSpellings) && this.#state.orderBy.every(isSelected)
      ? { ...selection, expressions: fields.map(leadingField) }
      : undefined;
  }

  /** Whether SQLite may tell rows apart that are equal on PostgreSQL. */
  #mayMissEqualRows(selection: Selection): boolean {
    if (!this.#comparesRows()) return false;
    const positions = this.#fieldsOfAll(selection);
    const converted = positions.map((fields) =>
      fields.map((one) => this.#converted(fields[0]!, one))
    );
    if (converted.some(hasMixedForms)) return true;

    return this.#executor === DETACHED &&
      hasAmbiguousRows(
        positions,
        (fields) => hasSeveralSpellings(fields) || fields[0]!.kind === "json",
      );
  }

  #toSql(named: boolean, selection: Selection = this.#select(), compared = false): Sql {
    const state = this.#state;
    if (state.distinctOn.length > 0) return this.#firstOfEach(selection, compared);
    const keyedFields = compared ? undefined : this.#keyedFields(selection);
    const comparesKeys = keyedFields !== undefined;
    const compound = state.compounds.length > 0 || comparesKeys;
    // PostgreSQL sees two expressions where one and the same value has two numbers.
    const grouped = state.groupBy.length > 0 || (state.distinct && state.orderBy.length > 0);
    const share = grouped ? sharing() : same;
    compared ||= this.#comparesRows();
    // Where whole rows are compared, JSON must not differ by the order of its keys.
    const expressions = compared
      ? selection.expressions.map((one) => one.kind === "json" ? comparable(one) : one)
      : selection.expressions;
    const list = named || compound
      ? join(
        expressions.map((expression, index) =>
          sql`${withPlainList(expression)} AS ${identifier(selection.names[index]!)}`
        ),
      )
      : state.distinct
      ? join(expressions)
      : listOf(selection);
    const parts: Sql[] = [];
    if (state.with.length > 0) {
      const common = state.with.map((info) => {
        const names = join([...info.columns.keys()].map((key) => identifier(key)));
        return sql`${identifier(info.alias)} (${names}) AS (${info.source!})`;
      });
      const recursive = state.with.some((info) => info.recursive);
      parts.push(sql`${new Sql([recursive ? "WITH RECURSIVE " : "WITH "])}${join(common)}`);
    }
    let body: Sql[] = [
      clause(state.distinct ? "SELECT DISTINCT " : "SELECT ", share(list)),
    ];
    // Where rows of a table may come back as NULL, what is deleted must go before the join.
    const early = state.joins.some(({ kind }) => kind === "RIGHT JOIN" || kind === "FULL JOIN");
    const read = (info: TableInfo) => this.#sourceSql(info, early ? this.#alive(info) : undefined);
    if (state.source !== undefined) body.push(clause("FROM ", read(state.source)));
    for (const { kind, source, on, lateral } of state.joins) {
      const alive = early ? undefined : this.#alive(source);
      const condition = on === undefined ? alive : alive === undefined ? on : and(on, alive);
      const head = `${condition && !on ? "INNER JOIN" : kind} `;
      body.push(clause(head, lateral ? sql`${LATERAL}${read(source)}` : read(source)));
      if (condition !== undefined) body.push(clause("ON ", condition));
    }
    const alive = early ? undefined : state.source && this.#alive(state.source);
    const where = alive === undefined ? state.where : and(state.where, alive);
    if (where !== undefined) body.push(clause("WHERE ", where));
    if (state.groupBy.length > 0) {
      body.push(sql`GROUP BY ${share(join(state.groupBy.map((one) => comparable(one))))}`);
    }
    if (state.having !== undefined) body.push(sql`HAVING ${share(state.having)}`);
    if (comparesKeys && state.distinct) body = [distinctRows(join(body, " "), keyedFields)];
    for (const [index, { operator, query }] of state.compounds.entries()) {
      const other = aligned(query, selection, compared && !comparesKeys);
      if (comparesKeys && operator !== "UNION ALL") {
        body = [combinedRows(join(body, " "), operator, other, keyedFields)];
        continue;
      }
      // INTERSECT binds closer than the others in PostgreSQL, and as close as they in SQLite.
      if (operator === "INTERSECT" && index > 0) {
        body = [sql`SELECT * FROM (${join(body, " ")}) AS ${identifier("compound")}`];
      }
      body.push(
        new Sql([
          `${operator} `,
          ...sql`SELECT * FROM (${other}) AS ${identifier("other")}`
            .chunks,
        ]),
      );
    }
    parts.push(...body);
    const orders = compound
      ? state.orderBy.map((order) => orderByName(order, selection, this.#fieldsOfAll(selection)))
      : state.orderBy;
    if (compound && orders.map(kindOf).some(isKeyed)) {
      // A compound is sorted by names only, and decimals, intervals, JSON and lists need more than that.
      const inner = parts.splice(state.with.length > 0 ? 1 : 0);
      parts.push(sql`SELECT * FROM (${join(inner, " ")}) AS ${identifier("compound")}`);
    }
    if (state.orderBy.length > 0) {
      const outer = state.joins.some(({ kind }) => kind !== "INNER JOIN" && kind !== "CROSS JOIN");
      parts.push(sql`ORDER BY ${share(orderList(orders, outer || compound))}`);
    }
    if (state.limit !== undefined) parts.push(sql`LIMIT ${value(state.limit, "integer")}`);
    if (state.offset !== undefined) {
      // SQLite has no OFFSET without a LIMIT.
      if (state.limit === undefined) parts.push(dialectText((to) => to.noLimit));
      parts.push(sql`OFFSET ${value(state.offset, "integer")}`);
    }
    let result = join(parts, " ");
    if (this.#mayMissEqualRows(selection)) {
      const place = `the distinct rows of (${selection.names.join(", ")})`;
      result = join([result, difference(place, BY_STORED_VALUES)], "");
    }
    const { lock } = state;
    if (lock === undefined) return result;
    // A lock holds names only, no values.
    return sql`${result}${
      dialectText((dialect) => dialect.hasRowLocks ? lock.prepare(dialect).text : "")
    }`;
  }

  #bounded(options: DeadlineOptions): Select<F, S, J> {
    return new Select(bounded(this.#executor, options), {}, this.#state);
  }

  #compile(): Compiled {
    if (this.#compiled !== undefined) return this.#compiled;
    const { dialect } = this.#executor;
    const selection = this.#select();
    return this.#compiled = {
      template: new CheckedTemplate(this.#executor, this.#toSql(false, selection)),
      selection,
      shape: this.#state,
      replica: !this.#state.primary,
      map: selection.mapper(dialect),
    };
  }

  /**
   * Returns the SQL `text` and its `parameters`, without running it.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * const result = db.select().from(users).where(eq(users.name, "Ada")).compile().parameters;
   * assertEquals(result, ["Ada"]);
   * ```
   */
  compile(): CompiledQuery {
    return this.#compile().template.plain.bind({});
  }

  /**
   * Runs the query, and returns all rows.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.select({ id: users.id }).from(users).orderBy(users.id).find();
   * assertEquals(result, [{ id: 1 }, { id: 2 }]);
   * ```
   */
  async find(options?: DeadlineOptions): Promise<ResultOf<F, S, J>[]> {
    refuseAllButOptions("find", arguments);
    if (options !== undefined) return await this.#bounded(options).find();
    return await read(this.#executor, this.#compile(), {}) as ResultOf<F, S, J>[];
  }

  /**
   * Runs the query, and returns its first row, or `undefined`.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.select().from(users).orderBy(users.id).first();
   * assertEquals(result, { id: 1, name: "Ada" });
   * ```
   */
  async first(options?: DeadlineOptions): Promise<ResultOf<F, S, J> | undefined> {
    refuseAllButOptions("first", arguments);
    return (await this.limit(this.#state.limit === 0 ? 0 : 1).find(options))[0];
  }

  /**
   * Runs the query, and returns its first row, which must exist.
   *
   * @throws {DatabaseError} With code `not_found` if there is no row.
   *
   * @example
   * ```ts
   * import { eq, integer, open, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values({ id: 1 }).run();
   *
   * assertEquals(await db.select().from(users).where(eq(users.id, 1)).firstOrThrow(), { id: 1 });
   * ```
   */
  async firstOrThrow(options?: DeadlineOptions): Promise<ResultOf<F, S, J>> {
    refuseAllButOptions("firstOrThrow", arguments);
    return requireRow(await this.first(options), this.#state.source?.name);
  }

  /**
   * One page of the rows, with cursors for the pages around it. Paging neither skips nor repeats a
   * row when others are added or removed, or when sort keys are equal or NULL. With an index on
   * sort keys that are never NULL, a late page costs as much as the first.
   *
   * A cursor is text that fits into a URL. It holds its row's sort keys, unencrypted.
   *
   * The primary key breaks ties; for a view or a subquery, name unique columns in `key`. The index
   * should end with the primary key.
   *
   * @throws {DatabaseError} With code `bad_value` if a cursor is damaged or belongs to another order,
   * and `bad_query` if nothing tells the rows apart, or the query has a limit, an offset or a lock.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const sorted = db.select({ id: users.id }).from(users).orderBy(users.name);
   * const { next } = await sorted.page({ limit: 1 });
   * assertEquals((await sorted.page({ limit: 1, after: next })).rows, [{ id: 2 }]);
   * ```
   */
  async page(options: PageOptions): Promise<Page<ResultOf<F, S, J>>> {
    refuseExtra("page", arguments, 1);
    const state = this.#state;
    if ((state.limit ?? state.offset ?? state.lock) !== undefined) {
      throw new DatabaseError("bad_query", "Cannot page a query with a limit(), offset() or lock");
    }

    const selection = this.#select();
    const paging = new Paging(this.#executor.dialect, state, selection, options);
    const all = this.#next({
      fields: paging.fields ?? state.fields,
      // The order decides which rows `distinctOn()` keeps.
      orderBy: state.distinctOn.length > 0 ? state.orderBy : [],
    });
    const { signal, timeoutMs } = options;
    const executor = bounded(this.#executor, { signal, timeoutMs });
    const rows = await read(executor, {
      template: new CheckedTemplate(executor, paging.statement(all.toSql())),
      selection: { ...selection, wide: true },
      shape: state,
      replica: !state.primary,
      map: (cells) => paging.map(cells),
    }, {});
    return paging.pageOf(rows as ResultOf<F, S, J>[]);
  }

  /**
   * Counts the query's rows.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals(await db.select().from(users).count(), 2);
   * ```
   */
  async count(options?: DeadlineOptions): Promise<number> {
    refuseAllButOptions("count", arguments);
    if (options !== undefined) return await this.#bounded(options).count();
    if (hasSelectHooks(this.#executor, this.#state)) {
      await runBeforeSelect(this.#executor, this.#state);
    }

    // Where the fields cannot change the number of rows, their values need no check.
    const { fields, distinct, compounds, primary } = this.#state;
    const isPlain = fields === undefined && !distinct && compounds.length === 0 &&
      this.#state.source !== undefined;
    const inner = this.#next({ orderBy: [], ...(isPlain && { fields: { one: sql`1` } }) });
    const query = sql`SELECT ${count()} FROM (${inner.toSql()}) AS ${identifier("counted")}`;
    const template = new CheckedTemplate(this.#executor, query).current();
    const bound = (template instanceof Promise ? await template : template).bind({});
    const result = this.#executor.execute(bound, false, !primary);
    return readCount((result instanceof Promise ? await result : result).rows[0]?.[0]);
  }

  /**
   * Reads the rows in batches. Ending the loop early frees what the query holds.
   *
   * On SQLite, a loop over `stream()` may write to the table that it reads. The first such write
   * copies the remaining rows, up to 16 GiB, so give the query a `limit()` if you will leave the
   * loop early.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * let sum = 0;
   * for await (const { id } of db.select().from(users).stream()) sum += id;
   * assertEquals(sum, 3);
   * ```
   */
  stream(options: StreamOptions = {}): AsyncIterableIterator<ResultOf<F, S, J>> {
    return this.prepare().stream({}, options);
  }

  /**
   * Returns the query plan, with a line for each step, indented by depth.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertStringIncludes } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * const [step] = await db.select().from(users).explain();
   * assertStringIncludes(step!, "SCAN");
   * ```
   */
  async explain(options?: DeadlineOptions): Promise<string[]> {
    const { text, parameters } = this.compile();
    const { dialect } = this.#executor;
    const query = { text: `${dialect.explain} ${text}`, parameters };
    return dialect.readPlan((await bounded(this.#executor, options).execute(query, false)).rows);
  }

  /**
   * Compiles it for repeated use, with named placeholders open.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.first({ id: 1 }), { id: 1, name: "Ada" });
   * ```
   */
  prepare(): PreparedQuery<ResultOf<F, S, J>> {
    return new PreparedQuery(this.#executor, this.#compile());
  }
}

refuseMembers("select", Select.prototype, MISSING_IN_SELECT);

const ARRAY_METHODS = [
  "at",
  "every",
  "filter",
  "flatMap",
  "forEach",
  "map",
  "reduce",
  "slice",
  "some",
];

// Awaiting a select does not run it, so code that mistakes it for its rows must get an error.
for (const name of [...ARRAY_METHODS, "length", "toJSON", "0", Symbol.iterator]) {
  Object.defineProperty(Select.prototype, name, {
    configurable: true,
    get() {
      throw new DatabaseError(
        "bad_query",
        "A select has no rows before it runs: call find() for all of them, or first() for one",
      );
    },
  });
}

/** A keyword and what follows it, without the cost of a template. */
const clause = (keyword: string, { chunks }: Sql): Sql => new Sql([keyword, ...chunks]);

const same = (piece: Sql): Sql => piece;

/** Makes equal values of several clauses one parameter. */
function sharing(): (piece: Sql) => Sql {
  const known = new Map<string, SqlChunk>();
  return (piece) => {
    const chunks = piece.chunks.map((chunk) => {
      if (typeof chunk !== "object" || chunk.type !== "parameter") return chunk;
      const { kind, value: content } = chunk;
      if (typeof content === "object" && !(content instanceof Date)) return chunk;
      const key = `${kind} ${typeof content} ${Number(content)} ${content}`;
      return getOrInsert(known, key, () => ({ ...chunk, shared: true }));
    });
    return new Sql(chunks, piece.kind);
  };
}

/** Fields are matched by name if both sides have the same names, and otherwise by position. */
function positionsOf(first: readonly string[], { names }: Selection): number[] | undefined {
  if (first.length !== names.length) return undefined;
  const isByName = first.every((name) => names.includes(name));
  return first.map((name, at) => isByName ? names.indexOf(name) : at);
}

function orderByName(
  order: Sql | Order,
  { names, expressions }: Selection,
  fields: readonly Fields[],
): Order {
  const { expression, direction, nulls } = order instanceof Order ? order : new Order(order, "ASC");
  const index = expressions.indexOf(expression);
  if (index < 0) {
    throw new DatabaseError("bad_query", "A compound query is ordered by what it selects");
  }
  const name = new Sql(identifier(names[index]!).chunks, leadingField(fields[index]!).kind);
  return new Order(name, direction, nulls);
}

function kindOf(order: Sql | Order): ValueKind | undefined {
  return order instanceof Order ? order.expression.kind : order.kind;
}

/**
 * A query that reads itself: the rows of `base`, and again and again those that `step` makes of the
 * rows that came last. Give it to `with()` and select from it. With `all`, rows that were there
 * already come again. Without it, SQLite tells `1.0` from `1.00` and `P1D` from `PT24H`, and warns
 * where that may matter.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { eq, integer, memory, recursive, table } from "@groundwork/std/orm";
 *
 * const parts = table("parts", { id: integer().primaryKey(), parent: integer() });
 * await using db = memory();
 * await db.createTables(parts);
 * await db.insert(parts).values([{ parent: null }, { parent: 1 }, { parent: 2 }]).run();
 *
 * const chain = recursive(
 *   "chain",
 *   db.select({ id: parts.id, parent: parts.parent }).from(parts).where(eq(parts.id, 3)),
 *   (self) =>
 *     db.select({ id: parts.id, parent: parts.parent }).from(parts)
 *       .innerJoin(self, eq(parts.id, self.parent)),
 * );
 * const rows = await db.with(chain).select({ id: chain.id }).from(chain).find();
 * assertEquals(rows, [{ id: 3 }, { id: 2 }, { id: 1 }]);
 * ```
 *
 * @category Queries
 */
export function recursive<const N extends string, F, S extends Scope, J extends boolean>(
  name: N,
  base: Select<F, S, J>,
  step: (self: Subquery<N, ResultOf<F, S, J>>) => SqlSource,
  options: { all?: boolean } = {},
): Subquery<N, ResultOf<F, S, J>> {
  const info: TableInfo = base.as(name)[TABLE];
  const { source: _, ...rest } = info;
  const self = makeTable(rest) as unknown as Subquery<N, ResultOf<F, S, J>>;
  const { all } = checkOptions("recursive()", options, { all: truthy }, BAD_QUERY);
  const operator = new Sql([all ? " UNION ALL " : " UNION "]);
  const first = { names: [...info.columns.keys()], expressions: [...info.columns.values()] };
  const bases = fieldsBeside(base, first);
  // If the step keeps these scales, all rows have them.
  for (const [at, column] of first.expressions.entries()) {
    const scale = fixedScale(bases[at]![0]!);
    if (scale !== undefined) SCALES.set(column, scale);
  }
  const next = step(self);
  const parts = [aligned(base, first, !all), operator, aligned(next, first, !all)];

  // SQLite lets no subquery into the step, so its rows cannot be grouped by their keys.
  const added = fieldsBeside(next, first);
  const positions = bases.map((fields, at) => [
    ...fields,
    ...added[at]!.filter((field) => field !== first.expressions[at]),
  ]);
  if (!all && hasAmbiguousRows(positions)) {
    const reason = `${BY_STORED_VALUES}; with { all: true } it compares nothing`;
    parts.push(difference(`the distinct rows of ${name}`, reason));
  }
  for (const column of first.expressions) SCALES.delete(column);
  const source = join(parts, "");
  return makeTable({ ...info, source, recursive: true }) as unknown as Subquery<
    N,
    ResultOf<F, S, J>
  >;
}

function checkCount(what: string, rows: number | Sql): number | Sql {
  if (!(rows instanceof Sql) && !(Number.isSafeInteger(rows) && rows >= 0)) {
    throw new DatabaseError("bad_query", `The ${what} must be a whole number from 0`);
  }
  return rows;
}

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
