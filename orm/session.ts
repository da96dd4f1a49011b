import { type LogEntry as SharedLogEntry, logEntry } from "../_internal/log.ts";
import { checkOptions } from "../_internal/options.ts";
import { refuseMembers } from "../_internal/refuse_members.ts";
import { systemClock } from "../_internal/time.ts";
import { activeSpan } from "../_internal/trace/active_trace.ts";
import { refuseExtra } from "./expressions/condition_checks.ts";
import { checkDeadline, type DeadlineOptions } from "./base/deadline.ts";
import {
  type Executor,
  GUARDS,
  type Hook,
  type HookEvent,
  type HookMoment,
} from "./execution/executor.ts";
import { refuseOtherHandles, RIGHTS } from "./execution/rights.ts";
import { defineCommonTables } from "./select/common_tables.ts";
import { layOutTable, type SelectionFields } from "./statements/mapper.ts";
import { OLD_ROW_HOOKS } from "./statements/old_rows.ts";
import { MISSING_IN_SESSION } from "./base/missing_members.ts";
import { withBatchRows } from "./_options.ts";
import { BAD_QUERY } from "./base/options.ts";
import type { PlannedQuery } from "./execution/shortcuts.ts";
import { inStatementSpan, IS_RETRIED, withStatementSpan } from "./base/spans.ts";
import type { Dialect, DriverValue, StoredValueChecks } from "./dialect.ts";
import type { Actor, DriverResult, StreamQueryOptions } from "./driver.ts";
import { Delete } from "./delete.ts";
import { DatabaseError } from "./errors.ts";
import { NO_CHANGE } from "./change.ts";
import { Insert, NO_INSERT } from "./insert.ts";
import { rowsByName, type Scope, Select, type StreamOptions } from "./query.ts";
import { type CompiledQuery, Sql, sql, type StoredColumn } from "./sql.ts";
import {
  type InferSelect,
  infoOf,
  nameOf,
  primaryKeyOf,
  TABLE,
  type TableBase,
  type TableInfo,
} from "./table.ts";
import type { Transaction } from "./transaction.ts";
import { Update } from "./update.ts";

/**
 * The log entry of one statement. Its message is `statement`, and its level is `error` if the
 * statement failed, `warn` if it was slow, and otherwise `debug`.
 *
 * @category Database
 */
export interface LogEntry extends SharedLogEntry {
  /** The statement. */
  readonly text: string;
  /** Its parameters. They may be secret. */
  readonly parameters: readonly DriverValue[];
  /** How long it took, in milliseconds. */
  readonly durationMs: number;
  /** Whether it took at least `slowMs`. */
  readonly slow: boolean;
  /** Why it failed, if it did. */
  readonly error?: unknown;
}

/**
 * Options of a database.
 *
 * @category Database
 */
export interface DatabaseOptions {
  /** Called after each statement. @default {nothing is logged} */
  log?: (entry: LogEntry) => void;
  /** The duration in milliseconds at which a statement counts as slow. @default {100} */
  slowMs?: number;
  /**
   * Whether SQLite's columns are checked for values in other programs' formats before they are compared;
   * `true` by default. The check reads a column of times once in full.
   *
   * Commits of other connections are noticed within 1 ms, or 100 ms for columns of numbers. After
   * writes, a table of up to 100 rows is checked again in full, and a larger table only in its
   * appended rows. A foreign format in an existing row of a larger table is noticed at the next
   * full check, which waits 1,000 times as long as the last check took.
   */
  checkStoredValues?: boolean;
  /**
   * How long a caller waits for one savepoint, or on SQLite for one transaction, to end before it fails
   * with code `busy`, in milliseconds; 10,000 by default, and 0 for no limit.
   */
  waitTimeoutMs?: number;
  /**
   * The `timeoutMs` of each query, stream and transaction that does not give its own; no limit by
   * default. It does not apply to the sessions of `exclusive()` and `reserve()`.
   */
  timeoutMs?: number;
  /**
   * The `isolation` of each call of `transaction()` that does not give its own.
   *
   * @default {the server's setting, with the guard against lost updates}
   */
  isolation?: "read committed" | "repeatable read" | "serializable";
  /**
   * The `retries` of each call of `transaction()` that does not give its own. The functions of all
   * those transactions must then be safe to repeat.
   *
   * @default {0}
   */
  retries?: number;
}

/**
 * Options of a transaction.
 *
 * @category Database
 */
