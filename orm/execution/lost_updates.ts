/**
 * Fails an update that would erase what another transaction has committed since this one read the
 * row, which PostgreSQL allows at `read committed`.
 *
 * A read only appends its cells to a list. Before a write to a table in that list, a select locks the
 * rows that the write will change, and its cells are compared with those that were read. Both are
 * the driver's, so no mapping can blur them. The server tells a difference from the transaction's own
 * work, such as a trigger's.
 *
 * Wherever it is unclear what the program has last seen of a value, the value is forgotten. That may
 * miss a lost update, but does not fail a write that follows a newer read.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { callerClock } from "../../_internal/time.ts";
import { Column } from "../column.ts";
import { SELECTED_COLUMNS } from "../columns/references.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { DatabaseError } from "../errors.ts";
import { bindAll, type CompiledQuery, join, Sql, sql, type SqlChunk, SqlSource } from "../sql.ts";
import { callsAreHarmless } from "../sql_text/harmless_calls.ts";
import { type NamedValues, snapshot } from "../statements/arguments.ts";
import { isSet } from "../statements/assignments.ts";
import { primaryKeyOf, sourceSql, type TableInfo } from "../table.ts";
import type { Executor, RowRead, RowWrite } from "./executor.ts";

/** A transaction that has read more forgets it all, so that a loop over pages stays level. */
const MAX_KEPT_BYTES = 32 * 1024 * 1024;
/** Estimates of the memory that is needed beside strings and bytes. */
const READ_BYTES = 1_000;
const CELL_BYTES = 24;
/** A write of more rows is checked by the keys that were read. */
const MAX_CHECKED_ROWS = 1_000;

/** Raw SQL after which a name may mean another table, or a value be printed otherwise or undone. */
const CHANGES_MEANINGS = /^\s*(?:SET|RESET|ALTER|DROP|ROLLBACK)\b|\bset_config\b/i;
/** A select whose rows may not be those of its first tables. */
const MIXES_ROWS = /\b(?:UNION|INTERSECT|EXCEPT|ROLLUP|CUBE|GROUPING)\b/i;
/** A select that keeps others from changing any of its rows. */
const LOCKS_ROWS = / FOR (?:UPDATE|NO KEY UPDATE|SHARE)(?: SKIP LOCKED| NOWAIT)?$/;
const NO_WORD = /[^\p{L}\p{N}_]+/gu;
/** The kinds whose parameters are spelt as the server prints them. */
const PINNED_KINDS: readonly unknown[] = ["integer", "bigint", "text", "uuid", "date", "boolean"];
/** The classes of SQLSTATE for a denied or missing `xmin`, and for one from before a wraparound. */
const XMIN_UNAVAILABLE = /^(?:42|0A|22)/;
/** PostgreSQL allows NUL in no text and in no name. */
const KEY_SEPARATOR = "\0";

/** Stands for a value that another transaction is known to have changed since it was read. */
const OUTDATED = Symbol("outdated");

/** A read, or raw SQL, for which `read` is missing. */
interface Entry {
  readonly text: string;
  readonly read?: RowRead;
  /** Whether its values only replace older ones, and need no check themselves. */
  readonly isSettled: boolean;
}

/** The values that were last read of one column. */
interface Seen {
  /** The names of the columns that identify a row. */
  readonly key: readonly string[];
  readonly cells: Map<string, DriverValue | typeof OUTDATED>;
}

/** By the column's name. */
type SeenColumns = Map<string, Seen>;

/** Gives the cell of a column in one row; `undefined` if it is unknown. */
type CellOf = (name: string) => unknown;

/**
 * Of one database: whether a model stands for a plain or a partitioned table. A view may refuse locks,
 * and the children of a parent may repeat its keys.
 */
export type KnownTables = WeakMap<TableInfo, boolean>;

async function isTable(executor: Executor, { name, options }: TableInfo): Promise<boolean> {
  const path = options.schema === undefined ? [name] : [options.schema, name];
  const { rows } = await executor.execute({
    text: `SELECT 1 FROM pg_class WHERE oid = to_regclass($1)
      AND (relkind = 'p' OR relkind = 'r' AND oid NOT IN (SELECT inhparent FROM pg_inherits))`,
    parameters: [path.map((part) => executor.dialect.identifier(part)).join(".")],
  }, true);
  return rows.length > 0;
}

