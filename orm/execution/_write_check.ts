/** The statements that lock the rows of a write and compare them with what was read. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import { Column } from "../column.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { type CompiledQuery, Sql, SqlSource } from "../sql.ts";
import { isSet } from "../statements/assignments.ts";
import { sourceSql } from "../table.ts";
import type { Executor, RowWrite } from "./executor.ts";
import { type CellOf, definitionOf, idOf, type Key, KEY_SEPARATOR, partsOf } from "./_row_keys.ts";
import {
  type Cell,
  cellAt,
  type Entry,
  isSame,
  OUTDATED,
  type Seen,
  type SeenTable,
  setCell,
} from "./_seen_cells.ts";

/** A write of more rows is checked by the keys that were read. */
const MAX_CHECKED_ROWS = 1_000;
/**
 * The classes of SQLSTATE for a denied or missing `xmin`, for one from before a wraparound, and for a
 * value that the session's new settings cannot read.
 */
const CANNOT_TELL = /^(?:42|0A|22)/;
/** How a column is overwritten: with the current time, or with any other value of the program's. */
type Overwrite = "time" | "value";

/** The columns, by name, to which a write gives a value that may depend on an earlier read. */
export function overwrittenBy(
  { info, set, values }: RowWrite,
  startMs: number,
): Map<string, Overwrite> {
  const overwritten = new Map<string, Overwrite>();
  for (const [key, { name, definition }] of info.columns) {
    if (!isSet(set, key) || definition.makeOnUpdate || key === info.options.version?.key) continue;

    let content = set[key];
    if (content instanceof SqlSource) continue;
    if (content instanceof Sql) {
      const [only, more] = content.chunks;
      if (typeof only !== "object" || more !== undefined) continue;
      if (only.type === "placeholder") content = values[only.name];
      else if (only.type === "parameter") content = only.value;
      else continue;
    }

    const timeMs = content instanceof Date
      ? content.getTime()
      : (content as { epochMilliseconds?: number } | null)?.epochMilliseconds;
    const isNow = timeMs !== undefined && timeMs >= startMs && timeMs <= callerClock.now();
    overwritten.set(name, isNow ? "time" : "value");
  }
  return overwritten;
}

/** A cell that was read of a row which a write is about to change. */
interface Found extends Seen {
  readonly id: string;
  readonly values: Cell["values"];
  /** Whether one of the values is not the row's. */
  readonly differs: boolean;
}

/**
 * The check of one write. It compares every column that was read, not only those that are
 * overwritten: after the write, the row counts as the transaction's own, and hides who changed it.
 */
export class Check {
  readonly #write: RowWrite;
  readonly #columns: readonly Seen[];
  /** The columns of each unique index in the database. */
  readonly #indexes: readonly string[][];
  /** The names of the columns to select. */
  readonly #names: readonly string[];
  /** The `FROM` and the `WHERE` that give the write's rows. */
  #target: CompiledQuery;

  constructor(write: RowWrite, target: CompiledQuery, table: SeenTable, indexes: string[][]) {
    this.#write = write;
    this.#target = target;
    this.#columns = [...table.columns.values()].filter(({ cells }) => cells.size > 0);
    this.#indexes = indexes;
    this.#names = [...new Set(this.#columns.flatMap(({ name, key }) => [...partsOf(key), name]))];
  }

