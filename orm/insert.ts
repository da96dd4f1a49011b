import { checkOptions } from "../_internal/options.ts";
import {
  cell,
  checkReferringKeys,
  columnOf,
  computed,
  fit,
  isSet,
} from "./statements/assignments.ts";
import { filledIn, type NamedValues, snapshot } from "./statements/arguments.ts";
import {
  afterCommonTables,
  cannotCombine,
  type CommonTables,
  nameWrite,
} from "./select/common_tables.ts";
import { refuseOtherHandles } from "./execution/rights.ts";
import type { DeadlineOptions } from "./base/deadline.ts";
import { typed } from "./values/kinds.ts";
import { constantIn, INSERTED_QUERIES, withValuesOf } from "./values/units.ts";
import { FRACTION_QUERIES, showsDigits } from "./values/integer_sums.ts";
import { conditionOf, holdsByNothing, refuseExtra } from "./expressions/condition_checks.ts";
import { bounded, event, type Executor, GUARDS, type RowWrite } from "./execution/executor.ts";
import { CheckedTemplate, comparedColumns } from "./statements/foreign_values.ts";
import {
  fieldsOf,
  layOut,
  listOf,
  type Selection,
  type SelectionFields,
} from "./statements/mapper.ts";
import { guarding } from "./base/options.ts";
import { conflictKey, inline } from "./ddl/schema_sql.ts";
import {
  bindTemplates,
  Change,
  type ChangeResult,
  hasHooks,
  PreparedChange,
  runAll,
} from "./change.ts";
import { Column } from "./column.ts";
import type { Dialect, DriverValue } from "./dialect.ts";
import type { DriverResult } from "./driver.ts";
import { timeDefaults } from "./ddl/time_defaults.ts";
import { isArgument, needsStatement } from "./statements/statement_shapes.ts";
import { doUpdate } from "./statements/upsert.ts";
import { withProperties } from "./statements/violated_rules.ts";
import { DatabaseError } from "./errors.ts";
import { and, eq, inArray } from "./expressions.ts";
import type { ResultOf, Subquery } from "./query.ts";
import {
  type CompiledQuery,
  dialectText,
  encode,
  expressionOf,
  identifier,
  join,
  prepareChunks,
  Sql,
  sql,
  SqlSource,
  withColumn,
} from "./sql.ts";
import {
  type ColumnsOf,
  type InferSelect,
  type InferUpdate,
  type InsertOf,
  nameOf,
  type OrUndefined,
  TABLE,
  type TableBase,
  type TableInfo,
  type Written,
} from "./table.ts";

/**
 * Options for an insert that conflicts with an existing row.
 *
 * @category Queries
 */
export interface ConflictOptions<T extends TableBase> {
  /**
   * The columns of the unique constraint that detects the conflict, or the expressions of a unique
   * index, written as in the index. With `set`, PostgreSQL needs this or `constraint`.
   *
   * @default {any unique constraint}
   */
  columns?: readonly Sql[];
  /** The condition of the unique index on these columns, where it has one. @default {none} */
  indexWhere?: Sql;
  /**
   * The constraint that decides, by its name, in place of `columns`. PostgreSQL only.
   *
   * @default {none}
   */
  constraint?: string;
  /**
   * The new values of the existing row; without them the row is left alone. As in an update, the
   * version is incremented and `onUpdateWith()` runs. A version that is set here counts only if it
   * is later than the row's. A soft-deleted row takes the inserted values instead, and keeps only
   * its primary key and the count of its version. If its `softDelete` column is set here, or the inserted
   * row is a deleted one, it is updated like any other.
   *
   * @default {the existing row is left alone}
   */
  set?: Written<InferUpdate<T>, T>;
  /** Which rows to update, also among the soft-deleted ones. @default {all rows} */
  where?: Sql;
}

/** The results of {@linkcode excluded}, with their columns. */
const EXCLUDED = new WeakMap<object, Column>();

const CONFLICT_POLICY = /* @__PURE__ */ guarding("where");
const CONFLICT_RULES = {
  columns: "array",
  indexWhere: "object",
  constraint: "string",
  set: "object",
  where: "any",
} as const;

/** The types that store a key as it is given, or compare as if they did. */
const EXACT_TYPES = /^(?:(?:ci)?text|(?:var)?char|uuid|(?:small|big)?int(?!erval))/i;

/** The condition that a column has one of the rows' values; none if only the database knows them. */
function hasValueOf(column: Column, rows: readonly NamedValues[]): Sql | undefined {
  const { kind, precision, databaseType = "text" } = column.definition;
  const mayBeRounded = precision !== undefined || !EXACT_TYPES.test(databaseType);
  if (rows.length === 0 || mayBeRounded || kind === "json" || kind.endsWith("[]")) return undefined;

  const values = rows.map((row) => isSet(row, column.key) ? row[column.key] : null);
  if (values.some((content) => content === null || isComputed(content))) return undefined;
  return values.length === 1 ? eq(column, values[0]) : inArray(column, values as never[]);
}