/** The values that a transaction and its savepoints have read. */
export class ReadSet {
  readonly #dialect: Dialect;
  readonly #known: KnownTables;
  readonly #startMs = callerClock.now();
  #entries: Entry[] = [];
  #sizeBytes = 0;
  /** By schema and name, the tables that were written, with the number of entries applied to each. */
  #tables: Map<string, { applied: number; readonly columns: SeenColumns }> | undefined;

  constructor(dialect: Dialect, known: KnownTables) {
    this.#dialect = dialect;
    this.#known = known;
  }

  /** Notes a select. Locks are not `lasting` in a savepoint, whose rollback releases them. */
  noteRead(read: RowRead, lasting: boolean): void {
    if (read.rows.length === 0) return;
    if (this.#sizeBytes > MAX_KEPT_BYTES) this.clear();

    const rows = read.rows.map((row) => this.#kept(row));
    const { text } = read;
    const isSettled = lasting && LOCKS_ROWS.test(text);
    this.#add({ text, read: { ...read, rows }, isSettled });
  }

  /** Notes raw SQL or a stream, which may show the program newer values of the tables that it names. */
  noteSql(text: string): void {
    if (this.#entries.length === 0) return;
    if (this.#sizeBytes > MAX_KEPT_BYTES || CHANGES_MEANINGS.test(text)) this.clear();
    else this.#add({ text, isSettled: true });
  }

  /** Returns a function for a savepoint's rollback, which may undo values that were read in it. */
  savepoint(): () => void {
    const before = this.#entries;
    const start = before.length;
    return () => {
      for (const entry of this.#entries.slice(this.#entries === before ? start : 0)) {
        if (!entry.isSettled) this.#add({ ...entry, isSettled: true });
      }
    };
  }

  /** Whether a write to a table may need a check. */
  hasRead(info: TableInfo): boolean {
    if (this.#entries.length === 0 || info.view !== undefined) return false;
    return this.#columnsOf(info).values().some(({ cells }) => cells.size > 0);
  }

  /**
   * Returns the check that has to run right before a write, or `undefined` if it needs none. The check
   * fails with code `serialization`.
   */
  checkOf(write: RowWrite, lasting: boolean): ((executor: Executor) => Promise<void>) | undefined {
    const { info, sources, where, values } = write;
    const columns = this.#columnsOf(info);
    const pins = pinsOf(this.#dialect, where, values, info.alias);
    for (const { name, definition } of info.columns.values()) {
      // A type such as `char(8)` or `citext` is printed otherwise than it is given.
      if (definition.databaseType !== undefined) pins.delete(name);
    }

    const mayBeSeen = ({ key, cells }: Seen) => {
      const id = idOf(key, (name) => pins.get(name));
      return id === undefined ? cells.size > 0 : cells.has(id);
    };
    if (!columns.values().some(mayBeSeen)) return undefined;

    const tables = join([info, ...sources].map((table) => sourceSql(table)));
    const target = sql`FROM ${tables} WHERE (${where})`.prepare(this.#dialect).bind(values);
    // The check evaluates the condition a second time. The text of a schema spells `now()` plainly.
    const plain = this.#dialect.schemaText?.(target.text) ?? target.text;
    if (!callsAreHarmless(plain) || /\brandom\s*\(/i.test(plain)) return undefined;

    const overwritten = overwrittenBy(write, this.#startMs);
    return async (executor) => {
      if (!this.#known.has(info)) this.#known.set(info, await isTable(executor, info));
      if (!this.#known.get(info)) return;

      await new Check(write, target, columns).run(executor, overwritten, lasting);
    };
  }

  /** Forgets every read. */
  clear(): void {
    this.#entries = [];
    this.#sizeBytes = 0;
    this.#tables = undefined;
  }

  #add(entry: Entry): void {
    this.#entries.push(entry);
    this.#sizeBytes += READ_BYTES + entry.text.length;
  }

  /** Counts a row's size, and copies it if the program gets a cell that it can change. */
  #kept(row: DriverValue[]): DriverValue[] {
    let sizeBytes = row.length * CELL_BYTES;
    let isMutable = false;
    for (const cell of row) {
      if (typeof cell === "string") sizeBytes += cell.length;
      else if (typeof cell === "object" && cell !== null) {
        isMutable = true;
        if (cell instanceof Uint8Array) sizeBytes += cell.length;
      }
    }
    this.#sizeBytes += sizeBytes;
    return isMutable ? snapshot(row) : row;
  }

  /** Brings the values of a table up to date. Only a write pays for this. */
  #columnsOf(info: TableInfo): SeenColumns {
    const table = getOrInsert(
      this.#tables ??= new Map(),
      `${info.options.schema ?? ""}.${info.name}`,
      () => ({ applied: 0, columns: new Map() }),
    );
    for (; table.applied < this.#entries.length; table.applied++) {
      apply(this.#dialect, this.#entries[table.applied]!, info, table.columns);
    }
    return table.columns;
  }
}

/** Replaces what was seen of a table by what a statement has shown of it. */
function apply(dialect: Dialect, entry: Entry, info: TableInfo, columns: SeenColumns): void {
  const { text, read, isSettled } = entry;
  const sources = read === undefined ? [] : sourcesIn(read, info);
  const isMixed = read === undefined || MIXES_ROWS.test(text);
  if (columns.size > 0 && mentions(text, info.name)) {
    const isComputed = !isMixed && read.fields.some((field) => !(field instanceof Column));
    for (const name of columns.keys()) {
      const isSelected = sources.some(({ places }) => places.has(name));
      if (isMixed || (isComputed && !isSelected && mentions(text, name))) columns.delete(name);
    }
  }
  if (read === undefined) return;

  for (const { alias, places, isView } of sources) {
    const pins = pinsOf(dialect, read.where, read.values, alias);
    const isKnown = (key: readonly string[]) =>
      !isMixed && !isView && key.every((name) => places.has(name) || pins.has(name));
    const firstKey = keysOf(info).find(isKnown);
    const idsByKey = new Map<readonly string[], (string | undefined)[]>();
    const idsOf = (key: readonly string[]) =>
      read.rows.map((row) =>
        idOf(key, (name) => places.has(name) ? row[places.get(name)!] : pins.get(name))
      );

    for (const [name, place] of places) {
      let seen = columns.get(name);
      // Under another key, the older value of a row could not be found and replaced.
      if (seen === undefined || !isKnown(seen.key)) {
        seen = firstKey && { key: firstKey, cells: new Map() };
      }
      if (seen !== undefined && !seen.key.includes(name)) {
        const { key, cells } = seen;
        getOrInsert(idsByKey, key, () => idsOf(key)).forEach((id, at) => {
          if (id === undefined) return;
          if (isSettled) cells.delete(id);
          else cells.set(id, read.rows[at]![place]!);
        });
      }
      if (seen?.cells.size) columns.set(name, seen);
      else columns.delete(name);
    }
  }
}

/** One occurrence of a table in a select. */
interface Source {
  /** Its name in the select, after those of the subqueries and views that lead to it. */
  readonly alias: string;
  readonly isView: boolean;
  /** The place of each selected column in a row. */
  readonly places: Map<string, number>;
}

function sourcesIn({ fields }: RowRead, { name, options }: TableInfo): Source[] {
  const sources = new Map<string, Source>();
  for (const [place, field] of fields.entries()) {
    if (!(field instanceof Column)) continue;
    let column: Column = field;
    let alias: string = column.table;
    let isView = false;
    while (SELECTED_COLUMNS.has(column.definition)) {
      isView ||= column.origin !== undefined;
      column = SELECTED_COLUMNS.get(column.definition)!;
      alias += KEY_SEPARATOR + column.table;
    }

    if (column.origin?.name !== name || column.origin.schema !== options.schema) continue;
    const source = getOrInsert(sources, alias, () => ({ alias, isView, places: new Map() }));
    source.places.set(column.name, place);
  }
  return [...sources.values()];
}

/** Whether a text has a name as a whole word, in any case. */
function mentions(text: string, name: string): boolean {
  const words = (content: string) => ` ${content.toLowerCase().replaceAll(NO_WORD, " ").trim()} `;
  return words(text).includes(words(name));
}

const KEYS = /* @__PURE__ */ new WeakMap<TableInfo, readonly (readonly string[])[]>();

/** The names in each unique key of a table, starting with the primary key. */
function keysOf(info: TableInfo): readonly (readonly string[])[] {
  return getOrInsert(KEYS, info, () => {
    const { uniques = [], indexes = [] } = info.options;
    const keys = [
      primaryKeyOf(info),
      ...Array.from(info.columns.values(), (column) => column.definition.unique ? [column] : []),
      ...uniques,
      ...indexes.filter(({ unique, where }) => unique && !where).map(({ columns }) => columns),
    ];
    return keys
      .filter((key) => key.length > 0 && key.every((part) => part instanceof Column))
      .map((key) => key.map((part) => (part as Column).name));
  });
}

/** A cell as PostgreSQL reads it. An integer is the same as a number and as a `bigint`. */
function textOf(cell: unknown): string {
  if (cell instanceof Uint8Array) return `\\x${cell.toHex()}`;
  return typeof cell === "object" ? JSON.stringify(cell) : String(cell);
}

/** The text of a row's key; `undefined` if a part is unknown or NULL. */
function idOf(key: readonly string[], cellOf: CellOf): string | undefined {
  let id: string | undefined;
  for (const name of key) {
    const cell = cellOf(name);
    if (cell === undefined || cell === null) return undefined;
    id = id === undefined ? textOf(cell) : id + KEY_SEPARATOR + textOf(cell);
  }
  return id;
}

/** The values that a condition demands of a table's columns, through `eq()` and `and()`. */
function pinsOf(
  dialect: Dialect,
  where: Sql | undefined,
  values: NamedValues,
  alias: string,
): Map<string, DriverValue> {
  const pins = new Map<string, DriverValue>();
  const pending = where === undefined ? [] : [where.chunks];
  for (let chunks; (chunks = pending.pop()) !== undefined;) {
    if (chunks[0] === "(") {
      for (const term of termsOf(chunks)) pending.push(term);
      continue;
    }

    const [left, sign, right] = chunks;
    if (chunks.length !== 3 || sign !== " = ") continue;
    if (typeof left !== "object" || left.type !== "identifier") continue;
    if (left.names.length !== 2 || left.names[0] !== alias || typeof right !== "object") continue;
    if (right.type !== "parameter" && right.type !== "placeholder") continue;
    if (!PINNED_KINDS.includes(right.kind)) continue;

    const cell = bindAll(dialect, [right], values)[0]!;
    const isUuid = right.kind === "uuid" && typeof cell === "string";
    pins.set(left.names[1]!, isUuid ? cell.toLowerCase() : cell);
  }
  return pins;
}

/** The terms of `(…) AND (…)`; none for a condition of another form. */
function termsOf(chunks: readonly SqlChunk[]): SqlChunk[][] {
  const terms: SqlChunk[][] = [];
  let depth = 0;
  let start = 0;
  for (const [at, chunk] of chunks.entries()) {
    if (depth === 0) {
      if (chunk === " AND ") continue;
      if (chunk !== "(") return [];
      start = at + 1;
    }
    if (typeof chunk !== "string") continue;

    depth += chunk.split("(").length - chunk.split(")").length;
    if (depth > 0) continue;
    if (chunk !== ")") return [];
    terms.push(chunks.slice(start, at));
  }
  return terms;
}

/** How a column is overwritten: with the current time, or with any other value of the program's. */
type Overwrite = "time" | "value";

/** The columns, by name, to which a write gives a value that may depend on an earlier read. */
function overwrittenBy({ info, set, values }: RowWrite, startMs: number): Map<string, Overwrite> {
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

/** A value that was read of a row which a write is about to change. */
interface Found {
  readonly name: string;
  readonly id: string;
  readonly cells: Seen["cells"];
  /** Whether the row now has another value. */
  readonly differs: boolean;
}

/**
 * The check of one write. It compares every column that was read, not only those that are
 * overwritten: after the write, the row counts as the transaction's own, and hides who changed it.
 */
class Check {
  readonly #write: RowWrite;
  readonly #columns: SeenColumns;
  /** The names of the columns to select. */
  readonly #names: readonly string[];
  /** The `FROM` and the `WHERE` that give the write's rows. */
  #target: CompiledQuery;

  constructor(write: RowWrite, target: CompiledQuery, columns: SeenColumns) {
    this.#write = write;
    this.#target = target;
    this.#columns = new Map(columns);
    this.#names = [...new Set([...columns].flatMap(([name, { key }]) => [...key, name]))];
  }

  async run(
    executor: Executor,
    overwritten: ReadonlyMap<string, Overwrite>,
    lasting: boolean,
  ): Promise<void> {
    if (this.#columns.size === 0) return;
    const rows = await this.#lock(executor);
    const found = this.#find(rows);

    // A transaction without an ID had written nothing before the lock, so every change is another's.
    const hasWritten = rows[0]?.at(-1) !== null;
    const isInDoubt = hasWritten && found.some(({ differs }) => differs);
    const foreign = isInDoubt ? this.#find(await this.#committedRows(executor)) : found;
    for (const { name, id, cells, differs } of foreign) {
      // `updatedAt: new Date()` does not depend on the old time, but `usedAt` may depend on a NULL.
      const isStamp = overwritten.get(name) === "time" && cells.get(id) !== null;
      if (differs && !isStamp) cells.set(id, OUTDATED);
    }

    const lost = found.find(({ name, id, cells }) =>
      cells.get(id) === OUTDATED && overwritten.has(name)
    );
    if (lost !== undefined) throw lostUpdate(this.#write.info.name, lost.name);

    for (const { name, id, cells } of found) {
      const isReadAgain = this.#write.returning?.some((field) =>
        !(field instanceof Column) || field.name === name
      );
      if (isReadAgain || (lasting && cells.get(id) !== OUTDATED)) cells.delete(id);
    }
  }

  /** Locks the rows as the write would. The last cell is the transaction's ID before that. */
  async #lock(executor: Executor): Promise<DriverValue[][]> {
    const { dialect } = executor;
    const id = ", (SELECT txid_current_if_assigned())";
    const lock = ` FOR NO KEY UPDATE OF ${dialect.identifier(this.#write.info.alias)}`;
    const rows = await this.#select(executor, id, ` LIMIT ${MAX_CHECKED_ROWS + 1}${lock}`);
    if (rows.length <= MAX_CHECKED_ROWS) return rows;

    const parameters = [...this.#target.parameters];
    const byFirstPart = Map.groupBy(this.#columns.values(), ({ key }) => key[0]!);
    const tests = Array.from(byFirstPart, ([name, all]) => {
      const ids = all.flatMap(({ cells }) => [...cells.keys()]);
      const parts = new Set(ids.map((id) => id.split(KEY_SEPARATOR, 1)[0]));
      const number = parameters.push(dialect.encodeList("text", [...parts]));
      return `${this.#qualified(dialect, name)} = ANY($${number})`;
    });
    this.#target = { text: `${this.#target.text} AND (${tests.join(" OR ")})`, parameters };
    return await this.#select(executor, id, lock);
  }

  /** The rows that this transaction has not written. None, where the server does not tell. */
  async #committedRows(executor: Executor): Promise<DriverValue[][]> {
    // `xmin` is the low 32 bits of the writer's ID, which is within 2^31 of this transaction's.
    const xmin = `${this.#qualified(executor.dialect, "xmin")}::text::bigint`;
    const distance = `((${xmin} - txid_current() + 2147483648) & 4294967295) - 2147483648`;
    const isCommitted = `, txid_status(txid_current() + ${distance}) = 'committed'`;
    try {
      // A role with rights to single columns may not read `xmin`, which must not end the transaction.
      const rows = await executor.atomic((inner) => this.#select(inner, isCommitted, ""));
      return rows.filter((row) => row.at(-1) === true);
    } catch (error) {
      if (error instanceof DatabaseError && XMIN_UNAVAILABLE.test(error.sqlState ?? "")) return [];
      throw error;
    }
  }

  async #select(executor: Executor, extra: string, tail: string): Promise<DriverValue[][]> {
    const list = this.#names.map((name) => this.#qualified(executor.dialect, name)).join(", ");
    const { text, parameters } = this.#target;
    const query = { text: `SELECT ${list}${extra} ${text}${tail}`, parameters };
    return (await executor.execute(query, true)).rows;
  }

  #qualified(dialect: Dialect, name: string): string {
    return `${dialect.identifier(this.#write.info.alias)}.${dialect.identifier(name)}`;
  }

  #find(rows: readonly DriverValue[][]): Found[] {
    const found: Found[] = [];
    for (const row of rows) {
      const cellOf: CellOf = (name) => row[this.#names.indexOf(name)];
      for (const [name, { key, cells }] of this.#columns) {
        const id = idOf(key, cellOf);
        if (id === undefined || !cells.has(id)) continue;

        const seen = cells.get(id);
        found.push({ name, id, cells, differs: seen !== OUTDATED && !isSame(seen, cellOf(name)) });
      }
    }
    return found;
  }
}

function isSame(first: unknown, second: unknown): boolean {
  if (first === second) return true;
  return first !== null && second !== null && textOf(first) === textOf(second);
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
