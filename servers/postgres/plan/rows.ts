// Rows and streams of rows, and functions that hash and order them.
import { familyOf, isNativelyOrdered } from "./expr.ts";
import type { Task } from "../state/wait.ts";
import type { Direction } from "../syntax/ast.ts";
import type { HashKey, Type, Value } from "../types/mod.ts";

export type Row = readonly Value[];

/** Yields rows, and between them the promises that its reader must pass on as a {@linkcode Task} does. */
export type RowStream = Generator<Row | Promise<void>, void, void>;

export const isRow = Array.isArray as (item: unknown) => item is Row;

export function* nextRow(stream: RowStream): Task<Row | undefined> {
  for (let item; (item = stream.next().value);) {
    if (isRow(item)) return item;
    yield item;
  }
}

/** Whether any of the first `count` values is NULL. */
export function hasNull(row: Row, count: number): boolean {
  for (let i = 0; i < count; i++) if (row[i] === null) return true;
  return false;
}

/** Returns a function that gives equal rows the same key of a `Map`. NULL equals NULL. */
export function rowHasher(columns: readonly { type: Type }[]): (row: Row) => HashKey | null {
  const hashers = columns.map(({ type: { hashKey } }) => (value: Value) =>
    value !== null && hashKey ? hashKey(value) : value as HashKey | null
  );
  if (hashers.length === 1) return (row) => hashers[0]!(row[0]!);
  return (row) => {
    let key = "";
    for (let i = 0; i < hashers.length; i++) {
      const part = hashers[i]!(row[i]!);
      key += typeof part === "string" ? `${part.length}:${part}` : `${part},`;
    }
    return key;
  };
}

/** Orders rows whose keys start at index `from`. */
export function rowComparator(
  keys: readonly (Direction & { expr: { type: Type } })[],
  from = 0,
): (a: Row, b: Row) => number {
  const columns = keys.map(({ expr: { type }, descending, nullsFirst }) => (
    { compare: type.compare!, isNative: isNativelyOrdered(type), descending, nullsFirst }
  ));
  return (a, b) => {
    for (let i = 0; i < columns.length; i++) {
      const x = a[from + i] as Value, y = b[from + i] as Value;
      if (x === y) continue;
      const { compare, isNative, descending, nullsFirst } = columns[i]!;
      if (x === null || y === null) return (x === null) === nullsFirst ? -1 : 1;
      const order = isNative ? x < y ? -1 : 1 : compare(x, y);
      if (order !== 0) return descending ? -order : order;
    }
    return 0;
  };
}

/** Orders rows by their first values, NULL last. Other types of the same families can be mixed in. */
export function ascendingOrder(columns: readonly { type: Type }[]): (a: Row, b: Row) => number {
  return rowComparator(columns.map(({ type }) => (
    { expr: { type: familyOf(type) }, descending: false, nullsFirst: false }
  )));
}
