import { refuseMembers } from "../_internal/refuse_members.ts";
import { callerClock } from "../_internal/time.ts";
import { warnOnce } from "../_internal/warn_once.ts";
import { filledIn, type NamedValues, snapshot, snapshotCondition } from "./statements/arguments.ts";
import {
  addOnUpdate,
  assignments,
  computed,
  findEdit,
  nextVersion,
  readsColumn,
  savedVersion,
} from "./statements/assignments.ts";
import {
  afterCommonTables,
  cannotCombine,
  type CommonTables,
  nameWrite,
  refuseUnguarded,
} from "./select/common_tables.ts";
import { conditionOf, holdsByNothing } from "./expressions/condition_checks.ts";
import type { DeadlineOptions } from "./base/deadline.ts";
import { bounded, event, type Executor, GUARDS, type HookEvent } from "./execution/executor.ts";
import { CheckedTemplate } from "./statements/foreign_values.ts";
import { needsOldRows, selectOldRows } from "./statements/old_rows.ts";
import {
  layOut,
  layOutTable,
  listOf,
  type Selection,
  type SelectionFields,
} from "./statements/mapper.ts";
import { MISSING_IN_CHANGE } from "./base/missing_members.ts";
import { type Outcome, requireRow } from "./statements/outcome.ts";
import { startShape } from "./statements/statement_shapes.ts";
import { withProperties } from "./statements/violated_rules.ts";
import type { Column } from "./column.ts";
import type { DriverValue } from "./dialect.ts";
import type { DriverResult } from "./driver.ts";
import { DatabaseError } from "./errors.ts";
import { and, eq, lt, lte } from "./expressions.ts";
import type { Subquery } from "./select/row_types.ts";
import { type CompiledQuery, join, type Sql, sql } from "./sql.ts";
import { infoOf, sourceSql, type TableBase, type TableInfo } from "./table.ts";

export type { Outcome };

const warnOfDroppedRows = /* @__PURE__ */ warnOnce("GROUNDWORK_DROPPED_ROWS");

/**
 * The parts of a prepared change.
 *
 * @internal
 */
export interface Preparation {
  /** The statements. */
  readonly templates: readonly CheckedTemplate[];
  /** The fields to return. */
  readonly selection: Selection | undefined;
  /** Returns a rejection if it is an error that no row was changed. */
  readonly refuseUnchanged?: (
    executor: Executor,
    values: NamedValues,
  ) => Promise<never> | undefined;
  /** Runs the change anew if its statements depend on the values, as they do under a hook. */
  readonly runAnew: (
    values: NamedValues,
    options: DeadlineOptions | undefined,
  ) => Promise<ChangeResult> | undefined;
}

/** Whether a table has a hook for an operation. */
export function hasHooks(
  executor: Executor,
  operation: "insert" | "update" | "delete",
  info: TableInfo,
): boolean {
  const hooks = executor.hooks("before", operation, info) ??
    executor.hooks("after", operation, info);
  return hooks !== undefined;
}

/** Returns the promise of a write, which a transaction waits for even if the caller does not. */
function watched<T>(executor: Executor | undefined, call: Promise<T>): Promise<T> {
  return executor?.watch?.(call) ?? call;
}

/** Binds statements at once, and adapts them to the stored values. */
export function bindTemplates(
  templates: readonly CheckedTemplate[],
  values: NamedValues,
): CompiledQuery[] | Promise<CompiledQuery[]> {
  const bound = templates.map(({ plain }) => plain.bind(values));
  const adapted = templates.map((template, at) => template.adapt(bound[at]!));
  return adapted.some((query) => query instanceof Promise)
    ? Promise.all(adapted)
    : adapted as CompiledQuery[];
}

/**
 * An insert, an update or a delete that was compiled once and runs often. While its table has a
 * hook, it is compiled for each run, and the hook gets the values of the placeholders.
 *
 * @see {@linkcode placeholder} for an example.
 *
 * @category Queries
 */
export class PreparedChange<Row> {
  readonly #executor: Executor;
  readonly #preparation: Preparation;

  /** Programs call `prepare()` on an insert, an update or a delete. */
  constructor(executor: Executor, preparation: Preparation) {
    this.#executor = executor;
    this.#preparation = preparation;
  }