  async run(
    executor: Executor,
    overwritten: ReadonlyMap<string, Overwrite>,
    entry: Entry,
  ): Promise<void> {
    if (this.#columns.length === 0) return;
    const rows = await this.#lock(executor);
    const found = this.#find(rows);

    // A transaction without an ID had written nothing before the lock, so every change is another's.
    const hasWritten = rows[0]?.at(-1) !== null;
    // `updatedAt: new Date()` does not depend on the old time, but `usedAt` may depend on a NULL.
    const doubts = found.filter(({ name, values, differs }) =>
      differs && (overwritten.get(name) !== "time" || values.includes(null))
    );
    for (const { cells, id } of await this.#confirm(executor, doubts, hasWritten)) {
      setCell(cells, id, [OUTDATED], entry);
    }

    const isOutdated = ({ cells, id }: Found) => cellAt(cells, id)?.values[0] === OUTDATED;
    const lost = found.find((cell) => isOutdated(cell) && overwritten.has(cell.name));
    if (lost !== undefined) throw lostUpdate(this.#write.info.name, lost.name);

    for (const cell of found) {
      const isReadAgain = this.#write.returning?.some((field) =>
        !(field instanceof Column) || field.name === cell.name
      );
      if (isReadAgain || !isOutdated(cell)) setCell(cell.cells, cell.id, [], entry);
    }
  }

  /** Locks the rows as the write would. The last cell is the transaction's ID before that. */
  async #lock(executor: Executor): Promise<DriverValue[][]> {
    const { dialect } = executor;
    const { info, isSuperset } = this.#write;
    const id = ", (SELECT txid_current_if_assigned())";
    const lock = ` FOR NO KEY UPDATE OF ${dialect.identifier(info.alias)}`;
    const limit = ` LIMIT ${MAX_CHECKED_ROWS + 1}`;
    const rows = await this.#select(executor, this.#target, id, isSuperset ? limit : limit + lock);
    const isAll = rows.length <= MAX_CHECKED_ROWS;
    if (isAll && !isSuperset) return rows;

    // Only rows that were read are locked, in the order of their keys, which avoids most deadlocks.
    const read = isAll
      ? this.#find(rows)
      : this.#columns.flatMap(({ key, cells }) => Array.from(cells.keys(), (id) => ({ key, id })));
    if (read.length === 0) return [];

    const parameters = [...this.#target.parameters];
    const tests = Array.from(Map.groupBy(read, ({ key }) => key), ([{ unique }, all]) => {
      const ids = Array.from(new Set(all.map(({ id }) => id)), (id) => id.split(KEY_SEPARATOR));
      return unique.map((name, at) => {
        const parts = [...new Set(ids.map((id) => id[at]))];
        const number = parameters.push(dialect.encodeList("text", parts));
        // PostgreSQL has no arrays of arrays.
        const isArray = definitionOf(info, name)?.kind.endsWith("[]");
        return `${this.#list(dialect, [name])}${isArray ? "::text" : ""} = ANY($${number})`;
      }).join(" AND ");
    });
    this.#target = { text: `${this.#target.text} AND (${tests.join(" OR ")})`, parameters };
    const order = ` ORDER BY ${this.#list(dialect, read[0]!.key.unique)}`;
    return await this.#select(executor, this.#target, id, order + lock);
  }

  /** The cells that another transaction has changed. None, where the server does not tell. */
  async #confirm(executor: Executor, doubts: Found[], hasWritten: boolean): Promise<Found[]> {
    if (doubts.length === 0) return [];
    try {
      // A role with rights to single columns may not read `xmin`, which must not end the transaction.
      return await executor.atomic(async (inner) => {
        const changed: Found[][] = [];
        for (const [key, cells] of Map.groupBy(doubts, ({ key }) => key)) {
          changed.push(await this.#changed(inner, key, cells, hasWritten));
        }
        return changed.flat();
      });
    } catch (error) {
      if (error instanceof DatabaseError && CANNOT_TELL.test(error.sqlState ?? "")) return [];
      throw error;
    }
  }

  /** Looks for the values that were read in all rows with their key, which the table may repeat. */
  async #changed(
    executor: Executor,
    key: Key,
    doubts: Found[],
    hasWritten: boolean,
  ): Promise<Found[]> {
    const { dialect } = executor;
    // `xmin` is the low 32 bits of the writer's ID, which is within 2^31 of this transaction's.
    const xmin = `${this.#list(dialect, ["xmin"])}::text::bigint`;
    const distance = `((${xmin} - txid_current() + 2147483648) & 4294967295) - 2147483648`;
    const isCommitted = hasWritten
      ? `txid_status(txid_current() + ${distance}) = 'committed'`
      : true;
    const parts = this.#list(dialect, key.unique);
    const text = `${
      this.#from(dialect)
    } WHERE (${parts}) IN (SELECT ${parts} ${this.#target.text})`;
    const rows = await this.#select(executor, { ...this.#target, text }, `, ${isCommitted}`, "");
    const rowsById = Map.groupBy(rows, (row) => idOf(key, this.#cellOf(row)));

    const foreign = doubts.filter(({ id }) =>
      rowsById.get(id)?.every((row) => row.at(-1) === true)
    );
    const printed = await this.#printed(executor, foreign);
    const isEnforced = this.#indexes.some((names) =>
      names.every((name) => key.unique.includes(name))
    );
    return foreign.filter(({ name, id, values }) => {
      const stored = rowsById.get(id)!.map((row) => this.#cellOf(row)(name));
      const isGone = (value: unknown) =>
        !stored.some((cell) => isSame(cell, value) || isSame(cell, printed.get(name)?.get(value)));
      // Of rows with one key, the transaction may have deleted some itself.
      return isEnforced || !hasWritten ? values.some(isGone) : values.every(isGone);
    });
  }

  /** By column and value, how the server prints it now: a function may have set `TimeZone`. */
  async #printed(executor: Executor, cells: Found[]): Promise<Map<string, Map<unknown, unknown>>> {
    const { dialect } = executor;
    const printed = new Map<string, Map<unknown, unknown>>();
    for (const [name, all] of Map.groupBy(cells, ({ name }) => name)) {
      const texts = all.flatMap(({ values }) =>
        values.filter((value) => typeof value === "string" || typeof value === "number")
      );
      const spellings = getOrInsert(printed, name, () => new Map());
      for (let start = 0; start < texts.length; start += MAX_CHECKED_ROWS) {
        const parameters = texts.slice(start, start + MAX_CHECKED_ROWS);
        // Beside the column, a parameter takes its type.
        const list = parameters.map((_, at) =>
          `COALESCE($${at + 1}, ${this.#list(dialect, [name])})`
        );
        const text = `SELECT ${list.join(", ")} ${this.#from(dialect)} LIMIT 1`;
        const { rows: [row] } = await executor.execute({ text, parameters }, true);
        for (const [at, value] of parameters.entries()) spellings.set(value, row?.[at]);
      }
    }
    return printed;
  }

  async #select(
    executor: Executor,
    { text, parameters }: CompiledQuery,
    extra: string,
    tail: string,
  ): Promise<DriverValue[][]> {
    const list = this.#list(executor.dialect, this.#names);
    const query = { text: `SELECT ${list}${extra} ${text}${tail}`, parameters };
    return (await executor.execute(query, true)).rows;
  }

