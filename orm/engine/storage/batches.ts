// Sequential scans read a table by column. A subtree of the heap never changes, so the columns that are
// extracted from it serve every snapshot and fork that shares it, and are freed with it.
import { Decimal } from "../types/decimal.ts";
import type { Value } from "../types/type.ts";
import { collect, type Tree } from "./btree.ts";
import type { Tuple } from "./versions.ts";

const MAX_BATCH_ROWS = 1024;
/** A column with at most this many different strings keeps one copy of each. */
const MAX_DICTIONARY_SIZE = 64;

/** The values of one column in a batch. */
export interface Column {
  readonly values: Int32Array | Float64Array | Value[];
  /** 1 where a typed array stands for NULL; `null` if it never does. */
  readonly nulls: Uint8Array | null;
  /** If not negative, the values are the units of decimals of this scale. */
  readonly scale: number;
}

function interned(values: Value[]): Value[] {
  const dictionary = new Map<string, string>();
  for (let i = 0; i < values.length && dictionary.size <= MAX_DICTIONARY_SIZE; i++) {
    const value = values[i];
    if (typeof value !== "string") continue;
    if (dictionary.has(value)) values[i] = dictionary.get(value)!;
    else dictionary.set(value, value);
  }
  return values;
}

function toColumn(values: Value[], isNumeric: boolean): Column {
  const first = values.find((value) => value !== null);
  const scale = isNumeric && first instanceof Decimal ? first.scale : -1;
  const numbers: number[] = [];
  let nulls: Uint8Array | null = null;
  let fitsInt32 = true;
  for (const value of values) {
    if (value === null) (nulls ??= new Uint8Array(values.length))[numbers.length] = 1;
    const number = scale < 0 || value === null
      ? value ?? 0
      : value instanceof Decimal && value.scale === scale && value.units;
    if (typeof number !== "number") return { values: interned(values), nulls: null, scale: -1 };
    fitsInt32 &&= Object.is(number | 0, number);
    numbers.push(number);
  }
  return { values: fitsInt32 ? new Int32Array(numbers) : new Float64Array(numbers), nulls, scale };
}

/** Consecutive rows of a table. */
export class Batch {
  readonly #columns: Column[] = [];
  /** Forks, or a transaction and its successor after a rollback, may add different columns. */
  readonly #missing: Value[] = [];

  constructor(readonly tuples: readonly Tuple[]) {}

  /**
   * `missing` is the value of the rows that end before the column. Only a column of the type `numeric` gets
   * a scale, although `jsonb` has decimals too.
   */
  column(index: number, missing: Value, isNumeric: boolean): Column {
    const known = this.#columns[index];
    if (known && Object.is(this.#missing[index], missing)) return known;
    this.#missing[index] = missing;
    return this.#columns[index] = toColumn(
      this.tuples.map(({ values }) => index < values.length ? values[index]! : missing),
      isNumeric,
    );
  }
}

const batches = new WeakMap<object, Batch>();

/** Returns a function that gives the next batch of a table. */
export function scanBatches(heap: Tree<Tuple>): () => Batch | undefined {
  const pending = [heap];
  return () => {
    let node;
    while ((node = pending.pop()) && node.size > MAX_BATCH_ROWS) {
      pending.push(...node.children!.toReversed());
    }
    if (node && !batches.has(node)) batches.set(node, new Batch(collect(node)));
    return node && batches.get(node);
  };
}
