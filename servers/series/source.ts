/** The interface between queries and the places that hold samples. */
import type { LabelList } from "./labels.ts";
import type { Matcher } from "./matcher.ts";
import type { Samples } from "./samples.ts";

/** The float samples of a series in the period `(endMs - resolutionMs, endMs]`, without stale markers. */
export interface Summary {
  /** A multiple of the resolution. */
  readonly endMs: number;
  /** At least 1. */
  readonly count: number;
  readonly sum: number;
  /** NaN only if all samples are, like `max`. */
  readonly min: number;
  readonly max: number;
  readonly firstMs: number;
  readonly first: number;
  readonly lastMs: number;
  readonly last: number;
  /** The sum of those values that the next sample of the period is lower than: a counter's resets. */
  readonly lost: number;
}

export interface Selection {
  readonly matchers: readonly Matcher[];
  /** The first and the last time, both included. */
  readonly minMs: number;
  readonly maxMs: number;
  /** One of the reader's `resolutionsMs`, if summaries of it answer the query exactly. */
  readonly resolutionMs?: number | undefined;
  /** Aborts when the query is cancelled or out of time. */
  readonly signal?: AbortSignal | undefined;
  /** Adds a warning to the query's result, for example that a peer did not answer. */
  warn(message: string): void;
}

export interface SelectedSeries {
  readonly labels: LabelList;
  /** Adds the samples of the selected time to an empty buffer, at most one for each millisecond. */
  read(into: Samples): void;
  /**
   * The summaries of the selected time, in order, for a selection with a resolution. Without the
   * method or a result, for example because of histograms, the query calls `read()`.
   */
  summaries?(): readonly Summary[] | undefined;
}

/** A view of the data that stays readable until it is disposed of. */
export interface SeriesReader extends Disposable {
  /** The resolutions of which there are summaries. */
  readonly resolutionsMs?: readonly number[];
  /** The matching series, each once and in the order of `compareLabels()`. Some may have no samples. */
  select(selection: Selection): readonly SelectedSeries[] | Promise<readonly SelectedSeries[]>;
}

export interface SeriesSource {
  reader(): SeriesReader;
}
