/** Runs the hooks of each table that a select reads, wherever its columns are in the result. */
import { event, type Executor } from "../execution/executor.ts";
import type { SelectionFields } from "./mapper.ts";
import { Column } from "../column.ts";
import { DatabaseError } from "../errors.ts";
import { Sql } from "../sql.ts";
import { TABLE, type TableBase, type TableInfo } from "../table.ts";

type Row = Record<string, unknown>;

/** The parts of a select that decide which hooks it runs. */
export interface SelectShape {
  readonly fields: SelectionFields | undefined;
  readonly source: TableInfo | undefined;
  readonly joins: readonly { readonly source: TableInfo }[];
  readonly compounds: readonly Operand[];
}

/** A further select of a set operation. Plain SQL has no state. */
interface Operand {
  readonly operator: string;
  readonly state: SelectShape | undefined;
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
  /** Which of the result's rows come from the table. A set operation may have others. */
  readonly share: "all" | "some" | "none";
}

/** By the SQL of the subquery, which its aliases share. */
const SUBQUERIES = new WeakMap<Sql, SelectShape>();

/** Notes which select a subquery stands for, so that the hooks of its tables are found. */
export function noteSubquery(subquery: TableInfo, shape: SelectShape): void {
  SUBQUERIES.set(subquery.source!, shape);
}

function selectBehind({ source }: TableInfo): SelectShape | undefined {
  return source && SUBQUERIES.get(source);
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

/** The readings of a select without its set operations. */
function ownReadingsOf(shape: SelectShape): Reading[] {
  const { fields, joins } = shape;
  return sourcesOf(shape).flatMap((source): Reading[] => {
    const places = fields === undefined
      ? placesOfAll(source, joins.length === 0 ? [] : [source.alias])
      : placesIn(fields, source, []);
    const inner = selectBehind(source);
    if (inner === undefined) return [{ table: source, places, share: "all" }];

    // A subquery's columns are named by the paths in its own rows.
    const follow = ({ key, path }: Place): Place[] =>
      places.filter((outer) => outer.key === path.join(".")).map(({ path }) => ({ key, path }));
    return readingsOf(inner).map((reading) => ({
      ...reading,
      places: reading.places.flatMap(follow),
    }));
  });
}

function pathsIn(fields: SelectionFields, parent: readonly string[]): (readonly string[])[] {
  return Object.entries(fields).flatMap(([name, field]) => {
    const path = [...parent, name];
    if (field instanceof Sql) return [path];
    const whole = (field as TableBase)[TABLE] as TableInfo | undefined;
    if (whole === undefined) return pathsIn(field as SelectionFields, path);
    return placesOfAll(whole, path).map((place) => place.path);
  });
}

/** The paths of all fields of a select, in their order. */
function pathsOf(shape: SelectShape): (readonly string[])[] {
  if (shape.fields !== undefined) return pathsIn(shape.fields, []);
  return sourcesOf(shape)
    .flatMap((source) => placesOfAll(source, shape.joins.length === 0 ? [] : [source.alias]))
    .map(({ path }) => path);
}

/** The readings of an operand, with the places that its fields get in the rows of `first`. */
function alignedReadingsOf(operand: SelectShape, first: SelectShape): Reading[] {
  const paths = pathsOf(first);
  const firstNames = paths.map((path) => path.join("."));
  const ownNames = pathsOf(operand).map((path) => path.join("."));
  const names = firstNames.every((name) => ownNames.includes(name)) ? firstNames : ownNames;

  const align = ({ key, path }: Place): Place[] => {
    const aligned = paths[names.indexOf(path.join("."))];
    return aligned === undefined ? [] : [{ key, path: aligned }];
  };
  return readingsOf(operand).map((reading) => ({
    ...reading,
    places: reading.places.flatMap(align),
  }));
}

/** The same for the readings that give the same columns of one table in the same places. */
function signatureOf({ table, places, share }: Reading): string {
  const columns = places.map(({ key, path }) => JSON.stringify([key, path])).sort();
  return JSON.stringify([table.options.schema, table.name, share, columns]);
}

/** The readings of a union. A table gives all rows only if both sides read it alike. */
function unite(left: readonly Reading[], right: readonly Reading[]): Reading[] {
  const [leftKeys, rightKeys] = [left.map(signatureOf), right.map(signatureOf)];
  const partly = (reading: Reading): Reading =>
    reading.share === "all" ? { ...reading, share: "some" } : reading;
  return [
    ...left.map((reading, at) => rightKeys.includes(leftKeys[at]!) ? reading : partly(reading)),
    ...right.filter((_, at) => !leftKeys.includes(rightKeys[at]!)).map(partly),
  ];
}

function readingsOf(shape: SelectShape): Reading[] {
  let readings = ownReadingsOf(shape);
  for (const { operator, state } of shape.compounds) {
    const others = state === undefined ? [] : alignedReadingsOf(state, shape);
    if (operator.startsWith("UNION")) readings = unite(readings, others);
    else readings.push(...others.map((reading): Reading => ({ ...reading, share: "none" })));
  }
  return readings;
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

/** Returns a row that may be another table's, and that therefore refuses a change of its values. */
function fixedViewOf(row: unknown, { table, places }: Reading): Row {
  const refuseChange = (key: string | symbol) => {
    if (!places.some((place) => place.key === key)) return;
    throw new DatabaseError(
      "bad_query",
      `Cannot let a hook change ${table.name}.${String(key)} in a union that also has other ` +
        "values in its place: run the selects separately",
      { table: table.name },
    );
  };
  return new Proxy<Row>({ ...viewOf(row, places) }, {
    set(copy, key, value): boolean {
      if (!Object.is(Reflect.get(copy, key), value)) refuseChange(key);
      return Reflect.set(copy, key, value);
    },
    deleteProperty(copy, key): boolean {
      refuseChange(key);
      return Reflect.deleteProperty(copy, key);
    },
  });
}

function rowsOf(reading: Reading, rows: readonly unknown[]): readonly unknown[] {
  const { places, share } = reading;
  if (share === "some") return rows.map((row) => fixedViewOf(row, reading));
  if (!isLikeTable(places)) return rows.map((row) => viewOf(row, places));
  const path = places[0]?.path ?? [];
  return path.length <= 1 ? rows : rows.flatMap((row) => holderOf(row, path) ?? []);
}

/** Whether any table that a select reads has a hook for it. */
export function hasSelectHooks(executor: Executor, shape: SelectShape): boolean {
  for (const { state } of shape.compounds) {
    if (state !== undefined && hasSelectHooks(executor, state)) return true;
  }
  return sourcesOf(shape).some((source) => {
    const inner = selectBehind(source);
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
    const { table, places, share } = reading;
    const hooks = share === "none" ? undefined : executor.hooks("after", "select", table);
    if (hooks === undefined || places.length === 0 && table !== shape.source) continue;

    const rows = rowsOf(reading, result);
    for (const hook of hooks) await hook({ ...event("select", table), rows, changes: rows.length });
  }
}
