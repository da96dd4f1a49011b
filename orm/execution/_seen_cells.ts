/** The values that a transaction's reads have shown of a table, by column and key. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Column } from "../column.ts";
import { SELECTED_COLUMNS } from "../columns/references.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import { nameOf, type TableInfo } from "../table.ts";
import type { Executor, RowRead } from "./executor.ts";
import {
  idOf,
  isPrinted,
  type Key,
  KEY_SEPARATOR,
  keysOf,
  mentions,
  partsOf,
  type Pins,
  pinsOf,
  textOf,
} from "./_row_keys.ts";

/** The most values that are kept of one cell: of several, all but one differ from the row's anyway. */
const MAX_CELL_VALUES = 4;

/** A select whose rows may not be those of its first tables. */
const MIXES_ROWS = /\b(?:UNION|INTERSECT|EXCEPT|ROLLUP|CUBE|GROUPING)\b/i;
/** A statement that keeps others from changing some of its rows. */
export const HAS_LOCK = /\bFOR\s+(?:UPDATE|NO\s+KEY\s+UPDATE|SHARE)\b/i;
/** The lock of a whole select, or of the tables in `of`. */
const LAST_LOCK =
  / FOR (?:UPDATE|NO KEY UPDATE|SHARE)(?<of> OF "[^()]*")?(?: SKIP LOCKED| NOWAIT)?$/;
/** Stands for a value that another transaction is known to have changed since it was read. */
export const OUTDATED = Symbol("outdated");

/** A read; without `read`, raw SQL with a lock or a checked write. */
export interface Entry {
  readonly text: string;
  readonly read?: RowRead;
  /** Whether it is outside of savepoints. */
  readonly lasting: boolean;
  /** Whether its savepoint was rolled back, which frees its locks and may undo the values it saw. */
  isUndone?: boolean;
}

/** The state of one column in one row, as it was read. */
export interface Cell {
  /** The values that a write may be computed from. None, if a lock keeps the cell as it is. */
  readonly values: readonly (DriverValue | typeof OUTDATED)[];
  readonly entry: Entry;
  /** The state to which a rollback of the entry returns. */
  readonly previous: Cell | undefined;
}

/** The cells that were read of one column, by the text of one key. */
export interface Seen {
  readonly name: string;
  readonly key: Key;
  readonly cells: Map<string, Cell>;
}

/** The cells that were read of a table in the first `applied` entries. */
export interface SeenTable {
  applied: number;
  readonly columns: Map<string, Seen>;
  /** The sources of each entry that has had to wait for the server. */
  readonly waiting: Map<Entry, Source[]>;
  /** The keys that hold under the table's policies, once the transaction has looked these up. */
  confined?: readonly Key[];
  /** The upsert whose lock keeps other transactions from adding a trigger. */
  lock?: Entry | undefined;
  hasInsertTrigger?: boolean | undefined;
}

/** Returns a cell without what rollbacks have undone. */
export function cellAt(cells: Seen["cells"], id: string): Cell | undefined {
  let cell = cells.get(id);
  while (cell?.entry.isUndone) cell = cell.previous;
  return cell;
}

export function setCell(
  cells: Seen["cells"],
  id: string,
  values: Cell["values"],
  entry: Entry,
): void {
  if (entry.lasting && values.length === 0) cells.delete(id);
  else cells.set(id, { values, entry, previous: entry.lasting ? undefined : cellAt(cells, id) });
}

/** Tells whether a statement locks the `rows` that it reads under an alias, or `perhaps` does. */
export function lockOf(text: string, alias: string | undefined): "rows" | "perhaps" | undefined {
  const last = LAST_LOCK.exec(text);
  if (last === null) return HAS_LOCK.test(text) ? "perhaps" : undefined;

  const { of } = last.groups!;
  if (of === undefined) return "rows";
  if (alias === undefined) return "perhaps";
  return of.includes(`"${alias.split(KEY_SEPARATOR, 1)[0]}"`) ? "rows" : undefined;
}

/** Adds what a statement has shown of a table to what was seen of it. */
export function apply(
  entry: Entry,
  sources: Source[],
  info: TableInfo,
  columns: Map<string, Seen>,
): void {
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
export interface Source {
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
  /** Whether it has no key, but a policy could give it one. */
  lacksKey?: boolean;
}

export function sourcesIn(
  dialect: Dialect,
  { read }: Entry,
  info: TableInfo,
  confined: readonly Key[] = [],
): Source[] {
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
      findKey(dialect, read, info, source, [...keysOf(info), ...confined]);
    }
  }
  return [...sources.values()];
}

/** Sets a source's key, and the parts of it that only the condition gives. */
function findKey(
  dialect: Dialect,
  read: RowRead,
  info: TableInfo,
  source: Source,
  keys: Key[],
): void {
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

  source.key = keys.find((key) =>
    partsOf(key).every((name) => places.has(name) || given.has(name))
  );
  source.lacksKey = source.key === undefined && keys.length > 0;
  const missing = source.key ? partsOf(source.key).filter((name) => !places.has(name)) : [];
  if (missing.every((name) => pins.has(name))) return;
  for (const name of missing) unprinted.set(name, given.get(name)!);
}

/** Asks the server for the stored spelling of a key, as `4.00` for `4` or `Ada` for `ada`. */
export async function printPins(
  executor: Executor,
  info: TableInfo,
  source: Source,
): Promise<void> {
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

/** The text of a key in each row of a source; `undefined` if the select does not tell. */
function idsIn(source: Source, key: Key): (string | undefined)[] | undefined {
  const { places, pins, rows } = source;
  const isKnown = partsOf(key).every((name) => places.has(name) || pins.has(name));
  if (source.key === undefined || !isKnown) return undefined;

  return rows.map((row) =>
    idOf(key, (name) => places.has(name) ? row[places.get(name)!] : pins.get(name))
  );
}

export function isSame(first: unknown, second: unknown): boolean {
  if (first === second) return true;
  const isValue = (cell: unknown) => cell !== null && cell !== undefined && cell !== OUTDATED;
  return isValue(first) && isValue(second) && textOf(first) === textOf(second);
}
