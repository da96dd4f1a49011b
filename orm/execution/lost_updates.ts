/**
 * Fails an update that would erase what another transaction has committed since this one read the
 * row, which PostgreSQL allows at `read committed`.
 *
 * A read only appends its cells to a list. Before a write to a table in that list, a select locks the
 * rows that the write will change, and its cells are compared with those that were read. Both are
 * the driver's, so no mapping can blur them. The server tells a difference from the transaction's own
 * work, such as a trigger's.
 *
 * A write may be computed from any earlier read, so a plain read adds to what was seen of a cell.
 * Only a read with a lock replaces it.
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
import { snapshot } from "../statements/arguments.ts";
import { isSet } from "../statements/assignments.ts";
import { nameOf, primaryKeyOf, sourceSql, type TableInfo } from "../table.ts";
import type { Executor, RowRead, RowWrite } from "./executor.ts";

/** A transaction that has read more forgets it all, so that a loop over pages stays level. */
const MAX_KEPT_BYTES = 32 * 1024 * 1024;
/** Estimates of the memory that is needed beside strings and bytes. */
const READ_BYTES = 1_000;
const CELL_BYTES = 24;
/** A write of more rows is checked by the keys that were read. */
const MAX_CHECKED_ROWS = 1_000;
/** The most values that are kept of one cell: of several, all but one differ from the row's anyway. */
const MAX_CELL_VALUES = 4;

/** Raw SQL after which a name may mean another table, or a value be undone. */
const CHANGES_MEANINGS = /^\s*(?:SET|RESET|ALTER|DROP|ROLLBACK)\b|\bset_config\b/i;
/** A select whose rows may not be those of its first tables. */
const MIXES_ROWS = /\b(?:UNION|INTERSECT|EXCEPT|ROLLUP|CUBE|GROUPING)\b/i;
/** A statement that keeps others from changing some of its rows. */
const HAS_LOCK = /\bFOR\s+(?:UPDATE|NO\s+KEY\s+UPDATE|SHARE)\b/i;
/** The lock of a whole select, or of the tables in `of`. */
const LAST_LOCK =
  / FOR (?:UPDATE|NO KEY UPDATE|SHARE)(?<of> OF "[^()]*")?(?: SKIP LOCKED| NOWAIT)?$/;
const NO_WORD = /[^\p{L}\p{N}_]+/gu;
/** The kinds whose parameters are spelt as the server prints them. */
const PINNED_KINDS: readonly unknown[] = ["integer", "bigint", "text", "uuid", "date", "boolean"];
/**
 * The classes of SQLSTATE for a denied or missing `xmin`, for one from before a wraparound, and for a
 * value that the session's new settings cannot read.
 */
const CANNOT_TELL = /^(?:42|0A|22)/;
/** PostgreSQL allows NUL in no text and in no name. */
const KEY_SEPARATOR = "\0";

/** Stands for a value that another transaction is known to have changed since it was read. */
const OUTDATED = Symbol("outdated");

/** A read; without `read`, raw SQL with a lock or a checked write. */
interface Entry {
  readonly text: string;
  readonly read?: RowRead;
  /** Whether it is outside of savepoints. */
  readonly lasting: boolean;
  /** Whether its savepoint was rolled back, which frees its locks and may undo the values it saw. */
  isUndone?: boolean;
}

/** The columns that identify a row, by their names. */
interface Key {
  /** Those of a unique index. */
  readonly unique: readonly string[];
  /** Those that the condition of a partial index tests, which may be NULL. */
  readonly tested: readonly string[];
}

/** What was seen of one column in one row. */
interface Cell {
  /** The values that a write may be computed from. None, if a lock keeps the cell as it is. */
  readonly values: readonly (DriverValue | typeof OUTDATED)[];
  readonly entry: Entry;
  /** The state to which a rollback of the entry returns. */
  readonly previous: Cell | undefined;
}

/** The cells that were read of one column, by the text of one key. */
interface Seen {
  readonly name: string;
  readonly key: Key;
  readonly cells: Map<string, Cell>;
}

/** What was seen of a table in the first `applied` entries. */
interface SeenTable {
  applied: number;
  readonly columns: Map<string, Seen>;
  /** The sources of each entry that has had to wait for the server. */
  readonly waiting: Map<Entry, Source[]>;
}

/** Gives the cell of a column in one row; `undefined` if it is unknown. */
type CellOf = (name: string) => unknown;