function isComputed(content: unknown): boolean {
  return content instanceof Sql || content instanceof SqlSource;
}

/** A term of an upsert's condition, which the guard against lost updates replaces with its own. */
const WATCH_MARK = "'groundwork.watch'";

/** Sends one statement of an upsert through its transaction's guard. */
function sendGuarded(
  executor: Executor,
  query: CompiledQuery,
  wide: boolean,
  write: RowWrite,
): DriverResult | Promise<DriverResult> {
  let result: DriverResult | undefined;
  const watch: RowWrite["watch"] = async (to, before, after) => {
    const text = query.text.replace(WATCH_MARK, () => before) +
      `${write.returning ? "," : " RETURNING"} ${after}`;
    result = await to.execute({ ...query, text }, wide);
    return result.rows.map((row) => row.pop()!);
  };
  const send = (to: Executor) => result ?? to.execute(query, wide);
  return GUARDS.get(executor)?.write({ ...write, watch }, send) ??
    send(executor);
}

interface InsertState {
  /** `undefined` until `values()` was called. */
  readonly rows: readonly Readonly<Record<string, unknown>>[] | undefined;
  readonly query: SqlSource | undefined;
  readonly conflict: ConflictOptions<TableBase> | undefined;
  readonly fields: SelectionFields | undefined;
  /** Gives the expression of a column's default, once the dialect has read it. */
  readonly defaultOf?: (column: string) => string;
  readonly common?: CommonTables | undefined;
}

/** An insert without any clause. */
export const NO_INSERT: InsertState = {
  rows: undefined,
  query: undefined,
  conflict: undefined,
  fields: undefined,
};

/**
 * The value that an insert would have put into a column, within `onConflict({ set })`.
 *
 * @example
 * ```ts
 * import { excluded, integer, memory, table, text } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const stock = table("stock", { item: text().primaryKey(), left: integer() });
 * await using db = memory();
 * await db.createTables(stock);
 *
 * for (const left of [3, 5]) {
 *   await db.insert(stock).values({ item: "tea", left }).onConflict({
 *     columns: [stock.item],
 *     set: { left: excluded(stock.left) },
 *   }).run();
 * }
 * assertEquals(await db.select().from(stock).find(), [{ item: "tea", left: 5 }]);
 * ```
 *
 * @category Queries
 */
export function excluded<T>(column: Column<T>): Sql<T> {
  const value = withValuesOf<T>(column, [{ type: "identifier", names: ["excluded", column.name] }]);
  EXCLUDED.set(value, column as Column);
  return value;
}

/**
 * An insert of one row, of many, or of a query's rows. Immutable; it runs when it is awaited.
 *
 * @see {@linkcode Change} for an example.
 *
 * @category Queries
 */
export class Insert<T extends TableBase, Row> extends Change<Row> {
  readonly #executor: Executor;
  readonly #info: TableInfo;
  readonly #state: InsertState;

  /** Programs call `db.insert()`. */
  constructor(executor: Executor, info: TableInfo, state: InsertState = NO_INSERT) {
    super(info.name, executor);
    this.#executor = executor;
    this.#info = info;
    this.#state = state;
  }

  #next<R = Row>(change: Partial<InsertState>): Insert<T, R> {
    return new Insert<T, R>(this.#executor, this.#info, Object.assign({ ...this.#state }, change));
  }

  /**
   * Sets the row or rows to insert. Any number of rows is inserted atomically.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * assertEquals(await db.insert(users).values([{ name: "Ada" }, {}]).run(), 2);
   * ```
   */
  values(
    rows: Written<InsertOf<ColumnsOf<T>>, T> | readonly Written<InsertOf<ColumnsOf<T>>, T>[],
  ): Insert<T, Row>;
  /** The rows, with only the types that a select returns. */
  values(
    rows: OrUndefined<InsertOf<ColumnsOf<T>>> | readonly OrUndefined<InsertOf<ColumnsOf<T>>>[],
  ): Insert<T, Row>;
  values(rows: unknown): Insert<T, Row> {
    refuseExtra("values", arguments, 1);
    const list = (Array.isArray(rows) ? rows : [rows]) as readonly Record<string, unknown>[];
    if (list.some((row) => typeof row !== "object" || row === null)) {
      throw new DatabaseError("bad_query", "values() takes an object, or an array of objects");
    }
    return this.#next({ rows: [...this.#state.rows ?? [], ...list] });
  }

