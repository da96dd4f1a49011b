/** Arithmetic on native histograms. No function changes its arguments. */
import type { HistogramBuckets, NativeHistogram } from "./histogram.ts";
import { isCustom, NO_BUCKETS, outerBound } from "./histogram_buckets.ts";

type Operation = (a: number, b: number) => number;

function sameNumbers(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((value, i) => Object.is(value + 0, b[i]! + 0));
}

/** Gives each bucket another index, or none; neighbours that get the same one are added up. */
function renumber(
  buckets: HistogramBuckets,
  target: (index: number, count: number) => number | undefined,
): HistogramBuckets {
  const indexes: number[] = [], counts: number[] = [];
  buckets.indexes.forEach((old, i) => {
    const count = buckets.counts[i]!, index = target(old, count);
    if (index === undefined) return;
    if (index === indexes.at(-1)) counts[counts.length - 1]! += count;
    else {
      indexes.push(index);
      counts.push(count);
    }
  });
  return { indexes, counts };
}

function withoutEmpty(buckets: HistogramBuckets): HistogramBuckets {
  return renumber(buckets, (index, count) => count === 0 ? undefined : index);
}

/** Merges buckets to reach a lower resolution. */
export function toSchema(histogram: NativeHistogram, schema: number): NativeHistogram {
  if (schema >= histogram.schema) return histogram;
  const target = (index: number) => ((index - 1) >> (histogram.schema - schema)) + 1;
  const positive = renumber(histogram.positive, target);
  return { ...histogram, schema, positive, negative: renumber(histogram.negative, target) };
}

/** Widens the zero bucket to a threshold, or further if that would divide a bucket. */
function toZeroThreshold(histogram: NativeHistogram, zeroThreshold: number): NativeHistogram {
  if (!(zeroThreshold > histogram.zeroThreshold)) return histogram;
  let { zeroCount } = histogram, reached = zeroThreshold;
  const target = (index: number, count: number) => {
    if (outerBound(histogram, index - 1) >= zeroThreshold) return index;
    zeroCount += count;
    if (count !== 0) reached = Math.max(reached, outerBound(histogram, index));
  };
  const positive = renumber(histogram.positive, target);
  const negative = renumber(histogram.negative, target);
  return { ...histogram, zeroThreshold: reached, zeroCount, positive, negative };
}

/** Merges buckets so that only some of the custom bounds remain. */
function toBounds(histogram: NativeHistogram, customBounds: readonly number[]): NativeHistogram {
  let at = 0;
  const positive = renumber(histogram.positive, (index) => {
    while (at < customBounds.length && customBounds[at]! < outerBound(histogram, index)) at++;
    return at;
  });
  return { ...histogram, customBounds, positive };
}

/** Whether combining two histograms loses some of their custom bounds. */
export function differInBounds(a: NativeHistogram, b: NativeHistogram): boolean {
  return isCustom(a) && isCustom(b) && !sameNumbers(a.customBounds, b.customBounds);
}

/** Gives two histograms of one kind the finest layout that holds both. */
function align(a: NativeHistogram, b: NativeHistogram): [NativeHistogram, NativeHistogram] {
  if (differInBounds(a, b)) {
    const others = new Set(b.customBounds);
    const shared = a.customBounds.filter((bound) => others.has(bound));
    return [toBounds(a, shared), toBounds(b, shared)];
  }
  while (a.zeroThreshold < b.zeroThreshold || a.zeroThreshold > b.zeroThreshold) {
    a = toZeroThreshold(a, b.zeroThreshold);
    b = toZeroThreshold(b, a.zeroThreshold);
  }
  return [toSchema(a, b.schema), toSchema(b, a.schema)];
}

