// What compiled plans work with.
import type { Snapshot } from "../storage/versions.ts";
import type { Direction } from "../syntax/ast.ts";
import type { HashKey, Type, Value } from "../types/mod.ts";
import type { Effects } from "./effects.ts";

/** One run of a statement. */
export interface Execution {
  readonly params: readonly Value[];
  readonly snapshot: Snapshot;
  readonly effects: Effects;
}

/** The slots of one run; the first holds the {@linkcode Execution}. */
export type Registers = Value[];
export type Evaluator = (r: Registers) => Value;
/** Puts the next row into the registers. It is not called again once it has returned `false`. */
export type Cursor = () => boolean;
export type Operator = (r: Registers) => Cursor;
export type Row = readonly Value[];

export const EMPTY: Cursor = () => false;

export function executionOf(r: Registers): Execution {
  return r[0] as Execution;
}

export function evaluateAll(evaluators: readonly Evaluator[], r: Registers): Value[] {
  const values = new Array<Value>(evaluators.length);
  for (let i = 0; i < values.length; i++) values[i] = evaluators[i]!(r);
  return values;
}

export function save(r: Registers, slots: readonly number[]): Value[] {
  const values = new Array<Value>(slots.length);
  for (let i = 0; i < values.length; i++) values[i] = r[slots[i]!]!;
  return values;
}

/** Fills the slots, with NULL where the row has no value. Returns `true` for a cursor to pass on. */
export function load(r: Registers, slots: readonly number[], row: Row): true {
  for (let i = 0; i < slots.length; i++) r[slots[i]!] = row[i] ?? null;
  return true;
}

export function replay(r: Registers, slots: readonly number[], rows: readonly Row[]): Cursor {
  let index = 0;
  return () => index < rows.length && load(r, slots, rows[index++]!);
}

/** The rows of a cursor for which `keep` holds. */
export function filtered(next: Cursor, keep: () => unknown): Cursor {
  return () => {
    while (next()) if (keep()) return true;
    return false;
  };
}

/** An operator from a generator that yields once for each row. */
export function generated(rows: (r: Registers) => Iterator<unknown>): Operator {
  return (r) => {
    const iterator = rows(r);
    return () => !iterator.next().done;
  };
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

/** Returns a test that holds for the first of equal rows. */
export function firstOccurrence(hash: (row: Row) => unknown): (row: Row) => boolean {
  const seen = new Set();
  return (row) => seen.size < seen.add(hash(row)).size;
}

/** Orders rows whose keys start at index `from`. */
export function rowComparator(
  keys: readonly (Direction & { expr: { type: Type } })[],
  from = 0,
): (a: Row, b: Row) => number {
  return keys.reduceRight<(a: Row, b: Row) => number>(
    (rest, { expr, descending, nullsFirst }, i) => {
      const compare = expr.type.compare!;
      const index = from + i;
      return (a, b) => {
        const x = a[index] as Value, y = b[index] as Value;
        if (x === y) return rest(a, b);
        if (x === null || y === null) return (x === null) === nullsFirst ? -1 : 1;
        return (descending ? compare(y, x) : compare(x, y)) || rest(a, b);
      };
    },
    () => 0,
  );
}

/** Returns a test that holds for a row unless it equals the one before. */
export function startsRun(hash: (row: Row) => unknown): (row: Row) => boolean {
  let last: unknown;
  // `includes` compares as the keys of a `Map` do.
  return (row) => ![last].includes(last = hash(row));
}
