/** The statements that lock the rows of a write and compare them with what was read. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import { Column } from "../column.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { type CompiledQuery, join, sql } from "../sql.ts";
import { isSet } from "../statements/assignments.ts";
import { nameOf, sourceSql } from "../table.ts";
import type { Executor, RowWrite } from "./executor.ts";
import { type CellOf, definitionOf, idOf, type Key, KEY_SEPARATOR, partsOf } from "./_row_keys.ts";
import { isHash, isSame, MAX_PLAIN_LENGTH } from "./_fingerprints.ts";
import type { Moment, SeenRows, SeenTable } from "./_seen_table.ts";
import { lockChangedKey, plainOf, type UniqueIndex } from "./_write_locks.ts";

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

/** A row that was read, and that a write is about to change. */
interface Found {
  readonly seen: SeenRows;
  readonly id: string;
  readonly row: DriverValue[];
  /** The columns that another transaction has changed since they were read. */
  outdated: ReadonlySet<string>;
  /** Whether the write may change the row's key, under which it would not be found again. */
  isMoved: boolean;
}

/** A cell whose value is not the one that was read. The transaction itself may have changed it. */
interface Difference {
  readonly found: Found;
  readonly name: string;
  readonly values: readonly (string | null)[];
}

/** What a check knows before it asks who has changed a row. */
interface Knowledge {
  /** Whether the transaction may have changed rows itself. */
  readonly hasWritten: boolean;
  /** Whether the values are known to have changed. */
  readonly isCertain?: boolean;
}

const NO_COLUMNS: ReadonlySet<string> = /* @__PURE__ */ new Set();

/**
 * The check of one write. It compares every column that was read, not only those that are
 * overwritten: after the write, the row counts as the transaction's own, and hides who changed it.
 */
export class Check {
  readonly #write: RowWrite;
  readonly #table: SeenTable;
  readonly #seen: readonly SeenRows[];
  readonly #indexes: readonly UniqueIndex[];
  /** The names of the columns to select. */
  readonly #names: readonly string[];
  /** The `FROM` and the `WHERE` that give the write's rows. */
  #target: CompiledQuery;

  constructor(write: RowWrite, target: CompiledQuery, table: SeenTable, indexes: UniqueIndex[]) {
    this.#write = write;
    this.#target = target;
    this.#table = table;
    this.#seen = table.indexed;
    this.#indexes = indexes;
    this.#names = [...new Set(this.#seen.flatMap(({ names, key }) => [...partsOf(key), ...names]))];
  }