function combineBuckets(a: HistogramBuckets, b: HistogramBuckets, op: Operation): HistogramBuckets {
  const indexes: number[] = [], counts: number[] = [];
  for (let i = 0, j = 0; i < a.indexes.length || j < b.indexes.length;) {
    const index = Math.min(a.indexes[i] ?? Infinity, b.indexes[j] ?? Infinity);
    const count = op(
      a.indexes[i] === index ? a.counts[i++]! : 0,
      b.indexes[j] === index ? b.counts[j++]! : 0,
    );
    if (count === 0) continue;
    indexes.push(index);
    counts.push(count);
  }
  return { indexes, counts };
}

/** Applies an operation to all counts. Both histograms must have custom bounds, or neither. */
export function combine(
  left: NativeHistogram,
  right: NativeHistogram,
  op: Operation,
): NativeHistogram {
  const [a, b] = align(left, right);
  const isGauge = a.resetHint === "gauge" || b.resetHint === "gauge";
  return {
    schema: a.schema,
    count: op(a.count, b.count),
    sum: op(a.sum, b.sum),
    zeroThreshold: a.zeroThreshold,
    zeroCount: op(a.zeroCount, b.zeroCount),
    positive: combineBuckets(a.positive, b.positive, op),
    negative: combineBuckets(a.negative, b.negative, op),
    customBounds: a.customBounds,
    resetHint: isGauge ? "gauge" : a.resetHint === b.resetHint ? a.resetHint : "unknown",
  };
}

export function add(a: NativeHistogram, b: NativeHistogram): NativeHistogram {
  return combine(a, b, (x, y) => x + y);
}

export function subtract(a: NativeHistogram, b: NativeHistogram): NativeHistogram {
  return combine(a, b, (x, y) => x - y);
}

function scale(histogram: NativeHistogram, by: number, op: Operation): NativeHistogram {
  const scaled = (buckets: HistogramBuckets) => {
    const { indexes, counts } = withoutEmpty(buckets);
    return withoutEmpty({ indexes, counts: counts.map((count) => op(count, by)) });
  };
  return {
    ...histogram,
    count: op(histogram.count, by),
    sum: op(histogram.sum, by),
    zeroCount: op(histogram.zeroCount, by),
    positive: scaled(histogram.positive),
    negative: scaled(histogram.negative),
    resetHint: by < 0 ? "gauge" : histogram.resetHint,
  };
}

export function multiply(histogram: NativeHistogram, factor: number): NativeHistogram {
  return scale(histogram, factor, (x, y) => x * y);
}

/** Dividing by zero removes all buckets. */
export function divide(histogram: NativeHistogram, divisor: number): NativeHistogram {
  const result = scale(histogram, divisor, (x, y) => x / y);
  return divisor === 0 ? { ...result, positive: NO_BUCKETS, negative: NO_BUCKETS } : result;
}

/** Whether two histograms have the same layout and counts. Hints and empty buckets do not matter. */
export function sameHistogram(a: NativeHistogram, b: NativeHistogram): boolean {
  const numbers = (histogram: NativeHistogram) => {
    const { schema, count, sum, zeroThreshold, zeroCount, customBounds } = histogram;
    const sides = [histogram.positive, histogram.negative].map(withoutEmpty);
    const buckets = sides.flatMap(({ indexes, counts }) => [indexes.length, ...indexes, ...counts]);
    return [schema, count, sum, zeroThreshold, zeroCount, ...buckets, ...customBounds];
  };
  return sameNumbers(numbers(a), numbers(b));
}

/** Whether the counters started again between two samples. */
export function isReset(previous: NativeHistogram, current: NativeHistogram): boolean {
  if (current.resetHint === "reset") return true;
  if (current.resetHint === "not_reset") return false;
  if (
    current.count < previous.count || isCustom(current) !== isCustom(previous) ||
    current.schema > previous.schema ||
    toZeroThreshold(previous, current.zeroThreshold).zeroThreshold !== current.zeroThreshold
  ) return true;
  const { zeroCount, positive, negative } = subtract(current, previous);
  const isNegative = (count: number) => count < 0;
  return zeroCount < 0 || positive.counts.some(isNegative) || negative.counts.some(isNegative);
}
