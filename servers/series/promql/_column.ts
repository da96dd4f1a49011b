/** The values that flow between the operators of a query. */
import { TimeSeriesError } from "../errors.ts";
import { histogramBytes, isHeapSpent } from "../heap.ts";
import type { NativeHistogram } from "../histogram.ts";
import { compareLabels, type LabelList, labelsKey, NO_LABELS } from "../labels.ts";

export type Value = number | NativeHistogram;

/** The times at which an expression is evaluated. With `@`, the step is 0. */
export interface Grid {
  readonly startMs: number;
  readonly stepMs: number;
  readonly count: number;
}

/** Labels that describe a metric's values, and that go when an operator changes their meaning. */
export const SCHEMA_LABELS: readonly string[] = ["__name__", "__type__", "__unit__"];

/** One series, with a value or a gap for each time of a grid. Whoever receives one may change it. */
export class Column {
  readonly values: Float64Array;
  /** 0 for a gap, 1 for a float in `values`, 2 for a histogram. */
  readonly kinds: Uint8Array;
  #histograms: NativeHistogram[] | undefined;

  /** With `dropsName`, the schema labels are removed at the end of the query. */
  constructor(public labels: LabelList, readonly length: number, public dropsName = false) {
    this.values = new Float64Array(length);
    this.kinds = new Uint8Array(length);
  }

  get(index: number): Value | undefined {
    const kind = this.kinds[index];
    return kind === 1 ? this.values[index] : kind === 2 ? this.#histograms![index] : undefined;
  }

  set(index: number, value: Value | undefined): void {
    if (typeof value === "number") {
      this.values[index] = value;
      this.kinds[index] = 1;
    } else if (value === undefined) this.kinds[index] = 0;
    else {
      claimHeap(histogramBytes(value));
      (this.#histograms ??= [])[index] = value;
      this.kinds[index] = 2;
    }
  }

  get isEmpty(): boolean {
    return !this.kinds.includes(1) && !this.kinds.includes(2);
  }

  /** Replaces each value, and marks the name to be dropped. */
  transform(change: (value: Value, index: number) => Value | undefined): this {
    for (let i = 0; i < this.length; i++) {
      if (this.kinds[i] !== 0) this.set(i, change(this.get(i)!, i));
    }
    this.dropsName = true;
    return this;
  }
}

export type Columns = AsyncIterable<Column>;

/** A column of floats without labels or gaps. */
export function scalarColumn(values: Float64Array): Column {
  const column = new Column(NO_LABELS, values.length);
  column.values.set(values);
  column.kinds.fill(1);
  return column;
}

export function executionError(message: string): TimeSeriesError {
  return new TimeSeriesError("execution", message);
}

export function tooManySamplesError(): TimeSeriesError {
  return executionError(
    "query processing would load too many samples into memory in query execution",
  );
}

/** Ends the query if the heap has no room for some more bytes. */
export function claimHeap(growthBytes: number): void {
  if (isHeapSpent(growthBytes)) throw tooManySamplesError();
}

export function sameLabelsError(): TimeSeriesError {
  return executionError("vector cannot contain metrics with the same labelset");
}

/** Counts the samples that an operator keeps, until it is disposed of. */
export interface Holding extends Disposable {
  add(samples: number): void;
}

/** Columns by their labels, in the order in which they came. */
export class ColumnSet {
  readonly #columns = new Map<string, Column>();

  constructor(readonly length: number, readonly holding: Holding) {}

  /** The column with some labels, which is empty at first. */
  find(labels: LabelList, dropsName: boolean): Column {
    const key = labelsKey(labels);
    let column = this.#columns.get(key);
    if (!column) {
      this.holding.add(this.length);
      this.#columns.set(key, column = new Column(labels, this.length, dropsName));
    }
    return column;
  }

  /** Adds the values of a column. Two with the same labels may not have a value at the same time. */
  merge(column: Column): void {
    const target = this.find(column.labels, column.dropsName);
    for (let i = 0; i < this.length; i++) {
      if (column.kinds[i] === 0) continue;
      if (target.kinds[i] !== 0) throw sameLabelsError();
      target.set(i, column.get(i));
    }
  }

  get columns(): Column[] {
    return [...this.#columns.values()].filter((column) => !column.isEmpty);
  }
}

export function byLabels(a: { labels: LabelList }, b: { labels: LabelList }): number {
  return compareLabels(a.labels, b.labels);
}