  /** A transaction need not watch a change that has succeeded at once, as most do on SQLite. */
  #run<T>(
    values: NamedValues,
    options: DeadlineOptions | undefined,
    pick: (result: ChangeResult) => T,
  ): Promise<T> {
    try {
      this.#executor.checkEarly?.();
      const result = this.#preparation.runAnew(values, options) ??
        this.#runCompiled(values, options);
      if ("then" in result) return watched(this.#executor, result.then(pick));
      return Promise.resolve(pick(result));
    } catch (error) {
      return watched(this.#executor, Promise.reject(error));
    }
  }

  #runCompiled(
    values: NamedValues,
    options: DeadlineOptions | undefined,
  ): ChangeResult | Promise<ChangeResult> {
    const { templates, selection, refuseUnchanged } = this.#preparation;
    const executor = bounded(this.#executor, options);
    const wide = selection?.wide ?? false;
    const finish = ({ changes, rows }: Pick<DriverResult, "rows" | "changes">) => {
      const refusal = changes === 0 ? refuseUnchanged?.(executor, values) : undefined;
      return refusal ?? { changes, rows: selection?.mapper(executor.dialect)(rows) ?? [] };
    };

    const bound = bindTemplates(templates, values);
    if (bound instanceof Promise) {
      return bound.then((all) => runAll(executor, all, wide)).then(finish);
    }
    const running = bound.length === 1
      ? executor.execute(bound[0]!, wide)
      : runAll(executor, bound, wide);
    return "then" in running ? running.then(finish) : finish(running);
  }

  /**
   * Runs it with the values of the named placeholders; returns how many rows were changed.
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
   * const remove = db.delete(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await remove.run({ id: 1 }), 1);
   * ```
   */
  run(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<number> {
    return this.#run(values, options, ({ changes }) => changes);
  }

  /** Runs it; returns the rows that `returning()` asked for. */
  find(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row[]> {
    return this.#run(values, options, ({ rows }) => rows as Row[]);
  }
}

/** Runs statements that happen all or not at all. */
export async function runAll(
  executor: Executor,
  statements: readonly CompiledQuery[],
  wide: boolean,
  send = (to: Executor, statement: CompiledQuery): DriverResult | Promise<DriverResult> =>
    to.execute(statement, wide),
): Promise<Pick<DriverResult, "rows" | "changes">> {
  if (statements.length === 1) return await send(executor, statements[0]!);
  return await executor.atomic(async (inner) => {
    const rows: DriverValue[][] = [];
    let changes = 0;
    for (const statement of statements) {
      const result = await send(inner, statement);
      for (const row of result.rows) rows.push(row);
      changes += result.changes;
    }
    return { rows, changes };
  });
}

/**
 * The result of a change.
 *
 * @internal
 */
export interface ChangeResult {
  /** How many rows it changed. */
  readonly changes: number;
  /** The rows that `returning()` asked for. */
  readonly rows: unknown[];
}

/**
 * The base class of inserts, updates and deletes. Each runs when it is awaited, once however often
 * that happens, and at each call of `run()`, `find()`, `first()` and `firstOrThrow()`.
 *
 * @example
 * ```ts
 * import { eq, integer, memory, table, text } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { id: integer().primaryKey(), name: text() });
 * await using db = memory();
 * await db.createTables(users);
 *
 * assertEquals(await db.insert(users).values({ name: "Ada" }).returning().find(), [{
 *   id: 1,
 *   name: "Ada",
 * }]);
 * assertEquals(await db.update(users).set({ name: "Grace" }).where(eq(users.id, 1)).run(), 1);
 * assertEquals(await db.delete(users).all().run(), 1);
 * ```
 *
 * @category Queries
 */
export abstract class Change<Row> implements PromiseLike<Outcome<Row>> {
  readonly #table: string | undefined;
  readonly #executor: Executor | undefined;
  #outcome: Promise<Outcome<Row>> | undefined;

  /** Programs call `db.insert()`, `db.update()` and `db.delete()`. */
  constructor(table?: string, executor?: Executor) {
    this.#table = table;
    this.#executor = executor;
  }

  /** Runs it. */
  protected abstract execute(options?: DeadlineOptions): Promise<ChangeResult>;
  /** Whether `returning()` was called. */
  protected abstract returnsRows(): boolean;

  /** Runs it; returns how many rows were inserted, updated or deleted. */
  run(options?: DeadlineOptions): Promise<number> {
    return watched(this.#executor, this.#count(options));
  }

  #start(options?: DeadlineOptions): Promise<ChangeResult> {
    // The caller's transaction may end while a hook runs.
    this.#executor?.checkEarly?.();
    return this.execute(options);
  }

  async #count(options: DeadlineOptions | undefined): Promise<number> {
    if (this.returnsRows()) {
      warnOfDroppedRows(
        "run() returns a count, even after returning(): write find() or first() to get the rows",
      );
    }
    return (await this.#start(options)).changes;
  }

  /** Runs it; returns the rows that `returning()` asked for. */
  find(options?: DeadlineOptions): Promise<Row[]> {
    const read = async () => (await this.#start(options)).rows as Row[];
    return watched(this.#executor, read());
  }

  /**
   * Runs it; returns the first of the rows that `returning()` asked for.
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
   * const change = db.update(users).set({ name: "Grace" }).where(eq(users.id, 1));
   * assertEquals(await change.returning().first(), { id: 1, name: "Grace" });
   * ```
   */
  first(options?: DeadlineOptions): Promise<Row | undefined> {
    const read = async () => (await this.#start(options)).rows[0] as Row | undefined;
    return watched(this.#executor, read());
  }

  /**
   * Runs it; returns the first of the rows that `returning()` asked for, which must exist.
   *
   * @throws {DatabaseError} With code `not_found` if there is no row. Without `returning()`, the
   * code is `bad_query`, and nothing is changed.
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
   * const change = db.delete(users).where(eq(users.id, 1));
   * assertEquals(await change.returning().firstOrThrow(), { id: 1 });
   * ```
   */
  firstOrThrow(options?: DeadlineOptions): Promise<Row> {
    return watched(this.#executor, this.#firstOrThrow(options));
  }

  async #firstOrThrow(options: DeadlineOptions | undefined): Promise<Row> {
    if (!this.returnsRows()) {
      throw new DatabaseError("bad_query", "firstOrThrow() needs a row: call returning() first");
    }
    return requireRow(await this.first(options), this.#table);
  }

  /**
   * Runs it, unless an `await` has done so before: gives what `run()` gives, or after `returning()`
   * what `find()` gives.
   */
  then<A = Outcome<Row>, B = never>(
    onFulfilled?: ((outcome: Outcome<Row>) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const run = async () => {
      const { changes, rows } = await this.#start();
      return (this.returnsRows() ? rows : changes) as Outcome<Row>;
    };
    return (this.#outcome ??= watched(this.#executor, run())).then(onFulfilled, onRejected);
  }

  /** Runs it like `then()`, and handles a failure. */
  catch<B = never>(
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<Outcome<Row> | B> {
    return this.then(undefined, onRejected);
  }

  /** Runs it like `then()`, and calls a function when it has settled. */
  finally(onFinally?: (() => void) | null): Promise<Outcome<Row>> {
    return this.then().finally(onFinally);
  }
}

refuseMembers("change", Change.prototype, MISSING_IN_CHANGE);

/**
 * The clauses of an update or a delete.
 *
 * @internal
 */
export interface ChangeState {
  /** The new values. */
  readonly set: Readonly<Record<string, unknown>>;
  /** Which rows. */
  readonly where: Sql | undefined;
  /** Whether every row was meant. */
  readonly all: boolean;
  /** The version that a row must have. */
  readonly version: number | undefined;
  /** Whether rows are deleted permanently. */
  readonly hard: boolean;
  /** Whether soft-deleted rows are included. */
  readonly withDeleted?: boolean;
  /** The fields to return. */
  readonly fields: SelectionFields | undefined;
  /** Other tables that the conditions and the new values read. */
  readonly sources: readonly TableInfo[];
  /** The queries of `with()`. */
  readonly common?: CommonTables | undefined;
}

/** An update or a delete without any clause. */
export const NO_CHANGE: ChangeState = {
  set: {},
  where: undefined,
  all: false,
  version: undefined,
  hard: false,
  fields: undefined,
  sources: [],
};

/**
 * The base class of updates and deletes, which selects the rows to change. Immutable.
 *
 * @see {@linkcode Change} for an example.
 *
 * @category Queries
 */
export abstract class RowChange<Row> extends Change<Row> {
  readonly #executor: Executor;
  readonly #info: TableInfo;
  readonly #state: ChangeState;
  readonly #operation: "update" | "delete";

  /** Programs call `db.update()` and `db.delete()`. */
  constructor(
    executor: Executor,
    info: TableInfo,
    operation: "update" | "delete",
    state: ChangeState = NO_CHANGE,
  ) {
    super(info.name, executor);
    this.#executor = executor;
    this.#info = info;
    this.#operation = operation;
    this.#state = state;
  }

  /** The table. */
  protected get info(): TableInfo {
    return this.#info;
  }

  /** The clauses so far. */
  protected get state(): ChangeState {
    return this.#state;
  }

  /** Returns a copy with these clauses changed. */
  protected next(change: Partial<ChangeState>, executor: Executor = this.#executor): this {
    const Class = this.constructor as new (
      executor: Executor,
      info: TableInfo,
      state: ChangeState,
    ) => this;
    return new Class(executor, this.#info, Object.assign({ ...this.#state }, change));
  }

  /** Returns a copy that reads another table as well. */
  protected withSource(source: TableBase): this {
    const info = infoOf(source);
    if ([this.#info, ...this.#state.sources].some((other) => other.alias === info.alias)) {
      throw new DatabaseError("bad_query", `${info.alias} is there twice: use alias()`);
    }
    return this.next({ sources: [...this.#state.sources, info] });
  }

  /** Changes only the rows that meet this condition and those given before. */
  where(condition: Sql): this {
    if (condition === undefined) return this;
    const { where } = this.#state;
    const given = conditionOf(condition, "where()");
    return this.next({ where: where === undefined ? given : and(where, given) });
  }

  /** Changes every row. */
  all(): this {
    return this.next({ all: true });
  }

  /** Changes the row only if it still has this version; fails with code `stale` otherwise. */
  ifVersion(version: number): this {
    if (!Number.isSafeInteger(version)) {
      throw new DatabaseError("bad_query", "ifVersion() takes the whole number that the row had");
    }
    return this.next({ version });
  }

  /** Whether `returning()` was called. */
  protected override returnsRows(): boolean {
    return this.#state.fields !== undefined;
  }

  /** Compiles it for repeated use, with named placeholders open. */
  prepare(): PreparedChange<Row> {
    this.#refuseAll();
    const { fields } = this.#state;
    const selection = fields && layOut(fields);
    const template = new CheckedTemplate(this.#executor, this.#toSql(this.#state, selection));
    return new PreparedChange<Row>(this.#executor, {
      templates: [template],
      selection,
      refuseUnchanged: (executor, values) => this.#refuseVersion(executor, this.#state, values),
      runAnew: (values, options) =>
        hasHooks(this.#executor, this.#operation, this.#info) || this.#needsGuard()
          ? this.#change(values, options)
          : undefined,
    });
  }

  /**
   * Names the rows of `returning()`, so that `with()` can run the write as a part of another
   * statement. PostgreSQL only. That statement fails with code `bad_query` if it would skip a hook,
   * a version check or the guard against lost updates.
   *
   * @example
   * ```ts
   * import { open, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const inbox = table("inbox", { subject: text() });
   * await using db = open("engine::memory:");
   * await db.createTables(inbox);
   * await db.insert(inbox).values({ subject: "Tea" }).run();
   *
   * const gone = db.delete(inbox).all().returning().as("gone");
   * assertEquals(await db.with(gone).select().from(gone).find(), [{ subject: "Tea" }]);
   * ```
   */
  as<const N extends string>(name: N): Subquery<N, Row> {
    this.#refuseAll();
    const [info, state] = [this.#info, this.#state];
    if ((state.version ?? savedVersion(info, state.set)) !== undefined) {
      throw cannotCombine(info, "a stale version would go unnoticed");
    }

    const write = { info, operations: [this.#operation], statement: this.#toSql(state, undefined) };
    return nameWrite(this.#executor, name, state.fields, write) as Subquery<N, Row>;
  }

  /** Whether it updates a table that its transaction has read, and so may erase another's update. */
  #needsGuard(): boolean {
    return this.#operation === "update" && GUARDS.get(this.#executor)?.hasRead(this.#info) === true;
  }

  /** Returns a rejection for a change of no rows, if it asked for a version. */
  #refuseVersion(
    executor: Executor,
    state: ChangeState,
    values: NamedValues,
  ): Promise<never> | undefined {
    const version = state.version ?? savedVersion(this.#info, state.set);
    if (version === undefined) return undefined;

    const table = this.#info.name;
    const start = `Cannot ${this.#operation} a row of ${table}: ` +
      (typeof version === "object" ? "the given version" : `version ${version}`);
    return this.#isAhead(executor, state, values).then((isAhead) => {
      if (!isAhead) {
        throw new DatabaseError("stale", `${start} is no longer the current one`, { table });
      }

      // It is not `stale`, since reading the row again and retrying would never succeed.
      throw new DatabaseError(
        "bad_query",
        `${start} is later than the row's. Pass the version that was read: the update adds one`,
        { table },
      );
    });
  }

  /** Whether the version among the values is one that a chosen row has not reached yet. */
  async #isAhead(executor: Executor, state: ChangeState, values: NamedValues): Promise<boolean> {
    if (state.version !== undefined || state.common?.hasWrites) return false;

    const info = this.#info;
    const isBehind = lt(info.options.version!, savedVersion(info, state.set));
    const tables = join([info, ...state.sources].map((table) => sourceSql(table)));
    const query = sql`SELECT 1 FROM ${tables} WHERE ${
      and(...this.#filters(state), isBehind)
    } LIMIT 1`;
    const statement = afterCommonTables(state.common, query);
    const [bound] = await bindTemplates([new CheckedTemplate(executor, statement)], values);
    return (await executor.execute(bound!, false)).rows.length > 0;
  }

  #refuseAll(): void {
    const { where, all } = this.#state;
    if (all) return;
    const [operation, name] = [this.#operation, this.#info.name];
    if (where === undefined) {
      throw new DatabaseError(
        "bad_query",
        `Refused to ${operation} every row of ${name}: give a condition with where(), ` +
          "or call all() for every row",
      );
    }
    if (holdsByNothing(where)) {
      throw new DatabaseError(
        "bad_query",
        `Refused to ${operation} rows of ${name}: the condition is made of nothing, as all of ` +
          "its parts are undefined; call all() for every row",
      );
    }
  }

  /** Runs it. */
  protected override execute(options?: DeadlineOptions): Promise<ChangeResult> {
    return this.#change({}, options);
  }

  /** Reads the old rows, and runs the update with its hooks, in one transaction. */
  #changeWithOldRows(executor: Executor, given: NamedValues): Promise<ChangeResult> {
    const info = this.#info;
    const { set, where, common } = this.#state;
    if (common?.hasWrites) throw cannotCombine(info, "its hook would not get the old rows");

    // The caller may change its objects while the transaction begins.
    const values = snapshot(given);
    const state = {
      ...this.#state,
      set: filledIn(set, values),
      where: where && snapshotCondition(where),
    };
    return executor.atomic(async (inner) => {
      const select = selectOldRows(inner, info, state, and(sql`TRUE`, ...this.#conditions(state)));
      const template = new CheckedTemplate(inner, afterCommonTables(common, select));
      const [query] = await bindTemplates([template], values);
      const { wide, mapper } = layOutTable(info);
      const { rows } = await inner.execute(query!, wide);
      const oldRows = mapper(inner.dialect)(rows) as Record<string, unknown>[];
      for (const [key, content] of Object.entries(set)) {
        const edit = findEdit(content);
        if (edit) state.set[key] = await edit(info, key, oldRows);
      }
      return await this.next(state, inner).#change(values, undefined, { oldRows });
    });
  }

  async #change(
    given: NamedValues,
    options: DeadlineOptions | undefined,
    old?: Pick<HookEvent, "oldRows">,
  ): Promise<ChangeResult> {
    this.#refuseAll();
    const executor = bounded(this.#executor, options);
    const [info, operation] = [this.#info, this.#operation];
    const readsRows = old === undefined && operation === "update" &&
      (needsOldRows(executor, info) || Object.values(this.#state.set).some(findEdit));
    if (readsRows) return await this.#changeWithOldRows(executor, given);

    const { dialect } = executor;
    let { set: values, where } = this.#state;
    const isHooked = hasHooks(executor, operation, info);
    if (isHooked) {
      // The caller may change its objects while a hook runs.
      given = snapshot(given);
      values = filledIn(values, given);
      where &&= snapshotCondition(where);
    }
    for (const hook of executor.hooks("before", operation, info) ?? []) {
      await hook({ ...event(operation, info), values: [values], ...old });
    }

    const { fields } = this.#state;
    const selection = fields && layOut(fields);
    const state = isHooked ? { ...this.#state, set: values, where } : this.#state;
    if (operation === "update" && state.common?.needsClause) refuseUnguarded(executor, info);
    const template = this.#compile(executor, state, selection);
    const adapted = template.adapt(template.plain.bind(given));
    const query = adapted instanceof Promise ? await adapted : adapted;
    let result: DriverResult;
    try {
      const send = (to: Executor) => to.execute(query, selection?.wide ?? false);
      const guarded = this.#needsGuard()
        ? GUARDS.get(executor)!.write({
          info,
          sources: state.sources,
          where: and(...this.#conditions(state)),
          set: state.set,
          values: given,
          returning: selection?.expressions,
        }, send)
        : undefined;
      const running = guarded ?? send(executor);
      result = "then" in running ? await running : running;
    } catch (error) {
      throw operation === "update" ? withProperties(error, info) : error;
    }
    if (result.changes === 0) await this.#refuseVersion(executor, state, given);
    const outcome = {
      changes: result.changes,
      rows: selection ? selection.mapper(dialect)(result.rows) : [],
    };
    for (const hook of executor.hooks("after", operation, info) ?? []) {
      await hook({ ...event(operation, info), values: [values], ...old, ...outcome });
    }
    return outcome;
  }

  /** The conditions that choose the rows, whatever their version. */
  #filters(state: ChangeState): (Sql | undefined)[] {
    const conditions = [state.where];
    if (state.withDeleted) return conditions;

    const { softDelete } = this.#info.options;
    if (softDelete !== undefined && !state.hard) conditions.push(sql`${softDelete} IS NULL`);
    for (const { options: { softDelete: deleted } } of state.sources) {
      if (deleted !== undefined) conditions.push(sql`${deleted} IS NULL`);
    }
    return conditions;
  }

  /** The condition for a version among the values. */
  #versionCheck(state: ChangeState, version: Column): Sql | undefined {
    const saved = savedVersion(this.#info, state.set);
    if (saved === undefined) return undefined;

    // A program that compares the version itself may pass the one that the row is to get. Otherwise
    // a stale `v + 1` could not be told from a current `v`, so no later version may ever pass.
    const isCompared = state.where !== undefined &&
      readsColumn(this.#executor.dialect, state.where, this.#info.alias, version);
    return isCompared ? lte(version, saved) : eq(version, saved);
  }

  /** All conditions of the statement. */
  #conditions(state: ChangeState): (Sql | undefined)[] {
    const info = this.#info;
    const { version } = info.options;
    const conditions = this.#filters(state);
    if (state.version !== undefined) {
      if (version === undefined) {
        throw new DatabaseError("bad_query", `Table ${info.name} has no version column`);
      }
      conditions.push(eq(version, state.version));
    } else if (version !== undefined) {
      conditions.push(this.#versionCheck(state, version));
    }
    return conditions;
  }

  /** The terms of the SET, or `undefined` for a delete that removes rows. */
  #terms(state: ChangeState): Sql | undefined {
    const info = this.#info;
    const { softDelete, version } = info.options;
    const set: Record<string, unknown> = { ...state.set };
    if (this.#operation === "delete") {
      if (softDelete === undefined || state.hard) return undefined;
      set[softDelete.key] = computed(softDelete.definition, () => new Date(callerClock.now()));
    }
    addOnUpdate(info, set);
    if (version !== undefined) set[version.key] = nextVersion(info.alias, version);
    return assignments(info, set);
  }

  /** Compiles it. A change that reads no other table may be kept by its shape. */
  #compile(
    executor: Executor,
    state: ChangeState,
    selection: Selection | undefined,
  ): CheckedTemplate {
    const conditions = this.#conditions(state);
    const terms = this.#terms(state);
    const write = () => this.#toSql(state, selection, conditions, terms);
    const shape = state.sources.length > 0 || state.common ? undefined : startShape(executor);
    if (shape === undefined) return new CheckedTemplate(executor, write());

    shape.tokens.push(this.#operation);
    shape.add(terms);
    shape.add(selection && listOf(selection));
    for (const condition of conditions) shape.add(condition);
    return shape.compile(this.#info, write);
  }

  #toSql(
    state: ChangeState,
    selection: Selection | undefined,
    conditions = this.#conditions(state),
    terms = this.#terms(state),
  ): Sql {
    const info = this.#info;
    const sources = state.sources.map((source) => sourceSql(source));
    const removes = terms === undefined;
    const head = removes
      ? sql`DELETE FROM ${sourceSql(info)}`
      : sql`UPDATE ${sourceSql(info)} SET ${terms}`;
    const given = conditions.some((condition) => condition !== undefined);
    let where = given ? sql` WHERE ${and(...conditions)}` : sql``;
    if (sources.length > 0) {
      // A row goes once, however many others fit it; SQLite's DELETE has no USING.
      where = removes
        ? sql` WHERE EXISTS (SELECT 1 FROM ${join(sources)}${where})`
        : sql` FROM ${join(sources)}${where}`;
    }
    const returning = selection ? sql` RETURNING ${listOf(selection)}` : sql``;
    return afterCommonTables(state.common, sql`${head}${where}${returning}`);
  }
}
