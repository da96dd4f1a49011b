/** The size of a time-series database, and counts of its work since it was opened. */
export interface TimeSeriesStats {
  /** The series with recent samples, which are in memory. */
  readonly headSeries: number;
  /** Their chunks. */
  readonly headChunks: number;
  /** The size of those chunks. */
  readonly headBytes: number;
  /** The times of the oldest and the newest sample in memory, if there is any. */
  readonly headMinMs: number | undefined;
  /** See `headMinMs`. */
  readonly headMaxMs: number | undefined;
  /** The blocks on disk, packed and downsampled ones included. */
  readonly blocks: number;
  /** Their size. */
  readonly blockBytes: number;
  /** The samples that were stored. */
  readonly appendedSamples: number;
  /** The samples that were refused. */
  readonly refusedSamples: number;
  /** Set when the folder was deleted or replaced while in use, or an fsync failed. All writes fail from then on. */
  readonly failure?: string;
}

/** A name with its count. */
export interface Ranked {
  /** A metric's name, a label's name, or `label=value`. */
  readonly name: string;
  /** The count. */
  readonly value: number;
}

/** The labels that make for many series in memory. Each list begins with its highest count. */
export interface Cardinality {
  /** The number of different pairs of a label and a value. */
  readonly labelPairs: number;
  /** The series of each metric. */
  readonly seriesCountByMetricName: Ranked[];
  /** The different values of each label. */
  readonly labelValueCountByLabelName: Ranked[];
  /** The characters in the values of each label, over all series. */
  readonly memoryInBytesByLabelName: Ranked[];
  /** The series of each pair. */
  readonly seriesCountByLabelValuePair: Ranked[];
}
