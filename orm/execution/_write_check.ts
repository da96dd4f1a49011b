/** The statements that lock the rows of a write and compare them with what was read. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import { Column } from "../column.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { type CompiledQuery, Sql, SqlSource } from "../sql.ts";
import { isSet } from "../statements/assignments.ts";
import { nameOf, sourceSql } from "../table.ts";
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
/** The local setting that carries a row from an upsert's condition to its `RETURNING`. */
const OLD_ROW = "'groundwork.old_row'";
/** How a column is overwritten: with the current time, or with any other value of the program's. */
type Overwrite = "time" | "value";

/** The value that the program gives a column; `undefined` if the database computes it. */
function plainOf(content: unknown, values: RowWrite["values"]): unknown {
  if (!(content instanceof Sql)) return content instanceof SqlSource ? undefined : content;

  const [only, more] = content.chunks;
  if (typeof only !== "object" || more !== undefined) return undefined;
  if (only.type === "placeholder") return values[only.name];
  return only.type === "parameter" ? only.value : undefined;
}

/** The columns, by name, to which a write gives a value that may depend on an earlier read. */
export function overwrittenBy(
  { info, set, values }: RowWrite,
  startMs: number,
): Map<string, Overwrite> {
  const overwritten = new Map<string, Overwrite>();
  for (const [key, { name, definition }] of info.columns) {
    if (!isSet(set, key) || definition.makeOnUpdate || key === info.options.version?.key) continue;

    const content = plainOf(set[key], values);
    if (content === undefined) continue;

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
  readonly row: DriverValue[];
  /** Whether the write may change the row's key, under which the cell would not be found again. */
  readonly isMoved: boolean;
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

  /** @param untimed The executor without the write's deadline. */
  async run(
    executor: Executor,
    overwritten: ReadonlyMap<string, Overwrite>,
    entry: Entry,
    untimed: Executor,
  ): Promise<void> {
    if (this.#columns.length === 0) return;
    const rows = await this.#rows(executor);
    const found = this.#find(rows);
    if (found.length === 0) return;

    // `updatedAt: new Date()` does not depend on the old time, but `usedAt` may depend on a NULL.
    const matters = ({ name, values }: Found) =>
      overwritten.get(name) !== "time" || values.includes(null);
    const outdate = (changed: Found[]) => {
      for (const { cells, id } of changed.filter(matters)) setCell(cells, id, [OUTDATED], entry);
    };
    // A transaction without an ID had written nothing before the lock, so every change is another's.
    const hasWritten = rows[0]!.at(-1) !== null;
    const doubts = found.filter((cell) => cell.differs && matters(cell));
    outdate(await this.#confirm(executor, doubts, hasWritten));

    const isOutdated = ({ cells, id }: Found) => cellAt(cells, id)?.values[0] === OUTDATED;
    const refuseLoss = (written: Found[]) => {
      const lost = written.find((cell) =>
        isOutdated(cell) && (overwritten.has(cell.name) || cell.isMoved)
      );
      if (lost !== undefined) throw lostUpdate(this.#write.info.name, lost.name);
      return written;
    };
    const written = !this.#write.isSuperset
      ? refuseLoss(found)
      : await undoIfRefused(untimed, async () =>
        refuseLoss(await this.#watch(executor, found, outdate)));

    for (const cell of written) {
      const isReadAgain = this.#write.returning?.some((field) =>
        !(field instanceof Column) || field.name === cell.name
      );
      if (isReadAgain || !isOutdated(cell)) setCell(cell.cells, cell.id, [], entry);
    }
  }

  /**
   * Selects the rows of the write, and locks them in its order unless it is watched. The last cell is
   * the transaction's ID before that.
   */
  async #rows(executor: Executor): Promise<DriverValue[][]> {
    const { dialect } = executor;
    const { info, isSuperset } = this.#write;
    const texts = `, ${this.#texts(dialect, info.alias)}, set_config(${OLD_ROW}, 'null', true)`;
    const extra = `${isSuperset ? texts : ""}, (SELECT txid_current_if_assigned())`;
    const lock = isSuperset ? "" : ` FOR NO KEY UPDATE OF ${dialect.identifier(info.alias)}`;
    // A LIMIT on the scan itself could give it another plan, and so another order, than the write's.
    const scan = `WITH "groundwork.rows" AS (SELECT ${this.#list(dialect, this.#names)}${extra}
      ${this.#target.text}${lock})`;
    const read = async (list: string) => {
      const text = `${scan} SELECT ${list} FROM "groundwork.rows" LIMIT ${MAX_CHECKED_ROWS + 1}`;
      return (await executor.execute({ ...this.#target, text }, true)).rows;
    };
    const rows = await read("*");
    if (rows.length <= MAX_CHECKED_ROWS) return rows;
    if (!isSuperset) await read("count(*)");

    const parameters = [...this.#target.parameters];
    const tests = Array.from(Map.groupBy(this.#columns, ({ key }) => key), ([{ unique }, all]) => {
      const seen = new Set(all.flatMap(({ cells }) => [...cells.keys()]));
      const ids = Array.from(seen, (id) => id.split(KEY_SEPARATOR));
      return unique.map((name, at) => {
        const parts = [...new Set(ids.map((id) => id[at]))];
        const number = parameters.push(dialect.encodeList("text", parts));
        // PostgreSQL has no arrays of arrays.
        const isArray = definitionOf(info, name)?.kind.endsWith("[]");
        return `${this.#list(dialect, [name])}${isArray ? "::text" : ""} = ANY($${number})`;
      }).join(" AND ") || "FALSE"; // A key without columns identifies none of so many rows.
    });
    this.#target = { text: `${this.#target.text} AND (${tests.join(" OR ")})`, parameters };
    return await this.#select(executor, this.#target, extra, lock);
  }

  /** Sends an upsert, and returns the cells of the rows that it has updated. */
  async #watch(
    executor: Executor,
    found: Found[],
    outdate: (changedSinceSelect: Found[]) => void,
  ): Promise<Found[]> {
    const texts = this.#texts(executor.dialect, this.#write.info.name);
    const reports = await this.#write.watch!(
      executor,
      `set_config(${OLD_ROW}, ${texts}, true)`,
      `'[' || current_setting(${OLD_ROW}) || ',' || ${texts} || ']'`,
    );
    const updates = reports.map((text) => JSON.parse(text as string) as DriverValue[][])
      .filter(([before]) => before !== null).map((rows) => rows.map((row) => this.#cellOf(row)));

    const updatesByKey = new Map<Key, Map<string | undefined, CellOf[][]>>();
    const written: Found[] = [];
    const changed: Found[] = [];
    for (const cell of found) {
      const { name, key, row } = cell;
      const selected = this.#cellOf(JSON.parse(row[this.#names.length] as string));
      const group = () => Map.groupBy(updates, ([before]) => idOf(key, before!));
      // An inserted row repeats the setting of the update before it, so only the first one counts.
      const [before, after] = getOrInsert(updatesByKey, key, group).get(idOf(key, selected))?.[0] ??
        [];
      if (before === undefined) continue;

      written.push({ ...cell, isMoved: idOf(key, before) !== idOf(key, after!) });
      if (before(name) !== selected(name)) changed.push(cell);
    }

    // The change is certain, but not that a confined key stands for one row.
    const doubts = changed.filter(({ key }) => key.isConfined);
    outdate(changed.filter(({ key }) => !key.isConfined));
    outdate(await this.#confirm(executor, doubts, false, true));
    return written;
  }

  /** The cells that another transaction has changed. None, where the server does not tell. */
  async #confirm(
    executor: Executor,
    doubts: Found[],
    hasWritten: boolean,
    isCertain = false,
  ): Promise<Found[]> {
    if (doubts.length === 0) return [];
    try {
      // A role with rights to single columns may not read `xmin`, which must not end the transaction.
      return await executor.atomic(async (inner) => {
        const changed: Found[][] = [];
        for (const [key, cells] of Map.groupBy(doubts, ({ key }) => key)) {
          changed.push(await this.#changed(inner, key, cells, hasWritten, isCertain));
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
    isCertain: boolean,
  ): Promise<Found[]> {
    const { dialect } = executor;
    // `xmin` is the low 32 bits of the writer's ID, which is within 2^31 of this transaction's.
    const xmin = `${this.#list(dialect, ["xmin"])}::text::bigint`;
    const distance = `((${xmin} - txid_current() + 2147483648) & 4294967295) - 2147483648`;
    const isCommitted = hasWritten
      ? `txid_status(txid_current() + ${distance}) = 'committed'`
      : true;
    const parts = this.#list(dialect, key.unique);
    // A confined key identifies a row only if the policies apply, and hide all others with that key.
    const table = dialect.literal(nameOf(this.#write.info).prepare(dialect).text);
    const applies = key.isConfined ? `row_security_active(${table}) AND ` : "";
    const hasKey = parts === ""
      ? `EXISTS (SELECT 1 ${this.#target.text}) LIMIT 2`
      : `(${parts}) IN (SELECT ${parts} ${this.#target.text})`;
    const text = `${this.#from(dialect)} WHERE ${applies}${hasKey}`;
    const rows = await this.#select(executor, { ...this.#target, text }, `, ${isCommitted}`, "");
    const rowsById = Map.groupBy(rows, (row) => idOf(key, this.#cellOf(row)));

    const foreign = doubts.filter(({ id }) =>
      rowsById.get(id)?.every((row, at) => row.at(-1) === true && !(key.isConfined && at > 0))
    );
    if (isCertain) return foreign;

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

  /** The SQL for a JSON array with the texts of a row's cells. */
  #texts(dialect: Dialect, table: string): string {
    const alias = dialect.identifier(table);
    const cells = this.#names.map((name) => `${alias}.${dialect.identifier(name)}::text`);
    return `to_json(ARRAY[${cells.join(", ")}])::text`;
  }

  #cellOf(row: DriverValue[]): CellOf {
    return (name) => row[this.#names.indexOf(name)];
  }

  #find(rows: readonly DriverValue[][]): Found[] {
    const { info, set, values: given } = this.#write;
    const assigned = [...info.columns.values()].filter(({ key }) => isSet(set, key));
    const found: Found[] = [];
    for (const row of rows) {
      const cellOf = this.#cellOf(row);
      for (const { name, key, cells } of this.#columns) {
        const id = idOf(key, cellOf);
        const values = id === undefined ? undefined : cellAt(cells, id)?.values;
        if (!values?.length) continue;

        const differs = values[0] !== OUTDATED && values.some((old) => !isSame(old, cellOf(name)));
        const isMoved = assigned.some((column) =>
          partsOf(key).includes(column.name) &&
          !isSame(plainOf(set[column.key], given), cellOf(column.name))
        );
        found.push({ name, key, cells, id: id!, values, differs, row, isMoved });
      }
    }
    return found;
  }
}

/** Runs a write in a savepoint. An error of the server still fails the transaction, as without it. */
async function undoIfRefused<T>(executor: Executor, write: () => Promise<T>): Promise<T> {
  const send = async (text: string) => await executor.execute({ text, parameters: [] }, false);
  const name = '"groundwork.upsert"';
  await send(`SAVEPOINT ${name}`);
  const result = await write().catch(async (error) => {
    if (error.sqlState !== undefined) throw error;
    // The select fails if a deadline has cancelled the write, and so failed the transaction.
    await send("SELECT 1")
      .then(() => Promise.all([send(`ROLLBACK TO ${name}`), send(`RELEASE ${name}`)]))
      .catch(() => {});
    throw error;
  });
  await send(`RELEASE ${name}`);
  return result;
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
