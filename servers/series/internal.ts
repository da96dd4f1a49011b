/** Labels, matchers, samples and histograms, as the time-series database and the log store share them. */
export { TimeSeriesError, type TimeSeriesErrorCode } from "./errors.ts";
export {
  checkHeap,
  checkHeapAfterChunk,
  HeapAllowance,
  histogramBytes,
  isHeapSpent,
  labelsBytes,
  WRITING_BYTES,
} from "./heap.ts";
export type { HistogramBuckets, NativeHistogram } from "./histogram.ts";
export {
  CUSTOM_SCHEMA,
  EMPTY_HISTOGRAM,
  formatHistogram,
  fromSpans,
  inclusionOf,
  isCustom,
  listBuckets,
  MAX_BUCKETS,
  type Span,
  toSpans,
} from "./histogram_buckets.ts";
export { differInBounds, isReset, sameHistogram, toSchema } from "./histogram_math.ts";
export {
  compareLabels,
  filterLabels,
  formatLabels,
  getLabel,
  type LabelList,
  labelsKey,
  METRIC_NAME,
  NO_LABELS,
  setLabel,
  toLabelList,
  toLabelObject,
} from "./labels.ts";
export { Matcher, matchesAll, type MatchOperator } from "./matcher.ts";
export { readRelabeller, type Relabeller } from "./relabel.ts";
export { type MetricRow, toRows, toSnapshots } from "./metric_rows.ts";
export { formatApiTime, Samples, STALE_HIGH, STALE_LOW } from "./samples.ts";
export type { SelectedSeries, Selection, SeriesReader, SeriesSource, Summary } from "./source.ts";
export { StateFile } from "./state_file.ts";
