import { coerceToColumn } from "../analyzer/coercion.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { executeGuard } from "../analyzer/privileges.ts";
import { rootScope, rowCondition, rowExpr } from "../analyzer/stored.ts";
import { byName } from "../catalog/catalog.ts";
import { storedSqlOf } from "../catalog/dependencies.ts";
import { referencesInto } from "../catalog/inheritance.ts";
import { type Constraint, liveColumns, type Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import { sessionOf } from "../state/running_session.ts";
import type { Task } from "../state/wait.ts";
import { cellsOf, isLazyRow, rowOfCells } from "../storage/lazy_row.ts";
import { heapOf, type TreeHandle, type Tuple } from "../storage/versions.ts";
import { compiledOnce } from "./basis.ts";
import { rowFunction } from "./compiler.ts";
import type { ExecutorContext } from "./context.ts";
import type { Effects } from "./effects.ts";
import { exclusionGuard } from "./exclusion.ts";
import { ForeignKeyGuard } from "./foreign_keys.ts";
import { describeValues, type IndexAccess, indexAccess, violation } from "./indexes.ts";
import { convertRow, isWithinBounds } from "./partitions.ts";
import { TableTriggers } from "./triggers.ts";
import { keyColumn } from "../catalog/index_columns.ts";

const MAX_DESCRIBED_LENGTH = 64;
/** Merging the runs of an index keeps two leaves of each in memory. */
const MAX_INDEX_RUNS = 1_024;

/** Fails if the policies of a statement refuse a new row. */
export type Admission = (row: Row) => Task;

export function alreadyModified(action: "updated" | "deleted"): SqlError {
  return new SqlError(
    "27000",
    `tuple to be ${action} was already modified by an operation triggered by the current command`,
    {
      hint: "A BEFORE trigger changed a row that this statement changes too. Do that in an AFTER " +
        "trigger.",
    },
  );
}

/** A copy of a row, with the values of its generated columns in their order. */
function withGenerated({ columns }: Table, values: Row, computed: Row): Row {
  const cells = cellsOf(values);
  let next = 0;
  const row = columns.map(({ generated }, i) => generated ? computed[next++]! : cells[i] ?? null);
  return cells === values ? row : rowOfCells(row);
}

/** Changes rows of a table, with its indexes, constraints and triggers. */
export class TableWriter {
  readonly triggers: TableTriggers;
  readonly indexes: IndexAccess[];
  /** Fills in the generated columns. */
  readonly generate: (values: Row) => Row;
  readonly #heap: TreeHandle<Tuple>;
  readonly #guardChecks: () => void;
  /** For each generated column, the columns that it reads and its check of EXECUTE. */
  readonly #generatedGuards: { inputs: number[]; guard: () => void }[] = [];
  readonly #hasGenerated: boolean;
  /** The indexes of the columns that are NOT NULL. */
  readonly #required: number[];
  readonly #checks: Constraint[];
  readonly #evaluateChecks: (values: Row) => Row;
  readonly #outgoing: ForeignKeyGuard[];
  readonly #incoming: ForeignKeyGuard[];
  /** The next row shares equal values with it, such as constants and defaults. */
  #lastInserted: Row | undefined;
  #indexedColumns: number[] | undefined;

  /** Errors show rows in the shape of `target`, the table that the statement names. */
  constructor(
    readonly backend: ExecutorContext,
    readonly table: Table,
    readonly target: Table = table,
  ) {
    const { catalog } = backend;
    const scope = rootScope(backend);
    const { slots } = tableEntry(scope, table);
    const constraints = catalog.children(table.oid, "constraint").filter((one) => !one.notEnforced);
    const checks = this.#checks = constraints.filter((one) => one.type === "check").sort(byName);
    this.#evaluateChecks = rowFunction(
      scope,
      slots,
      checks.map(({ expr }) => rowCondition(scope, expr, table, slots)),
    );
    this.#guardChecks = executeGuard(scope);
    const compute = rowFunction(
      scope,
      slots,
      table.columns.filter(({ generated }) => generated).map((column) => {
        const earlier = scope.analysis.executed.length;
        const expr = coerceToColumn(
          scope.with({ stored: column.default }),
          rowExpr(scope, column.default!, table, slots),
          catalog.field(column),
        );
        const inputs = column.default!.uses.flatMap(([, input]) => input ?? []);
        this.#generatedGuards.push({ inputs, guard: executeGuard(scope, earlier) });
        return expr;
      }),
    );
    this.generate = (values) => withGenerated(table, values, compute(values));
    this.#hasGenerated = table.columns.some(({ generated }) => generated);
    this.#required = table.columns.flatMap(({ notNull }, i) => notNull ? i : []);
    this.#heap = heapOf(table.oid);
    this.triggers = new TableTriggers(backend, table);
    this.indexes = catalog.children(table.oid, "index")
      .filter(({ unbuilt, unique, exclusion }) => !unbuilt || unique || exclusion)
      .map((index) => indexAccess(backend, index));
    this.#outgoing = constraints.filter((one) => one.type === "foreign").map((key) =>
      new ForeignKeyGuard(backend, key, tableWriter)
    );
    this.#incoming = referencesInto(catalog, table).filter((key) => !key.notEnforced).map((key) =>
      new ForeignKeyGuard(backend, key, tableWriter)
    );
  }

  /** Runs BEFORE triggers and checks. Returns the row to insert, unless a trigger skips it. */
  *prepareInsert(values: Row, admit?: Admission): Task<Row | undefined> {
    const given = this.triggers.hasBefore("insert")
      ? yield* this.triggers.beforeRow("insert", undefined, values)
      : values;
    if (!given) return undefined;

    for (const { guard } of this.#generatedGuards) guard();
    for (const index of this.indexes) index.guardExecute();
    const row = this.generate(given);
    if (admit) yield* admit(row);
    this.#checkConstraints(row);
    return row;
  }

  /** The writer that will store a prepared row, and the row in the shape of its table. */
  destination(prepared: Row): [TableWriter, Row] {
    return [this, prepared];
  }

  changesKey(old: Row, values: Row): boolean {
    return this.indexes.some((one) =>
      (one.index.unique || one.constraint?.period) &&
      !one.sameKey(one.keyOf(old), one.keyOf(values))
    );
  }

  checkBounds(values: Row): void {
    if (isWithinBounds(this.backend, this.table, values)) return;
    this.#reject(
      values,
      "23514",
      `new row for relation "${this.table.name}" violates partition constraint`,
      {},
    );
  }

  /** A row that comes from another partition keeps its `rowId`. */
  *insert(effects: Effects, prepared: Row, rowId?: number): Task<Tuple> {
    const tuple = (yield* this.#replace(effects, undefined, prepared, false, rowId))!;
    this.triggers.afterRow(effects, "insert", { row: prepared, stored: tuple });
    return tuple;
  }

  /** Whether an insertion never has to wait, as in the bare tables that a dump's rows go to. */
  get canAppend(): boolean {
    return this.indexes.length === 0 && this.#outgoing.length === 0 &&
      !this.triggers.hasBefore("insert");
  }

  /**
   * Does the work of `prepareInsert()` and `insert()` without their generators, if `canAppend`.
   * `values` must have every column, and may become the stored row.
   */
  append(effects: Effects, values: Row): void {
    for (const { guard } of this.#generatedGuards) guard();
    const row = this.#hasGenerated ? this.generate(values) : values;
    this.#checkConstraints(row);
    const stored = this.#store(effects, undefined, row);
    this.triggers.afterRow(effects, "insert", { row, stored });
  }

  #assigned(old: Tuple, columns: readonly number[], assigned: Row): Row {
    const cells = cellsOf(old.values)
      .map((cell, i) => this.table.columns[i]!.generated ? null : cell);
    columns.forEach((column, i) => cells[column] = assigned[i]!);
    return isLazyRow(old.values) ? rowOfCells(cells) : cells;
  }

  /** Checks an update that is not made, unless a trigger or a move would come before the checks. */
  *checkUpdate(old: Tuple, columns: readonly number[], assigned: Row, admit?: Admission): Task {
    const row = this.#assigned(old, columns, assigned);
    if (this.triggers.hasBefore("update") || !isWithinBounds(this.backend, this.table, row)) return;

    const values = this.generate(row);
    if (admit) yield* admit(values);
    this.#checkConstraints(values);
  }

  /** Replaces a row that is locked and current. Returns the new version, unless a trigger skips it. */
  *update(
    effects: Effects,
    old: Tuple,
    columns: readonly number[],
    assigned: Row,
    move?: (row: Row) => Task<Tuple | undefined>,
    admit?: Admission,
  ): Task<Tuple | undefined> {
    const { transaction } = this.backend;
    const proposed = this.#assigned(old, columns, assigned);
    const row = this.triggers.hasBefore("update")
      ? yield* this.triggers.beforeRow("update", old, proposed, columns)
      : proposed;
    if (!row) return undefined;
    if (move && !isWithinBounds(this.backend, this.table, row)) return yield* move(row);

    // PostgreSQL computes only the columns whose inputs are assigned, or may be by a trigger.
    for (const { inputs, guard } of this.#generatedGuards) {
      if (this.triggers.hasBefore("update") || inputs.some((i) => columns.includes(i))) guard();
    }
    const values = this.generate(row);
    if (admit) yield* admit(values);
    this.#checkConstraints(values);
    if (!this.#keepsKeys(old, values)) {
      for (const index of this.indexes) index.guardExecute();
      if (this.changesKey(old.values, values)) {
        yield* transaction.lockRow(this.table, old, "update");
      }
    }
    const tuple = yield* this.#replace(effects, old, values);
    this.triggers.afterRow(effects, "update", { old, row: values, stored: tuple }, columns);
    return tuple;
  }

  /** Removes a row that is locked and current, unless a trigger skips it. After a move, call `rowMoved`. */
  *delete(effects: Effects, old: Tuple, isMove = false): Task<Tuple | undefined> {
    const { triggers } = this;
    if (
      triggers.hasBefore("delete") && !(yield* triggers.beforeRow("delete", old, undefined))
    ) {
      return undefined;
    }
    yield* this.#replace(effects, old, undefined, isMove);
    this.triggers.afterRow(effects, "delete", { old });
    return old;
  }

  /** To a foreign key on a table above, a row that has moved is updated. To one on this partition, it is gone. */
  rowMoved(effects: Effects, old: Row, values: Row | undefined): void {
    if (this.backend.isReplica || this.table.skipsForeignKeys) return;
    for (const guard of this.#incoming) {
      if (guard.key.target === this.table.oid) {
        guard.parentChanged(effects, this.table, old, undefined);
      } else {
        const root = this.backend.catalog.get(guard.key.target);
        const [before, after] = [old, values].map((row) =>
          row && convertRow(this.backend, row, this.table, root)
        );
        guard.parentChanged(effects, root, before!, after);
      }
    }
  }

  /** Checks a stored row against the table's changed definition. */
  revalidate(values: Row): void {
    const { backend, table } = this;
    const cells = cellsOf(values);
    const column = table.columns.find(({ notNull, notNullTraits }, i) =>
      notNull && !notNullTraits?.notValid && cells[i] === null
    )?.name;
    if (column) {
      throw violation(
        backend,
        table,
        "23502",
        `column "${column}" of relation "${table.name}" contains null values`,
        { column },
      );
    }
    const results = this.#evaluateChecks(values);
    const constraint = this.#checks.find(({ valid }, i) => valid && results[i] === false)?.name;
    if (constraint) {
      throw violation(
        backend,
        table,
        "23514",
        `check constraint "${constraint}" of relation "${table.name}" is violated by some row`,
        { constraint },
      );
    }
  }

  #nullColumn(values: Row): string | undefined {
    const cells = cellsOf(values);
    for (const i of this.#required) {
      if (cells[i] === null) return this.table.columns[i]!.name;
    }
  }

  #checkConstraints(values: Row): void {
    this.#guardChecks();
    const { name } = this.table;
    const column = this.#nullColumn(values);
    if (column) {
      this.#reject(
        values,
        "23502",
        `null value in column "${column}" of relation "${name}" violates not-null constraint`,
        { column },
      );
    }
    const failed = this.#checks.length > 0 ? this.#evaluateChecks(values).indexOf(false) : -1;
    if (failed < 0) return this.checkBounds(values);
    const constraint = this.#checks[failed]!.name;
    this.#reject(
      values,
      "23514",
      `new row for relation "${name}" violates check constraint "${constraint}"`,
      { constraint },
    );
  }

  #reject(values: Row, code: string, message: string, fields: SqlErrorFields): never {
    const { backend, table } = this;
    const shown = convertRow(backend, values, table, this.target);
    const texts = describeValues(
      backend,
      backend.catalog.rowType(this.target).fields!,
      liveColumns(this.target).map((i) => shown[i]!),
    )
      .map((text, i) =>
        this.target.columns[liveColumns(this.target)[i]!]!.virtual ? "virtual" : text
      )
      .map((text) =>
        text.length > MAX_DESCRIBED_LENGTH ? `${text.slice(0, MAX_DESCRIBED_LENGTH)}...` : text
      );
    throw violation(backend, table, code, message, {
      ...fields,
      detail: `Failing row contains (${texts.join(", ")}).`,
    });
  }

  *#replace(
    effects: Effects,
    old: Tuple | undefined,
    values: Row | undefined,
    isMove = false,
    rowId = old?.rowId,
  ): Task<Tuple | undefined> {
    const { transaction } = this.backend;
    const checksKeys = this.#incoming.length + this.#outgoing.length > 0 && !isMove &&
      !this.backend.isReplica && !this.table.skipsForeignKeys;
    const tuple = this.#store(effects, old, values, rowId);

    for (const index of this.indexes) yield* this.#reindex(effects, index, old, tuple);
    if (transaction.writes.runCount >= MAX_INDEX_RUNS) yield* transaction.updateIndexes();
    if (old && checksKeys) {
      for (const guard of this.#incoming) {
        guard.parentChanged(effects, this.table, old.values, values);
      }
    }
    if (tuple && checksKeys) {
      for (const guard of this.#outgoing) guard.childChanged(effects, old, tuple);
    }
    return tuple;
  }

  /** Changes the heap, and tells the change feed and the statistics. */
  #store(
    effects: Effects,
    old: Tuple | undefined,
    values: Row | undefined,
    rowId?: number,
  ): Tuple | undefined {
    const backend = sessionOf(this.backend);
    const { transaction, database } = backend;
    if (old && !transaction.isLatest(this.table, old)) {
      throw alreadyModified(values ? "updated" : "deleted");
    }
    if (!values) backend.memory.checkHeadroom(0);
    if (old) transaction.writes.remove(this.#heap, old);
    const like = old?.values ?? (effects.isDetached ? values : this.#lastInserted);
    const keepsKeys = old && values && this.#keepsKeys(old, values);
    const root = old && values && (keepsKeys ? (old.stored ?? old).root : "here");
    const tuple = values && transaction.addTuple(this.#heap, values, like, rowId, undefined, root);
    // Other databases share this writer, and must not get the pages of this one's values.
    if (!old) this.#lastInserted = isLazyRow(values!) ? undefined : values;
    if (database.feed.isRecording) backend.recordRow(this.table, old?.values, tuple?.values);

    const counts = transaction.countsOf(this.table.oid);
    if (!old) counts.inserted++;
    else if (!values) counts.deleted++;
    else counts.updated++;
    if (keepsKeys) counts.hotUpdated++;
    return tuple;
  }

  #keepsKeys(old: Tuple, values: Row): boolean {
    this.#indexedColumns ??= this.indexes.flatMap(({ index }) => [
      ...index.keys.flatMap((key) => keyColumn(key) ?? []),
      ...storedSqlOf(index).flatMap(({ uses }) => uses.flatMap(([, column]) => column ?? [])),
    ]);
    const before = cellsOf(old.values), after = cellsOf(values);
    return this.#indexedColumns.every((i) => before[i] === after[i]);
  }

  *#reindex(
    effects: Effects,
    index: IndexAccess,
    old: Tuple | undefined,
    tuple: Tuple | undefined,
  ): Task {
    const oldKey = old && index.storedKeyOf(old);
    const key = tuple && index.keyOf(tuple.values);
    if (key && !index.sameKey(oldKey, key)) index.checkSize(key);
    const guard = exclusionGuard(index);
    guard?.announce();
    if (guard && key) {
      if (index.constraint?.deferrable) {
        effects.after(() => guard.check(key, tuple), index.constraint);
      } else yield* guard.check(key, tuple);
    }
    if (old) index.remove(oldKey, old);
    if (tuple) index.add(key, tuple);
    if (!index.index.unique || index.sameKey(oldKey, key)) return;
    if (oldKey && index.mustBeUnique(oldKey)) yield* index.lockKey(oldKey);
    if (!key || !index.mustBeUnique(key)) return;
    if (index.constraint?.deferrable) effects.after(() => index.checkUnique(key), index.constraint);
    else yield* index.checkUnique(key);
  }
}

export function tableWriter(backend: ExecutorContext, table: Table): TableWriter {
  return compiledOnce(backend, table, (shared) => new TableWriter(shared, table));
}