/** By the column's name, the values that a condition demands. */
type Pins = Map<string, DriverValue>;

/**
 * Of one database: the columns of each unique index, or `undefined` if a model stands for no plain or
 * partitioned table. A view may refuse locks, and the children of a parent may repeat its keys.
 */
export type KnownTables = WeakMap<TableInfo, string[][] | undefined>;

async function indexesOf(executor: Executor, info: TableInfo): Promise<string[][] | undefined> {
  const { rows } = await executor.execute({
    text: `SELECT indexrelid::text, attname::text FROM pg_class
      LEFT JOIN pg_index ON indrelid = oid AND indisunique AND indisvalid
      LEFT JOIN pg_attribute ON attrelid = oid AND attnum = ANY(indkey)
      WHERE oid = to_regclass($1)
      AND (relkind = 'p' OR relkind = 'r' AND oid NOT IN (SELECT inhparent FROM pg_inherits))`,
    parameters: [nameOf(info).prepare(executor.dialect).text],
  }, true);
  if (rows.length === 0) return undefined;

  const indexes = Map.groupBy(rows, ([index]) => index).values();
  return Array.from(indexes, (parts) => parts.map(([, name]) => name as string));
}

/** The values that a transaction and its savepoints have read. */
export class ReadSet {
  readonly #dialect: Dialect;
  readonly #known: KnownTables;
  readonly #startMs = callerClock.now();
  #entries: Entry[] = [];
  #sizeBytes = 0;
  /** By schema and name, the tables that were written. */
  #tables: Map<string, SeenTable> | undefined;

  constructor(dialect: Dialect, known: KnownTables) {
    this.#dialect = dialect;
    this.#known = known;
  }