  #from(dialect: Dialect): string {
    return `FROM ${sourceSql(this.#write.info).prepare(dialect).text}`;
  }

  #list(dialect: Dialect, names: readonly string[]): string {
    const alias = dialect.identifier(this.#write.info.alias);
    return names.map((name) => `${alias}.${dialect.identifier(name)}`).join(", ");
  }

  #cellOf(row: DriverValue[]): CellOf {
    return (name) => row[this.#names.indexOf(name)];
  }

  #find(rows: readonly DriverValue[][]): Found[] {
    const found: Found[] = [];
    for (const row of rows) {
      const cellOf = this.#cellOf(row);
      for (const { name, key, cells } of this.#columns) {
        const id = idOf(key, cellOf);
        const values = id === undefined ? undefined : cellAt(cells, id)?.values;
        if (!values?.length) continue;

        const differs = values[0] !== OUTDATED && values.some((old) => !isSame(old, cellOf(name)));
        found.push({ name, key, cells, id: id!, values, differs });
      }
    }
    return found;
  }
}

function lostUpdate(table: string, column: string): DatabaseError {
  return new DatabaseError(
    "serialization",
    `Cannot overwrite ${table}.${column}: another transaction has changed it since this one read ` +
      "it. Read the row with forUpdate(), let the database compute the value, or give the " +
      'transaction retries. To overwrite it anyway, pass isolation: "read committed"',
    { table, column },
  );
}
