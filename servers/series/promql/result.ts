import type { NativeHistogram } from "../histogram.ts";

/** The value of one series at the time of an instant query. */
export interface VectorSample {
  /** The labels, with the metric's name as `__name__`. */
  readonly labels: Record<string, string>;
  /** Milliseconds since 1970. */
  readonly timeMs: number;
  /** A float or a native histogram. */
  readonly value: number | NativeHistogram;
}

/** The values of one series over time. */
export interface MatrixSeries {
  /** The labels, with the metric's name as `__name__`. */
  readonly labels: Record<string, string>;
  /** Milliseconds since 1970, in ascending order. */
  readonly timesMs: number[];
  /** The value at each of those times. */
  readonly values: (number | NativeHistogram)[];
}

/** The value of a query, by its type. */
export type QueryValue =
  | { readonly type: "vector"; readonly result: VectorSample[] }
  | { readonly type: "matrix"; readonly result: MatrixSeries[] }
  | {
    readonly type: "scalar";
    readonly result: { readonly timeMs: number; readonly value: number };
  }
  | {
    readonly type: "string";
    readonly result: { readonly timeMs: number; readonly value: string };
  };

/** A step of a query's plan. */
export interface QueryPlan {
  /** The operator, or the whole selector. */
  readonly operation: string;
  /** For a selector, the number of series that it matched. */
  readonly series?: number;
  /** For a selector, the number of samples or summaries that it read. */
  readonly samples?: number;
  /** For a selector that read downsampled data, its resolution. */
  readonly resolutionMs?: number;
  /** The steps whose results it takes. */
  readonly inputs: readonly QueryPlan[];
}

/** The parts of a result that every type has. */
export interface QueryDetails {
  /** Reasons why the result may be wrong or incomplete. */
  readonly warnings: string[];
  /** Hints that the query may not mean what was intended. */
  readonly infos: string[];
  /** The series and samples read, the most samples held at once, and the time waited and run. */
  readonly stats: {
    readonly series: number;
    readonly samples: number;
    readonly peakSamples: number;
    readonly queuedMs: number;
    readonly elapsedMs: number;
  };
  /** The plan with the work of each selector, if the option `explain` was set. */
  readonly plan?: QueryPlan;
}

/** The result of a PromQL query. */
export type QueryResult = QueryValue & QueryDetails;
