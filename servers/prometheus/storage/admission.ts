/** The reasons for which a series or a sample is not stored. */
import { compareText, quote } from "../../../_internal/go_text.ts";
import {
  formatLabels,
  getLabel,
  type HistogramBuckets,
  isCustom,
  type LabelList,
  MAX_BUCKETS,
  METRIC_NAME,
  type NativeHistogram,
  type TimeSeriesErrorCode,
} from "../../series/internal.ts";
import type { TimeSeriesLimits } from "../options.ts";
import type { Head } from "./_head.ts";

/** Times stay this near to 1970, so that the differences of their differences are exact. */
export const MAX_TIME_MS = 2 ** 49;
const MAX_SHOWN_LENGTH = 300;

export interface Refusal {
  readonly code: TimeSeriesErrorCode;
  readonly message: string;
  /** The number of samples that were refused, for this or for later reasons. */
  count: number;
}

export function refusal(code: TimeSeriesErrorCode, reason: string, labels: LabelList): Refusal {
  const shown = formatLabels(labels.slice(0, 64).map((text) => text.slice(0, MAX_SHOWN_LENGTH)));
  return { code, message: `${reason}, series ${shown}`, count: 0 };
}

export function labelsFault(
  labels: LabelList,
  { maxLabels, maxLabelsLength }: TimeSeriesLimits,
): string | undefined {
  if (labels.length > 2 * maxLabels) return `more than ${maxLabels} labels`;
  if (labels.reduce((sum, text) => sum + text.length, 0) > maxLabelsLength) {
    return `labels longer than ${maxLabelsLength} characters`;
  }
  if (labels.some((text) => text === "" || !text.isWellFormed())) {
    return "a label is empty or not valid UTF-8";
  }
  for (let i = 2; i < labels.length; i += 2) {
    if (labels[i] === labels[i - 2]) return `duplicate label name ${quote(labels[i]!)}`;
    if (compareText(labels[i - 2]!, labels[i]!) > 0) return "labels are not sorted";
  }
  return getLabel(labels, METRIC_NAME) === ""
    ? `the metric has no name (label ${METRIC_NAME})`
    : undefined;
}

/** Names the limit that another series would pass, and the label of it with the most values. */
export function seriesLimitFault(
  head: Head,
  labels: LabelList,
  limits: TimeSeriesLimits,
): string | undefined {
  const metric = getLabel(labels, METRIC_NAME),
    isMetricFull = head.count(METRIC_NAME, metric) >= limits.maxSeriesPerMetric;
  if (!isMetricFull && head.series.size < limits.maxSeries) return undefined;
  const names = labels.filter((name, i) => i % 2 === 0 && !(isMetricFull && name === METRIC_NAME));
  const [widest = METRIC_NAME] = names.sort((a, b) => head.valueCount(b) - head.valueCount(a));
  const limit = isMetricFull
    ? `${limits.maxSeriesPerMetric} series of the metric ${quote(metric)}`
    : `${limits.maxSeries} series`;
  return `the limit of ${limit} is reached; the label ${quote(widest)} has ${
    head.valueCount(widest)
  } values`;
}

function isAscending(numbers: readonly number[]): boolean {
  return numbers.every((value, i) =>
    typeof value === "number" && value > (numbers[i - 1] ?? -Infinity)
  );
}

function areValid({ indexes, counts }: HistogramBuckets): boolean {
  return indexes.length === counts.length && indexes.length <= MAX_BUCKETS &&
    isAscending(indexes) &&
    indexes.every((index) => index === (index | 0)) &&
    counts.every((count) => typeof count === "number" && !(count < 0));
}

export function histogramFault(histogram: NativeHistogram): string | undefined {
  const { schema, count, zeroCount, zeroThreshold, positive, negative, customBounds, resetHint } =
    histogram;
  if (!areValid(positive) || !areValid(negative)) {
    return "a histogram's buckets are out of order, negative or too many";
  }
  if (count < 0 || zeroCount < 0 || !(zeroThreshold >= 0)) {
    return "a histogram has a negative count or zero threshold";
  }
  if (!["unknown", "reset", "not_reset", "gauge"].includes(resetHint)) {
    return "a histogram's reset hint is unknown";
  }
  if (!isCustom(histogram)) {
    if (customBounds.length > 0) return "a histogram with custom bounds must have the schema -53";
    return Number.isInteger(schema) && schema >= -4 && schema <= 8
      ? undefined
      : "a histogram's schema must be from -4 to 8, or -53";
  }
  const fits = isAscending(customBounds) && customBounds.length <= MAX_BUCKETS &&
    !customBounds.includes(Infinity) &&
    positive.indexes.every((index) => index >= 0 && index <= customBounds.length) &&
    negative.indexes.length === 0 && zeroCount === 0 && zeroThreshold === 0;
  return fits ? undefined : "a histogram's buckets do not fit its custom bounds";
}
