import type { Catalog } from "../catalog/catalog.ts";
import { lazy } from "../catalog/lazy.ts";
import type { Table } from "../catalog/objects.ts";
import type { Row } from "../plan/rows.ts";
import type { Transaction } from "../state/transaction.ts";
import type { Tree } from "../storage/btree.ts";
import { cellsOf, isLazyRow, LazyValue } from "../storage/lazy_row.ts";
import { sample } from "../storage/tree_pages.ts";
import { heapOf, type Tuple } from "../storage/versions.ts";
import type { Type, Value } from "../types/mod.ts";

/** PostgreSQL would soon analyze a larger table. */
export const MAX_SMALL_ROWS = 300;
const SAMPLE_ROWS = 3000;
/** The most values that a condition is tried on. */
const MAX_TRIED_VALUES = 300;

export interface ColumnStatistics {
  /** The estimated number of different values in the table. */
  distinct: number;
  /** Values from the sample, NULL included, each with the share of rows that it stands for. */
  values: { value: Value; share: number }[];
  /** The share of rows whose values have pages of their own. They count as all different, and are not listed. */
  largeShare: number;
}

/** A sample lasts long, and must not keep a file of pages open. It has `undefined` for each large value. */
function withoutLargeValues(row: Row): Row {
  if (!isLazyRow(row)) return row;
  return cellsOf(row).map((cell) => cell instanceof LazyValue ? undefined : cell) as Row;
}

/** Draws the same rows each time, so that the same data gets the same plans. */
function sampleOf(heap: Tree<Tuple>): Row[] {
  const size = heap?.size ?? 0;
  const ranks = new Set<number>();
  for (let seed = 1; ranks.size < Math.min(size, SAMPLE_ROWS);) {
    ranks.add(size <= MAX_TRIED_VALUES ? ranks.size : (seed = seed * 48271 % 0x7fffffff) % size);
  }
  return sample(heap, [...ranks]).map(withoutLargeValues);
}

/** A random sample of a table, as ANALYZE takes it. */
export class TableStatistics {
  readonly rows: number;
  readonly sample: () => Row[];
  readonly #columns: ColumnStatistics[] = [];

  constructor(rows: number, readSample: () => Row[]) {
    this.rows = rows;
    this.sample = lazy(readSample);
  }

  /** It takes the sample at once, so that it does not keep the table's rows alive. */
  static of(heap: Tree<Tuple>): TableStatistics {
    const sample = sampleOf(heap);
    return new TableStatistics(heap?.size ?? 0, () => sample);
  }

  /** `missing` is the value of the rows that end before the column. */
  column(index: number, type: Type, missing: Value): ColumnStatistics {
    return this.#columns[index] ??= this.#summarize(
      this.sample().map((values) => index < values.length ? values[index]! : missing),
      type,
    );
  }

  #summarize(all: Value[], { hashKey, compare }: Type): ColumnStatistics {
    const keyOf = (value: Value) => value !== null && hashKey && compare ? hashKey(value) : value;
    const listed = all.filter((value) => value !== undefined);
    const groups = [...Map.groupBy(listed, keyOf).values()];
    const n = all.length, large = n - listed.length;
    const once = large + groups.filter((group) => group.length === 1).length;
    const largeShare = large && large / n, triedShare = (1 - largeShare) / MAX_TRIED_VALUES;
    return {
      // The estimator Duj1 of Haas and Stokes (1998).
      distinct: n * (large + groups.length) / (n - once + once * n / this.rows),
      values: groups.length <= MAX_TRIED_VALUES
        ? groups.map((group) => ({ value: group[0]!, share: group.length / n }))
        : listed.slice(0, MAX_TRIED_VALUES).map((value) => ({ value, share: triedShare })),
      largeShare,
    };
  }
}

/** Whether a table has grown or shrunk too much for what was concluded from its earlier size. */
export function hasDrifted(then: number, now: number): boolean {
  return Math.max(now, then) > 2 * Math.min(now, then) + 16;
}

type RowSource = { readonly transaction: Pick<Transaction, "latest"> };

/** The statistics of a database. Those of a table are taken on first use and when it has drifted. */
export class Statistics {
  readonly #tables = new WeakMap<Table, TableStatistics>();

  of({ transaction }: RowSource, table: Table): TableStatistics {
    const heap = transaction.latest(heapOf(table.oid));
    const known = this.#tables.get(table);
    if (!known?.rows || hasDrifted(known.rows, heap?.size ?? 0)) {
      this.#tables.set(table, TableStatistics.of(heap));
    }
    return this.#tables.get(table)!;
  }

  analyze(backend: RowSource, table: Table): void {
    this.#tables.delete(table);
    this.of(backend, table);
  }

  /** Returns the samples that have been taken of a catalog's tables, by OID. */
  samplesIn(catalog: Catalog): Map<number, TableStatistics> {
    const samples = new Map<number, TableStatistics>();
    for (const table of [...catalog.ofKind("table"), ...catalog.ofKind("materialized view")]) {
      const known = this.#tables.get(table);
      if (known?.rows) samples.set(table.oid, known);
    }
    return samples;
  }

  /** Takes over the samples of the database that this one is a fork of. */
  inherit(catalog: Catalog, samples: ReadonlyMap<number, TableStatistics>): void {
    for (const [oid, statistics] of samples) this.#tables.set(catalog.get<Table>(oid), statistics);
  }
}
