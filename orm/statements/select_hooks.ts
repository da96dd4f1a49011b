/** Runs the hooks of each table that a select reads, wherever its columns are in the result. */
import { event, type Executor } from "../execution/executor.ts";
import type { SelectionFields } from "./mapper.ts";
import { Column } from "../column.ts";
import { Sql } from "../sql.ts";
import { TABLE, type TableBase, type TableInfo } from "../table.ts";

type Row = Record<string, unknown>;

/** The parts of a select that decide which hooks it runs. */
export interface SelectShape {
  readonly fields: SelectionFields | undefined;
  readonly source: TableInfo | undefined;
  readonly joins: readonly { readonly source: TableInfo }[];
}

/** A column in the rows of a result. */
interface Place {
  /** The column's key in its table or subquery. */
  readonly key: string;
  /** The keys that lead from a row to its value. */
  readonly path: readonly string[];
}

/** A stored table that a select reads, and the places of its columns in the result. */
interface Reading {
  readonly table: TableInfo;
  readonly places: readonly Place[];
}

const SUBQUERIES = new WeakMap<TableInfo, SelectShape>();

/** Notes which select a subquery stands for, so that the hooks of its tables are found. */
export function noteSubquery(subquery: TableInfo, shape: SelectShape): void {
  SUBQUERIES.set(subquery, shape);
}

function sourcesOf({ source, joins }: SelectShape): TableInfo[] {
  return source === undefined ? [] : [source, ...joins.map((joined) => joined.source)];
}

function placesOfAll({ columns }: TableInfo, parent: readonly string[]): Place[] {
  return [...columns.keys()].map((key) => ({ key, path: [...parent, key] }));
}

function placesIn(fields: SelectionFields, source: TableInfo, parent: readonly string[]): Place[] {
  return Object.entries(fields).flatMap(([name, field]): Place[] => {
    const path = [...parent, name];
    if (field instanceof Sql) {
      const isOfSource = field instanceof Column && field.table === source.alias;
      return isOfSource ? [{ key: field.key, path }] : [];
    }
    const whole = (field as TableBase)[TABLE] as TableInfo | undefined;
    if (whole === undefined) return placesIn(field as SelectionFields, source, path);
    return whole.alias === source.alias ? placesOfAll(source, path) : [];
  });
}

function readingsOf(shape: SelectShape): Reading[] {
  const { fields, joins } = shape;
  return sourcesOf(shape).flatMap((source) => {
    const places = fields === undefined
      ? placesOfAll(source, joins.length === 0 ? [] : [source.alias])
      : placesIn(fields, source, []);
    const inner = SUBQUERIES.get(source);
    if (inner === undefined) return [{ table: source, places }];

    // A subquery's columns are named by the paths in its own rows.
    const follow = ({ key, path }: Place): Place[] =>
      places.filter((outer) => outer.key === path.join(".")).map(({ path }) => ({ key, path }));
    return readingsOf(inner).map((reading) => ({
      table: reading.table,
      places: reading.places.flatMap(follow),
    }));
  });
}

/** Returns the object that holds a value. It is missing for the empty side of an outer join. */
function holderOf(row: unknown, path: readonly string[]): Row | undefined {
  let holder = row as Row | null | undefined;
  for (const name of path.slice(0, -1)) holder = holder?.[name] as Row | null | undefined;
  return holder ?? undefined;
}

/** Whether the result has one object with all of these columns, each under its own key. */
function isLikeTable(places: readonly Place[]): boolean {
  const parents = new Set(places.map(({ path }) => JSON.stringify(path.slice(0, -1))));
  return parents.size <= 1 && places.every(({ key, path }) => key === path.at(-1));
}

/** Returns a row of the table whose properties read and write their places in a result's row. */
function viewOf(row: unknown, places: readonly Place[]): Row {
  const holdersOf = (key: string | symbol) =>
    places.filter((place) => place.key === key)
      .map(({ path }) => ({ holder: holderOf(row, path) ?? {}, name: path.at(-1)! }));
  const values = places.map(({ key, path }) => [key, holderOf(row, path)?.[path.at(-1)!] ?? null]);

  return new Proxy<Row>(Object.fromEntries(values), {
    set(copy, key, value): boolean {
      for (const { holder, name } of holdersOf(key)) holder[name] = value;
      return Reflect.set(copy, key, value);
    },
    deleteProperty(copy, key): boolean {
      for (const { holder, name } of holdersOf(key)) delete holder[name];
      return Reflect.deleteProperty(copy, key);
    },
  });
}

function rowsOf({ places }: Reading, rows: readonly unknown[]): readonly unknown[] {
  if (!isLikeTable(places)) return rows.map((row) => viewOf(row, places));
  const path = places[0]?.path ?? [];
  return path.length <= 1 ? rows : rows.flatMap((row) => holderOf(row, path) ?? []);
}

/** Whether any table that a select reads has a hook for it. */
export function hasSelectHooks(executor: Executor, shape: SelectShape): boolean {
  return sourcesOf(shape).some((source) => {
    const inner = SUBQUERIES.get(source);
    if (inner !== undefined) return hasSelectHooks(executor, inner);
    return executor.hooks("before", "select", source) ?? executor.hooks("after", "select", source);
  });
}

export async function runBeforeSelect(executor: Executor, shape: SelectShape): Promise<void> {
  for (const { table } of readingsOf(shape)) {
    for (const hook of executor.hooks("before", "select", table) ?? []) {
      await hook(event("select", table));
    }
  }
}

/** Gives each table's hooks that table's part of the rows. */
export async function runAfterSelect(
  executor: Executor,
  shape: SelectShape,
  result: readonly unknown[],
): Promise<void> {
  for (const reading of readingsOf(shape)) {
    const { table, places } = reading;
    const hooks = executor.hooks("after", "select", table);
    if (hooks === undefined || places.length === 0 && table !== shape.source) continue;

    const rows = rowsOf(reading, result);
    for (const hook of hooks) await hook({ ...event("select", table), rows, changes: rows.length });
  }
}