  /** Notes a select. Locks are not `lasting` in a savepoint, whose rollback releases them. */
  noteRead(read: RowRead, lasting: boolean): void {
    if (read.rows.length === 0) return;
    if (this.#sizeBytes > MAX_KEPT_BYTES) this.clear();

    const rows = read.rows.map((row) => this.#kept(row));
    const parameters = this.#kept(read.parameters);
    this.#add({ text: read.text, read: { ...read, rows, parameters }, lasting });
  }

  /** Notes raw SQL or a stream. With a lock, it settles the tables that it names. */
  noteSql(text: string): void {
    if (this.#entries.length === 0) return;
    if (this.#sizeBytes > MAX_KEPT_BYTES || CHANGES_MEANINGS.test(text)) this.clear();
    else if (HAS_LOCK.test(text)) this.#add({ text, lasting: false });
  }

  /** Returns a function for a savepoint's rollback, which takes back what was seen in it. */
  savepoint(): () => void {
    const before = this.#entries;
    const start = before.length;
    return () => {
      for (const entry of this.#entries.slice(this.#entries === before ? start : 0)) {
        entry.isUndone = true;
      }
    };
  }

  /** Whether a write to a table may need a check. */
  hasRead(info: TableInfo): boolean {
    if (this.#entries.length === 0 || info.view !== undefined) return false;

    const table = this.#tableOf(info);
    if (this.#catchUp(info, table) !== undefined) return true;
    return table.columns.values().some(({ cells }) => cells.size > 0);
  }

  /**
   * Returns the check that has to run right before a write, or `undefined` if it needs none. The check
   * fails with code `serialization`.
   */
  checkOf(write: RowWrite, lasting: boolean): ((executor: Executor) => Promise<void>) | undefined {
    const { info, sources, where, values } = write;
    const table = this.#tableOf(info);
    const pins = pinsOf(this.#dialect, write, info, info.alias);
    const mayBeSeen = ({ key, cells }: Seen) => {
      const id = idOf(key, (name) => isPrinted(info, name) ? pins.get(name) : undefined);
      return id === undefined ? cells.size > 0 : Boolean(cellAt(cells, id)?.values.length);
    };
    const isBehind = this.#catchUp(info, table) !== undefined;
    if (!isBehind && !table.columns.values().some(mayBeSeen)) return undefined;

    const tables = join([info, ...sources].map((table) => sourceSql(table)));
    const target = sql`FROM ${tables} WHERE (${where})`.prepare(this.#dialect).bind(values);
    // The check evaluates the condition a second time. The text of a schema spells `now()` plainly.
    const plain = this.#dialect.schemaText?.(target.text) ?? target.text;
    if (!callsAreHarmless(plain) || /\brandom\s*\(/i.test(plain)) return undefined;

    const overwritten = overwrittenBy(write, this.#startMs);
    return async (executor) => {
      if (!this.#known.has(info)) this.#known.set(info, await indexesOf(executor, info));
      const indexes = this.#known.get(info);
      if (indexes === undefined) return;

      for (let source; (source = this.#catchUp(info, table)) !== undefined;) {
        await printPins(executor, info, source);
      }
      const entry = { text: "", lasting };
      if (!lasting) this.#add(entry);
      await new Check(write, target, table, indexes).run(executor, overwritten, entry);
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
  #kept<T extends readonly DriverValue[]>(row: T): T {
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

  #tableOf({ name, options }: TableInfo): SeenTable {
    const create = (): SeenTable => ({ applied: 0, columns: new Map(), waiting: new Map() });
    return getOrInsert(this.#tables ??= new Map(), `${options.schema ?? ""}.${name}`, create);
  }

  /**
   * Brings the values of a table up to date. Only a write pays for this. Stops at a select whose key
   * the server has to print first, and returns its source.
   */
  #catchUp(info: TableInfo, table: SeenTable): Source | undefined {
    for (; table.applied < this.#entries.length; table.applied++) {
      const entry = this.#entries[table.applied]!;
      if (entry.isUndone) continue;
      if (table.columns.size === 0 && lockOf(entry.text, undefined) === "rows") continue;

      const sources = getOrInsert(
        table.waiting,
        entry,
        () => sourcesIn(this.#dialect, entry, info),
      );
      const waiting = sources.find(({ unprinted }) => unprinted.size > 0);
      if (waiting !== undefined) return waiting;

      table.waiting.delete(entry);
      apply(entry, sources, info, table.columns);
    }
  }
}

/** Returns a cell without what rollbacks have undone. */
function cellAt(cells: Seen["cells"], id: string): Cell | undefined {
  let cell = cells.get(id);
  while (cell?.entry.isUndone) cell = cell.previous;
  return cell;
}

function setCell(cells: Seen["cells"], id: string, values: Cell["values"], entry: Entry): void {
  if (entry.lasting && values.length === 0) cells.delete(id);
  else cells.set(id, { values, entry, previous: entry.lasting ? undefined : cellAt(cells, id) });
}

/** Tells whether a statement locks the `rows` that it reads under an alias, or `perhaps` does. */
function lockOf(text: string, alias: string | undefined): "rows" | "perhaps" | undefined {
  const last = LAST_LOCK.exec(text);
  if (last === null) return HAS_LOCK.test(text) ? "perhaps" : undefined;

  const { of } = last.groups!;
  if (of === undefined) return "rows";
  if (alias === undefined) return "perhaps";
  return of.includes(`"${alias.split(KEY_SEPARATOR, 1)[0]}"`) ? "rows" : undefined;
}

/** Adds what a statement has shown of a table to what was seen of it. */
function apply(entry: Entry, sources: Source[], info: TableInfo, columns: Map<string, Seen>): void {
  const { text, read } = entry;
  if (HAS_LOCK.test(text)) {
    const isComputed = read?.fields.some((field) => !(field instanceof Column)) ?? true;
    for (const { name, key, cells } of columns.values()) {
      const selecting = sources.filter(({ places }) => places.has(name));
      const isHidden = isComputed && selecting.length === 0 && mentions(text, info.name) &&
        (read === undefined || mentions(text, name));
      // A lock on rows that cannot be identified may be on any row.
      const ids = isHidden ? [...cells.keys()] : selecting
        .filter(({ alias }) => lockOf(text, alias) !== undefined)
        .flatMap((source) => idsIn(source, key) ?? [...cells.keys()]);
      for (const id of ids) {
        if (id !== undefined && cellAt(cells, id)?.values.length) setCell(cells, id, [], entry);
      }
    }
  }

  for (const source of sources) {
    const { alias, key, places, rows } = source;
    if (key === undefined || lockOf(text, alias) === "rows") continue;

    const ids = idsIn(source, key)!;
    for (const [name, place] of places) {
      if (partsOf(key).includes(name)) continue;

      const path = [name, ...partsOf(key)].join(KEY_SEPARATOR);
      const { cells } = getOrInsert(columns, path, () => ({ name, key, cells: new Map() }));
      for (const [at, id] of ids.entries()) {
        if (id === undefined) continue;

        const value = rows[at]![place]!;
        const values = cellAt(cells, id)?.values ?? [];
        if (values.length >= MAX_CELL_VALUES || values.some((old) => isSame(old, value))) continue;
        setCell(cells, id, [...values, value], entry);
      }
    }
  }
}

/** One occurrence of a table in a select. */
interface Source {
  /** Its name in the select, after those of the subqueries and views that lead to it. */
  readonly alias: string;
  readonly rows: RowRead["rows"];
  /** The place of each selected column in a row. */
  readonly places: Map<string, number>;
  /** The parts of keys that the condition fixes, as the server prints them. */
  readonly pins: Pins;
  /** Those that it may print otherwise. */
  readonly unprinted: Pins;
  /** The first key that identifies its rows. */
  key?: Key | undefined;
}

function sourcesIn(dialect: Dialect, { read }: Entry, info: TableInfo): Source[] {
  if (read === undefined) return [];

  const { name, options } = info;
  const { fields, rows } = read;
  const sources = new Map<string, Source>();
  const views = new Set<string>();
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
    if (isView) views.add(alias);
    const create = () => ({
      alias,
      rows,
      places: new Map(),
      pins: new Map(),
      unprinted: new Map(),
    });
    getOrInsert(sources, alias, create).places.set(column.name, place);
  }

  for (const source of sources.values()) {
    if (!views.has(source.alias) && !MIXES_ROWS.test(read.text)) {
      findKey(dialect, read, info, source);
    }
  }
  return [...sources.values()];
}

/** Sets a source's key, and the parts of it that only the condition gives. */
function findKey(dialect: Dialect, read: RowRead, info: TableInfo, source: Source): void {
  const { alias, places, pins, unprinted } = source;
  const given = pinsOf(dialect, read, info, alias);
  const { softDelete } = info.options;
  if (softDelete && read.hidesDeleted && !alias.includes(KEY_SEPARATOR)) {
    given.set(softDelete.name, null);
  }
  for (const [name, cell] of given) {
    if (cell === null || isPrinted(info, name)) pins.set(name, cell);
    // The program may have changed a `Date` since it was sent.
    else if (!read.parameters.some((sent) => isSame(sent, cell))) given.delete(name);
  }

  source.key = keysOf(info).find((key) =>
    partsOf(key).every((name) => places.has(name) || given.has(name))
  );
  const missing = source.key ? partsOf(source.key).filter((name) => !places.has(name)) : [];
  if (missing.every((name) => pins.has(name))) return;
  for (const name of missing) unprinted.set(name, given.get(name)!);
}

/** Asks the server for the stored spelling of a key, as `4.00` for `4` or `Ada` for `ada`. */
async function printPins(executor: Executor, info: TableInfo, source: Source): Promise<void> {
  const { dialect } = executor;
  const pins = [...source.unprinted].filter(([, cell]) => cell !== null);
  const names = pins.map(([name]) => dialect.identifier(name));
  const tests = names.map((name, at) => `${name} = $${at + 1}`).join(" AND ");
  const { rows: [row] } = await executor.execute({
    text: `SELECT ${names.join(", ")} FROM ${nameOf(info).prepare(dialect).text}
      WHERE ${tests} LIMIT 1`,
    parameters: pins.map(([, cell]) => cell),
  }, true);

  for (const [at, [name]] of pins.entries()) source.pins.set(name, row?.[at] ?? null);
  source.unprinted.clear();
}

/** Whether a column's parameters are spelt as the server prints them, unlike those of `char(8)`. */
function isPrinted(info: TableInfo, name: string): boolean {
  const definition = definitionOf(info, name);
  return PINNED_KINDS.includes(definition?.kind) && definition!.databaseType === undefined;
}

function definitionOf({ columns }: TableInfo, name: string): Column["definition"] | undefined {
  return columns.values().find((column) => column.name === name)?.definition;
}

/** The text of a key in each row of a source; `undefined` if the select does not tell. */
function idsIn(source: Source, key: Key): (string | undefined)[] | undefined {
  const { places, pins, rows } = source;
  const isKnown = partsOf(key).every((name) => places.has(name) || pins.has(name));
  if (source.key === undefined || !isKnown) return undefined;

  return rows.map((row) =>
    idOf(key, (name) => places.has(name) ? row[places.get(name)!] : pins.get(name))
  );
}

/** Whether a text has a name as a whole word, in any case. */
function mentions(text: string, name: string): boolean {
  const words = (content: string) => ` ${content.toLowerCase().replaceAll(NO_WORD, " ").trim()} `;
  return words(text).includes(words(name));
}

const KEYS = /* @__PURE__ */ new WeakMap<TableInfo, readonly Key[]>();

/** The unique keys of a table, from the primary key to the partial indexes. */
function keysOf(info: TableInfo): readonly Key[] {
  return getOrInsert(KEYS, info, () => {
    const { uniques = [], indexes = [] } = info.options;
    const all = [...info.columns.values()];
    const keys: { columns: readonly unknown[]; where?: Sql | undefined }[] = [
      { columns: primaryKeyOf(info) },
      ...all.filter(({ definition }) => definition.unique).map((column) => ({ columns: [column] })),
      ...uniques.map((columns) => ({ columns })),
      ...indexes.filter(({ unique }) => unique),
    ];
    return keys
      .filter(({ columns }) =>
        columns.length > 0 && columns.every((part) => part instanceof Column)
      )
      .map(({ columns, where }) => {
        const unique = columns.map((part) => (part as Column).name);
        const words = where?.chunks.map(wordsOf).join(" ") ?? "";
        const tested = all.map(({ name }) => name)
          .filter((name) => mentions(words, name) && !unique.includes(name));
        return { unique, tested };
      })
      .sort((first, second) => first.tested.length - second.tested.length);
  });
}

function wordsOf(chunk: SqlChunk): string {
  if (typeof chunk === "string") return chunk;
  return chunk.type === "identifier" ? chunk.names.at(-1)! : "";
}

function partsOf({ unique, tested }: Key): string[] {
  return [...unique, ...tested];
}

/** A cell as PostgreSQL reads it. An integer is the same as a number and as a `bigint`. */
function textOf(cell: unknown): string {
  if (cell instanceof Uint8Array) return `\\x${cell.toHex()}`;
  return typeof cell === "object" ? JSON.stringify(cell) : String(cell);
}

/** The text of a row's key; `undefined` if a part is unknown, or a unique part is NULL. */
function idOf({ unique, tested }: Key, cellOf: CellOf): string | undefined {
  let id: string | undefined;
  for (const name of unique) {
    const cell = cellOf(name);
    if (cell === undefined || cell === null) return undefined;
    id = id === undefined ? textOf(cell) : id + KEY_SEPARATOR + textOf(cell);
  }
  for (const name of tested) {
    const cell = cellOf(name);
    if (cell === undefined) return undefined;
    id += cell === null ? KEY_SEPARATOR : `${KEY_SEPARATOR}=${textOf(cell)}`;
  }
  return id;
}

/** The values that a condition demands of a table's columns, through `eq()`, `isNull()` and `and()`. */
function pinsOf(
  dialect: Dialect,
  { where, values }: RowRead | RowWrite,
  info: TableInfo,
  alias: string,
): Pins {
  const pins: Pins = new Map();
  const pending = where === undefined ? [] : [where.chunks];
  for (let chunks; (chunks = pending.pop()) !== undefined;) {
    if (chunks[0] === "(") {
      for (const term of termsOf(chunks)) pending.push(term);
      continue;
    }

    // What the dialect adds for SQLite's sake is empty here.
    const [left, sign, right, more] = chunks.filter((chunk) =>
      typeof chunk === "string" || chunk.type !== "dialect" || chunk.render(dialect) !== ""
    );
    if (typeof left !== "object" || left.type !== "identifier" || more !== undefined) continue;
    if (left.names.length !== 2 || left.names[0] !== alias) continue;
    if (sign === " IS NULL" && right === undefined) pins.set(left.names[1]!, null);
    if (sign !== " = " || typeof right !== "object") continue;
    if (right.type !== "parameter" && right.type !== "placeholder") continue;
    if (isPrinted(info, left.names[1]!) && !PINNED_KINDS.includes(right.kind)) continue;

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
class Check {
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

function isSame(first: unknown, second: unknown): boolean {
  if (first === second) return true;
  const isValue = (cell: unknown) => cell !== null && cell !== undefined && cell !== OUTDATED;
  return isValue(first) && isValue(second) && textOf(first) === textOf(second);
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