export interface TransactionOptions {
  /**
   * The isolation level. SQLite's transactions are always serializable; the level is for servers.
   * Any level, also `read committed`, turns off the guard against lost updates that
   * {@linkcode Session.transaction} describes.
   *
   * @default {the database's `isolation`, or else the server's setting with the guard}
   */
  isolation?: "read committed" | "repeatable read" | "serializable";
  /** Whether it only reads; `false` by default. */
  readOnly?: boolean;
  /**
   * How often to run the transaction again after the code `serialization` or `busy`. Its function
   * must then be safe to repeat.
   *
   * @default {the database's `retries`, or else 0}
   */
  retries?: number;
  /**
   * Cancels the running statement and rolls back, without waiting for the function to return.
   *
   * @default {none}
   */
  signal?: AbortSignal | undefined;
  /**
   * Ends only the first wait for a session. A transaction that has begun goes on, with its retries,
   * and can commit.
   *
   * @default {none}
   */
  acquireSignal?: AbortSignal | undefined;
  /**
   * Aborts the transaction after this many milliseconds, which include all retries; 0 for no limit.
   *
   * @default {the database's `timeoutMs`}
   */
  timeoutMs?: number | undefined;
}

/**
 * The event that a hook receives, with the session that runs the statement.
 *
 * @category Database
 */
export interface SessionHookEvent extends HookEvent {
  /**
   * The running transaction, or outside of one the database or its `actAs()` handle. The property
   * is not enumerable, so an event can be logged or stored whole.
   */
  readonly session: Session;
}

const SQLITE = { "db.system.name": "sqlite" };

/**
 * The base class of databases and transactions.
 *
 * @see {@linkcode Database} for an example.
 *
 * @category Database
 */
export abstract class Session implements Executor {
  /** The database's SQL dialect. */
  readonly dialect: Dialect;
  /** By moment, operation and table; shared by a database and its transactions. */
  readonly #hooks: Map<string, Hook[]>;
  /** The role and settings of a handle from `actAs()`, and of its transactions. */
  readonly #actor: Actor | undefined;
  readonly #options: DatabaseOptions;
  readonly #foreign: StoredValueChecks | undefined;
  /** The PostgreSQL driver makes the spans of its statements itself. */
  readonly #isSqlite: boolean;

  /** Programs call {@linkcode sqlite} or {@linkcode memory}. */
  constructor(
    dialect: Dialect,
    options: DatabaseOptions,
    hooks: Map<string, Hook[]>,
    actor?: Actor,
  ) {
    this.dialect = dialect;
    this.#options = options;
    this.#hooks = hooks;
    this.#actor = actor;
    RIGHTS.set(this, { database: hooks, actor });
    this.#isSqlite = dialect.name === "sqlite";
    this.#foreign = dialect.storedValueChecks?.(hooks);
  }

