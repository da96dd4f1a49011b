/** The state of a running query, as its operators see it. */
import type { SeriesReader } from "../source.ts";
import type { Annotations } from "./_annotations.ts";
import type { Expr } from "./_ast.ts";
import type { Column, Columns, Grid, Holding } from "./_column.ts";

/** The work of one selector. */
export interface ReadCounts {
  series: number;
  samples: number;
  /** The resolution of the summaries that it read, if it did. */
  resolutionMs?: number;
}

export interface Context {
  readonly reader: SeriesReader;
  readonly signal: AbortSignal;
  readonly annotations: Annotations;
  /** The times of the whole query. */
  readonly startMs: number;
  readonly endMs: number;
  readonly lookbackMs: number;
  /** The step of subqueries that name none. */
  readonly defaultStepMs: number;
  /** The selectors whose histograms get a hint even where the storage has none. */
  readonly findsResets: Set<Expr>;
  /** Evaluates an instant vector or a scalar, series by series. */
  columns(expr: Expr, grid: Grid): Columns;
  /** Evaluates all series of an instant vector. */
  collect(expr: Expr, grid: Grid, holding: Holding): Promise<Column[]>;
  scalar(expr: Expr, grid: Grid): Promise<Float64Array>;
  durationMs(expr: Expr | undefined, mayBeNegative?: boolean): number;
  /** Starts counting samples against the query's limit. */
  hold(): Holding;
  countsOf(selector: Expr): ReadCounts;
  /** Counts work. Throws if the query must end, and now and then returns a promise to wait for. */
  pause(samples: number): Promise<void> | undefined;
}
