/** The boundaries of native histograms' buckets. */
import { formatGeneral } from "../../_internal/go_text.ts";
import { TimeSeriesError } from "./errors.ts";
import type { HistogramBuckets, NativeHistogram } from "./histogram.ts";

/** The schema of histograms with bounds of their own. */
export const CUSTOM_SCHEMA = -53;
export const NO_BUCKETS: HistogramBuckets = { indexes: [], counts: [] };
export const EMPTY_HISTOGRAM: NativeHistogram = {
  schema: 0,
  count: 0,
  sum: 0,
  zeroThreshold: 0,
  zeroCount: 0,
  positive: NO_BUCKETS,
  negative: NO_BUCKETS,
  customBounds: [],
  resetHint: "unknown",
};

export interface Bucket {
  readonly lower: number;
  readonly upper: number;
  readonly count: number;
  readonly side: "negative" | "zero" | "positive";
  readonly index: number;
}

export function isCustom(histogram: NativeHistogram): boolean {
  return histogram.schema === CUSTOM_SCHEMA;
}

/** The end of a bucket that is further from zero. */
export function outerBound({ schema, customBounds }: NativeHistogram, index: number): number {
  if (schema === CUSTOM_SCHEMA) return index < 0 ? -Infinity : customBounds[index] ?? Infinity;
  const exponent = index / 2 ** schema, whole = Math.floor(exponent);
  // The last regular bucket leaves infinity to the next.
  return exponent === 1024 ? Number.MAX_VALUE : 2 ** (exponent - whole) * 2 ** whole;
}

/** The buckets that are not empty, in ascending order. */
export function listBuckets(histogram: NativeHistogram): Bucket[] {
  const { zeroThreshold, zeroCount } = histogram;
  const least = isCustom(histogram) ? -Infinity : zeroThreshold;
  const list = (side: "negative" | "positive"): Bucket[] =>
    histogram[side].indexes.map((index, i) => {
      const inner = Math.max(outerBound(histogram, index - 1), least);
      const outer = outerBound(histogram, index), count = histogram[side].counts[i]!;
      return side === "positive"
        ? { lower: inner, upper: outer, count, side, index }
        : { lower: -outer, upper: -inner, count, side, index };
    });
  const zero: Bucket = {
    lower: -zeroThreshold,
    upper: zeroThreshold,
    count: zeroCount,
    side: "zero",
    index: 0,
  };
  return [...list("negative").reverse(), zero, ...list("positive")].filter(({ count }) =>
    count !== 0
  );
}

/** Whether a bucket includes its lower and its upper bound. */
export function inclusionOf(bucket: Bucket, histogram: NativeHistogram): [boolean, boolean] {
  if (isCustom(histogram)) return [bucket.lower === -Infinity, true];
  return [bucket.side !== "positive", bucket.side !== "negative"];
}

/** A histogram as Prometheus prints it: `{count:3, sum:4, (1,2]:3}`. */
export function formatHistogram(histogram: NativeHistogram): string {
  const buckets = listBuckets(histogram).map((bucket) => {
    const [hasLower, hasUpper] = inclusionOf(bucket, histogram);
    const [lower, upper, count] = [bucket.lower, bucket.upper, bucket.count].map((value) =>
      formatGeneral(value)
    );
    return `, ${hasLower ? "[" : "("}${lower},${upper}${hasUpper ? "]" : ")"}:${count}`;
  });
  const [count, sum] = [formatGeneral(histogram.count), formatGeneral(histogram.sum)];
  return `{count:${count}, sum:${sum}${buckets.join("")}}`;
}

/** A run of buckets, as Prometheus' formats have them. The offset counts from the end of the run before. */
export interface Span {
  readonly offset: number;
  readonly length: number;
}

/** The most buckets that one side of a histogram may have. */
export const MAX_BUCKETS = 65_536;

export function toSpans(indexes: readonly number[]): Span[] {
  const spans: { offset: number; length: number }[] = [];
  indexes.forEach((index, i) => {
    const offset = i === 0 ? index : index - indexes[i - 1]! - 1;
    if (i === 0 || offset > 0) spans.push({ offset, length: 0 });
    spans.at(-1)!.length++;
  });
  return spans;
}

/** @throws {TimeSeriesError} With the code `bad_data`, for more than {@linkcode MAX_BUCKETS}. */
export function fromSpans(spans: readonly Span[]): number[] {
  const indexes: number[] = [];
  let index = 0;
  for (const { offset, length } of spans) {
    if (indexes.length + length > MAX_BUCKETS) {
      throw new TimeSeriesError("bad_data", `a histogram has more than ${MAX_BUCKETS} buckets`);
    }
    index += offset;
    for (let i = 0; i < length; i++) indexes.push(index++);
  }
  return indexes;
}
