/** Finds the rows and columns of a table in the result of a select. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Column } from "../column.ts";
import { SELECTED_COLUMNS } from "../columns/references.ts";
import type { Dialect } from "../dialect.ts";
import { nameOf, type TableInfo } from "../table.ts";
import type { Executor, RowRead } from "./executor.ts";
import { isSame, unpackRow } from "./_fingerprints.ts";
import {
  idOf,
  isPrinted,
  type Key,
  KEY_SEPARATOR,
  keysOf,
  partsOf,
  type Pins,
  pinsOf,
} from "./_row_keys.ts";

/** A select whose rows may not be those of its first tables. */
const MIXES_ROWS = /\b(?:UNION|INTERSECT|EXCEPT|ROLLUP|CUBE|GROUPING)\b/i;
/** A statement that keeps others from changing some of its rows. */
export const HAS_LOCK = /\bFOR\s+(?:UPDATE|NO\s+KEY\s+UPDATE|SHARE)\b/i;
/** The lock of a whole select, or of the tables in `of`. */
const LAST_LOCK =
  / FOR (?:UPDATE|NO KEY UPDATE|SHARE)(?<of> OF "[^()]*")?(?: SKIP LOCKED| NOWAIT)?$/;

/** A select whose rows are packed fingerprints. */
export type PackedRead = Omit<RowRead, "rows"> & { readonly rows: readonly string[] };

/** Tells whether a statement locks the `rows` that it reads under an alias, or `perhaps` does. */
export function lockOf(text: string, alias: string | undefined): "rows" | "perhaps" | undefined {
  const last = LAST_LOCK.exec(text);
  if (last === null) return HAS_LOCK.test(text) ? "perhaps" : undefined;

  const { of } = last.groups!;
  if (of === undefined) return "rows";
  if (alias === undefined) return "perhaps";
  return of.includes(`"${alias.split(KEY_SEPARATOR, 1)[0]}"`) ? "rows" : undefined;
}

/** Follows a selected column through subqueries and views to the table that it comes from. */
export function traceColumn(column: Column): { column: Column; alias: string; isView: boolean } {
  let alias: string = column.table;
  let isView = false;
  while (SELECTED_COLUMNS.has(column.definition)) {
    isView ||= column.origin !== undefined;
    column = SELECTED_COLUMNS.get(column.definition)!;
    alias += KEY_SEPARATOR + column.table;
  }
  return { column, alias, isView };
}

/** One occurrence of a table in a select. */
export interface Source {
  /** Its name in the select, after those of the subqueries and views that lead to it. */
  readonly alias: string;
  readonly rows: PackedRead["rows"];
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
  read: PackedRead | undefined,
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
    const { column, alias, isView } = traceColumn(field);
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
  read: PackedRead,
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
export function idsIn(source: Source, key: Key): (string | undefined)[] | undefined {
  const { places, pins, rows } = source;
  const isKnown = partsOf(key).every((name) => places.has(name) || pins.has(name));
  if (source.key === undefined || !isKnown) return undefined;

  return rows.map((row) => {
    const cells = unpackRow(row);
    return idOf(key, (name) => places.has(name) ? cells[places.get(name)!] : pins.get(name));
  });
}