  /**
   * Inserts the rows of a query, whose fields are named like the columns. The statement runs in the
   * database, so it fails with code `bad_query` unless the query has a field for each column that
   * `defaultWith()` or `onUpdateWith()` would fill.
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
   * const names = db.select({ name: users.name }).from(users);
   * assertEquals(await db.insert(users).select(names).run(), 2);
   * ```
   */
  select(
    query: SqlSource & { as(name: string): TableBase | Subquery<string, never> },
  ): Insert<T, Row> {
    const given = query.as("source");
    const source = INSERTED_QUERIES.get(given)?.((key, field) => {
      const column = this.#info.columns.get(key);
      if (column === undefined) return field;
      const constant = constantIn(column, field);
      return constant ? typed(constant) : field;
    }) ?? given;
    const withDigits = FRACTION_QUERIES.get(source)?.(
      [...this.#info.columns].flatMap(([key, { definition }]) =>
        showsDigits(definition.kind) ? [key] : []
      ),
    );
    return this.#next({ query: (withDigits ?? source) as unknown as SqlSource });
  }

  /**
   * Sets how conflicts with existing rows are handled.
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
   * const upsert = db.insert(users).values({ id: 1 })
   *   .onConflict({ columns: [users.id], set: { name: "Grace" } });
   * assertEquals(await upsert.returning().first(), { id: 1, name: "Grace" });
   * ```
   */
  onConflict(options: ConflictOptions<T> = {}): Insert<T, Row> {
    refuseExtra("onConflict", arguments, 1);
    options = checkOptions("onConflict()", options, CONFLICT_RULES, CONFLICT_POLICY);
    if (options.where !== undefined) {
      if (holdsByNothing(conditionOf(options.where, "onConflict({ where })"))) {
        throw new DatabaseError(
          "bad_query",
          "Refused to update on conflict: the condition is made of nothing; leave where out for " +
            "every row",
        );
      }
    }
    return this.#next({ conflict: options as ConflictOptions<TableBase> });
  }

  /**
   * Runs the insert; returns how many rows were inserted.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * assertEquals(await db.insert(users).values({ name: "Ada" }).run(), 1);
   * ```
   */
  override run(options?: DeadlineOptions): Promise<number> {
    return super.run(options);
  }

  /**
   * Runs the insert; returns the inserted rows that `returning()` asked for.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * const result = await db.insert(users).values({ name: "Ada" }).returning().find();
   * assertEquals(result, [{ id: 1, name: "Ada" }]);
   * ```
   */
  override find(options?: DeadlineOptions): Promise<Row[]> {
    return super.find(options);
  }

  /**
   * Runs the insert; returns the first of the rows that `returning()` asked for.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * const result = await db.insert(users).values({ name: "Ada" }).returning().first();
   * assertEquals(result, { id: 1, name: "Ada" });
   * ```
   */
  override first(options?: DeadlineOptions): Promise<Row | undefined> {
    return super.first(options);
  }

  /**
   * Makes `find()` and `first()` return the inserted rows, or some of their fields.
   *
   * @example
   * ```ts
   * import { integer, open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   *
   * const result = await db.insert(users).values({ name: "Ada" }).returning({ id: users.id }).find();
   * assertEquals(result, [{ id: 1 }]);
   * ```
   */
  returning(): Insert<T, InferSelect<T>>;
  /** Makes `find()` and `first()` return these fields of the inserted rows. */
  returning<const F extends SelectionFields>(
    fields: F,
  ): Insert<T, ResultOf<F, Record<never, unknown>, true>>;
  returning(fields?: SelectionFields): Insert<T, unknown> {
    return this.#next({ fields: fields ?? fieldsOf(this.#info) });
  }

  /** Whether `returning()` was called. */
  protected override returnsRows(): boolean {
    return this.#state.fields !== undefined;
  }

