/** The data model of metrics: what a registry collects, and what the exporters read. */

/**
 * Label values by label name.
 *
 * @category Metrics, tracing and logs
 */
export type Labels = Readonly<Record<string, string>>;

import type { SpanIds } from "../../_internal/trace/trace_context.ts";

export type { SpanIds };

/**
 * One measurement that links a metric to a trace.
 *
 * @category Metrics, tracing and logs
 */
export interface Exemplar extends SpanIds {
  /** The measured value. */
  readonly value: number;
  /** The time of the measurement, in epoch milliseconds. */
  readonly timeMs: number;
}

/**
 * The value of a counter or a gauge.
 *
 * @category Metrics, tracing and logs
 */
export interface NumberPoint {
  /** The current value. */
  readonly value: number;
  /** The latest exemplar of a counter. */
  readonly exemplar?: Exemplar | undefined;
}

/**
 * The state of a histogram with fixed buckets.
 *
 * @category Metrics, tracing and logs
 */
export interface HistogramPoint {
  /** The number of observations. */
  readonly count: number;
  /** Their sum. */
  readonly sum: number;
  /** The inclusive upper bounds, ascending, without infinity. */
  readonly bounds: readonly number[];
  /** Observations in each bucket, not cumulative; the last counts those above all bounds. */
  readonly counts: readonly number[];
  /** The latest exemplar of each bucket. */
  readonly exemplars: readonly (Exemplar | undefined)[];
}

/**
 * Consecutive buckets of an exponential histogram.
 *
 * @category Metrics, tracing and logs
 */
export interface BucketRange {
  /** The index of the first bucket. */
  readonly offset: number;
  /** Observations in each bucket. */
  readonly counts: readonly number[];
}

/**
 * The state of an exponential histogram: bucket `i` is `(b^i, b^(i+1)]`, where `b = 2^(2^-scale)`.
 *
 * @category Metrics, tracing and logs
 */
export interface ExponentialPoint {
  /** The number of observations. */
  readonly count: number;
  /** Their sum. */
  readonly sum: number;
  /** The resolution. */
  readonly scale: number;
  /** Observations of zero. */
  readonly zeroCount: number;
  /** The buckets of positive values. */
  readonly positive: BucketRange;
  /** The buckets of negative values, by magnitude. */
  readonly negative: BucketRange;
}

/**
 * All series of one metric of a given type, at one moment.
 *
 * @category Metrics, tracing and logs
 */
export interface MetricOf<Type extends string, Point> {
  /** The metric's name. */
  readonly name: string;
  /** Its description. */
  readonly help: string;
  /** Its type. */
  readonly type: Type;
  /** One point for each combination of label values. */
  readonly points: readonly (Point & { readonly labels: Labels })[];
}

/**
 * All series of one metric at one moment.
 *
 * @category Metrics, tracing and logs
 */
export type MetricSnapshot =
  | MetricOf<"counter" | "gauge", NumberPoint>
  | MetricOf<"histogram", HistogramPoint>
  | MetricOf<"exponential_histogram", ExponentialPoint>;

/**
 * Reports metrics whose values are kept elsewhere. Called at each collection.
 *
 * @category Metrics, tracing and logs
 */
export type Collector = () => readonly MetricSnapshot[] | Promise<readonly MetricSnapshot[]>;
