/** The buckets of a native histogram on one side of zero. */
export interface HistogramBuckets {
  /** The buckets' numbers in ascending order. Those that are left out are empty. */
  readonly indexes: readonly number[];
  /** The number of observations in each; not cumulative. */
  readonly counts: readonly number[];
}

/** A sample of a native histogram, as https://prometheus.io/docs/specs/native_histograms/ defines it. */
export interface NativeHistogram {
  /**
   * The resolution, from -4 to 8: bucket `i` ends at `2 ** (i / 2 ** schema)`. With -53, it ends at
   * `customBounds[i]`, and the one after the last bound at infinity.
   */
  readonly schema: number;
  /** The number of observations. */
  readonly count: number;
  /** The sum of the observations. */
  readonly sum: number;
  /** The distance from zero up to which observations are in `zeroCount`. */
  readonly zeroThreshold: number;
  /** The number of observations near zero. */
  readonly zeroCount: number;
  /** The buckets above zero, or all buckets if they have custom bounds. */
  readonly positive: HistogramBuckets;
  /** The buckets below zero, numbered by their absolute values. */
  readonly negative: HistogramBuckets;
  /** The upper bounds for schema -53, in ascending order; otherwise empty. */
  readonly customBounds: readonly number[];
  /** Whether the counters started again before this sample, or that they are not counters. */
  readonly resetHint: "unknown" | "reset" | "not_reset" | "gauge";
}