  /** The rows; an insert that was given neither rows nor a query is refused. */
  #rows(): readonly Readonly<Record<string, unknown>>[] {
    const { rows, query } = this.#state;
    if (rows === undefined && query === undefined) {
      throw new DatabaseError(
        "bad_query",
        `Nothing to insert into ${this.#info.name}: call values() or select()`,
      );
    }
    if (query !== undefined && rows !== undefined && rows.length > 0) {
      throw new DatabaseError("bad_query", "An insert takes values() or select(), not both");
    }
    return rows ?? [];
  }

  /**
   * Names the rows of `returning()`, so that `with()` can run the write as a part of another
   * statement. PostgreSQL only. That statement fails with code `bad_query` if it would skip a hook,
   * a version check or the guard against lost updates.
   */
  as<const N extends string>(name: N): Subquery<N, Row> {
    const { fields, conflict, common } = this.#state;
    const rows = this.#rows();
    const statements = this.#next({ fields: undefined }).#statements(rows);
    this.#requireOneStatement(statements.length * this.#batches(rows).length);

    const write = {
      info: this.#info,
      operations: conflict?.set ? ["insert", "update"] as const : ["insert"] as const,
      statement: afterCommonTables(common, statements[0]!),
    };
    return nameWrite(this.#executor, name, fields, write) as Subquery<N, Row>;
  }

  /** A write inside `with()` must run exactly once. */
  #requireOneStatement(count: number): void {
    if (count !== 1) throw cannotCombine(this.#info, "its rows do not make one statement");
  }

  /** Compiles it for repeated use, with named placeholders open. */
  prepare(): PreparedChange<Row> {
    const { fields, conflict } = this.#state;
    const [executor, info, rows] = [this.#executor, this.#info, this.#rows()];
    const isCompiledLate = this.#keyColumns(rows) !== undefined || this.#needsDefaults(rows);
    const needsValues = () =>
      isCompiledLate || hasHooks(executor, "insert", info) || this.#needsGuard() ||
      (conflict?.set !== undefined && hasHooks(executor, "update", info));

    return new PreparedChange<Row>(executor, {
      templates: this.#templates(rows),
      selection: fields && layOut(fields),
      runAnew: (values, options) => needsValues() ? this.#runWith(values, options) : undefined,
    });
  }

  /**
   * The statements and their parameters. On SQLite, rows that leave out different columns are shown
   * as several statements, but sent as one with the defaults that the table then has.
   */
  compile(): CompiledQuery[] {
    return this.#batches(this.#rows()).flatMap((rows) =>
      this.#compilePlain(rows, {}) ?? this.#templates(rows).map(({ plain }) => plain.bind({}))
    );
  }

  /** Gives the SQL for a value that a row leaves out; `undefined` if only the table knows it. */
  #defaultOf(): InsertState["defaultOf"] {
    return this.#executor.dialect.readDefaults ? this.#state.defaultOf : () => "DEFAULT";
  }

  /** Whether the rows fit one statement only with the expressions of the table's defaults. */
  #needsDefaults(rows: readonly NamedValues[]): boolean {
    if (this.#defaultOf() !== undefined || rows.length === 0) return false;
    if (rows.length === 1 && this.#state.conflict === undefined) return false;

    const keys = givenKeys(this.#info, rows);
    // SQLite has no ON CONFLICT after DEFAULT VALUES.
    if (keys.length === 0) return this.#state.conflict !== undefined;
    return keys.some((key) =>
      !columnOf(this.#info, key).definition.makeDefault && rows.some((row) => !isSet(row, key))
    );
  }

  /** The columns in which the rows of one statement must differ. Only PostgreSQL asks for that. */
  #keyColumns(rows: readonly NamedValues[]): readonly Sql[] | undefined {
    const { conflict } = this.#state;
    if (rows.length < 2 || conflict?.set === undefined) return undefined;
    return this.#executor.dialect.conflictNeedsColumns ? conflict.columns : undefined;
  }

  /** Splits the rows of an upsert before each repeated key, so that they apply in their order. */
  #batches(rows: readonly NamedValues[]): (readonly NamedValues[])[] {
    const columns = this.#keyColumns(rows);
    if (columns === undefined) return [rows];

    const keyOf = keyReader(this.#executor.dialect, columns);
    const batches: NamedValues[][] = [[]];
    const seen = new Set<string>();
    for (const row of rows) {
      const key = keyOf(row);
      if (key !== undefined && seen.has(key)) {
        batches.push([]);
        seen.clear();
      }
      if (key !== undefined) seen.add(key);
      batches.at(-1)!.push(row);
    }
    return batches;
  }

  #templates(rows: readonly Readonly<Record<string, unknown>>[]): CheckedTemplate[] {
    const { common } = this.#state;
    const statements = this.#statements(rows);
    if (common?.hasWrites) this.#requireOneStatement(statements.length);
    return statements.map((statement) =>
      new CheckedTemplate(this.#executor, afterCommonTables(common, statement))
    );
  }

  /**
   * Compiles rows that hold nothing but values and fit one list of columns, which most do: the text
   * depends on the columns and the number of rows alone, and is kept. `undefined` for other rows.
   */
  #compilePlain(
    rows: readonly Readonly<Record<string, unknown>>[],
    given: NamedValues,
  ): CompiledQuery[] | undefined {
    const info = this.#info;
    const { dialect } = this.#executor;
    if ((this.#state.query ?? this.#state.common) !== undefined || rows.length === 0) {
      return undefined;
    }
    checkReferringKeys(info, rows);
    const tail = this.#plainTail();
    if (tail === undefined) return undefined;

    const keys = givenKeys(info, rows);
    const defaultOf = this.#defaultOf();
    const times = timeDefaults(dialect, info);
    for (const key of times.keys()) if (!keys.includes(key)) return undefined;

    const columns = keys.map((key) => columnOf(info, key));
    if (columns.length === 0 || columns.some(({ definition }) => definition.generated)) {
      return undefined;
    }
    const room = dialect.maxParameters - tail.chunks.filter(isArgument).length;
    const most = Math.floor(room / columns.length);
    if (most < 1) return undefined;

    // Definitions have many shapes, so the loop over the values does not read them.
    const encoders = columns.map((column) => encoderOf(dialect, column));
    const isInherited = keys.map((key) => key in Object.prototype);
    const result: CompiledQuery[] = [];
    for (let start = 0; start < rows.length; start += most) {
      const end = Math.min(rows.length, start + most);
      const parameters = new Array<DriverValue>((end - start) * columns.length);
      let omitted: Map<number, string> | undefined;
      let at = 0;
      for (let index = start; index < end; index++) {
        const row = rows[index]!;
        for (let column = 0; column < keys.length; column++) {
          let content = row[keys[column]!];
          if (isInherited[column] && !Object.hasOwn(row, keys[column]!)) content = undefined;
          if (content === undefined) {
            const { name, definition } = columns[column]!;
            // The table may have a default that the model lacks, so NULL cannot stand in for it.
            if (definition.makeDefault === undefined) {
              if (defaultOf === undefined || times.has(keys[column]!)) return undefined;
              const place = (index - start) * columns.length + column;
              (omitted ??= new Map()).set(place, defaultOf(name));
              continue;
            }
            content = definition.makeDefault();
          }
          if (content instanceof Sql || content instanceof SqlSource) return undefined;
          parameters[at++] = content === null ? null : encoders[column]!(content);
        }
      }
      parameters.length = at;

      const rest = prepareChunks(dialect, tail.chunks, at).bind(given);
      for (const parameter of rest.parameters) parameters.push(parameter);
      const text = insertText(dialect, info, columns, end - start, rest.text, omitted);
      result.push({ text, parameters });
    }
    return result;
  }

  #statements(rows: readonly Readonly<Record<string, unknown>>[]): Sql[] {
    const info = this.#info;
    const tail = this.#tail();
    const { query } = this.#state;
    const times = timeDefaults(this.#executor.dialect, info);
    if (query !== undefined) {
      const source = (query as unknown as TableBase)[TABLE];
      checkReferringKeys(info, [Object.fromEntries(source.columns)]);
      refuseUnfilled(info, source);
      const fields = [...source.columns, ...[...times].filter(([key]) => !source.columns.has(key))];
      const names = fields.map(([key]) => identifier(columnOf(info, key).name));
      const reads = fields.map(([key, read]) => cell(columnOf(info, key), read));
      // WHERE keeps SQLite from reading ON CONFLICT as a join's condition.
      return [
        sql`INSERT INTO ${nameOf(info)} (${join(names)}) SELECT ${join(reads)} FROM (${source
          .source!}) AS ${identifier(source.alias)} WHERE 1 = 1${tail}`,
      ];
    }
    checkReferringKeys(info, rows);
    const most = this.#executor.dialect.maxParameters;
    const room = most - tail.chunks.filter((chunk) => typeof chunk === "object").length;
    const statements: Sql[] = [];
    let group: Sql[] = [];
    let keys: readonly string[] = [];
    let signature = "";
    let used = 0;
    const flush = () => {
      if (group.length === 0) return;
      const names = join(keys.map((key) => identifier(columnOf(info, key).name)));
      const what = keys.length === 0 ? sql`DEFAULT VALUES` : sql`(${names}) VALUES ${join(group)}`;
      statements.push(sql`INSERT INTO ${nameOf(info)} ${what}${tail}`);
      group = [];
      used = 0;
    };
    const defaultOf = this.#defaultOf();
    const shared = defaultOf && rows.length > 0 ? givenKeys(info, rows) : [];
    if (this.#state.defaultOf && shared.length === 0) {
      shared.push(info.columns.values().find(({ definition }) => !definition.generated)!.key);
    }
    for (const row of rows) {
      const complete = withDefaults(info, row);
      for (const [key, time] of times) if (!Object.hasOwn(complete, key)) complete[key] = time;

      const own = [...new Set([...shared, ...Object.keys(complete)])];
      const mine = JSON.stringify(own);
      if (mine !== signature || used + own.length > room || own.length === 0) flush();
      signature = mine;
      keys = own;
      const cells = own.map((key) => {
        const column = columnOf(info, key);
        return key in complete ? cell(column, complete[key]) : new Sql([defaultOf!(column.name)]);
      });
      used += cells.length;
      group.push(new Sql(["(", ...join(cells).chunks, ")"]));
    }
    flush();
    return statements;
  }

  #conflictTarget({ columns, constraint, indexWhere }: ConflictOptions<TableBase>): Sql {
    const { dialect } = this.#executor;
    if (constraint !== undefined) {
      if (columns !== undefined || indexWhere !== undefined) {
        throw new DatabaseError(
          "bad_query",
          "onConflict() takes columns or a constraint, not both",
        );
      }
      if (!dialect.conflictNeedsColumns) {
        throw new DatabaseError(
          "bad_query",
          "SQLite knows no conflict by its constraint's name: give its columns",
        );
      }
      return sql` ON CONSTRAINT ${identifier(constraint)}`;
    }
    if (columns === undefined) return sql``;
    const names = join(
      columns.map(expressionOf).map((key) => dialectText((to) => conflictKey(to, key))),
    );
    // A parameter would not let the database see that it is the index's condition.
    const where = indexWhere && dialectText((to) => inline(to, indexWhere));
    return where === undefined ? sql` (${names})` : sql` (${names}) WHERE ${where}`;
  }

  #tail(): Sql {
    const { conflict, fields } = this.#state;
    const parts: Sql[] = [];
    if (conflict !== undefined) {
      const target = this.#conflictTarget(conflict);
      const set = conflict.set as Record<string, unknown> | undefined;
      if (
        set !== undefined && conflict.columns === undefined && conflict.constraint === undefined &&
        this.#executor.dialect.conflictNeedsColumns
      ) {
        throw new DatabaseError(
          "bad_query",
          "This database needs the columns of the conflict: onConflict({ columns, set })",
        );
      }
      if (set === undefined) parts.push(sql` ON CONFLICT${target} DO NOTHING`);
      else {
        const update = doUpdate(this.#executor.dialect, this.#info, set, conflict.where);
        parts.push(sql` ON CONFLICT${target} ${update}`);
      }
    }
    if (fields !== undefined) parts.push(sql` RETURNING ${listOf(layOut(fields))}`);
    return join(parts, "");
  }

  /** The part after the values, or `undefined` if it needs checks of the whole statement. */
  #plainTail(): Sql | undefined {
    const { conflict, fields } = this.#state;
    const { dialect } = this.#executor;
    const selection = conflict === undefined && fields !== undefined ? layOut(fields) : undefined;
    const known = selection && RETURNING_TEXTS.get(selection);
    if (known?.dialect === dialect) return known.tail;

    const tail = this.#tail();
    const { chunks } = tail;
    const needsChecks = chunks.some((chunk) => needsStatement(dialect, chunk));
    if (needsChecks || comparedColumns(dialect, chunks) !== undefined) return undefined;

    refuseOtherHandles(this.#executor, chunks);
    if (selection?.expressions.every((field) => field instanceof Column)) {
      RETURNING_TEXTS.set(selection, { dialect, tail: new Sql([tail.prepare(dialect).text]) });
    }
    return tail;
  }

  /** Runs it. */
  protected override execute(options?: DeadlineOptions): Promise<ChangeResult> {
    return this.#run({}, options);
  }

  #run(given: NamedValues, options: DeadlineOptions | undefined): Promise<ChangeResult> {
    if (options !== undefined) {
      const limited = new Insert(bounded(this.#executor, options), this.#info, this.#state);
      return limited.#run(given, undefined);
    }

    const { conflict } = this.#state;
    return conflict?.set !== undefined && hasHooks(this.#executor, "update", this.#info)
      ? this.#filledIn(given).#upsert(given)
      : this.#insert(given);
  }

  /** Runs it with the values of its placeholders in its rows. */
  #runWith(values: NamedValues, options: DeadlineOptions | undefined): Promise<ChangeResult> {
    const given = snapshot(values);
    return this.#filledIn(given).#run(given, options);
  }

  /** A copy that keeps its rows and its `set` if the caller changes them while a hook runs. */
  #filledIn(given: NamedValues): Insert<T, Row> {
    const { rows, conflict } = this.#state;
    const set = conflict?.set && filledIn(conflict.set, given) as typeof conflict.set;
    return this.#next({
      rows: rows?.map((row) => filledIn(row, given)),
      conflict: set === undefined ? conflict : { ...conflict, set },
    });
  }

  /** The hooks of an update get no `excluded()`, whose value those of the insert have handled. */
  async #upsert(given: NamedValues): Promise<ChangeResult> {
    const info = this.#info;
    const conflict = this.#state.conflict!;
    const before = this.#executor.hooks("before", "update", info) ?? [];
    const after = this.#executor.hooks("after", "update", info) ?? [];

    const entries = Object.entries(conflict.set!);
    const passed = entries.filter(([, value]) => EXCLUDED.has(value as object));
    const own = Object.fromEntries(entries.filter((entry) => !passed.includes(entry)));
    for (const hook of before) await hook({ ...event("update", info), values: [own] });

    const set = { ...Object.fromEntries(passed), ...own } as NonNullable<typeof conflict.set>;
    const outcome = await this.#next({ conflict: { ...conflict, set } }).#insert(given);
    for (const hook of after) await hook({ ...event("update", info), values: [own], ...outcome });
    return outcome;
  }

  #insert(given: NamedValues): Promise<ChangeResult> {
    const isHooked = hasHooks(this.#executor, "insert", this.#info);
    return (isHooked ? this.#filledIn(given) : this).#send(given);
  }

  /** Whether it is an upsert into a table that its transaction has read. */
  #needsGuard(): boolean {
    return this.#state.conflict?.set !== undefined &&
      GUARDS.get(this.#executor)?.hasRead(this.#info) === true;
  }

  /** The update that an upsert may make: of the rows that match what is given plainly of its key. */
  #asUpdate(
    rows: readonly NamedValues[],
    values: NamedValues,
    selection: Selection | undefined,
  ): RowWrite {
    const info = this.#info;
    const { columns = [], indexWhere, where, set } = this.#state.conflict!;
    const tests = columns.map((key) => {
      const column = key instanceof Column ? info.columns.get(key.key) : undefined;
      return column && hasValueOf(column, rows);
    });
    const isSuperset = rows.length !== 1 || tests.length === 0 || tests.includes(undefined) ||
      (indexWhere ?? where) !== undefined;

    const entries = Object.entries(set!).map(([key, content]) => {
      const source = EXCLUDED.get(content as object);
      // The values of a query count as plain ones.
      if (source !== undefined && rows.length === 0) return [key, null];

      const row = source && rows.find((row) => !isComputed(row[source.key]));
      return [key, row === undefined ? content : row[source!.key] ?? null];
    });
    return {
      info,
      sources: [],
      where: and(sql`TRUE`, ...tests),
      isSuperset,
      set: Object.fromEntries(entries),
      values,
      returning: selection?.expressions,
    };
  }

  /** A copy whose update passes {@linkcode WATCH_MARK} for each row that it changes. */
  #watched(): Insert<T, Row> {
    const conflict = this.#state.conflict!;
    const mark = new Sql([WATCH_MARK]);
    const where = sql`CASE WHEN (${conflict.where ?? sql`TRUE`}\n) THEN ${mark} IS NOT NULL END`;
    return this.#next({ conflict: { ...conflict, where } });
  }

  async #send(given: NamedValues): Promise<ChangeResult> {
    const info = this.#info;
    const { fields, query } = this.#state;
    const before = this.#executor.hooks("before", "insert", info);
    let rows = this.#rows();
    if (before !== undefined) {
      const values = [...rows];
      for (const hook of before) await hook({ ...event("insert", info), values });
      rows = values;
    }
    const isEmpty = rows.length === 0 && query === undefined;
    if (isEmpty && !this.#state.common?.hasWrites) return { changes: 0, rows: [] };

    const { dialect } = this.#executor;
    const selection = fields && layOut(fields);
    const result = await this.#write(rows, given, selection)
      .catch((error) => Promise.reject(withProperties(error, info)));
    const outcome = {
      changes: result.changes,
      rows: selection ? selection.mapper(dialect)(result.rows) : [],
    };
    for (const hook of this.#executor.hooks("after", "insert", info) ?? []) {
      await hook({ ...event("insert", info), values: [...rows], ...outcome });
    }
    return outcome;
  }

  async #write(
    rows: readonly NamedValues[],
    given: NamedValues,
    selection: Selection | undefined,
  ): ReturnType<typeof runAll> {
    const info = this.#info;
    if (this.#needsDefaults(rows)) {
      const [kept, values] = [rows.map((row) => snapshot({ ...row })), snapshot(given)];
      const { conflict } = this.#next({ rows: [] }).#filledIn(given).#state;
      // The transaction keeps the table from changing between the two statements.
      return await this.#executor.atomic(async (inner) => {
        const defaultOf = await inner.dialect.readDefaults!(
          { name: info.name, schema: info.options.schema },
          async (text, parameters) => (await inner.execute({ text, parameters }, false)).rows,
        );
        return await new Insert(inner, info, { ...this.#state, conflict, defaultOf })
          .#write(kept, values, selection);
      });
    }

    const statements: CompiledQuery[] = [];
    const writes = this.#needsGuard() ? new Map<CompiledQuery, RowWrite>() : undefined;
    const insert = writes ? this.#watched() : this;
    // There are several only on PostgreSQL, where binding never waits.
    for (const batch of this.#batches(rows)) {
      const write = writes && this.#asUpdate(batch, given, selection);
      const bound = insert.#compilePlain(batch, given) ??
        bindTemplates(insert.#templates(batch), given);
      for (const statement of bound instanceof Promise ? await bound : bound) {
        statements.push(statement);
        writes?.set(statement, write!);
      }
    }
    if (this.#state.common?.hasWrites) this.#requireOneStatement(statements.length);
    const wide = selection?.wide ?? false;
    return await runAll(
      this.#executor,
      statements,
      wide,
      writes && ((to, statement) => sendGuarded(to, statement, wide, writes.get(statement)!)),
    );
  }
}

/** Refuses a query as the source of rows for which the program would have to compute a value. */
function refuseUnfilled(info: TableInfo, source: TableInfo): void {
  for (const [key, { definition }] of info.columns) {
    if (definition.makeDefault === undefined || source.columns.has(key)) continue;
    throw new DatabaseError(
      "bad_query",
      `Cannot insert a query into ${info.name}: the program computes ${key} for each row. ` +
        `Select a field named ${key}, or pass the rows of find() to values()`,
      { table: info.name, column: key },
    );
  }
}

/** Returns a function that gives the key of a row, or `undefined` if only the database knows it. */
function keyReader(
  dialect: Dialect,
  keys: readonly Sql[],
): (row: NamedValues) => string | undefined {
  // Only the database knows an expression's value, so any two rows may have the same.
  const columns = keys.filter((key): key is Column =>
    key instanceof Column && key.definition.generated === undefined
  );
  const hasExpression = columns.length < keys.length;
  const encoders = columns.map((column) => encoderOf(dialect, column));
  return (row) => {
    const parts: string[] = [];
    for (const [at, { key, definition }] of columns.entries()) {
      const content = isSet(row, key) ? row[key] : undefined;
      // All rows are taken to get the same default, such as the tenant.
      if (content === undefined && definition.default !== undefined) continue;
      if (content === undefined || content === null) return undefined;
      if (content instanceof Sql || content instanceof SqlSource) return undefined;
      parts[at] = String(encoders[at]!(content));
    }
    return parts.length === 0 && !hasExpression ? undefined : parts.join("\0");
  };
}

function encoderOf(
  dialect: Dialect,
  column: Column,
): (content: unknown) => DriverValue {
  const { definition } = column;
  const { kind, codec, precision, length, values } = definition;
  const needsFit = (codec ?? precision ?? length ?? values) !== undefined;
  return (content) => {
    try {
      return encode(dialect, needsFit ? fit(content, definition) : content, kind);
    } catch (error) {
      throw withColumn(error, column);
    }
  };
}

/** The properties that the rows have together with the columns that fill themselves. */
function keysOf(
  info: TableInfo,
  rows: readonly Readonly<Record<string, unknown>>[],
): readonly string[] {
  const keys = Object.keys(rows[0]!);
  let isSame = true;
  for (let index = 1; index < rows.length && isSame; index++) {
    let at = 0;
    for (const key in rows[index]) {
      if (keys[at++] !== key) {
        isSame = false;
        break;
      }
    }
    isSame &&= at === keys.length;
  }
  if (isSame && !hasMakers(info)) return keys;
  const all = new Set(keys);
  if (!isSame) { for (const row of rows) for (const key of Object.keys(row)) all.add(key); }
  for (const [key, { definition }] of info.columns) if (definition.makeDefault) all.add(key);
  return [...all];
}

/** The properties for which some row has a value, or the program makes one. */
function givenKeys(info: TableInfo, rows: readonly NamedValues[]): string[] {
  return keysOf(info, rows).filter((key) =>
    columnOf(info, key).definition.makeDefault || rows.some((row) => isSet(row, key))
  );
}

const MAKERS = new WeakMap<TableInfo, boolean>();

function hasMakers(info: TableInfo): boolean {
  let has = MAKERS.get(info);
  if (has === undefined) {
    has = [...info.columns.values()].some(({ definition }) => definition.makeDefault);
    MAKERS.set(info, has);
  }
  return has;
}

const RETURNING_TEXTS = new WeakMap<Selection, { dialect: Dialect; tail: Sql }>();

/** The texts of inserts by their dialect, columns, rows and end. */
const INSERT_TEXTS = new WeakMap<TableInfo, Map<string, string>>();
const MAX_INSERT_TEXTS = 32;
const MAX_KEPT_CHARACTERS = 65_536;

/** @param omitted The SQL of the cells without a value, by their place among all cells. */
function insertText(
  dialect: Dialect,
  info: TableInfo,
  columns: readonly Column[],
  rows: number,
  tail: string,
  omitted: ReadonlyMap<number, string> | undefined,
): string {
  let texts = INSERT_TEXTS.get(info);
  if (texts === undefined) INSERT_TEXTS.set(info, texts = new Map());
  const names = columns.map(({ name }) => dialect.identifier(name)).join(", ");
  const key = `${dialect.name} ${rows} ${names}${tail}`;
  let text = omitted === undefined ? texts.get(key) : undefined;
  if (text !== undefined) return text;

  let cell = 0;
  let number = 0;
  const nextCell = () =>
    omitted?.get(cell++) ?? dialect.placeholder(++number, undefined, undefined);
  const groups = Array.from({ length: rows }, () => `(${columns.map(nextCell).join(", ")})`);
  text = `INSERT INTO ${nameOf(info).prepare(dialect).text} (${names}) VALUES ${
    groups.join(", ")
  }${tail}`;
  if (omitted === undefined && text.length <= MAX_KEPT_CHARACTERS) {
    if (texts.size >= MAX_INSERT_TEXTS) texts.clear();
    texts.set(key, text);
  }
  return text;
}

function withDefaults(
  info: TableInfo,
  row: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const result: Record<string, unknown> = Object.create(null);
  for (const key of Object.keys(row)) {
    columnOf(info, key);
    // A member that is undefined is one that was left out; null is a value.
    if (row[key] !== undefined) result[key] = row[key];
  }
  for (const [key, { definition }] of info.columns) {
    if (definition.makeDefault && !Object.hasOwn(result, key)) {
      result[key] = computed(definition, definition.makeDefault);
    }
  }
  return result;
}