  /** The hooks and the options, for a session within this one. */
  protected inherited(): {
    hooks: Map<string, Hook[]>;
    options: DatabaseOptions;
    actor?: Actor | undefined;
  } {
    return { hooks: this.#hooks, options: this.#options, actor: this.#actor };
  }

  /** Forgets what was seen of the values in the tables: a statement written by hand changes anything. */
  protected forgetValues(): void {
    if (this.#foreign) this.#foreign.foreignWrites++;
  }

  /**
   * Finds columns that hold what other programs wrote; a promise only where it has to look.
   *
   * @internal
   */
  findForeign(
    columns: readonly StoredColumn[],
    deadline?: DeadlineOptions,
  ): StoredColumn[] | Promise<StoredColumn[]> {
    if (!this.#foreign || this.#options.checkStoredValues === false) return [];
    this.check();
    const read = async (text: string) =>
      (await this.send({ text, parameters: [] }, true, false, deadline)).rows[0];
    return this.#foreign.find(this.dialect, columns, read);
  }

  /** Sends one statement. */
  protected abstract send(
    query: CompiledQuery,
    wide: boolean,
    replica?: boolean,
    deadline?: DeadlineOptions,
  ): DriverResult | Promise<DriverResult>;

  /** Refuses what would leave the transaction that the caller is in, or come too late. */
  protected abstract check(): void;

  /**
   * Refuses at once what a statement would be refused for, ahead of work that comes before it.
   *
   * @internal
   */
  checkEarly(): void {
    this.check();
  }

  /** Reads rows in batches; programs call `stream()` on a query. */
  abstract stream(
    query: CompiledQuery,
    wide: boolean,
    options: Omit<StreamQueryOptions, "wide"> & DeadlineOptions,
  ): AsyncIterableIterator<DriverValue[][]>;

  /**
   * Runs a function in a transaction, which commits when the function returns, and rolls back when
   * it throws. Within a transaction it is a savepoint. On PostgreSQL a failed statement aborts its
   * transaction, even if you catch the error. To recover from a failure, run the statement in a
   * nested `transaction()`.
   *
   * The commit waits for writes that the function has begun and not awaited. If one of them fails,
   * the transaction rolls back with its error. So it does if a write's error has become an
   * unhandled rejection, as in `forEach(async …)`.
   *
   * On PostgreSQL without an `isolation`, an update or an upsert of one row fails rather than lose
   * another transaction's update. That is, it gives a plain value to a column which this transaction
   * has read, and in which another has since committed a different value. The read must be a select
   * or a read with relations, and must return a primary or unique key, or fix one with `eq()`. Raw
   * SQL and streams are not guarded, nor is a timestamp that moves to the current time. The manual's
   * page on transactions lists the other exceptions. The check costs the write one more statement.
   *
   * @throws {DatabaseError} With code `serialization` for a lost update, and `bad_query` if the
   * function uses this session rather than the one it is given, or overwrites a column after it has
   * read more than 1,000,000 rows of it without a lock.
   */
  abstract transaction<T>(
    run: (transaction: Transaction) => Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;

  /**
   * Runs one compiled statement; programs use the builders.
   *
   * @internal
   */
  execute(
    query: CompiledQuery,
    wide: boolean,
    replica = false,
    deadline?: DeadlineOptions,
  ): DriverResult | Promise<DriverResult> {
    if (query instanceof Sql) {
      throw new DatabaseError("bad_query", "Cannot execute() sql`…`: call query() or run()");
    }
    this.check();
    if (!replica && this.#foreign) this.#foreign.ownWrites++;
    if (this.#isSqlite && activeSpan() !== undefined) {
      return inStatementSpan(
        SQLITE,
        query.text,
        () => this.#logged(query, wide, replica, deadline),
        (query as PlannedQuery)[IS_RETRIED],
      );
    }
    return this.#options.log === undefined
      ? this.send(query, wide, replica, deadline)
      : this.#logged(query, wide, replica, deadline);
  }

  /** Refuses a stream that would leave the caller's transaction, or whose statement is not compiled. */
  protected checkStream(query: CompiledQuery): void {
    if (query instanceof Sql) {
      throw new DatabaseError("bad_query", "Cannot stream() sql`…`: call queryStream()");
    }
    this.check();
  }

  /** Gives the batches of a statement a span, unless the driver makes one. */
  protected tracedBatches(
    query: CompiledQuery,
    batches: AsyncIterableIterator<DriverValue[][]>,
  ): AsyncIterableIterator<DriverValue[][]> {
    if (!this.#isSqlite || activeSpan() === undefined) return batches;
    return withStatementSpan(SQLITE, query.text, batches);
  }

  async #logged(
    query: PlannedQuery,
    wide: boolean,
    replica: boolean,
    deadline: DeadlineOptions | undefined,
  ): Promise<DriverResult> {
    const { log, slowMs = 100 } = this.#options;
    const { [IS_RETRIED]: isRetried, ...statement } = query;
    const startMs = systemClock.monotonic();
    const entry = (failure?: { error: unknown }): LogEntry => {
      const durationMs = systemClock.monotonic() - startMs;
      const slow = durationMs >= slowMs;
      const level = failure ? "error" : slow ? "warn" : "debug";
      return logEntry(level, "statement", { ...statement, durationMs, slow, ...failure });
    };
    try {
      const result = await this.send(query, wide, replica, deadline);
      log?.(entry());
      return result;
    } catch (error) {
      log?.(isRetried?.(error) ? entry() : entry({ error }));
      throw error;
    }
  }

  /**
   * Runs statements that happen all or not at all; programs call {@linkcode transaction}.
   *
   * @internal
   */
  atomic<T>(run: (executor: Executor) => Promise<T>, deadline?: DeadlineOptions): Promise<T> {
    return this.transaction(run, deadline);
  }

  /**
   * Makes a transaction wait for a call before it commits. Returns the promise for the caller.
   *
   * @internal
   */
  watch<T>(call: Promise<T>): Promise<T> {
    return call;
  }

  /**
   * The hooks on a table.
   *
   * @internal
   */
  hooks(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableInfo,
  ): readonly Hook[] | undefined {
    if (this.#hooks.size === 0) return undefined;
    return this.#hooks.get(hookKey(moment, operation, table))?.map((hook) => {
      const bound: Hook = (event) => hook(withSession(event, this));
      if (OLD_ROW_HOOKS.has(hook)) OLD_ROW_HOOKS.add(bound);
      return bound;
    });
  }

  /**
   * Adds a hook on a table, and returns a function that removes it. Hooks run in the order in which
   * they were added. A hook runs its own statements on the event's `session`, so that they belong
   * to the caller's transaction and tenant.
   *
   * An upsert runs the insert hooks, and the update hooks for its `set`. A select runs the hooks of
   * each table in its `from()`, its joins and its set operations. In a union that mixes a column
   * with other values, a hook that changes the column fails with `bad_query`. Hooks do not see raw
   * SQL, the tables behind a view, values that an expression computes, or subqueries inside
   * expressions.
   *
   * @throws {DatabaseError} With code `bad_query` on a handle from `actAs()` and in its
   * transactions, since a hook applies to the whole database.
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
   * db.hook("before", "insert", users, ({ values }) => {
   *   for (const row of values) row.name ??= "Ada";
   * });
   * const result = await db.insert(users).values({}).returning().first();
   * assertEquals(result, { id: 1, name: "Ada" });
   * ```
   */
  hook(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableBase,
    // As a plain function type, it would refuse a subclass whose method takes a `Hook`.
    run: ((event: SessionHookEvent) => void | Promise<void>) & CallableFunction,
    options?: {
      /**
       * Gives an update hook the event's `oldRows`. Each update of the table then reads and locks
       * its rows first, and runs in one transaction with its hooks.
       *
       * @default {false}
       */
      oldRows?: boolean;
    },
  ): () => void;
  /** Adds a hook that does not use the event's session. Returns a function that removes it. */
  hook(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableBase,
    // The same here, or the compiler would prefer this signature and hide `session` from a hook.
    run: Hook & CallableFunction,
  ): () => void;
  hook(
    moment: HookMoment,
    operation: HookEvent["operation"],
    table: TableBase,
    run: (event: SessionHookEvent) => void | Promise<void>,
    options: { oldRows?: boolean } = {},
  ): () => void {
    if (!/^(?:before|after) (?:select|insert|update|delete)$/.test(`${moment} ${operation}`)) {
      throw new DatabaseError(
        "bad_query",
        "A hook runs before or after select, insert, update or delete",
      );
    }
    if (this.#actor !== undefined) {
      throw new DatabaseError(
        "bad_query",
        "A hook runs for all tenants: add it to the database, not to a handle from actAs()",
      );
    }
    const key = hookKey(moment, operation, infoOf(table));
    if (checkOptions("hook()", options, { oldRows: "boolean" }, BAD_QUERY).oldRows) {
      if (operation !== "update") {
        throw new DatabaseError("bad_query", "Only an update hook can ask for oldRows");
      }
      OLD_ROW_HOOKS.add(run as Hook);
    }
    this.#hooks.set(key, [...this.#hooks.get(key) ?? [], run as Hook]);
    return () => {
      const rest = (this.#hooks.get(key) ?? []).filter((other) => other !== run);
      if (rest.length > 0) this.#hooks.set(key, rest);
      else this.#hooks.delete(key);
    };
  }

  /**
   * Starts a select of whole rows.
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
   * assertEquals(await db.select({ name: users.name }).from(users).first(), { name: "Ada" });
   * ```
   */
  select(): Select<undefined, Scope, false>;
  /** Starts a select of fields. */
  select<const F extends SelectionFields>(fields: F): Select<F, Scope, false>;
  select(fields?: SelectionFields): Select<SelectionFields | undefined, Scope, false> {
    return new Select(this, { fields });
  }

  /**
   * Starts a statement with common table expressions (`WITH`). On PostgreSQL, they may be writes.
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
   * assertEquals(await db.with(first).select().from(first).find(), [{ id: 1, name: "Ada" }]);
   * ```
   */
  with(...queries: TableBase[]): Pick<Session, "select" | "insert" | "update" | "delete"> {
    const { executor, tables, common } = defineCommonTables(this, queries);
    const select = (fields?: SelectionFields) => new Select(executor, { fields, with: tables });
    return {
      select: select as Session["select"],
      insert: (table) => new Insert(executor, infoOf(table), { ...NO_INSERT, common: common() }),
      update: (table) => new Update(executor, infoOf(table), { ...NO_CHANGE, common: common() }),
      delete: (table) => new Delete(executor, infoOf(table), { ...NO_CHANGE, common: common() }),
    };
  }

  /**
   * Starts an insert.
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
  insert<T extends TableBase>(table: T): Insert<T, never> {
    return new Insert(this, infoOf(table));
  }

  /**
   * Starts an update.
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
   * const result = await db.update(users).set({ name: "Grace" }).where(eq(users.id, 1)).run();
   * assertEquals(result, 1);
   * ```
   */
  update<T extends TableBase>(table: T): Update<T, never> {
    refuseExtra("update", arguments, 1);
    return new Update(this, infoOf(table));
  }

  /**
   * Starts a delete.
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
   * assertEquals(await db.delete(users).where(eq(users.id, 1)).run(), 1);
   * ```
   */
  delete<T extends TableBase>(table: T): Delete<T, never> {
    refuseExtra("delete", arguments, 1);
    return new Delete(this, infoOf(table));
  }

  /**
   * Runs raw SQL, and returns its rows by the columns' names. The values are the database's own: on
   * SQLite, a boolean is a number, and dates and JSON are text. {@linkcode queryAs} converts them.
   *
   * @example
   * ```ts
   * import { integer, open, sql, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const result = await db.query<{ id: number }>(sql`SELECT id FROM users WHERE name = ${"Ada"}`);
   * assertEquals(result, [{ id: 1 }]);
   * ```
   */
  query<Row = Record<string, unknown>>(
    statement: Sql,
    options?: DeadlineOptions,
  ): Promise<Row[]> {
    const read = async () =>
      rowsByName(await this.#runByHand(statement, true, options), this.dialect) as Row[];
    return this.watch(read());
  }

  /**
   * Runs raw SQL that returns every column of a table, in any order, and converts the rows as a
   * select does. Other columns are left out, and no hooks run.
   *
   * @throws {DatabaseError} With code `bad_query` if the rows lack a column, or have it twice.
   *
   * @example
   * ```ts
   * import { open, sql, table, timestamp } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const events = table("events", { at: timestamp() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(events);
   * await db.insert(events).values({ at: new Date(0) }).run();
   *
   * assertEquals(await db.queryAs(events, sql`SELECT * FROM events`), [{ at: new Date(0) }]);
   * ```
   */
  queryAs<T extends TableBase>(
    table: T,
    statement: Sql,
    options?: DeadlineOptions,
  ): Promise<InferSelect<T>[]> {
    return this.watch(this.#queryAs(table, statement, options));
  }

  async #queryAs<T extends TableBase>(
    table: T,
    statement: Sql,
    options: DeadlineOptions | undefined,
  ): Promise<InferSelect<T>[]> {
    const info = infoOf(table);
    const { wide, mapper } = layOutTable(info);
    const { columns, rows } = await this.#runByHand(statement, wide, options);
    if (rows.length === 0) return [];

    const places = Array.from(info.columns.values(), ({ name }) => {
      const place = columns.indexOf(name);
      if (place >= 0 && place === columns.lastIndexOf(name)) return place;
      throw new DatabaseError(
        "bad_query",
        `Cannot read rows of ${info.name}: they must have the column ${name} once; ` +
          `select ${info.name}.*, or use query()`,
      );
    });
    const ordered = rows.map((row) => places.map((place) => row[place]!));
    return mapper(this.dialect)(ordered) as InferSelect<T>[];
  }

  /**
   * Like {@linkcode query}, but reads the rows in batches. Ending the loop early frees what the
   * statement holds.
   *
   * @example
   * ```ts
   * import { integer, open, sql, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * let sum = 0;
   * for await (const { id } of db.queryStream<{ id: number }>(sql`SELECT id FROM users`)) sum += id;
   * assertEquals(sum, 3);
   * ```
   */
  async *queryStream<Row = Record<string, unknown>>(
    statement: Sql,
    options: StreamOptions = {},
  ): AsyncIterableIterator<Row> {
    let columns: readonly string[] | undefined;
    const batches = this.stream(this.#compileByHand(statement), true, {
      ...withBatchRows(options),
      onColumns: (names) => columns = names,
    });
    for await (const rows of batches) {
      if (columns === undefined) {
        throw new DatabaseError("bad_query", "The driver does not name the columns of a stream");
      }
      yield* rowsByName({ columns, rows, changes: 0 }, this.dialect) as Row[];
    }
  }

  /**
   * Runs raw SQL, and returns `columns`, `rows` as arrays, and the number of `changes`.
   *
   * @example
   * ```ts
   * import { integer, open, sql, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * assertEquals((await db.run(sql`DELETE FROM users WHERE id = ${1}`)).changes, 1);
   * ```
   */
  run(statement: Sql, options?: DeadlineOptions): Promise<DriverResult> {
    const run = async () => await this.#runByHand(statement, true, options);
    return this.watch(run());
  }

  #runByHand(
    statement: Sql,
    wide: boolean,
    options: DeadlineOptions | undefined,
  ): DriverResult | Promise<DriverResult> {
    const query = this.#compileByHand(statement);
    return this.execute(query, wide, false, checkDeadline("a query", options));
  }

  #compileByHand(statement: Sql): CompiledQuery {
    if (!(statement instanceof Sql)) {
      throw new DatabaseError(
        "bad_query",
        "A statement is made by sql`…`, or by raw() from trusted text",
      );
    }
    refuseOtherHandles(this, statement.chunks);
    const query = statement.compile(this.dialect);
    if (!/^\s*SELECT\b/i.test(query.text)) this.forgetValues();
    GUARDS.get(this)?.noteSql(query.text);
    return query;
  }

  /**
   * Creates tables atomically. They may reference each other.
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
   * assertEquals(await db.hasTable(users), true);
   * ```
   */
  async createTables(...tables: TableBase[]): Promise<void> {
    const { dialect } = this;
    const statements = [...dialect.createTables(tables), ...dialect.guardViews?.(tables) ?? []];
    await this.transaction(async (inner) => {
      for (const text of statements) await inner.execute({ text, parameters: [] }, false);
    });
  }

  /**
   * Removes a table or a view.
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
   * await db.dropTable(users, { ifExists: true });
   * assertEquals(await db.hasTable(users), false);
   * ```
   */
  async dropTable(table: TableBase, options: {
    /** Does nothing if the table does not exist. @default {false} */
    ifExists?: boolean;
  } = {}): Promise<void> {
    const info = infoOf(table);
    const { ifExists } = checkOptions("dropTable()", options, { ifExists: "boolean" }, BAD_QUERY);
    const drop = `DROP ${info.view ? "VIEW" : "TABLE"} ${ifExists ? "IF EXISTS " : ""}`;
    await this.run(new Sql([drop, ...nameOf(info).chunks]));
  }

  /**
   * Advances an auto-increment key past the largest stored value, and never moves it back.
   * PostgreSQL needs this after you insert rows with explicit keys. On SQLite it does nothing.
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
   * await db.insert(users).values({ id: 100 }).run();
   * await db.advanceIdentity(users);
   * assertEquals((await db.insert(users).values({}).returning().first())?.id, 101);
   * ```
   */
  async advanceIdentity(table: TableBase): Promise<void> {
    const info = table[TABLE];
    for (const { name, definition } of primaryKeyOf(info)) {
      const text = definition.kind === "integer" || definition.kind === "bigint"
        ? this.dialect.advanceIdentity(info.name, name, info.options.schema)
        : undefined;
      if (text !== undefined) await this.execute({ text, parameters: [] }, true);
    }
  }

  /**
   * Returns whether the table exists.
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
   * assertEquals(await db.hasTable(users), true);
   * ```
   */
  async hasTable(table: TableBase): Promise<boolean> {
    const { name, options: { schema } } = infoOf(table);
    const { hasTable, hasTableInSchema = hasTable } = this.dialect;
    const query = schema === undefined
      ? { text: hasTable, parameters: [name] }
      : { text: hasTableInSchema, parameters: [name, schema] };
    return (await this.execute(query, false)).rows.length > 0;
  }

  /**
   * Checks that the database responds.
   *
   * @example
   * ```ts
   * import { open } from "@groundwork/std/orm";
   *
   * await using db = open("sqlite::memory:");
   * await db.ping(); // rejects if the database is unreachable
   * ```
   */
  async ping(options?: DeadlineOptions): Promise<void> {
    await this.run(sql`SELECT 1`, options);
  }
}

refuseMembers("db", Session.prototype, MISSING_IN_SESSION);

function hookKey(moment: HookMoment, operation: string, { name, options }: TableInfo): string {
  return `${moment} ${operation} ${options.schema ?? ""}.${name}`;
}

/** Adds `session` so that a log or a copy of the event lacks it, until a hook assigns its own. */
function withSession(event: HookEvent, session: Session): HookEvent {
  return Object.defineProperty(event, "session", {
    configurable: true,
    get: () => session,
    set(value: unknown) {
      Object.defineProperty(event, "session", { value, enumerable: true, writable: true });
    },
  });
}
