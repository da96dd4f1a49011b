// Sequential scans read a table by column. A subtree of the heap never changes, so the columns that are
// extracted from it serve every snapshot and fork that shares it, and are freed with it.
import { microtask } from "../../../_internal/time.ts";
import { Decimal } from "../types/decimal.ts";
import type { Value } from "../types/type.ts";
import { collect, itemAt, type Tree } from "./btree.ts";
import type { ItemReader } from "./item_codec.ts";
import type { Tuple } from "./items.ts";
import { cellsOf, rowOfCells } from "./lazy_row.ts";
import { isLeafPage, leafReader, type Node, siblingReader } from "./node.ts";
import type { Cached, PageCache } from "./page_cache.ts";
import { BYTES_PER_ROW_OF_WORK, valueBytes } from "./sizes.ts";

const MAX_BATCH_ROWS = 1024;
/** The most that the pages of a batch may take, unless it is one leaf. */
const MAX_BATCH_BYTES = 2 ** 20;
/** The memory of a column beside its values. */
const COLUMN_BYTES = 256;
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
    if (typeof number !== "number") {
      return { values: rowOfCells(interned(values)), nulls: null, scale: -1 };
    }
    fitsInt32 &&= Object.is(number | 0, number);
    numbers.push(number);
  }
  return { values: fitsInt32 ? new Int32Array(numbers) : new Float64Array(numbers), nulls, scale };
}

/** The size of the pages under a node, with those of large values. */
function storedBytes({ page, children }: Node<Tuple>): number {
  if (page) return page.treeBytes + page.valueBytes;
  return children?.reduce((sum, child) => sum + storedBytes(child), 0) ?? 0;
}

function cacheOf({ page, children }: Node<Tuple>): PageCache | undefined {
  if (page) return page.file.cache;
  for (const child of children ?? []) {
    const cache = cacheOf(child);
    if (cache) return cache;
  }
}

/** The rows of a leaf, or its page if they are not in memory. */
type Leaf = readonly Tuple[] | ItemReader;

function leavesUnder(node: Node<Tuple>): Leaf[] {
  const { page, loaded } = node;
  if (!loaded && isLeafPage(page!)) return [leafReader(page!.file.read(page!, true), page!.file)!];
  const items = node.items(), { children } = node;
  if (!children) return [items];
  const read = siblingReader(children);
  return read
    ? children.map(({ page }) => leafReader(read(page!), page!.file)!)
    : children.flatMap(leavesUnder);
}

/** A scan takes all columns of one batch before it goes on, so their pages are read once. */
let latest: { batch: Batch; leaves: Leaf[] } | undefined;

/** Consecutive rows of a table. */
export class Batch implements Cached {
  readonly size: number;
  /** The number of small rows that take as long to read. */
  readonly work: number;
  isUsed = false;
  readonly #node: Node<Tuple>;
  /** Present if any of the rows are in pages. */
  readonly #cache: PageCache | undefined;
  /** The rows, if none is in a page. */
  readonly #tuples: readonly Tuple[] | undefined;
  /** The number of batches of this size in the table. */
  readonly #peers: number;
  #columns: Column[] = [];
  /** Forks, or a transaction and its successor after a rollback, may add different columns. */
  readonly #missing: Value[] = [];

  constructor(node: Node<Tuple>, tableRows: number) {
    this.size = node.size;
    this.work = node.size + Math.floor((node.page?.valueBytes ?? 0) / BYTES_PER_ROW_OF_WORK);
    this.#node = node;
    this.#cache = cacheOf(node);
    this.#tuples = this.#cache ? undefined : collect(node);
    this.#peers = tableRows / node.size;
  }

  tuple(row: number): Tuple {
    return this.#tuples ? this.#tuples[row]! : itemAt(this.#node, row);
  }

  /**
   * `missing` is the value of the rows that end before the column. Only a column of the type `numeric` gets
   * a scale, although `jsonb` has decimals too.
   */
  column(index: number, missing: Value, isNumeric: boolean): Column {
    this.isUsed = true;
    const known = this.#columns[index];
    if (known && Object.is(this.#missing[index], missing)) return known;

    const { values, memoryBytes } = this.#extract(index, missing);
    const column = toColumn(values, isNumeric);
    if (this.#cache) {
      const sizeBytes = Array.isArray(column.values) ? memoryBytes : column.values.byteLength;
      // A column that cannot stay in the cache as a whole would only push out what can.
      if (sizeBytes * this.#peers > this.#cache.capacityBytes / 2) return column;
      this.#cache.add(this, sizeBytes + COLUMN_BYTES);
    }
    this.#missing[index] = missing;
    return this.#columns[index] = column;
  }

  evict(): void {
    this.#columns = [];
  }

  #extract(index: number, missing: Value): { values: Value[]; memoryBytes: number } {
    const valueOf = ({ values }: Tuple) =>
      index < values.length ? cellsOf(values)[index]! : missing;
    if (this.#tuples) return { values: this.#tuples.map(valueOf), memoryBytes: 0 };

    if (latest?.batch !== this) {
      if (!latest) microtask(() => latest = undefined);
      latest = { batch: this, leaves: leavesUnder(this.#node) };
    }
    const values: Value[] = [];
    let memoryBytes = 0;
    for (const leaf of latest.leaves) {
      if ("column" in leaf) {
        memoryBytes -= leaf.memoryBytes;
        leaf.column(index, missing, values);
        memoryBytes += leaf.memoryBytes;
      } else {
        for (const tuple of leaf) values.push(valueOf(tuple));
        memoryBytes += leaf.length * valueBytes(values.at(-1)!);
      }
    }
    return { values, memoryBytes };
  }
}

function isBatch(node: Node<Tuple>): boolean {
  if (node.extract || (node.page ? isLeafPage(node.page) : !node.children)) return true;
  return node.size <= MAX_BATCH_ROWS && storedBytes(node) <= MAX_BATCH_BYTES;
}

/** Returns a function that gives the next batch of a table. */
export function scanBatches(heap: Tree<Tuple>): () => Batch | undefined {
  const pending = [heap];
  return () => {
    let node;
    while ((node = pending.pop()) && !isBatch(node)) {
      node.items();
      pending.push(...node.children!.toReversed());
    }
    return node && (node.extract ??= new Batch(node, heap!.size)) as Batch;
  };
}