  /** @param untimed The executor without the write's deadline. */
  async run(
    executor: Executor,
    overwritten: ReadonlyMap<string, Overwrite>,
    moment: Moment,
    untimed: Executor,
  ): Promise<void> {
    if (this.#seen.length === 0) return;
    const rows = await this.#rows(executor);
    const { found, differences } = this.#compare(rows);
    if (found.length === 0) return;

    // `updatedAt: new Date()` does not depend on the old time, but `usedAt` may depend on a NULL.
    const matters = ({ name, values }: Difference) =>
      overwritten.get(name) !== "time" || values.includes(null);
    const outdate = (changed: Difference[]) => {
      for (const { found, name } of changed.filter(matters)) {
        found.outdated = new Set([...found.outdated, name]);
      }
    };
    // A transaction without an ID had written nothing before the lock, so every change is another's.
    const hasWritten = rows[0]!.at(-1) !== null;
    outdate(await this.#confirm(executor, differences.filter(matters), { hasWritten }));

    const { info, isSuperset, returning } = this.#write;
    const refuseLoss = (written: Found[]) => {
      for (const { outdated, isMoved } of written) {
        const lost = outdated.values().find((name) => isMoved || overwritten.has(name));
        if (lost !== undefined) throw lostUpdate(info.name, lost);
      }
      return written;
    };
    const written = !isSuperset
      ? refuseLoss(found)
      : await undoIfRefused(untimed, async () =>
        refuseLoss(await this.#watch(executor, found, outdate)));

    const isReadAgain = (name: string) =>
      returning?.some((field) => !(field instanceof Column) || field.name === name);
    for (const { seen, id, outdated } of written) {
      const left = [...outdated].filter((name) => !isReadAgain(name));
      this.#table.noteWrite(seen, id, moment, left.length === 0 ? NO_COLUMNS : new Set(left));
    }
  }

  /** Returns the `FROM` and the `WHERE` of the write, after a field that takes its stronger locks. */
  #lockingTarget(dialect: Dialect): CompiledQuery {
    const { info, sources, where, values, isSuperset } = this.#write;
    const field = isSuperset
      ? undefined
      : lockChangedKey(dialect, this.#write, this.#indexes, this.#seen[0]!.key);
    if (field === undefined) return this.#target;

    const tables = join([info, ...sources].map((table) => sourceSql(table)));
    return sql`, ${field} AS "groundwork.lock" FROM ${tables} WHERE (${where})`
      .prepare(dialect).bind(values);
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
    const target = this.#lockingTarget(dialect);
    // A LIMIT on the scan itself could give it another plan, and so another order, than the write's.
    const scan = `WITH "groundwork.rows" AS (SELECT ${this.#list(dialect, this.#names)}${extra}
      ${target.text}${lock})`;
    const read = async (list: string) => {
      const text = `${scan} SELECT ${list} FROM "groundwork.rows" LIMIT ${MAX_CHECKED_ROWS + 1}`;
      const { rows } = await executor.execute({ ...target, text }, true);
      return target === this.#target ? rows : rows.map((row) => row.slice(0, -1));
    };
    const rows = await read("*");
    if (rows.length <= MAX_CHECKED_ROWS) return rows;
    if (!isSuperset) await read(target === this.#target ? "count(*)" : 'count("groundwork.lock")');

    const parameters = [...this.#target.parameters];
    const tests = this.#seen.map(({ key: { unique }, rows }) => {
      return unique.map((name, at) => {
        const parts = [...new Set(rows.keys().map((id) => id.split(KEY_SEPARATOR)[at]!))];
        const plain = parts.filter((part) => !isHash(part));
        const number = parameters.push(dialect.encodeList("text", plain));
        // PostgreSQL has no arrays of arrays.
        const isArray = definitionOf(info, name)?.kind.endsWith("[]");
        const column = this.#list(dialect, [name]);
        const test = `${column}${isArray ? "::text" : ""} = ANY($${number})`;
        if (plain.length === parts.length) return test;
        return `(${test} OR octet_length(${column}::text) > ${MAX_PLAIN_LENGTH})`;
      }).join(" AND ") || "FALSE"; // A key without columns identifies none of so many rows.
    });
    this.#target = { text: `${this.#target.text} AND (${tests.join(" OR ")})`, parameters };
    return await this.#select(executor, this.#target, extra, lock);
  }

  /** Sends an upsert, and returns the rows that it has updated. */
  async #watch(
    executor: Executor,
    found: Found[],
    outdate: (changedSinceSelect: Difference[]) => void,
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
    const changed: Difference[] = [];
    for (const candidate of found) {
      const { seen, seen: { key }, id, row } = candidate;
      const selected = this.#cellOf(JSON.parse(row[this.#names.length] as string));
      const group = () => Map.groupBy(updates, ([before]) => idOf(key, before!));
      // An inserted row repeats the setting of the update before it, so only the first one counts.
      const [before, after] = getOrInsert(updatesByKey, key, group).get(idOf(key, selected))?.[0] ??
        [];
      if (before === undefined) continue;

      candidate.isMoved = idOf(key, before) !== idOf(key, after!);
      written.push(candidate);
      for (const [name, values] of this.#table.findValues(seen, id).values) {
        if (before(name) !== selected(name)) changed.push({ found: candidate, name, values });
      }
    }

    // The change is certain, but not that a confined key stands for one row.
    const doubts = changed.filter(({ found }) => found.seen.key.isConfined);
    outdate(changed.filter(({ found }) => !found.seen.key.isConfined));
    outdate(await this.#confirm(executor, doubts, { hasWritten: false, isCertain: true }));
    return written;
  }

  /** The cells that another transaction has changed. None, where the server does not tell. */
  async #confirm(
    executor: Executor,
    doubts: Difference[],
    known: Knowledge,
  ): Promise<Difference[]> {
    if (doubts.length === 0) return [];
    try {
      // A role with rights to single columns may not read `xmin`, which must not end the transaction.
      return await executor.atomic(async (inner) => {
        const changed: Difference[][] = [];
        for (const [key, cells] of Map.groupBy(doubts, ({ found }) => found.seen.key)) {
          changed.push(await this.#changed(inner, key, cells, known));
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
    doubts: Difference[],
    { hasWritten, isCertain }: Knowledge,
  ): Promise<Difference[]> {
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

    const foreign = doubts.filter(({ found: { id } }) =>
      rowsById.get(id)?.every((row, at) => row.at(-1) === true && !(key.isConfined && at > 0))
    );
    if (isCertain) return foreign;

    const printed = await this.#printed(executor, foreign);
    const isEnforced = this.#indexes.some(({ names }) =>
      names.every((name) => key.unique.includes(name))
    );
    return foreign.filter(({ name, found: { id }, values }) => {
      const stored = rowsById.get(id)!.map((row) => this.#cellOf(row)(name));
      const isGone = (value: unknown) =>
        !stored.some((cell) => isSame(cell, value) || isSame(cell, printed.get(name)?.get(value)));
      // Of rows with one key, the transaction may have deleted some itself.
      return isEnforced || !hasWritten ? values.some(isGone) : values.every(isGone);
    });
  }

  /** By column and value, how the server prints it now: a function may have set `TimeZone`. */
  async #printed(
    executor: Executor,
    cells: Difference[],
  ): Promise<Map<string, Map<unknown, unknown>>> {
    const { dialect } = executor;
    const printed = new Map<string, Map<unknown, unknown>>();
    for (const [name, all] of Map.groupBy(cells, ({ name }) => name)) {
      const texts = all
        .filter(({ found }) => typeof this.#cellOf(found.row)(name) === "string")
        .flatMap(({ values }) => values.filter((value) => value !== null && !isHash(value)));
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

  /** Finds the rows that were read, and their cells that have another value now. */
  #compare(rows: readonly DriverValue[][]): { found: Found[]; differences: Difference[] } {
    const { info, set, values: given } = this.#write;
    const assigned = [...info.columns.values()].filter(({ key }) => isSet(set, key));
    const all: Found[] = [];
    const differences: Difference[] = [];
    for (const row of rows) {
      const cellOf = this.#cellOf(row);
      for (const seen of this.#seen) {
        const id = idOf(seen.key, cellOf);
        if (id === undefined) continue;

        const { values: read, outdated } = this.#table.findValues(seen, id);
        if (read.size + outdated.size === 0) continue;

        const isMoved = assigned.some((column) =>
          partsOf(seen.key).includes(column.name) &&
          !isSame(plainOf(set[column.key], given), cellOf(column.name))
        );
        const found = {
          seen,
          id,
          row,
          isMoved,
          outdated: outdated.size > 0 ? outdated : NO_COLUMNS,
        };
        all.push(found);
        for (const [name, values] of read) {
          if (values.some((old) => !isSame(old, cellOf(name)))) {
            differences.push({ found, name, values });
          }
        }
      }
    }
    return { found: all, differences };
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
