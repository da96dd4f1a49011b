/** The builder of selects. */
import { checkOptions } from "../../_internal/options.ts";
import { refuseMembers } from "../../_internal/refuse_members.ts";
import { conditionOf, refuseAllButOptions, refuseExtra } from "../expressions/condition_checks.ts";
import type { DeadlineOptions } from "../base/deadline.ts";
import { bounded, type Executor } from "../execution/executor.ts";
import { CheckedTemplate } from "../statements/foreign_values.ts";
import { readCount } from "../statements/mapper.ts";
import { MISSING_IN_SELECT } from "../base/missing_members.ts";
import { BAD_QUERY } from "../base/options.ts";
import { requireRow } from "../statements/outcome.ts";
import { hasSelectHooks, runBeforeSelect } from "../statements/select_hooks.ts";
import { DatabaseError } from "../errors.ts";
import { and, count, type Order } from "../expressions.ts";
import { type Page, type PageOptions, Paging } from "../paging/page.ts";
import { type CompiledQuery, identifier, join, ONLY_FIELD, Sql, sql, SqlSource } from "../sql.ts";
import { infoOf, type NameOf, TABLE, type TableBase } from "../table.ts";
import { EMPTY, type Joined, type SelectState, type SetOperand } from "./_state.ts";
import { compileSelect, selectionOf, statementOf, subqueryOf } from "./_statement.ts";
import { type Compiled, PreparedQuery, read, type StreamOptions } from "./prepared_query.ts";
import type { Nullable, ResultOf, RowOfSource, Scope, Subquery } from "./row_types.ts";

/**
 * Options of a lock on rows.
 *
 * @category Queries
 */
export interface LockOptions {
  /** The tables whose rows are locked. @default {all tables of the query} */
  of?: readonly TableBase[];
  /** Leaves out rows that another transaction has locked. @default {false} */
  skipLocked?: boolean;
  /** Fails with the code `busy` instead of waiting for a lock. @default {false} */
  noWait?: boolean;
}

const LOCK_RULES = { of: "array", skipLocked: "boolean", noWait: "boolean" } as const;

/** Takes a query as an operand of a set operation. Only {@linkcode Select} sees its clauses. */
export let operandOf: (query: SqlSource) => SetOperand;

/**
 * A select. Immutable: each method returns a new one, and nothing runs until you call a method such
 * as `find()`.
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
    operandOf = (query) => ({ query, state: #state in query ? query.#state : undefined });
    Object.defineProperty(this.prototype, ONLY_FIELD, {
      value(this: Select<unknown, Scope, boolean>): Sql | undefined {
        const { expressions } = selectionOf(this.#state);
        return expressions.length === 1 ? expressions[0] : undefined;
      },
    });
  }

  /** Programs call `db.select()`. */
  constructor(executor: Executor, change: Partial<SelectState> = {}, base: SelectState = EMPTY) {
    super();
    this.#executor = executor;
    // One clone and a few stores: a second spread copies property by property.
    this.#state = Object.assign({ ...base, executor }, change);
  }

  #next<G = F, T extends Scope = S, K extends boolean = J>(
    change: Partial<SelectState>,
  ): Select<G, T, K> {
    return new Select<G, T, K>(this.#executor, change, this.#state);
  }

  /** Refuses a clause that would apply only to the first select of a set operation. */
  #refuseCombined(clause: string): void {
    const last = this.#state.compounds.at(-1);
    if (last === undefined) return;
    throw new DatabaseError(
      "bad_query",
      `Cannot use ${clause} after ${last.operator}: give it to each select, ` +
        "or name the result with as() and select from that",
    );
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
    this.#refuseCombined("from()");
    return this.#next({ source: infoOf(source) });
  }

  #join(
    kind: Joined["kind"],
    source: TableBase,
    on: Sql | undefined,
    lateral = false,
  ): readonly Joined[] {
    this.#refuseCombined("a join");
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

  /** Adds a right join: the earlier tables are `null` where no row matches. */
  rightJoin<T extends TableBase>(
    source: T,
    on: Sql,
  ): Select<F, Nullable<S> & { [K in NameOf<T>]: RowOfSource<T> }, true> {
    refuseExtra("rightJoin", arguments, 2);
    return this.#next({ joins: this.#join("RIGHT JOIN", source, on) });
  }

  /** Adds a full join: either side is `null` where no row matches. */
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
    this.#refuseCombined("where()");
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
    this.#refuseCombined("groupBy()");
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
    this.#refuseCombined("having()");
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
    const last = this.#state.compounds.at(-1);
    if (last !== undefined && last.operator !== "UNION ALL") return this;
    this.#refuseCombined("distinct()");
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
    this.#refuseCombined("distinctOn()");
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
   * Reads rows that were soft-deleted, too: of the given tables, or else of all.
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
  withDeleted(...tables: TableBase[]): Select<F, S, J> {
    this.#refuseCombined("withDeleted()");
    const { deleted, source, joins } = this.#state;
    const aliases = tables.map((table) => infoOf(table).alias);
    for (const alias of aliases) {
      if (alias === source?.alias || joins.some((joined) => joined.source.alias === alias)) {
        continue;
      }
      throw new DatabaseError("bad_query", `Join ${alias} before withDeleted() names it`);
    }

    const isAll = deleted === true || aliases.length === 0;
    return this.#next({ deleted: isAll || [...deleted || [], ...aliases] });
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
   * the same names, and otherwise by position. `orderBy()`, `limit()` and `offset()` then apply to
   * the whole result. To filter, join or group it, name it with `as()` and select from that.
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
    return this.#next({ compounds: [...compounds, { operator, ...operandOf(query) }] });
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
    return subqueryOf(this.#state, name) as unknown as Subquery<N, ResultOf<F, S, J, string>>;
  }

  /** The statement, as a piece of another. */
  override toSql(): Sql {
    const selection = selectionOf(this.#state);
    const { expressions } = selection;
    const kind = expressions.length === 1 ? expressions[0]!.kind : undefined;
    return new Sql(statementOf(this.#state, true, selection).chunks, kind);
  }

  #bounded(options: DeadlineOptions): Select<F, S, J> {
    return new Select(bounded(this.#executor, options), {}, this.#state);
  }

  #compile(): Compiled {
    if (this.#compiled !== undefined) return this.#compiled;
    const { dialect } = this.#executor;
    const selection = selectionOf(this.#state);
    return this.#compiled = {
      template: compileSelect(this.#executor, this.#state, selection),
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

    const selection = selectionOf(this.#state);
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

    // Where the fields cannot change the number of rows, their values need no check.
    const { fields, distinct, compounds, primary } = this.#state;
    const isPlain = fields === undefined && !distinct && compounds.length === 0 &&
      this.#state.source !== undefined;
    const inner = this.#next({ orderBy: [], ...(isPlain && { fields: { one: sql`1` } }) });
    const query = sql`SELECT ${count()} FROM (${inner.toSql()}) AS ${identifier("counted")}`;
    const template = new CheckedTemplate(this.#executor, query);
    const bound = template.plain.bind({});
    if (hasSelectHooks(this.#executor, this.#state)) {
      await runBeforeSelect(this.#executor, this.#state);
    }

    const adapted = template.adapt(bound);
    const current = adapted instanceof Promise ? await adapted : adapted;
    const result = this.#executor.execute(current, false, !primary);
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

function checkCount(what: string, rows: number | Sql): number | Sql {
  if (!(rows instanceof Sql) && !(Number.isSafeInteger(rows) && rows >= 0)) {
    throw new DatabaseError("bad_query", `The ${what} must be a whole number from 0`);
  }
  return rows;
}
